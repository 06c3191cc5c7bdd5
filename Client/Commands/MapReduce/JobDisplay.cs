using System.Globalization;
using Quorleans.MapReduce;
using Spectre.Console;
using Spectre.Console.Rendering;

namespace Quorleans.Client.Commands;

/// <summary>Shows the progress of a job on a terminal. Elsewhere it writes nothing, so that scripts see only the result.</summary>
internal sealed class JobDisplay(ClientOutput output, Func<JobFigures> figures, TimeProvider time)
{
    private const int TextWidth = 58, LeastBar = 10, MostBar = 40;
    private static readonly TimeSpan RefreshEvery = TimeSpan.FromMilliseconds(200);
    private readonly long _start = time.GetTimestamp();
    private readonly JobRate _mapped = new(), _records = new(), _reduced = new();

    /// <summary>Shows the job until it ends. The caller finds out how it ended.</summary>
    public async Task ShowUntilAsync(Task job, bool json)
    {
        if (!output.IsTerminal || json)
        {
            await job.ContinueWith(static _ => { }, CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
            return;
        }

        await output.Ansi.Live(Render()).AutoClear(true).StartAsync(async live =>
        {
            while (true)
            {
                await job.WaitAsync(RefreshEvery, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (job.IsCompleted) return;
                live.UpdateTarget(Render());
            }
        });
    }

    private Rows Render()
    {
        JobFigures now = figures();
        double seconds = (now.Elapsed ?? time.GetElapsedTime(_start)).TotalSeconds;
        StepFigures step = now.Step;
        bool isMapped = step.Maps > 0 && step.MapsDone == step.Maps, isReduced = step.Reduces > 0 && step.ReducesDone == step.Reduces;
        double bytes = _mapped.Next(seconds, step.MappedBytes, isMapped), records = _records.Next(seconds, step.Records, isMapped), pairs = _reduced.Next(seconds, step.ReducedPairs, isReduced);
        string attempts = now.Attempts.Length == 0 ? "" : $"{now.Attempts}, ";
        List<IRenderable> lines =
        [
            Line($"[bold]{Markup.Escape(now.Title)}[/]  {seconds:F1} s"),
            Line($"map    {Bar(step.InputBytes == 0 ? 0 : (double)step.MappedBytes / step.InputBytes, isMapped)}  {step.MapsDone}/{step.Maps}  {step.MappedBytes / 1e6:F0} MB  {Count(records)} records/s  {bytes / 1e6:F0} MB/s"),
            Line($"reduce {Bar(step.Reduced, isReduced)}  {step.ReducesDone}/{step.Reduces}  {step.OutputBytes / 1e6:F0} MB  {Count(pairs)} pairs/s"),
            Line($"[grey]{Markup.Escape(attempts)}intermediate {step.SpilledBytes / 1e6:F0} MB[/]"),
        ];
        if (now.Status.Length > 0) lines.Add(Line($"[dim]{Markup.Escape(TextEscaper.Escape(System.Text.Encoding.UTF8.GetBytes(now.Status)))}[/]"));
        return new Rows(lines);
    }

    private static Markup Line(FormattableString text) => new(text.ToString(CultureInfo.InvariantCulture));

    // The bar is full only when all tasks are done, because the last one may still write.
    private string Bar(double share, bool hasEnded)
    {
        int width = Math.Clamp(output.Ansi.Profile.Width - TextWidth, LeastBar, MostBar);
        share = hasEnded ? 1 : Math.Clamp(share, 0, 0.99);
        int filled = (int)(share * width);
        return string.Create(CultureInfo.InvariantCulture, $"[green]{new string('█', filled)}[/][grey]{new string('░', width - filled)}[/] {Math.Floor(share * 100),3:F0} %");
    }

    private static string Count(double number) => number switch
    {
        >= 1e6 => string.Create(CultureInfo.InvariantCulture, $"{number / 1e6:F1} M"),
        >= 1e4 => string.Create(CultureInfo.InvariantCulture, $"{number / 1e3:F0} k"),
        _ => number.ToString("F0", CultureInfo.InvariantCulture),
    };
}
