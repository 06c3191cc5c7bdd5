using System.CommandLine;
using Orleans.Storage;
using Quorleans.Client.States;
using Quorleans.Providers;

namespace Quorleans.Client.Commands;

/// <summary>A command on grain states or reminders. The errors of the storage provider become the console's.</summary>
internal abstract class GrainStoreCommand : ClusterCommand
{
    protected GrainStoreCommand(ClientContext context, string name, string description, string details, params string[] examples)
        : base(context, name, description, details, examples)
    {
        Add(Grains.Service);
        Add(Grains.Prefix);
    }

    /// <summary>The options that select grains.</summary>
    protected GrainOptions Grains { get; } = new();

    /// <summary>Runs a function, and turns the errors of the storage provider into the console's.</summary>
    public static async Task<T> ExplainAsync<T>(Func<Task<T>> run)
    {
        try
        {
            return await run();
        }
        catch (InconsistentStateException e)
        {
            throw new ClientException("the state changed while the command ran, so nothing was written; read it again", e)
            {
                ExitCode = ExitCode.NotMet,
            };
        }
        catch (QuorleansStorageException e)
        {
            throw new ClientException(GrainText.Escape(e.Message), e);
        }
    }

    /// <inheritdoc/>
    protected sealed override Task<int> ExecuteAsync(ParseResult parsed, ICluster cluster, CancellationToken cancellationToken) =>
        ExplainAsync(async () => await ExecuteAsync(
            parsed, cluster, await GrainStore.OpenAsync(cluster, parsed.GetValue(Grains.Service), cancellationToken), cancellationToken));

    /// <summary>Runs the command.</summary>
    /// <returns>The exit status.</returns>
    protected abstract Task<int> ExecuteAsync(ParseResult parsed, ICluster cluster, GrainStore store, CancellationToken cancellationToken);

    /// <summary>Shows the progress of a list, unless its own lines do that on the terminal.</summary>
    protected ProgressLine? ProgressOfList(string noun) =>
        Output.IsTerminal ? null : new ProgressLine(Output, Context.Time, "listed", noun);
}
