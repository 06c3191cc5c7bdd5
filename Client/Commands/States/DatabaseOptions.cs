using System.CommandLine;
using System.CommandLine.Parsing;
using Quorleans.Client.States.Databases;
using Quorleans.Providers.States;

namespace Quorleans.Client.Commands;

/// <summary>The options with which <c>grains import</c> reads the database of Orleans' own providers.</summary>
internal sealed class DatabaseOptions
{
    /// <summary>A part of the command's help.</summary>
    public const string Help = "Stop the application before you import its database. env:NAME takes a connection string from an "
        + "environment variable, where other users cannot see its password. Orleans' SQL table has no grain types, so each "
            + "state name needs "
        + "a --map; without one, the command lists them. KEYS is guid, integer or string. Orleans stores a string such as "
            + "'ada' or '007' as "
        + "a number. List such keys in --keys, or write lower or upper for KEYS, or lower8 for eight digits. STATE@CLASS selects the "
        + "states of one class, and STATE=skip leaves states out.";

    private const string Variable = "env:", OnlyStates = "states", OnlyReminders = "reminders";

    private readonly Option<string?> _redis = One("--redis", "CONNECTION", "Read the data of Orleans' Redis providers.");
    private readonly Option<string?> _postgres = One("--postgres", "CONNECTION", "Read the tables of Orleans' ADO.NET providers.");
    private readonly Option<string?> _service = One("--from-service", "ID", "The ServiceId in the database. Default: that of --service.");
    private readonly Option<string?> _only = One("--only", "KIND", "Read only the database's states, or only its reminders.");
    private readonly Option<string?> _keys = One("--keys", "FILE", "For PostgreSQL: string keys that look like numbers, one a line.");
    private readonly Option<string[]> _maps = new("--map")
    {
        Description = "For PostgreSQL: the grain type and the kind of key of a state name. Repeatable.", HelpName = "STATE=TYPE:KEYS",
    };

    private readonly Option<string[]> _names = new("--state")
    {
        Description = "For Redis: a state name, if it or its grains' keys have a slash. Repeatable.", HelpName = "NAME",
    };

    /// <summary>Adds the options and their rules to a command.</summary>
    public void AddTo(Command command)
    {
        foreach (Option option in (Option[])[_redis, _postgres, _service, _only, _maps, _keys, _names]) command.Add(option);
        OptionRules.RefuseEmpty(_redis, _postgres, _service, _keys);
        _only.AcceptOnlyFromAmong(OnlyStates, OnlyReminders);
        command.Validators.Add(result =>
        {
            Require(result, [_service, _only], [_redis, _postgres]);
            Require(result, [_maps, _keys], [_postgres]);
            Require(result, [_names], [_redis]);
        });
    }

    /// <summary>The number of databases that a command line names.</summary>
    public int CountSources(CommandResult result) => ((Option[])[_redis, _postgres]).Count(option => Has(result, option));

    /// <summary>Creates the source that a command line names, without connecting; null if it names no database.</summary>
    /// <exception cref="ClientException">An option is not valid.</exception>
    public DatabaseSource? Open(ParseResult parsed, ScopeFilter target, ClientContext context)
    {
        string? service = parsed.GetValue(_service) ?? target.ServiceId, only = parsed.GetValue(_only);
        StateScope scope = new(target.ServiceId ?? service ?? "", target.KeyPrefix ?? "");
        DatabaseSelection selection = new(service, scope, context.Time.GetUtcNow().UtcTicks)
        {
            HasStates = only != OnlyReminders, HasReminders = only != OnlyStates,
        };
        if (ConnectionOf(parsed, _redis) is { } redis) return new RedisSource(redis, selection, new(parsed.GetValue(_names) ?? []));
        if (ConnectionOf(parsed, _postgres) is not { } postgres) return null;
        StateMap[] maps = [.. (parsed.GetValue(_maps) ?? []).Select(StateMap.Parse)];
        return new PostgresSource(postgres, selection, new(maps, parsed.GetValue(_keys) is { } file ? LinesOf(context, file) : []));
    }

    private static Option<string?> One(string name, string value, string description) =>
        new(name) { Description = description, HelpName = value };

    private static bool Has(CommandResult result, Option option) => result.GetResult(option) is { Implicit: false };

    private static void Require(CommandResult result, Option[] options, Option[] sources)
    {
        if (Array.Find(options, one => Has(result, one)) is { } option && !sources.Any(one => Has(result, one)))
            result.AddError($"{option.Name} needs {string.Join(" or ", sources.Select(static one => one.Name))}.");
    }

    private static string? ConnectionOf(ParseResult parsed, Option<string?> option)
    {
        string? text = parsed.GetValue(option);
        if (text is null || !text.StartsWith(Variable, StringComparison.Ordinal)) return text;

        // The name is not repeated: after env:$NAME it is the connection string.
        return Environment.GetEnvironmentVariable(text[Variable.Length..]) is { Length: > 0 } value
            ? value
            : throw ClientException.Usage($"the environment variable that {option.Name} names is not set; write env:NAME, without a $");
    }

    private static IEnumerable<string> LinesOf(ClientContext context, string path)
    {
        using StreamReader file = new(CommandFiles.OpenRead(context, path));
        while (file.ReadLine() is { } line) yield return line;
    }
}
