using System.Collections.Concurrent;

namespace Quorleans.Providers.Tests.Differential;

/// <summary>Runs one script at a time in a silo, and records all that its grain observes.</summary>
internal sealed class Stage(IGrainFactory grains, bool hasFactory)
{
    private readonly ConcurrentQueue<string> _lines = new();
    private TaskCompletionSource[] _done = [];

    public bool HasFactory => hasFactory;

    public Script Script { get; private set; } = null!;

    public Round Round { get; private set; } = null!;

    public void Log(string line) => _lines.Enqueue(line);

    public async Task<string[]> PlayAsync(Script script)
    {
        Script = script;
        _lines.Clear();
        string type = script.IsReentrant ? "differential.reentrant" : "differential.serial";
        IScriptGrain grain = grains.GetGrain<IScriptGrain>(GrainId.Create(type, $"seed{script.Seed}"));
        foreach (Round round in script.Rounds)
        {
            Round = round;
            _done = Array.ConvertAll(round.Steps, static _ => new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
            await Task.WhenAll(round.Steps.Select(static step => step.Flow).Distinct()
                .Select(flow => round.Flows[flow] == Origin.Call ? grain.Run(flow) : grain.Begin(flow)).Append(_done[^1].Task));
            await grain.EndRound(round.Deactivates || round == script.Rounds[^1]);
        }

        return [.. _lines];
    }

    /// <summary>Runs the steps of one flow, each after its predecessor in the round.</summary>
    public async Task TakeStepsAsync(int flow, Func<Step, int, Task<string[]>> run)
    {
        (Round round, TaskCompletionSource[] done) = (Round, _done);
        foreach ((int i, Step step) in round.Steps.Index().Where(one => one.Item.Flow == flow))
        {
            if (i > 0) await done[i - 1].Task;
            string[] results = await run(step, i + 1);
            Log($"{round.Flows[flow]} {flow}, state {step.State}: {string.Join(", ", step.Acts)} -> {string.Join(", ", results)}");
            done[i].SetResult();
        }
    }
}
