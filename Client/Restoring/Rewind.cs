using System.Security.Cryptography;
using Orleans.Storage;
using Quorleans.Providers.States;

namespace Quorleans.Client;

/// <summary>A way in which the store differs from a restore point.</summary>
/// <param name="Subject">Names the state, the reminder or the key.</param>
/// <param name="Effect">What a restore does to it: one of the constants of <see cref="Rewind"/>.</param>
/// <param name="Write">Does that.</param>
internal sealed record Difference(string Subject, string Effect, Func<Task> Write)
{
    /// <summary>Finds the values that the restore changes, for a preview.</summary>
    public Func<IEnumerable<StateDifference>> Values { get; init; } = static () => [];
}

/// <summary>Brings a part of a running store back to a restore point. It keeps only a hash of each restored key in memory.</summary>
internal abstract class Rewind
{
    public const string Replace = "replace", Create = "create", Remove = "remove", Keep = "keep";
    private const int AtOnce = 32, MostAttempts = 10;
    private const long MostBytesAtOnce = 64 << 20;
    private readonly HashSet<UInt128> _saved = [];

    /// <summary>The exit status if the application's writes prevent the restore.</summary>
    protected virtual int ConflictStatus => ExitCode.Error;

    /// <summary>Compares everything, and optionally writes.</summary>
    /// <param name="writes">Whether to remove the differences.</param>
    /// <param name="compared">Called for each item, with null if it is equal. Never concurrently.</param>
    /// <param name="cancellationToken">Gives up.</param>
    public async Task RunAsync(bool writes, Action<Difference?> compared, CancellationToken cancellationToken)
    {
        _saved.Clear();
        Queue<(Task<Difference?> Work, long Bytes)> open = new();
        long openBytes = 0;
        try
        {
            await foreach (Step step in ReadAsync(cancellationToken))
            {
                while (open.Count == AtOnce || (open.Count > 0 && openBytes + step.Bytes > MostBytesAtOnce)) await EndOneAsync();
                open.Enqueue((SettleAsync(step, writes), step.Bytes));
                openBytes += step.Bytes;
            }

            while (open.Count > 0) await EndOneAsync();
            foreach (Step step in ReadLast(cancellationToken)) compared(await SettleAsync(step, writes));
        }
        finally
        {
            await ((Task)Task.WhenAll(open.Select(static one => one.Work))).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        async Task EndOneAsync()
        {
            (Task<Difference?> work, long bytes) = open.Dequeue();
            openBytes -= bytes;
            compared(await work);
        }
    }

    /// <summary>Returns a step for each item of the restore point, and then for each one of the store that the point lacks.</summary>
    protected abstract IAsyncEnumerable<Step> ReadAsync(CancellationToken cancellationToken);

    /// <summary>Returns the steps that depend on the results of all others.</summary>
    protected virtual IEnumerable<Step> ReadLast(CancellationToken cancellationToken) => [];

    /// <summary>Notes that the restore point has a key.</summary>
    protected void Note(ReadOnlySpan<byte> key) => _saved.Add(HashOf(key));

    /// <summary>Whether the restore point has a key.</summary>
    protected bool Has(ReadOnlySpan<byte> key) => _saved.Contains(HashOf(key));

    private static UInt128 HashOf(ReadOnlySpan<byte> key) => BitConverter.ToUInt128(SHA256.HashData(key));

    private async Task<Difference?> SettleAsync(Step step, bool writes)
    {
        for (int attempts = 1; ; attempts++)
        {
            Difference? difference = await step.Compare();
            try
            {
                if (writes && difference is not null) await difference.Write();
                return difference;
            }
            catch (InconsistentStateException e) when (attempts == MostAttempts)
            {
                throw new ClientException($"the application keeps writing {difference!.Subject}; stop that, and repeat the command", e)
                {
                    ExitCode = ConflictStatus,
                };
            }
            catch (InconsistentStateException)
            {
                // The grain has written in between.
            }
        }
    }

    /// <summary>The comparison of one item, which holds some bytes in memory.</summary>
    protected readonly record struct Step(Func<Task<Difference?>> Compare, long Bytes = 0);
}
