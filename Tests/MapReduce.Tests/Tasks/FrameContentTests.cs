using Quorleans.MapReduce.Jobs;
using Quorleans.MapReduce.Tasks.Workers;

namespace Quorleans.MapReduce.Tests.Tasks;

public sealed class FrameContentTests
{
    [Fact]
    public void Outcome_ArrivesWhole_AndAPartOfItIsRefused()
    {
        MapOutput lost = new(1, new AttemptId(2, 3), "n1", "i", "m", "e", "index", 4);
        TaskOutcome outcome = new()
        {
            Key = new AttemptKey("job", new TaskId(1, TaskKind.Reduce, 2), lost.Attempt),
            Failure = new TaskFailure(TaskFailureKind.Crash, "é\0", new RecordPlace("/in", 5), [lost]),
            Plan = new PlanOutcome("plan", 1, "name", 2, 3, 4, 5, [new SkippedInput("hidden", 1, ".a")]),
            Counters = [new("a", -1), new("b", 2)],
        };
        byte[] bytes = FrameContent.Encode(outcome);
        Assert.Equal(JobCodec.Encode(outcome), JobCodec.Encode(FrameContent.Decode<TaskOutcome>(bytes)));
        for (int length = 0; length < bytes.Length; length++)
            Assert.Throws<InvalidDataException>(() => FrameContent.Decode<TaskOutcome>(bytes.AsSpan(0, length)));
    }
}
