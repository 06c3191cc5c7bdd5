using System.CommandLine;
using Quorleans.Clerk;

namespace Quorleans.Client.Commands;

/// <summary>A command that changes a group's members, and shows the progress.</summary>
internal abstract class MembershipCommand : ClusterCommand
{
    private const string Common = "After an interruption the group still works, and the same command completes the change. The exit status is 1 if the change is refused or makes no progress.";
    private static readonly TimeSpan CatchUpPause = TimeSpan.FromSeconds(1);
    private readonly Argument<string> _group = Group();
    private readonly Option<bool> _force = new("--force")
    {
        Description = "Continue even if the group then lacks a live majority, or if a learner is behind. The command prints the consequences.",
    };

    private readonly Option<double> _timeout = new("--patience")
    {
        Description = "The time without progress after which the command gives up, 1 to 3600 s.",
        HelpName = "SECONDS",
        DefaultValueFactory = _ => 30,
    };

    protected MembershipCommand(ClientContext context, string name, string description, string details, params string[] examples)
        : base(context, name, description, $"{details} {Common}", examples)
    {
        _timeout.InRange(1, 3600);
        Add(_group);
        Add(_force);
        Add(_timeout);
    }

    /// <inheritdoc/>
    protected override string? OutcomeHint => "members GROUP shows the members, and repeating the command does no harm";

    internal static Argument<string> Group() => new("GROUP")
    {
        Description = "The group's name or number, such as g1 or 1.",
        CustomParser = static result => ClusterNames.GroupOf(result.Tokens[0].Value),
    };

    /// <summary>Turns a refusal into one line.</summary>
    internal static async Task<T> ExplainAsync<T>(Func<Task<T>> action)
    {
        try
        {
            return await action();
        }
        catch (MembershipException e)
        {
            throw new ClientException(e.CanBeForced ? $"{e.Message} (--force overrides this)" : e.Message, e);
        }
    }

    /// <inheritdoc/>
    protected sealed override async Task<int> ExecuteAsync(ParseResult parsed, ICluster cluster, CancellationToken cancellationToken)
    {
        await cluster.RequireGroupAsync(parsed.GetRequiredValue(_group), cancellationToken);
        Reporter reporter = new(Output, Json(parsed), Context.Time);
        MembershipOptions options = new()
        {
            Force = parsed.GetValue(_force), Timeout = TimeSpan.FromSeconds(parsed.GetRequiredValue(_timeout)), Progress = reporter.Report,
        };
        return await ExplainAsync(async () =>
        {
            await ChangeAsync(parsed, cluster, parsed.GetRequiredValue(_group), options, cancellationToken);
            return ExitCode.Ok;
        });
    }

    /// <summary>Changes the members.</summary>
    protected abstract Task ChangeAsync(
        ParseResult parsed, ICluster cluster, string group, MembershipOptions options, CancellationToken cancellationToken);

    /// <summary>Prints each step once, and a learner's progress once a second.</summary>
    internal sealed class Reporter(ClientOutput output, bool json, TimeProvider time)
    {
        private MembershipProgress? _last;
        private long _saidAt;

        public void Report(MembershipProgress progress)
        {
            if (progress == _last) return;
            bool catchesUp = progress.Step == MembershipStep.CatchingUp && _last?.Step == MembershipStep.CatchingUp;
            if (catchesUp && time.GetElapsedTime(_saidAt) < CatchUpPause) return;
            (_last, _saidAt) = (progress, time.GetTimestamp());
            if (json) Write(progress);
            else if (progress.Step == MembershipStep.Warning) output.Error.WriteLine($"warning: {progress.Text}");
            else output.Out.WriteLine(progress.Text);
        }

        private void Write(MembershipProgress progress) => output.WriteJson(line =>
        {
            line.WriteString("step", progress.Step.ToString());
            line.WriteString("text", progress.Text);
            if (progress.Step != MembershipStep.CatchingUp) return;
            line.WriteNumber("matchIndex", progress.Match);
            line.WriteNumber("lastIndex", progress.Last);
            if (progress.SnapshotBytes >= 0) line.WriteNumber("snapshotBytes", progress.SnapshotBytes);
        });
    }
}
