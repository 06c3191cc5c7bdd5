using Quorleans.MapReduce.Jobs;

namespace Quorleans.MapReduce.Tasks.Workers;

/// <summary>An attempt for a worker.</summary>
/// <param name="Order">The task.</param>
/// <param name="Environment">The tracker's settings.</param>
/// <param name="EndOfOutput">A line that the worker writes to standard error after the attempt's own output.</param>
internal sealed record WorkerOrder(TaskOrder Order, AttemptEnvironment Environment, string EndOfOutput)
{
    public byte[] Encode() => FrameContent.Encode(this);

    public static WorkerOrder Decode(ReadOnlySpan<byte> bytes) => FrameContent.Decode<WorkerOrder>(bytes);
}
