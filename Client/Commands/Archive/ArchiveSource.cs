using System.CommandLine;
using System.Text;
using Quorleans.Archive;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting;

namespace Quorleans.Client.Commands;

/// <summary>The options that name an archive and its key.</summary>
internal sealed class ArchiveSource
{
    private const int MostKeyBytes = 64 << 10;

    private readonly Option<string?> _location = new("--archive")
    {
        Description = "The archive: a folder, s3://BUCKET/PREFIX or an Azure container. Default: that of the running cluster.",
        HelpName = "PLACE",
    };

    private readonly Option<string?> _keyFile = new("--archive-key-file")
    {
        Description = $"A file with the archive's keys. Default: the variable {ArchiveOptions.KeyVariable}.", HelpName = "FILE",
    };

    /// <summary>Adds the options to a command.</summary>
    public ArchiveSource(Command command)
    {
        command.Add(_location);
        command.Add(_keyFile);
        OptionRules.RefuseEmpty(_location);
    }

    /// <summary>The options as they were given, for a command that the user may type next. Each begins with a space.</summary>
    public string Repeat(ParseResult parsed) => string.Concat(
        from option in (Option<string?>[])[_location, _keyFile]
        where parsed.GetValue(option) is not null
        select ShellWord.Option(option.Name, ArchiveLocation.Describe(parsed.GetValue(option)!)));

    /// <summary>Whether a command line names an archive.</summary>
    public bool IsNamed(ParseResult parsed) => parsed.GetValue(_location) is not null;

    /// <summary>Opens the archive.</summary>
    /// <param name="context">The console.</param>
    /// <param name="parsed">The command line.</param>
    /// <param name="cluster">The connected cluster; null to connect only if the command line names no archive.</param>
    /// <param name="cancellationToken">Gives up.</param>
    public async Task<OpenArchive> OpenAsync(
        ClientContext context, ParseResult parsed, ICluster? cluster, CancellationToken cancellationToken)
    {
        string? key = parsed.GetValue(_keyFile) is { } path
            ? Encoding.UTF8.GetString(TextBytes.ToUtf8(await CommandFiles.ReadAsync(context, path, MostKeyBytes, cancellationToken)).Span)
            : ArchiveOptions.DefaultKey;
        ArchiveStatus? status = parsed.GetValue(_location) is null ? await AskAsync(context, parsed, cluster, cancellationToken) : null;
        string location = parsed.GetValue(_location) ?? status!.Location;
        if ((ArchiveLocation.FindProblem(location) ?? ArchiveKeys.FindProblem(key)) is { } problem) throw ClientException.Usage(problem);
        if (ArchiveLocation.LacksSignature(location))
        {
            context.Output.Error.WriteLine("note: this command signs in with DefaultAzureCredential, as after `az login`. A cluster never "
                + $"passes on its SAS; to use one: --archive '{ArchiveLocation.Describe(location)}?SAS'");
        }

        return new OpenArchive(
            new ArchiveOptions(location).Resolve(Environment.CurrentDirectory).Location, new ArchiveKeys(key), context.Time)
        {
            Status = status, Warn = problem => context.Output.Error.WriteLine($"warning: {problem}"),
        };
    }

    private static async Task<ArchiveStatus> AskAsync(
        ClientContext context, ParseResult parsed, ICluster? cluster, CancellationToken cancellationToken)
    {
        try
        {
            await using ICluster? own =
                cluster is null ? await context.Connector.ConnectAsync(context.Options.ConnectOptions(parsed), cancellationToken) : null;
            ClusterReports reports = await (cluster ?? own)!.SurveyAsync(cancellationToken);
            ArchiveStatus status = ArchiveAlarms.StatusOf(reports.Nodes) ?? throw new ClientException("the cluster has no archive");
            if (status.IsForeign) context.Output.Error.WriteLine("warning: the archive is that of another cluster; see: doctor");
            else if (status.Problem is not null) context.Output.Error.WriteLine("warning: the archive is not being written; see: doctor");
            return status;
        }
        catch (ClientException e)
        {
            throw new ClientException($"{e.Message.TrimEnd('.')}. --archive PLACE names an archive without asking a cluster", e);
        }
    }
}
