using System.Buffers;
using System.Buffers.Text;
using System.Runtime.CompilerServices;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Keys;

namespace Quorleans.Providers.States;

/// <summary>Finds states by their keys in the store, in key order and with bounded memory. Cleared states are included.</summary>
/// <remarks>
/// The key of a grain with a long id holds a hash, so only its record names the type. A type's list therefore has two ranges: the type's
/// own, and that of all hashes. Every method throws <see cref="QuorleansStorageException"/> if the store or a record cannot be read.
/// </remarks>
/// <param name="read">Reads the keys.</param>
internal sealed class StateCatalog(RangeReader read)
{
    private const int FewKeys = 16;

    /// <summary>Whether lists have the records that stand for a deletion until an index has seen it. Default: false.</summary>
    public bool ShowsDeleted { get; init; }

    /// <summary>Whether lists have damaged records, with <see cref="StateEntry.Damage"/>. Default: false, they throw.</summary>
    public bool ShowsDamaged { get; init; }

    /// <summary>The selected scopes that have states.</summary>
    public IAsyncEnumerable<StateScope> ScopesAsync(ScopeFilter filter, CancellationToken cancellationToken) =>
        read.ScopesAsync(StateScope.StatesRoot.ToArray(), filter, cancellationToken);

    /// <summary>The selected scopes that have states of a grain type.</summary>
    public async Task<List<StateScope>> ScopesAsync(ScopeFilter filter, GrainType type, CancellationToken cancellationToken)
    {
        List<StateScope> found = [];
        await foreach (StateScope scope in ScopesAsync(filter, cancellationToken).ConfigureAwait(false))
            if (await ListAsync(scope, type, [], 1, cancellationToken).AnyAsync(cancellationToken).ConfigureAwait(false)) found.Add(scope);
        return found;
    }

    /// <summary>The grain types of a scope, with one short read for each. Types that have only grains with long ids are left out.</summary>
    public async IAsyncEnumerable<GrainType> TypesAsync(StateScope scope, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        byte[] beginning = scope.Below(StateScope.StatesRoot);
        KeyRange rest = KeyRange.OfPrefix(beginning);
        while (await ReadAsync(scope, rest, 1, cancellationToken).FirstOrDefaultAsync(cancellationToken).ConfigureAwait(false) is { } first)
        {
            bool isHashed = first.Key.Record[beginning.Length] == '#';
            if (!isHashed) yield return first.Grain.Type;
            rest = rest.Behind(isHashed ? [.. beginning, (byte)'#'] : PrefixOf(scope, first.Grain.Type));
        }
    }

    /// <summary>All states of a scope. The states of one grain follow each other.</summary>
    public IAsyncEnumerable<StateEntry> ListAsync(StateScope scope, CancellationToken cancellationToken) =>
        ReadAsync(scope, KeyRange.OfPrefix(scope.Below(StateScope.StatesRoot)), RangeReaders.All, cancellationToken);

    /// <summary>The states of a scope from a key of the store on.</summary>
    public IAsyncEnumerable<StateEntry> ListAsync(StateScope scope, byte[] from, CancellationToken cancellationToken) => ReadAsync(
        scope, KeyRange.OfPrefix(scope.Below(StateScope.StatesRoot)).Intersect(new(from, default)), RangeReaders.All, cancellationToken);

    /// <summary>The states of one grain.</summary>
    public IAsyncEnumerable<StateEntry> ListAsync(StateScope scope, GrainId grain, CancellationToken cancellationToken) =>
        ReadAsync(scope, KeyRange.OfPrefix(scope.StateOf(grain, "").Record), FewKeys, cancellationToken);

    /// <summary>The states of a grain type. The states of one grain follow each other.</summary>
    /// <param name="scope">The scope.</param>
    /// <param name="type">The grain type.</param>
    /// <param name="from">The first key of the store to look at; empty for the beginning.</param>
    /// <param name="expected">The number of states after which the caller probably stops.</param>
    /// <param name="cancellationToken">Ends the reading.</param>
    public IAsyncEnumerable<StateEntry> ListAsync(
        StateScope scope, GrainType type, byte[] from, int expected, CancellationToken cancellationToken) =>
        SearchAsync(scope, type, [], from, expected, cancellationToken);

    /// <summary>The states of those grains of a type whose keys begin with some bytes.</summary>
    public async IAsyncEnumerable<StateEntry> SearchAsync(
        StateScope scope, GrainType type, byte[] keyStart, byte[] from, int expected,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        foreach (KeyRange range in RangesOf(scope, type, keyStart))
        {
            KeyRange rest = range.Intersect(new KeyRange(from, default));
            await foreach (StateEntry entry in ReadAsync(scope, rest, expected, cancellationToken).ConfigureAwait(false))
                if (entry.Grain.Type == type && entry.Grain.Key.AsSpan().StartsWith(keyStart)) yield return entry;
        }
    }

    /// <summary>The token with which a list continues at an entry.</summary>
    public static string TokenOf(StateEntry next) => Base64Url.EncodeToString(next.Key.Record);

    /// <summary>Reads a token of <see cref="TokenOf"/>.</summary>
    /// <returns>The key at which the list continues; empty without a token; null if the token is not one of this list.</returns>
    public static byte[]? ReadToken(StateScope scope, GrainType type, string? token)
    {
        if (token is null) return [];
        byte[] key = Base64Url.IsValid(token) ? Base64Url.DecodeFromChars(token) : [];
        return StateEntry.IsRecord(key) && RangesOf(scope, type).Any(range => range.Contains(key)) ? key : null;
    }

    internal static KeyRange[] RangesOf(StateScope scope, GrainType type, ReadOnlySpan<byte> keyStart = default)
    {
        byte[] beginning = scope.Below(StateScope.StatesRoot), plain = PrefixOf(scope, type, keyStart), hashes = [.. beginning, (byte)'#'];
        if (plain.Length - beginning.Length > KeyText.MaxPlainBytes) return [KeyRange.OfPrefix(hashes)];
        return plain.AsSpan().SequenceCompareTo(hashes) < 0
            ? [KeyRange.OfPrefix(plain), KeyRange.OfPrefix(hashes)]
            : [KeyRange.OfPrefix(hashes), KeyRange.OfPrefix(plain)];
    }

    /// <summary>The beginning of the keys of a type's states, without hashes.</summary>
    internal static byte[] PrefixOf(StateScope scope, GrainType type, ReadOnlySpan<byte> keyStart = default)
    {
        ArrayBufferWriter<byte> escaped = new();
        KeyText.Append(escaped, type.AsSpan());
        escaped.Write("/"u8);
        KeyText.Append(escaped, keyStart);
        return [.. scope.Below(StateScope.StatesRoot), .. escaped.WrittenSpan];
    }

    private async IAsyncEnumerable<StateEntry> ReadAsync(
        StateScope scope, KeyRange range, int expected, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        int scopeBytes = scope.Below(StateScope.StatesRoot).Length;
        for (bool hasMore = true; hasMore && !range.IsEmpty;)
        {
            hasMore = false;
            await foreach (ScanItem item in read(range, expected, cancellationToken).ConfigureAwait(false))
            {
                if (StateEntry.IsRecord(item.Key.Span))
                {
                    StateEntry entry =
                        ShowsDamaged ? StateEntry.ReadAny(scope, scopeBytes, item) : StateEntry.Read(scope, scopeBytes, item);
                    if (ShowsDeleted || !entry.Record.IsDeleted) yield return entry;
                }
                else if (item.Key.Span.LastIndexOf("/parts/"u8) is >= 0 and int at && at > item.Key.Span.IndexOf("}/"u8) + 1)
                {
                    // Each part fills a page, so begin again behind all of them.
                    (range, hasMore) = (range.Behind(item.Key.Span[..(at + "/parts/"u8.Length)]), true);
                    break;
                }
            }
        }
    }
}
