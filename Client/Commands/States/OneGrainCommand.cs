using System.CommandLine;
using Quorleans.Client.States;
using Quorleans.Providers.States;
using Quorleans.Providers.Storage;

namespace Quorleans.Client.Commands;

/// <summary>A command on the states of one grain: <c>TYPE KEY [STATE]</c>.</summary>
internal abstract class OneGrainCommand : GrainStoreCommand
{
    /// <summary>The end of the help of each such command.</summary>
    protected const string KeyHelp = "KEY is as `grains list` shows it. A Guid may have dashes. Orleans stores integer keys in "
        + "hexadecimal: write 42 with --key-type integer, or 2A. A compound key is KEY+EXTENSION.";

    private const int MostStates = 100_000;
    private readonly Argument<string> _type = GrainOptions.Type();
    private readonly Argument<string> _key = new("KEY") { Description = "The grain's key." };

    protected OneGrainCommand(ClientContext context, string name, string description, string details, params string[] examples)
        : base(context, name, description, details, examples)
    {
        Add(_type);
        Add(_key);
        Add(State);
        Add(Grains.KeyType);
    }

    /// <summary>The argument for the state's name.</summary>
    protected Argument<string?> State { get; } = new("STATE")
    {
        Description = "The state's name, if the grain has several.", Arity = ArgumentArity.ZeroOrOne,
    };

    /// <summary>Finds the grain of a command line, and the names of its states.</summary>
    /// <param name="parsed">The command line.</param>
    /// <param name="store">The store.</param>
    /// <param name="writes">Whether the command changes the grain.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <exception cref="ClientException">The type is unknown, or the scope or the key is ambiguous.</exception>
    protected async Task<FoundGrain> FindAsync(ParseResult parsed, GrainStore store, bool writes, CancellationToken cancellationToken)
    {
        GrainType type = GrainOptions.TypeOf(parsed.GetRequiredValue(_type));
        string key = parsed.GetRequiredValue(_key);
        GrainId[] candidates = GrainKeys.Of(type, key, parsed.GetValue(Grains.KeyType));
        StateScope scope = await Grains.FindScopeAsync(parsed, store.Catalog, type, cancellationToken);
        Dictionary<GrainId, List<(string Name, bool Exists)>> states = [];
        foreach (GrainId candidate in candidates)
        {
            states[candidate] = await store.Catalog.ListAsync(scope, candidate, cancellationToken).Take(MostStates)
                .Select(static entry => (entry.Name, entry.Record.Exists)).ToListAsync(cancellationToken);
        }

        GrainId grain = GrainKeys.Pick(key, candidates, [.. candidates.Where(one => states[one].Count > 0)], writes);
        return new FoundGrain(scope, grain, states[grain]);
    }

    /// <summary>A grain of a command line.</summary>
    /// <param name="Scope">Its scope.</param>
    /// <param name="Id">Its id.</param>
    /// <param name="States">Its states, also cleared ones.</param>
    protected sealed record FoundGrain(StateScope Scope, GrainId Id, List<(string Name, bool Exists)> States)
    {
        /// <summary>The keys of one of its states.</summary>
        public StateKey KeyOf(string name) => Scope.StateOf(Id, name);

        /// <summary>The name that the user gave, or that of the only state.</summary>
        /// <exception cref="ClientException">The user gave none, and the grain has no state or several.</exception>
        public string NameOf(string? given) => given ?? States switch
        {
            [] => throw Missing(null),
            [var only] => only.Name,
            _ => throw ClientException.Usage($"{GrainText.Of(Id)} has several states; name one of {Names()}"),
        };

        /// <summary>Creates the error for a state without a record.</summary>
        public ClientException Missing(string? name) => GrainOptions.NotFound(name is null || States.Count == 0
            ? $"{GrainText.Of(Id)} has no stored state"
            : $"{GrainText.Of(Id)} has no state {GrainText.Quote(name)}; it has {Names()}");

        /// <summary>Names a state in a message.</summary>
        public string Describe(string name) => $"state {GrainText.Quote(name)} of {GrainText.Of(Id)}";

        private string Names() => string.Join(", ", States.Take(20).Select(static state => GrainText.Quote(state.Name)));
    }
}
