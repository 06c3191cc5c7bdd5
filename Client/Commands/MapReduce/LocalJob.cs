using System.Globalization;
using Quorleans.MapReduce;
using Quorleans.MapReduce.Engine;
using Quorleans.MapReduce.Tasks;

namespace Quorleans.Client.Commands;

/// <summary>Runs a job in this process and shows its progress. The exit status must be right even if user code ends the process.</summary>
internal sealed class LocalJob(ClientContext context, MergedOutput? merged)
{
    private static readonly TimeSpan StopGrace = TimeSpan.FromSeconds(1.5);

    /// <summary>Runs a job until it has ended, or the user interrupts it.</summary>
    /// <param name="define">Describes the job; calls user code.</param>
    /// <param name="isBuiltIn">Whether the application comes with this program.</param>
    /// <param name="json">Whether results are JSON.</param>
    /// <param name="interrupt">The user's interrupt.</param>
    /// <returns>The exit status.</returns>
    public async Task<int> RunAsync(Func<JobRequest> define, bool isBuiltIn, bool json, CancellationToken interrupt)
    {
        if (!isBuiltIn && UserCulture.Problem is { } problem) context.Output.Error.WriteLine($"note: {problem}");
        JobProgress progress = new();
        LocalRunner runner = new(progress);
        using NativeExit? nativeExit = isBuiltIn ? null : new NativeExit();
        bool needsStandardOutput = json || merged?.Target == MergedOutput.StandardOutput;
        using PrintsAside? aside = !isBuiltIn && needsStandardOutput ? new PrintsAside(context.Output) : null;
        AppDomain.CurrentDomain.ProcessExit += Fail;
        try
        {
            Task<(JobRequest Request, IReadOnlyList<JobReport> Reports)> run = Task.Factory.StartNew(Run, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
            Task left = LeaveAsync(run, interrupt);
            await new JobDisplay(context.Output, () => JobFigures.Of(progress), context.Time).ShowUntilAsync(left, json);
            await left;
            (JobRequest request, IReadOnlyList<JobReport> reports) = await run;
            MergedOutput.Report(merged, context.Output, Path.GetFullPath(request.Output), reports, json);
            JobReports.NoteMaps(context.Output, request.Maps, reports);
            foreach (string argument in request.Arguments.Unknown) context.Output.Error.WriteLine($"note: the application did not read the argument {JobReports.Escape(argument)}; is it misspelt?");
            return ExitCode.Ok;
        }
        catch (OperationCanceledException) when (interrupt.IsCancellationRequested)
        {
            string rest = runner.HasLeftThreads ? "; the application did not stop, and its threads end with this process" : "";
            throw new ClientException($"interrupted: nothing was published, no temporary file is left{rest}") { ExitCode = ExitCode.Interrupted };
        }
        catch (MapReduceException e)
        {
            throw new ClientException(e.Message, e);
        }
        finally
        {
            AppDomain.CurrentDomain.ProcessExit -= Fail;
        }

        (JobRequest, IReadOnlyList<JobReport>) Run()
        {
            // The console itself writes numbers in one form everywhere. User code gets the user's culture, as in any .NET program.
            CultureInfo.CurrentCulture = UserCulture.Current;
            JobRequest request = define() with { StandardInput = context.OpenInput };
            return (request, runner.Run(request, interrupt));
        }
    }

    // The runner itself waits for user code in tasks. This wait is for user code that defines the job.
    private static async Task LeaveAsync(Task run, CancellationToken interrupt)
    {
        TaskCompletionSource interrupted = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await using CancellationTokenRegistration registration = interrupt.Register(interrupted.SetResult);
        if (await Task.WhenAny(run, interrupted.Task) == run) return;
        if (await Task.WhenAny(run, Task.Delay(StopGrace, CancellationToken.None)) != run) throw new OperationCanceledException(interrupt);
    }

    // User code ended the process, so the job is not finished, whatever status it gave.
    private void Fail(object? sender, EventArgs e)
    {
        context.Output.WriteError("the application ended the process before the job was finished; nothing was published");
        Environment.ExitCode = ExitCode.Error;
    }
}
