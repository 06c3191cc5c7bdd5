using System.Globalization;
using System.Net;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Quorleans.Hosting;

/// <summary>Reads a cluster's configuration from JSON, with comments and trailing commas. docs/settings.md lists its fields.</summary>
public static class ClusterConfigurationFile
{
    private const int MaximumBytes = 1 << 20;
    private const int DefaultCount = 3;
    private const int MostReplicas = 9;
    private const int MostValueBytes = 16 << 20;
    private static readonly JsonSerializerOptions Json = new(OwnJson.Web)
    {
        ReadCommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true, UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
        NumberHandling = JsonNumberHandling.Strict, AllowDuplicateProperties = false,
    };

    private static readonly string[] FileNames = NamesOf<ConfigurationText>(), NodeNames = NamesOf<NodeText>(), TlsNames = NamesOf<TlsText>();

    /// <summary>Reads a file.</summary>
    /// <exception cref="ClusterException">It cannot be read, or is invalid. The message names the file, the line or node, and the allowed values.</exception>
    public static ClusterConfiguration Read(string path) => Read(path, secret: null);

    /// <summary>Reads a file. A <paramref name="secret"/> replaces the one that the file names, which then need not exist.</summary>
    /// <remarks>With <paramref name="isPartial"/>, the nodes' names suffice, as for work on their folders. A missing port is 0.</remarks>
    internal static ClusterConfiguration Read(string path, ClusterSecret? secret, bool isPartial = false)
    {
        try
        {
            if (path.StartsWith('~')) path = HomeFolder.Expand(path, Environment.CurrentDirectory);
            FileInfo file = new(path);
            if (!file.Exists) throw Wrong(path, Directory.Exists(path) ? "is a directory, not a file" : "does not exist");
            if (file.Length > MaximumBytes) throw Wrong(path, $"has {file.Length} bytes; a configuration has at most {MaximumBytes}");
            return Parse(File.ReadAllBytes(path), file.FullName, secret, isPartial);
        }
        catch (Exception cause) when (cause is UnauthorizedAccessException or IOException or ArgumentException or NotSupportedException)
        {
            throw new ClusterException(ClusterError.Configuration, $"The configuration '{path}' cannot be read: {cause.Message}", cause);
        }
    }

    /// <summary>Reads a configuration.</summary>
    /// <param name="json">Its text, in UTF-8 or with a byte order mark.</param>
    /// <param name="source">Its path, for messages; relative folders in it are beside it.</param>
    /// <exception cref="ClusterException">As for <see cref="Read(string)"/>.</exception>
    public static ClusterConfiguration Parse(ReadOnlySpan<byte> json, string source) => Parse(json, source, secret: null);

    private static ClusterConfiguration Parse(ReadOnlySpan<byte> json, string source, ClusterSecret? secret, bool isPartial = false)
    {
        ConfigurationText text;
        try
        {
            text = JsonSerializer.Deserialize<ConfigurationText>(TextBytes.ToUtf8(json.ToArray()).Span, Json) ?? throw Wrong(source, "is null");
        }
        catch (JsonException cause)
        {
            throw new ClusterException(ClusterError.Configuration, $"The configuration '{source}' is wrong in line {(cause.LineNumber ?? 0) + 1}: {Explain(cause)}", cause);
        }

        return Check(isPartial ? text with { Cluster = text.Cluster ?? "quorleans" } : text, source, secret, isPartial);
    }

    // The serializer's messages name our types and repeat the line. Report only the error and its position.
    private static string Explain(JsonException cause)
    {
        string message = cause.Message;
        int end = message.IndexOf(" Path: ", StringComparison.Ordinal);
        if (end < 0) end = message.IndexOf(" LineNumber: ", StringComparison.Ordinal);
        message = (end < 0 ? message : message[..end]).Trim();
        if (message.StartsWith("The JSON property '", StringComparison.Ordinal) && message.Split('\'') is [_, var unknown, ..])
            return $"there is no property \"{unknown}\" there; {NearestName.Suggest(unknown, NamesAt(message))}";
        if (message.Contains("could not be converted to", StringComparison.Ordinal)) return $"the value of {cause.Path} is of the wrong kind.";
        return message;
    }

    private static string[] NamesAt(string message) =>
        message.Contains(nameof(NodeText), StringComparison.Ordinal) ? NodeNames
        : message.Contains(nameof(TlsText), StringComparison.Ordinal) ? TlsNames
        : message.Contains(nameof(AutopilotText), StringComparison.Ordinal) ? NamesOf<AutopilotText>()
        : FileNames;

    private static ClusterConfiguration Check(ConfigurationText text, string source, ClusterSecret? given, bool isPartial)
    {
        if (text.Nodes is not { Count: > 0 } nodes) throw Wrong(source, "names no nodes; \"nodes\" must be a list of at least one");
        if (nodes.Count > ClusterConfiguration.MaximumNodes) throw Wrong(source, $"names {nodes.Count} nodes; at most {ClusterConfiguration.MaximumNodes} are possible");
        string cluster = text.Cluster ?? throw Wrong(source, "does not name the cluster: \"cluster\" is missing");
        if (!IsName(cluster)) throw Wrong(source, $"calls the cluster '{cluster}'; {NameRule}");
        string folder = Path.GetDirectoryName(Path.GetFullPath(source.Length == 0 ? "x" : source)) ?? Environment.CurrentDirectory;
        string data = HomeFolder.Expand(text.Data ?? "data", folder);
        (ClusterSecret? secret, TlsMode mode) = ReadSecurity(text, folder, source, given);
        bool hasTls = secret is not null || text.Tls is not null;
        ConfiguredNode[] configured =
        [
            .. nodes.Select((node, i) => Check(node, i, data, folder, source, isPartial) with
            {
                HasTls = hasTls && mode != TlsMode.Allow, NamesData = (node.Data ?? text.Data) is not null,
            }),
        ];
        Check(configured, source);
        int count = Math.Min(configured.Length, DefaultCount);
        string[] names = [.. configured.Select(static node => node.Name)];
        string[] members = CheckNames(text.Members ?? [.. names.Take(count < DefaultCount ? 1 : count)], "members", names, source);
        // An even number needs a larger majority and tolerates no more failures.
        if (members.Length is not (1 or 3 or 5)) throw Wrong(source, $"has {members.Length} nodes as \"members\"; it must be 1, 3 or 5");
        string[] replicas = CheckNames(text.Replicas ?? [.. names.Take(count)], "replicas", names, source);
        if (replicas.Length > MostReplicas) throw Wrong(source, $"has {replicas.Length} nodes as \"replicas\"; at most {MostReplicas} are possible");
        int maxValue = text.MaxValueBytes ?? KeyValue.KeyValueLimits.Default.MaxValueBytes;
        if (maxValue is < 1024 or > MostValueBytes) throw Wrong(source, Say($"has {maxValue} as \"maxValueBytes\"; it must be 1024 to {MostValueBytes}"));
        TlsConfiguration? tls = text.Tls is not { } files ? null : new TlsConfiguration
        {
            Authority = HomeFolder.Expand(files.Authority ?? "certs/ca.crt", folder),
            Certificate = HomeFolder.Expand(files.Certificate ?? "certs/{name}.crt", folder),
            Key = HomeFolder.Expand(files.Key ?? "certs/{name}.key", folder),
        };
        return new ClusterConfiguration
        {
            Cluster = cluster, Nodes = configured, Members = members, Replicas = replicas, DataFolder = data, MaxValueBytes = maxValue,
            Tls = tls, HasUsers = text.Users ?? false, Source = source, MemoryBudgetBytes = CheckBudget(text.MemoryBudgetBytes, source),
            Secret = secret, TlsMode = mode, RaftTransport = ReadTransport(text.RaftTransport, source),
            Autopilot = ReadAutopilot(text.Autopilot, source), MayCreateStore = text.MayCreateStore ?? true,
            LeaseReads = text.LeaseReads ?? false,
        };
    }

    private static AutopilotOptions ReadAutopilot(AutopilotText? text, string source)
    {
        AutopilotOptions options = new() { Enabled = text?.Enabled };
        if (text?.Voters is { } voters) options.Voters = voters;
        if (text?.SecondsUntilDead is { } seconds) options.TimeUntilDead = TimeSpan.FromSeconds(seconds);
        return options.FindProblem() is null
            ? options
            : throw Wrong(source, "has a wrong \"autopilot\": \"voters\" must be 1, 3 or 5, and \"secondsUntilDead\" 10 to 2592000");
    }

    private static RaftTransport ReadTransport(string? text, string source) => text?.ToUpperInvariant() switch
    {
        null or "GRAINCALLS" => RaftTransport.GrainCalls,
        "DIRECT" => RaftTransport.Direct,
        _ => throw Wrong(source, $"has '{text}' as \"raftTransport\"; it must be grainCalls or direct"),
    };

    private static (ClusterSecret? Secret, TlsMode Mode) ReadSecurity(
        ConfigurationText text, string folder, string source, ClusterSecret? given)
    {
        int ways = ((object?[])[text.Tls, text.SecretFile, text.SecretVariable]).Count(static way => way is not null);
        if (ways > 1) throw Wrong(source, "has more than one of \"secretFile\", \"secretVariable\" and \"tls\"; choose one");
        TlsMode mode = text.TlsMode?.ToUpperInvariant() switch
        {
            null or "REQUIRE" => TlsMode.Require,
            "PREFER" => TlsMode.Prefer,
            "ALLOW" => TlsMode.Allow,
            _ => throw Wrong(source, $"has '{text.TlsMode}' as \"tlsMode\"; it must be require, prefer or allow"),
        };
        if (ways == 0 && text.TlsMode is not null) throw Wrong(source, "has \"tlsMode\" without a secret or \"tls\"");
        if (text.Users == true && ways == 0)
            throw Wrong(source, "has \"users\" without \"tls\" or a secret; passwords would be sent unencrypted");
        if (text.Users == true && mode != TlsMode.Require)
            throw Wrong(source, "has \"users\", but its \"tlsMode\" admits connections without TLS; add the users after the last step");
        if (given is not null && (text.SecretFile ?? text.SecretVariable) is not null) return (given, mode);
        if (text.SecretFile is { } file) return (ClusterSecret.ReadFile(HomeFolder.Expand(file, folder)), mode);
        if (text.SecretVariable is not { } variable) return (null, mode);
        // The message leaves out the name, in case somebody has written the secret itself there.
        string setting = $"The environment variable that \"secretVariable\" of '{source}' names";
        return (ClusterSecret.Parse(Environment.GetEnvironmentVariable(variable) ?? "", setting), mode);
    }

    private static long? CheckBudget(long? bytes, string source) => bytes < MemoryBudget.LeastBytes
        ? throw Wrong(source, Say($"has {bytes} as \"memoryBudgetBytes\"; it must be {MemoryBudget.LeastBytes} or more"))
        : bytes;

    private static ConfiguredNode Check(NodeText node, int index, string data, string folder, string source, bool isPartial)
    {
        if (node is null) throw Wrong(source, Say($"has null as node number {index + 1}"));
        string name = node.Name ?? throw Wrong(source, Say($"does not name node number {index + 1}: \"name\" is missing"));
        if (!IsName(name)) throw Wrong(source, $"calls a node '{name}'; {NameRule}");
        IPAddress? address = IPAddress.Loopback;
        if (node.Address is not null && AddressProblem(node.Address, out address) is { } problem)
            throw Wrong(source, $"gives node '{name}' the address '{node.Address}'; {problem}");
        return new ConfiguredNode
        {
            Name = name,
            Address = address ?? IPAddress.Any,
            Host = address is null ? node.Address : null,
            Silo = Port(node.Silo, "silo"),
            Gateway = Port(node.Gateway, "gateway"),
            Http = Port(node.Http, "http"),
            Peer = Port(node.Peer, "peer"),
            Data = node.Data is null ? Path.Combine(data, name) : HomeFolder.Expand(node.Data, folder),
            MemoryBudgetBytes = CheckBudget(node.MemoryBudgetBytes, source),
            Zone = node.Zone,
        };

        int Port(int? port, string what) => port switch
        {
            null when isPartial => 0,
            null => throw Wrong(source, $"gives node '{name}' no port \"{what}\""),
            >= 1 and <= IPEndPoint.MaxPort => port.Value,
            _ => throw Wrong(source, Say($"gives node '{name}' the port {port} as \"{what}\"; it must be 1 to 65535")),
        };
    }

    /// <summary>Refuses nodes with the same name, port or directory.</summary>
    internal static void Check(IReadOnlyList<ConfiguredNode> nodes, string source)
    {
        // Names are names of folders, too, and some systems ignore case there.
        Dictionary<string, string> names = new(StringComparer.OrdinalIgnoreCase);
        Dictionary<string, string> seen = new(OperatingSystem.IsLinux() ? StringComparer.Ordinal : StringComparer.OrdinalIgnoreCase);
        foreach (ConfiguredNode node in nodes)
        {
            if (!names.TryAdd(node.Name, node.Name))
                throw Wrong(source, names[node.Name] == node.Name ? $"names node '{node.Name}' twice" : $"names both node '{names[node.Name]}' and node '{node.Name}'; names must differ in more than case");
            foreach ((string what, int port) in (ReadOnlySpan<(string, int)>)[("silo", node.Silo), ("gateway", node.Gateway), ("http", node.Http), ("peer", node.Peer)])
            {
                // The nodes of an application list only their peer ports.
                if (port == 0) continue;
                string use = $"\"{what}\" of node '{node.Name}'";
                string at = node.Host is null ? new IPEndPoint(node.Address, port).ToString() : Say($"{node.Host}:{port}");
                if (!seen.TryAdd(at, use)) throw Wrong(source, $"gives {at} to both {seen[at]} and {use}");
            }

            // Nodes on different machines may use the same path.
            string folder = $"{node.Host ?? node.Address.ToString()} {node.Data}";
            if (!seen.TryAdd(folder, node.Name)) throw Wrong(source, $"gives the data directory '{node.Data}' to both node '{seen[folder]}' and node '{node.Name}'");
        }
    }

    private static string[] CheckNames(IReadOnlyList<string> chosen, string what, string[] names, string source)
    {
        if (chosen.Count == 0) throw Wrong(source, $"has no node as \"{what}\"");
        foreach (string name in chosen)
        {
            if (!names.Contains(name)) throw Wrong(source, $"has node '{name}' in \"{what}\", but no such node; the nodes are {string.Join(", ", names)}");
            if (chosen.Count(other => other == name) > 1) throw Wrong(source, $"has node '{name}' twice in \"{what}\"");
        }

        return [.. chosen];
    }

    /// <summary>The rule that <see cref="IsName"/> checks, as text.</summary>
    internal const string NameRule = "a name has 1 to 32 letters (a to z), digits and hyphens, and begins with a letter";

    /// <summary>Whether a name is valid for a node.</summary>
    internal static bool IsName(string name) =>
        name.Length is >= 1 and <= 32 && char.IsAsciiLetter(name[0]) && name.All(static c => char.IsAsciiLetterOrDigit(c) || c == '-');

    /// <summary>Reads the address of a node.</summary>
    /// <param name="text">The text in the file.</param>
    /// <param name="address">The address; null for a DNS name, and when there is a problem.</param>
    /// <returns>The error, as the end of a sentence; null if the address is valid.</returns>
    internal static string? AddressProblem(string text, out IPAddress? address)
    {
        if (!HostAddress.TryParse(text, out address, out string? problem)) return problem;
        return IPAddress.Any.Equals(address) || IPAddress.IPv6Any.Equals(address) ? "it must be the address or DNS name by which other nodes reach it, such as 192.168.1.10 or kv1.example.com" : null;
    }

    private static string[] NamesOf<T>() => [.. typeof(T).GetProperties().Where(static property => property.CanWrite).Select(static property => JsonNamingPolicy.CamelCase.ConvertName(property.Name))];

    private static string Say(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);

    private static ClusterException Wrong(string source, string what) => new(ClusterError.Configuration, source.Length == 0 ? $"The configuration {what}." : $"The configuration '{source}' {what}.");
}
