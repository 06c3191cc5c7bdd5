using System.CommandLine;
using Quorleans.Clerk;
using Quorleans.Hosting;
using Quorleans.KeyValue.Members;
using Quorleans.MapReduce.Engine;

namespace Quorleans.Client.Commands;

/// <summary><c>user …</c>: the users of a cluster of processes.</summary>
internal sealed class UserCommand : Command
{
    public UserCommand(ClientContext context)
        : base("user", "Add, list and remove the users of a cluster whose configuration has \"users\".")
    {
        Add(new UserAddCommand(context));
        Add(new UserListCommand(context));
        Add(new UserRemoveCommand(context));
    }
}

/// <summary>A command about users, which the first node that answers executes.</summary>
internal abstract class UserAdminCommand(ClientContext context, string name, string description, string details, params string[] examples)
    : ClientCommand(context, name, description, details, examples)
{
    /// <summary>Calls a node through the gateways, or asks the HTTP ports of the configuration one after the other.</summary>
    protected async Task<T> AskAsync<T>(
        ParseResult parsed, Func<IOperatorGrain, Task<OperatorReply>> call, Func<NodeAdminClient, Task<T>> ask,
        CancellationToken cancellationToken)
    {
        if (Context.Options.NamesGateways(parsed))
            return await NodeAdminCommand.ByGateway(Context, parsed).OperateAsync<T>(call, cancellationToken);
        string config = NodeRegistryCommands.RequireConfig(Context, parsed, $"user {Name}");
        TimeSpan timeout = TimeSpan.FromSeconds(parsed.GetRequiredValue(Context.Options.Timeout));
        ClusterConfiguration cluster =
            await EffectiveConfiguration.ReadAsync(config, Context.Options.SecurityOf(parsed), timeout, cancellationToken);
        ClusterCertificates? certificates = RequireUsers(cluster, config).OpenCertificates(Context.Time);
        Exception? last = null;
        foreach (ConfiguredNode node in cluster.Nodes)
        {
            using NodeAdminClient client = new(node.HttpUri, timeout, certificates, cluster.Credentials);
            try
            {
                return await ask(client);
            }
            catch (ClusterException e)
            {
                throw new ClientException(e.Message, e);
            }
            catch (Exception e) when (e is HttpRequestException || (e is OperationCanceledException && !cancellationToken.IsCancellationRequested))
            {
                last = e;
            }
        }

        throw new ClientException($"no node of {config} answers at its http port: {last!.Message}", last);
    }

    /// <summary>Returns the configuration if it has users.</summary>
    protected static ClusterConfiguration RequireUsers(ClusterConfiguration cluster, string config) => cluster.HasUsers
        ? cluster
        : throw ClientException.Usage($"the configuration '{config}' has no \"users\": true; see docs/security.md");

    /// <summary>Prints a user.</summary>
    protected void Write(ParseResult parsed, UserReport user, string text)
    {
        if (!Json(parsed))
        {
            Output.Out.WriteLine(text);
            return;
        }

        Output.WriteJson(line =>
        {
            line.WriteString("user", user.Name);
            line.WriteString("role", user.Role);
            if (user.Password is not null) line.WriteString("password", user.Password);
        });
    }
}

/// <summary><c>user add NAME --role ROLE</c>.</summary>
internal sealed class UserAddCommand : UserAdminCommand
{
    private readonly Argument<string> _name = new("NAME") { Description = "The user's name." };
    private readonly Option<string> _role = new("--role") { Description = "read; write: also writes keys; operate: also runs jobs and backups, and changes the cluster.", HelpName = "ROLE", Required = true };
    private readonly Option<string?> _password = new("--password-file") { Description = "A file with the password, or - for standard input. Without this option the command prints a random one.", HelpName = "FILE" };
    private readonly Option<string?> _node = new("--as-node")
    {
        Description = "For a lost password: use this node's key, or the secret, instead of a user. Only with --role operate.",
        HelpName = "NODE",
    };

    public UserAddCommand(ClientContext context)
        : base(context, "add", "Add a user, or change the role and password of one.",
            "The first user needs the role operate. From then on every client needs a user: set QUORLEANS_USER and QUORLEANS_PASSWORD in its environment. All nodes apply the change within a second.",
            "user add ann --role operate --config cluster.json", "user add shop --role write --password-file shop.txt --config cluster.json")
    {
        Add(_name);
        Add(_role);
        Add(_password);
        Add(_node);
    }

    /// <inheritdoc/>
    protected override string? OutcomeHint => "user list shows the users";

    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        string? password = null;
        if (parsed.GetValue(_password) is { } file)
        {
            using StreamReader reader = file == "-" ? new StreamReader(Context.OpenInput()) : Open(Context, file);
            password = (await reader.ReadLineAsync(cancellationToken) ?? "").Trim();
        }

        UserReport wanted = new(parsed.GetRequiredValue(_name), parsed.GetRequiredValue(_role), password);
        UserReport added = parsed.GetValue(_node) is { } asNode
            ? await PutAsNodeAsync(parsed, asNode, wanted, cancellationToken)
            : await PutAsync(parsed, wanted, cancellationToken);
        Write(parsed, added, added.Password is null ? $"{added.Name}: {added.Role}" : $"{added.Name}: {added.Role}, password {added.Password}");
        return ExitCode.Ok;
    }

    // The password is chosen here, so that a call which is repeated over another gateway sets the same one.
    private async Task<UserReport> PutAsync(ParseResult parsed, UserReport wanted, CancellationToken cancellationToken)
    {
        string password = wanted.Password ?? Password.Create();
        UserReport added = await AskAsync(
            parsed, grain => grain.PutUser(wanted.Name, wanted.Role, password),
            node => node.PutUserAsync(wanted with { Password = password }, cancellationToken), cancellationToken);
        return added with { Password = wanted.Password is null ? password : null };
    }

    // A node's key already allows every change of the cluster, so this gives its owner no further right.
    private async Task<UserReport> PutAsNodeAsync(ParseResult parsed, string node, UserReport wanted, CancellationToken cancellationToken)
    {
        string config = Context.Options.ConfigOf(parsed)
            ?? throw ClientException.Usage("--as-node needs --config, the file that names the node's key or the secret");
        TimeSpan timeout = TimeSpan.FromSeconds(parsed.GetRequiredValue(Context.Options.Timeout));
        try
        {
            (ClusterUser user, UserReport report) = UserAdministration.Make(wanted);
            if (user.Role != (int)UserRole.Operate) throw ClientException.Usage("--as-node needs --role operate");
            ClusterConfiguration cluster = ClusterConfigurationFile.Read(config, Context.Options.SecurityOf(parsed).Secret);
            using NodeRegistry registry = new(RequireUsers(cluster, config).ForNode(node), timeout);
            _ = await registry.ReadAsync(cancellationToken);
            await registry.PutUserAsync(user, cancellationToken);
            return report;
        }
        catch (ClusterException e)
        {
            throw e.Error == ClusterError.Configuration ? ClientException.Usage(e.Message) : new ClientException(e.Message, e);
        }
    }

    private static StreamReader Open(ClientContext context, string file)
    {
        CommandFiles.RequireName(file);
        try
        {
            return RealPath.IsPipeOrDevice(file) ? new StreamReader(CommandFiles.OpenRead(context, file)) : new StreamReader(file);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new ClientException($"the password file '{file}' cannot be read: {e.Message}", e);
        }
    }
}

/// <summary><c>user list</c>.</summary>
internal sealed class UserListCommand(ClientContext context) : UserAdminCommand(context, "list", "List the users and their roles.", "", "user list --config cluster.json")
{
    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        IReadOnlyList<UserReport> users =
            await AskAsync(parsed, static grain => grain.ListUsers(), node => node.ListUsersAsync(cancellationToken), cancellationToken);
        foreach (UserReport user in users) Write(parsed, user, $"{user.Name}: {user.Role}");
        return ExitCode.Ok;
    }
}

/// <summary><c>user remove NAME</c>.</summary>
internal sealed class UserRemoveCommand : UserAdminCommand
{
    private readonly Argument<string> _name = new("NAME") { Description = "The user's name." };

    public UserRemoveCommand(ClientContext context)
        : base(context, "remove", "Remove a user.", "All nodes refuse the user's calls within a second.", "user remove bob --config cluster.json") => Add(_name);

    /// <inheritdoc/>
    protected override string? OutcomeHint => "user list shows the users";

    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        string name = parsed.GetRequiredValue(_name);
        UserReport removed = await AskAsync(
            parsed, grain => grain.RemoveUser(name), node => node.RemoveUserAsync(name, cancellationToken), cancellationToken);
        Write(parsed, removed, $"{removed.Name} is removed");
        if (removed.WasLast)
        {
            await Output.Error.WriteLineAsync(
                "warning: that was the last user. Every client with a certificate may do everything until you add one.",
                CancellationToken.None);
        }

        return ExitCode.Ok;
    }
}
