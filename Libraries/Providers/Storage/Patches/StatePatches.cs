using System.Runtime.InteropServices;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Indexes;

namespace Quorleans.Providers.Storage;

/// <summary>Sends the differences of large states. Whenever a patch is missing or refused, the whole value is sent. Thread-safe.</summary>
/// <remarks>A write takes its base away, so a repetition after an error is whole, too.</remarks>
/// <param name="clerk">The store.</param>
/// <param name="bases">The memory for bases.</param>
/// <param name="time">The clock.</param>
internal sealed class StatePatches(IClerk clerk, StateBases bases, TimeProvider time)
{
    /// <summary>The size from which a value is patched.</summary>
    public const int LeastBytes = 2 << 10;

    // A patch has at most a quarter of its value's size. A state that keeps changing more is compared once in so many writes.
    private const int Saving = 4, WritesForATry = 16;

    private static readonly TimeSpan PauseAfterRefusal = TimeSpan.FromSeconds(30);
    private static long s_owners;
    private readonly long _owner = Interlocked.Increment(ref s_owners);
    private long _refusedAt;

    // A cluster below version 7 refuses patches.
    private bool IsPaused => Volatile.Read(ref _refusedAt) is not 0 and long at && time.GetElapsedTime(at) < PauseAfterRefusal;

    /// <summary>Keeps a state that was read.</summary>
    /// <param name="key">Its key.</param>
    /// <param name="version">The version of its record.</param>
    /// <param name="bytes">The record, or the joined parts.</param>
    /// <param name="parts">The write that made the parts; null for a record.</param>
    public void OnRead(StateKey key, long version, ReadOnlyMemory<byte> bytes, WriteId? parts)
    {
        if (bytes.Length < LeastBytes || bytes.Length > bases.MostBaseBytes || bases.Find(_owner, key)?.Version == version) return;

        // A record is a slice of a response that may have many others.
        Keep(key, new StateBase(version, parts is null ? bytes.ToArray() : bytes, parts));
    }

    /// <summary>Changes a record as <see cref="WritePlan.ExecuteAsync"/> does.</summary>
    public async Task<long?> WriteAsync(StateKey key, WritePlan plan, byte[] record, CancellationToken cancellationToken)
    {
        StateBase? old = Take(key, plan.Version);
        byte[]? patch = old is { Parts: null, Bytes.IsEmpty: false }
            ? PatchEncoder.TryEncode(old.Bytes.Span, record, record.Length / Saving)
            : null;
        int misses = patch is null && old is not null ? old.Misses + 1 : 0;
        (bool isDone, long? version) = patch is null ? default
            : await TrySendAsync(plan.PatchAsync(clerk, key, patch, cancellationToken)).ConfigureAwait(false);
        if (!isDone) version = await plan.ExecuteAsync(clerk, key, record, cancellationToken).ConfigureAwait(false);
        if (version is { } written) Keep(key, new StateBase(written, record, null) { Misses = misses });
        else if (isDone) Keep(key, old!); // another condition than the version may have been false
        return version;
    }

    /// <summary>Removes a state's base, and returns it if it has a version.</summary>
    public StateBase? Take(StateKey key, long version) =>
        bases.Take(_owner, key) is { } old && old.Version == version && !IsPaused ? old : null;

    /// <summary>Makes a new part from the old parts around its position.</summary>
    /// <param name="key">The state's key.</param>
    /// <param name="old">The state's base.</param>
    /// <param name="part">The key of the new part.</param>
    /// <param name="number">Its number.</param>
    /// <param name="partBytes">The size of a full part.</param>
    /// <param name="content">Its content.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    /// <returns>False if the part must be put.</returns>
    public async Task<bool> TryPatchPartAsync(
        StateKey key, StateBase old, byte[] part, int number, int partBytes, ReadOnlyMemory<byte> content,
        CancellationToken cancellationToken)
    {
        int first = Math.Max(0, number - 1), last = Math.Min(number + 1, (old.Bytes.Length - 1) / partBytes);
        if (old.Parts is not { } write || old.Bytes.IsEmpty || first > last) return false;
        ReadOnlyMemory<byte> around = old.Bytes[(first * partBytes)..(int)Math.Min(old.Bytes.Length, (last + 1L) * partBytes)];
        byte[][] sources = [.. Enumerable.Range(first, last - first + 1).Select(i => key.Part(write, i))];
        int start = Math.Min(around.Length, (number - first) * partBytes);
        if (PatchEncoder.TryEncode(around.Span, content.Span, content.Length / Saving, sources, partBytes, start) is not { } patch)
            return false;
        TransactionStep step = new(OperationKind.CompareAndPatch, part, patch);
        return (await TrySendAsync(clerk.ExecuteAsync(step, cancellationToken)).ConfigureAwait(false)).Result.Found;
    }

    /// <summary>Keeps a state that was written.</summary>
    public void Keep(StateKey key, StateBase state)
    {
        // Most states change little, so one that was replaced completely gets some more tries at once.
        if (IsPaused || (state.Misses > 2 && state.Misses % WritesForATry != 0)) state = state with { Bytes = default };
        int bytes = MemoryMarshal.TryGetArray(state.Bytes, out ArraySegment<byte> array) ? array.Array!.Length : state.Bytes.Length;
        bases.Put(_owner, key, state, bytes);
    }

    private async Task<(bool IsDone, T? Result)> TrySendAsync<T>(Task<T> sending)
    {
        try
        {
            return (true, await sending.ConfigureAwait(false));
        }
        catch (ClerkException e) when (e is { Outcome: OperationOutcome.DidNotHappen, Error: not (ClerkError.DeadlineExceeded
            or ClerkError.Busy or ClerkError.DiskFull or ClerkError.Evicted) })
        {
            if (e.Error == ClerkError.Invalid) Volatile.Write(ref _refusedAt, time.GetTimestamp() | 1);
            return default;
        }
    }
}
