using System.CommandLine;
using Quorleans.Benchmarks.Peers;
using Quorleans.Tests.Shared;
using Quorleans.Tests.Shared.Capacity;
using Quorleans.Tests.Shared.Processes;
using static Quorleans.Benchmarks.Storage.SizeOptions;

namespace Quorleans.Benchmarks.Storage;

/// <summary><c>capacity</c>: one process keeps far more data than its heap holds.</summary>
internal sealed class CapacityCommand : Command
{
    private const int MostKeys = 1_000_000_000;
    private readonly Option<double> _gigabytes = Gigabytes();
    private readonly Option<int> _heap = Heap();

    private readonly Option<int> _valueBytes =
        Number("--value-bytes", "N", 4096, KnownData.LeastValueBytes, KnownData.MostValueBytes, "The size of a value.");

    private readonly Option<DirectoryInfo> _folder = DataFolder.NewOption();

    public CapacityCommand()
        : base("capacity", "Load data into one process with a limited heap, overwrite it, kill -9, restart, and verify every value. "
            + "Status 1 when a step fails, 130 when it is interrupted.")
    {
        foreach (Option option in (Option[])[_gigabytes, _heap, _valueBytes, _folder]) Add(option);
        SetAction((parsed, _) => RunAsync(parsed));
    }

    private async Task<int> RunAsync(ParseResult parsed)
    {
        using Interruption interruption = new();
        Report.Begin("the node and its client share them");
        (long bytes, long heap) = ((long)(parsed.GetValue(_gigabytes) * 1e9), (long)parsed.GetValue(_heap) << 20);
        int valueBytes = parsed.GetValue(_valueBytes);
        if (bytes / valueBytes > MostKeys)
        {
            Fail($"These are {bytes / valueBytes} keys, and the most are {MostKeys}. Raise --value-bytes, or lower --gigabytes.");
            return 1;
        }

        KnownData data = new(bytes, valueBytes);
        DirectoryInfo folder = DataFolder.Create(parsed.GetValue(_folder));
        try
        {
            if (!HasRoom(folder, (double)data.Keys * data.ItemBytes)) return 1;
            Say($"{data.Keys} values of {valueBytes} bytes, {bytes / 1e9:0.##} GB, in a heap of {heap >> 20} MiB; {folder.FullName}");
            await using CapacityNode node = new(folder.FullName, Programs.Silo, heap, data, Say);
            try
            {
                return Report.End(Marks(await node.RunAsync(interruption.Token), node, data));
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                if (interruption.IsRequested) return Interruption.ExitCode;
                Fail($"The capacity run has failed: {e.Message}");
                Say($"{node}");
                return 1;
            }
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static List<Mark> Marks(CapacityResult result, CapacityNode node, KnownData data)
    {
        List<Mark> marks = [];
        foreach (CapacityStep step in result.Steps)
        {
            marks.Add(Mark.Beside($"{step.Name}: time; keys; processor time of the node for each; longest pause", string.Join("; ",
                Mark.Text(step.Time.TotalSeconds, "s"), Mark.Text(step.Keys / step.Time.TotalSeconds, "/s"),
                Mark.Text(step.Processor.TotalMicroseconds / step.Keys, "µs"), Mark.Text(step.LongestGap.TotalSeconds, "s"))));
        }

        return
        [
            .. marks,
            Mark.Beside("restart after kill -9, to the first answer", Mark.Text(result.Restart.TotalSeconds, "s")),
            Mark.Beside("bytes written for each byte put: load; overwrite",
                string.Join("; ", result.Steps.Take(2).Select(static step => Mark.Text(step.WrittenPerByte, "")))),
            Mark.Beside("most resident memory", Mark.Text(node.PeakResidentBytes >> 20, "MiB")),
            Mark.Beside("most disk space", Mark.Text(node.PeakDiskBytes / 1e9, "GB")),
            Mark.Is("every key has its last value", FormattableString.Invariant($"{data.Keys} keys"), true),
        ];
    }
}
