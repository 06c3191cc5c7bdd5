using Microsoft.Extensions.DependencyInjection;
using Orleans.Runtime.Placement;
using Quorleans.GrainInterfaces;

namespace Quorleans.Hosting.Shedding;

/// <summary>Asks the other silos for the waits in their thread pools. Not thread-safe.</summary>
/// <remarks>
/// A silo cannot refuse the calls that another silo's door has admitted, so that door must know of its shortage. Only responses count:
/// a silo that is frozen or dead is no overload.
/// </remarks>
internal sealed class OtherPools(IServiceProvider services, TimeProvider time)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan ReplyLifetime = TimeSpan.FromSeconds(1);

    private readonly Dictionary<SiloAddress, Question> _questions = [];
    private long _askedAt;

    /// <summary>The longest wait in a recent response.</summary>
    public long LongestWaitMs => _questions.Values
        .Select(question => question.Reply is { } reply && time.GetElapsedTime(reply.At) < ReplyLifetime ? reply.WaitMs : 0)
        .DefaultIfEmpty().Max();

    /// <summary>Asks each silo that has no open question, unless the last questions are recent.</summary>
    public void Ask()
    {
        if (time.GetElapsedTime(_askedAt) < Interval) return;
        _askedAt = time.GetTimestamp();
        SiloAddress own = services.GetRequiredService<ILocalSiloDetails>().SiloAddress;
        SiloAddress[] others =
        [
            .. from member in services.GetRequiredService<IClusterMembershipService>().CurrentSnapshot.Members.Values
               where member.Status == SiloStatus.Active && !member.SiloAddress.Equals(own)
               select member.SiloAddress,
        ];
        foreach (SiloAddress gone in _questions.Keys.Except(others).ToArray()) _questions.Remove(gone);
        foreach (SiloAddress silo in others)
        {
            if (!_questions.TryGetValue(silo, out Question? question)) _questions[silo] = question = new Question();
            if (question.Call.IsCompleted) question.Call = AskAsync(silo, question);
        }
    }

    private async Task AskAsync(SiloAddress silo, Question question)
    {
        // A silo of an earlier version lacks the class. Orleans then ignores the hint, and the figure is that of another silo.
        RequestContext.Set(IPlacementDirector.PlacementHintKey, silo);
        Task<long> call = services.GetRequiredService<IGrainFactory>().GetGrain<IPoolProbeGrain>(silo.ToParsableString()).MeasureWaitMs();
        await ((Task)call).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (call.IsCompletedSuccessfully) question.Reply = new Reply(call.Result, time.GetTimestamp());
    }

    private sealed record Reply(long WaitMs, long At);

    private sealed class Question
    {
        public Task Call { get; set; } = Task.CompletedTask;

        public Reply? Reply { get; set; }
    }
}
