using System.CommandLine;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Quorleans.Hosting;

namespace Quorleans.Client.Commands;

/// <summary><c>secret …</c>: the secret of a cluster, and certificates for clients that must not know it.</summary>
internal sealed class SecretCommand : Command
{
    public SecretCommand(ClientContext context)
        : base("secret", "Make the secret that secures a cluster, or a client's certificate from it.")
    {
        Add(new SecretNewCommand(context));
        Add(new SecretIssueCommand(context));
    }

    /// <summary>Creates a file that only its owner may read.</summary>
    /// <exception cref="ClientException">It exists, or cannot be written.</exception>
    internal static void CreateFile(string path, byte[] content)
    {
        RequireNew(path);
        try
        {
            Directory.CreateDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!);
            using FileStream file = PrivateFiles.Open(path, FileMode.CreateNew, FileAccess.Write, FileShare.Read);
            file.Write(content);
            file.Flush(flushToDisk: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new ClientException($"'{path}' cannot be written: {e.Message}", e);
        }
    }

    /// <exception cref="ClientException">The file exists.</exception>
    internal static void RequireNew(string path)
    {
        if (Path.Exists(path)) throw new ClientException($"'{path}' exists, and a cluster may depend on it. Choose another name");
    }
}

/// <summary><c>secret new [FILE]</c>.</summary>
internal sealed class SecretNewCommand : ClientCommand
{
    private readonly Argument<string?> _file = new("FILE")
    {
        Description = "A new file for the secret, which only you may read. Without it the command prints the secret.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    public SecretNewCommand(ClientContext context)
        : base(context, "new", "Make a random secret.",
            "Give it to every silo and client of one cluster. Anyone who knows it can read and change all data.",
            "secret new", "secret new cluster.secret") => Add(_file);

    /// <inheritdoc/>
    protected override Task<int> ExecuteAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        string secret = ClusterSecret.Create();
        string? file = parsed.GetValue(_file);
        if (file is not null) SecretCommand.CreateFile(CommandFiles.RequireName(file), Encoding.ASCII.GetBytes(secret + "\n"));
        if (Json(parsed)) Output.WriteJson(line => line.WriteString(file is null ? "secret" : "file", file ?? secret));
        else Output.Out.WriteLine(file is null ? secret : $"ok, the secret is in {file}");
        return Task.FromResult(ExitCode.Ok);
    }
}

/// <summary><c>secret issue NAME FOLDER</c>.</summary>
internal sealed class SecretIssueCommand : ClientCommand
{
    private readonly Argument<string> _name = new("NAME") { Description = "The client's name, which its files get." };
    private readonly Argument<string> _folder = new("FOLDER") { Description = "The folder for the files." };
    private readonly Option<int> _days = new("--days")
    {
        Description = "The days for which the certificate is valid.", HelpName = "N", DefaultValueFactory = static _ => 365,
    };

    public SecretIssueCommand(ClientContext context)
        : base(context, "issue", "Make a certificate for a client that must not know the secret.",
            "Writes ca.crt, NAME.crt, NAME.key, and NAME.p12 for browsers. The client cannot act as a node, so users' roles apply to it.",
            "secret issue client certs --secret-file cluster.secret", "secret issue ann certs --config cluster.json")
    {
        Add(_name);
        Add(_folder);
        Add(_days);
    }

    /// <inheritdoc/>
    protected override Task<int> ExecuteAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        (string name, string folder, int days) = (parsed.GetRequiredValue(_name), parsed.GetRequiredValue(_folder), parsed.GetValue(_days));
        if (!ClusterConfigurationFile.IsName(name) || name == "ca")
            throw ClientException.Usage($"a client cannot be called '{name}': {ClusterConfigurationFile.NameRule}, and 'ca' is taken");
        if (days is < 1 or > 3650) throw ClientException.Usage("--days must be 1 to 3650");
        ClusterSecret secret = Context.Options.SecretOf(parsed)
            ?? throw ClientException.Usage($"secret issue needs the secret: --secret-file, {ClusterSecret.Variable} or --config");
        using X509Certificate2 issued = secret.Issue(name, isNode: false, DateTimeOffset.UtcNow.AddDays(days));
        (string File, byte[] Content)[] files =
        [
            (Path.Combine(folder, "ca.crt"), Pem(secret.GetAuthorities().ExportCertificatePems())),
            (Path.Combine(folder, name + ".crt"), Pem(issued.ExportCertificatePem())),
            (Path.Combine(folder, name + ".key"), Pem(issued.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem())),
            (Path.Combine(folder, name + ".p12"), issued.Export(X509ContentType.Pkcs12)),
        ];
        foreach ((string file, _) in files) SecretCommand.RequireNew(file);
        foreach ((string file, byte[] content) in files)
        {
            SecretCommand.CreateFile(file, content);
            if (Json(parsed)) Output.WriteJson(line => line.WriteString("file", file));
            else Output.Out.WriteLine(file);
        }

        return Task.FromResult(ExitCode.Ok);
    }

    private static byte[] Pem(string text) => Encoding.ASCII.GetBytes(text + "\n");
}
