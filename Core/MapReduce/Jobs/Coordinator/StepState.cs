namespace Quorleans.MapReduce.Jobs;

/// <summary>A step of a job: its tasks, and which of them wait for a slot.</summary>
internal sealed class StepState(int number, long begunMs)
{
    private readonly SortedSet<int> _waitingMaps = [], _waitingReduces = [];
    private readonly List<long> _mapMs = [], _reduceMs = [];
    private readonly SortedDictionary<string, long> _counters = new(StringComparer.Ordinal);
    private bool _planWaits = true;
    private MapOutput[]? _outputs;

    public int Number { get; } = number;

    public long BegunMs { get; } = begunMs;

    /// <summary>The time at which the last map task succeeded; 0 before.</summary>
    public long MappedMs { get; private set; }

    /// <summary>The result of its plan task; null before.</summary>
    public PlanOutcome? Plan { get; private set; }

    public TaskState PlanTask { get; } = new(new TaskId(number, TaskKind.Plan, 0));

    public TaskState[] Maps { get; private set; } = [];

    public TaskState[] Reduces { get; private set; } = [];

    /// <summary>The figures of the successful attempts. An attempt whose output was lost is subtracted when its successor has ended.</summary>
    public JobReport Report { get; private set; } = new();

    public bool IsMapped => Plan is not null && Report.MapsDone == Maps.Length;

    /// <summary>Whether all its tasks are done. A lost map output is then not made again.</summary>
    public bool IsDone => Plan is not null && Report.ReducesDone == Reduces.Length;

    /// <summary>The kind of tasks that can run now.</summary>
    public TaskKind Phase => Plan is null ? TaskKind.Plan : IsMapped ? TaskKind.Reduce : TaskKind.Map;

    public TaskState? Find(TaskId id) => id.Step != Number ? null : id.Kind switch
    {
        TaskKind.Plan => id.Index == 0 ? PlanTask : null,
        TaskKind.Map => (uint)id.Index < (uint)Maps.Length ? Maps[id.Index] : null,
        _ => (uint)id.Index < (uint)Reduces.Length ? Reduces[id.Index] : null,
    };

    /// <summary>The indexes of tasks of a kind without a successful or running attempt.</summary>
    public SortedSet<int> WaitingOf(TaskKind kind) => kind == TaskKind.Map ? _waitingMaps : _waitingReduces;

    public bool HasWaiting(TaskKind kind) => kind == TaskKind.Plan ? _planWaits : WaitingOf(kind).Count > 0;

    /// <summary>The durations of the successful attempts of a kind, in milliseconds.</summary>
    public List<long> DurationsOf(TaskKind kind) => kind == TaskKind.Map ? _mapMs : _reduceMs;

    /// <summary>Updates whether a task waits for a slot.</summary>
    public void Settle(TaskState task)
    {
        bool waits = task.Won is null && task.Live.Count == 0;
        if (task.Id.Kind == TaskKind.Plan) _planWaits = waits;
        else if (waits) WaitingOf(task.Id.Kind).Add(task.Id.Index);
        else WaitingOf(task.Id.Kind).Remove(task.Id.Index);
    }

    public void WinPlan(TaskOutcome outcome)
    {
        PlanTask.Win(outcome, null);
        Plan = outcome.Plan!;
        Maps = MakeTasks(TaskKind.Map, Plan.Maps);
        Reduces = MakeTasks(TaskKind.Reduce, Plan.Reducers);
        Report = Report with
        {
            Job = Plan.Name, InputFiles = Plan.InputFiles, InputBytes = Plan.InputBytes, SkippedInputs = Plan.Skipped ?? [], Maps = Plan.Maps, Reduces = Plan.Reducers,
        };
        Settle(PlanTask);
        foreach (TaskState task in Maps) Settle(task);
        foreach (TaskState task in Reduces) Settle(task);
    }

    public void Win(TaskState task, TaskOutcome outcome, MapOutput? output, long atMs)
    {
        if (task.Counted is { } before) Count(before, -1);
        Count(outcome, 1);
        task.Win(outcome, output);
        DurationsOf(task.Id.Kind).Add(outcome.Milliseconds);
        if (task.Id.Kind == TaskKind.Map)
        {
            _outputs = null;
            Report = Report with { MapsDone = Report.MapsDone + 1 };
            if (IsMapped) MappedMs = atMs;
        }
        else
        {
            Report = Report with { ReducesDone = Report.ReducesDone + 1 };
        }

        Settle(task);
    }

    public void Lose(TaskState map)
    {
        map.Lose();
        Report = Report with { MapsDone = Report.MapsDone - 1 };
        _outputs = null;
        Settle(map);
    }

    /// <summary>The counters of user code that are not 0, by name.</summary>
    public SortedDictionary<string, long> Counters()
    {
        SortedDictionary<string, long> counters = new(StringComparer.Ordinal);
        foreach ((string name, long value) in _counters)
            if (value != 0) counters.Add(name, value);
        return counters;
    }

    /// <summary>The outputs of all map tasks. All of them must have one.</summary>
    public IReadOnlyList<MapOutput> Outputs()
    {
        if (_outputs is not null) return _outputs;
        MapOutput[] outputs = new MapOutput[Maps.Length];
        for (int i = 0; i < outputs.Length; i++) outputs[i] = Maps[i].Output!;
        return _outputs = outputs;
    }

    /// <summary>The output files, by reduce task; only when it is done.</summary>
    public List<string> Files()
    {
        List<string> files = new(Reduces.Length);
        foreach (TaskState reduce in Reduces) files.Add(reduce.Won!.Reduce!.File);
        return files;
    }

    private void Count(TaskOutcome outcome, int sign)
    {
        if (outcome.Map is { } map)
        {
            Report = Report with
            {
                MappedBytes = Report.MappedBytes + (sign * map.InputBytes), Records = Report.Records + (sign * map.Records), BadRecords = Report.BadRecords + (sign * map.BadRecords),
                Pairs = Report.Pairs + (sign * map.Pairs), SpilledBytes = Report.SpilledBytes + (sign * map.SpilledBytes),
            };
        }
        else if (outcome.Reduce is { } reduce)
        {
            Report = Report with
            {
                Groups = Report.Groups + (sign * reduce.Groups), ReducedPairs = Report.ReducedPairs + (sign * reduce.Pairs), OutputRecords = Report.OutputRecords + (sign * reduce.Records),
                OutputBytes = Report.OutputBytes + (sign * reduce.Bytes), SpilledBytes = Report.SpilledBytes + (sign * reduce.SpilledBytes),
            };
        }

        foreach ((string name, long value) in outcome.Counters) _counters[name] = _counters.GetValueOrDefault(name) + (sign * value);
    }

    private TaskState[] MakeTasks(TaskKind kind, int count)
    {
        TaskState[] tasks = new TaskState[count];
        for (int i = 0; i < count; i++) tasks[i] = new TaskState(new TaskId(Number, kind, i));
        return tasks;
    }
}
