using System.Reflection;
using System.Security.Cryptography;
using Quorleans.Clerk;
using Quorleans.Providers.States;
using Quorleans.Providers.Storage;

namespace Quorleans.Providers.Indexes;

/// <summary>Compares an index's function with the stored entries, to find one that was changed without a new version.</summary>
/// <remarks>
/// Each start checks the first states. The silos of a new build then check all others, a few in each step, and share their position. That
/// never passes a difference, so each silo finds it for itself.
/// </remarks>
/// <param name="id">The index in the catalog.</param>
/// <param name="list">Lists the states after a key, of which about a given number will be read.</param>
internal sealed class IndexAudit(
    StateIndexes indexes, IndexDefinition definition, string id, Func<string, int, CancellationToken, IAsyncEnumerable<StateEntry>> list)
{
    private const int FirstStates = 50, StatesOfStep = 500, ChecksAtOnce = 4;
    private const string End = "end";

    // Each build has its own position, so old ones must expire.
    private static readonly TimeSpan KeptFor = TimeSpan.FromDays(90);
    private string? _afterFirst;
    private bool _isDone;

    public string Id => id;

    private GrainIndex Function => indexes.Functions.Declared[definition];

    public async Task StepAsync(CancellationToken cancellationToken)
    {
        if (_isDone) return;
        if (_afterFirst is null)
        {
            _afterFirst = await CheckAsync(after: "", FirstStates, cancellationToken).ConfigureAwait(false);
            _isDone = _afterFirst is null or End;
            return;
        }

        string key = IndexKeys.Checked(id, NameBuild());
        GetResult stored = await indexes.Clerk.GetAsync(key, cancellationToken).ConfigureAwait(false);
        string after = stored.Found ? IndexKeys.Text(stored.Value) : _afterFirst;
        string? next = after == End ? null : await CheckAsync(after, StatesOfStep, cancellationToken).ConfigureAwait(false);
        _isDone = next is null or End;
        if (next is not null) await indexes.Clerk.PutAsync(key, next, KeptFor, cancellationToken).ConfigureAwait(false);
    }

    private string NameBuild()
    {
        Module?[] modules = [Function.Module, Function.StateType.Module, Assembly.GetEntryAssembly()?.ManifestModule];
        byte[] versions = [.. modules.OfType<Module>().SelectMany(static module => module.ModuleVersionId.ToByteArray())];
        return Convert.ToHexString(SHA256.HashData(versions), 0, 8);
    }

    /// <returns>The key of the last state, or <see cref="End"/>; null after a difference.</returns>
    private async Task<string?> CheckAsync(string after, int count, CancellationToken cancellationToken)
    {
        List<StateKey> states = await list(after, count, cancellationToken).Take(count).Select(static state => state.Key)
            .ToListAsync(cancellationToken).ConfigureAwait(false);
        foreach (StateKey[] some in states.Chunk(ChecksAtOnce))
        {
            bool[] differs = await Task.WhenAll(some.Select(state => indexes.HasOtherEntriesAsync(Function, id, state, cancellationToken)))
                .ConfigureAwait(false);
            if (differs.IndexOf(true) is not (>= 0 and int first)) continue;
            indexes.Mismatches[id] = some[first];
            indexes.Logger.LogMismatch(definition, some[first]);
            return null;
        }

        return states.Count < count ? End : states[^1].ToString();
    }
}
