using System.CommandLine;
using System.CommandLine.Parsing;
using Quorleans.Hosting;

namespace Quorleans.Client;

/// <summary>The options that every command takes.</summary>
internal sealed class GlobalOptions
{
    /// <summary>The gateways of the embedded cluster.</summary>
    public const string DefaultGateways = "127.0.0.1:30001,127.0.0.1:30002,127.0.0.1:30003";

    /// <summary>The gateway of an application on this machine that keeps Orleans' default port.</summary>
    public const string ApplicationGateway = "localhost:30000";

    /// <summary>The address at which the embedded cluster's process accepts node commands.</summary>
    public const string DefaultHttp = "127.0.0.1:8080";

    /// <summary>The environment variable with the default of <see cref="Config"/>.</summary>
    public const string ConfigVariable = "QUORLEANS_CONFIG";

    // Each secret is read once: the file may be a pipe, and the console keeps its connection while the options are equal.
    private (string Path, ClusterSecret Secret)? _secretFile;
    private ClusterSecret? _secretVariable;

    // The addresses with which the console was started.
    private (bool Gateway, bool Http) _started;
    private bool _startedWithTimeout;

    public Option<string> Gateway { get; } = new("--gateway")
    {
        Description = $"The cluster's gateways; one that answers is enough. If no default one does, {ApplicationGateway} is tried.",
        HelpName = "HOST:PORT[,...]",
        DefaultValueFactory = _ => DefaultGateways,
        Recursive = true,
    };

    public Option<string> Http { get; } = new("--http")
    {
        Description = "The HTTP address of the cluster's process, for node commands without --gateway.",
        HelpName = "HOST:PORT",
        DefaultValueFactory = _ => DefaultHttp,
        Recursive = true,
    };

    public Option<string?> Config { get; } = new("--config")
    {
        Description = "The configuration file of a standalone cluster, with the addresses of its nodes. "
            + $"Default without --gateway and --http: the variable {ConfigVariable}.",
        HelpName = "FILE",
        Recursive = true,
    };

    public Option<string?> ClusterId { get; } = new("--cluster-id")
    {
        Description = "The ClusterId of the application whose silos store the data, if it sets one.",
        HelpName = "ID",
        Recursive = true,
    };

    public Option<string?> SecretFile { get; } =
        FileOption("--secret-file", $"The cluster's secret. Default: that of --config, or the variable {ClusterSecret.Variable}.");

    public Option<string?> TlsAuthority { get; } =
        FileOption("--tls-ca", "The authority of the silos' certificates (PEM), as for an application with Orleans' UseTls.");

    public Option<string?> TlsCertificate { get; } = FileOption("--tls-cert", "This client's certificate (PEM).");

    public Option<string?> TlsKey { get; } = FileOption("--tls-key", "The private key of --tls-cert (PEM).");

    public Option<bool> Json { get; } = new("--json")
    {
        Description = "Print one JSON object a line.",
        Recursive = true,
    };

    public Option<double> Timeout { get; } = new("--timeout")
    {
        Description = "The deadline of each call in seconds, 0.05 to 3600. "
            + "A node counts as silent after a fifth of it, but not before 2 s.",
        HelpName = "SECONDS",
        DefaultValueFactory = _ => 10,
        Recursive = true,
    };

    /// <summary>The value of <see cref="ConfigVariable"/>.</summary>
    public string? DefaultConfig { get; set; }

    public GlobalOptions()
    {
        Gateway.Validators.Add(result => Check(result, text => Endpoint.TryParseList(text, out _, out string? problem) ? null : problem));
        Http.Validators.Add(result => Check(result, text => Endpoint.TryParse(text, out _, out string? problem) ? null : problem));
        Timeout.InRange(0.05, 3600);
        foreach (Option<string> option in (Option<string>[])[Gateway, Http])
            option.Validators.Add(result =>
            {
                if (!result.Implicit && result.GetResult(Config) is { Implicit: false }) result.AddError($"{option.Name}: --config already names the nodes' addresses.");
            });
    }

    /// <summary>Makes the options of a command line the defaults of the console's lines.</summary>
    public void TakeDefaults(ParseResult parsed)
    {
        string gateway = parsed.GetRequiredValue(Gateway);
        string http = parsed.GetRequiredValue(Http);
        double timeout = parsed.GetRequiredValue(Timeout);
        bool json = parsed.GetValue(Json);
        _started = (IsGiven(parsed, Gateway), IsGiven(parsed, Http));
        _startedWithTimeout = IsGiven(parsed, Timeout);
        Gateway.DefaultValueFactory = _ => gateway;
        Http.DefaultValueFactory = _ => http;
        Timeout.DefaultValueFactory = _ => timeout;
        Json.DefaultValueFactory = _ => json;
        foreach (Option<string?> option in (Option<string?>[])[Config, ClusterId, SecretFile, TlsAuthority, TlsCertificate, TlsKey])
        {
            string? value = parsed.GetValue(option);
            option.DefaultValueFactory = _ => value;
        }
    }

    /// <summary>The configuration file of the cluster that a command line names. A line of the console with addresses does not inherit the file with which the console was started.</summary>
    /// <returns>Null if the line names addresses, or nothing.</returns>
    public string? ConfigOf(ParseResult parsed)
    {
        if (IsGiven(parsed, Gateway) || IsGiven(parsed, Http)) return null;
        if (parsed.GetValue(Config) is { } config) return config;
        if (_started != default || string.IsNullOrEmpty(DefaultConfig)) return null;
        return File.Exists(DefaultConfig)
            ? DefaultConfig
            : throw ClientException.Usage($"the variable {ConfigVariable} names '{DefaultConfig}', but there is no such file");
    }

    /// <summary>The HTTP address of the cluster that a command line names without <see cref="Config"/>.</summary>
    /// <returns>Null if it names only gateways. The default address would belong to another cluster.</returns>
    public string? HttpOf(ParseResult parsed) =>
        !IsGiven(parsed, Http) && (IsGiven(parsed, Gateway) || _started is (true, false)) ? null : parsed.GetRequiredValue(Http);

    /// <summary>Whether a command line, or the start of its console, names gateways in place of <see cref="Config"/>.</summary>
    public bool NamesGateways(ParseResult parsed) => ConfigOf(parsed) is null && (IsGiven(parsed, Gateway) || _started.Gateway);

    /// <summary>The options with which a new process reaches the same cluster. Each begins with a space.</summary>
    public string Repeat(ParseResult parsed) =>
        ShellWord.Option(Gateway.Name, NamesGateways(parsed) ? parsed.GetValue(Gateway) : null)
        + ShellWord.Option(Config.Name, ConfigOf(parsed))
        + string.Concat(
            from option in (Option<string?>[])[ClusterId, SecretFile, TlsAuthority, TlsCertificate, TlsKey]
            select ShellWord.Option(option.Name, parsed.GetValue(option)))
        + (OptionsOf(parsed).IsTimeoutGiven ? FormattableString.Invariant($" {Timeout.Name} {parsed.GetValue(Timeout)}") : "");

    /// <summary>The options of the connection, from a command line.</summary>
    /// <exception cref="ClientException">The line has only an HTTP address.</exception>
    public ConnectOptions ConnectOptions(ParseResult parsed) => OptionsOf(parsed) with { Gateways = AddressOf(parsed, Gateway, Http) };

    /// <summary>The same for a command that may need no gateway.</summary>
    public ConnectOptions OptionsOf(ParseResult parsed) => new()
    {
        Gateways = parsed.GetRequiredValue(Gateway),
        FallbackGateway = NamesCluster(parsed) ? null : ApplicationGateway,
        ServerHttp = NamesCluster(parsed) ? null : DefaultHttp,
        Config = ConfigOf(parsed),
        ClusterId = parsed.GetValue(ClusterId),
        Security = SecurityOf(parsed),
        Timeout = TimeSpan.FromSeconds(parsed.GetRequiredValue(Timeout)),
        IsTimeoutGiven = _startedWithTimeout || IsGiven(parsed, Timeout),
    };

    /// <summary>The secret and the certificate files that a command line and the environment name.</summary>
    /// <exception cref="ClientException">A secret is missing or too short, or not all certificate files are named.</exception>
    public SecurityOptions SecurityOf(ParseResult parsed)
    {
        string? authority = parsed.GetValue(TlsAuthority), certificate = parsed.GetValue(TlsCertificate), key = parsed.GetValue(TlsKey);
        TlsConfiguration? files = (authority, certificate, key) switch
        {
            (null, null, null) => null,
            (not null, not null, not null) => new TlsConfiguration { Authority = authority, Certificate = certificate, Key = key },
            _ => throw ClientException.Usage($"{TlsAuthority.Name}, {TlsCertificate.Name} and {TlsKey.Name} must be given together"),
        };
        try
        {
            if (parsed.GetValue(SecretFile) is { } file)
            {
                if (_secretFile?.Path != file) _secretFile = (file, ClusterSecret.ReadFile(file));
                return new SecurityOptions { Secret = _secretFile.Value.Secret, Files = files };
            }

            if (Environment.GetEnvironmentVariable(ClusterSecret.Variable) is { Length: > 0 } text)
                _secretVariable ??= ClusterSecret.Parse(text, $"The variable {ClusterSecret.Variable}");
            return new SecurityOptions { DefaultSecret = _secretVariable, Files = files };
        }
        catch (ClusterException e)
        {
            throw ClientException.Usage(e.Message);
        }
    }

    /// <summary>The secret that a command line, its configuration file or the environment names; null if there is none.</summary>
    /// <exception cref="ClientException">It is missing or too short.</exception>
    public ClusterSecret? SecretOf(ParseResult parsed) =>
        ConfigOf(parsed) is { } config ? ReadConfiguration(parsed, config).Secret : SecurityOf(parsed).AnySecret;

    /// <summary>Reads the file of <see cref="Config"/>, with the secret and the certificate files of a command line.</summary>
    /// <exception cref="ClientException">It is missing or wrong.</exception>
    public ClusterConfiguration ReadConfiguration(ParseResult parsed, string path) => SecurityOf(parsed).ReadConfiguration(path);

    private bool NamesCluster(ParseResult parsed) =>
        _started != default || IsGiven(parsed, Gateway) || IsGiven(parsed, Http) || ConfigOf(parsed) is not null;

    // Without the check, a line that replaces only one of the two addresses would use the default one, which belongs to another cluster.
    private string AddressOf(ParseResult parsed, Option<string> needed, Option<string> other) =>
        parsed.GetValue(Config) is { } config && IsGiven(parsed, other) && !IsGiven(parsed, needed)
            ? throw ClientException.Usage($"{other.Name} replaces --config {config}, with which the console was started; this command needs {needed.Name}, too")
            : parsed.GetRequiredValue(needed);

    private static Option<string?> FileOption(string name, string description) =>
        new(name) { Description = description, HelpName = "FILE", Recursive = true };

    private static bool IsGiven(ParseResult parsed, Option option) => parsed.GetResult(option) is { Implicit: false };

    private static void Check(OptionResult result, Func<string, string?> problemOf)
    {
        // A missing value is the parser's own error.
        if (result.Tokens.Count == 1 && problemOf(result.Tokens[0].Value) is { } problem)
            result.AddError($"{result.Option.Name}: {problem}.");
    }
}
