using System.ComponentModel;

namespace Quorleans.MapReduce.Engine;

// The members that programs of commit ee343fb use.
public sealed partial class JobProgress
{
    private const string UseReport = $"Use {nameof(Report)}.";

    /// <inheritdoc cref="JobReport.Job"/>
    [Obsolete(UseReport), EditorBrowsable(EditorBrowsableState.Never)]
    public string Job => Report.Job;

    /// <inheritdoc cref="StepFigures.InputBytes"/>
    [Obsolete(UseReport), EditorBrowsable(EditorBrowsableState.Never)]
    public long InputBytes => Report.InputBytes;

    /// <inheritdoc cref="StepFigures.MappedBytes"/>
    [Obsolete(UseReport), EditorBrowsable(EditorBrowsableState.Never)]
    public long MappedBytes => Report.MappedBytes;

    /// <inheritdoc cref="StepFigures.Records"/>
    [Obsolete(UseReport), EditorBrowsable(EditorBrowsableState.Never)]
    public long Records => Report.Records;

    /// <inheritdoc cref="StepFigures.SpilledBytes"/>
    [Obsolete(UseReport), EditorBrowsable(EditorBrowsableState.Never)]
    public long SpilledBytes => Report.SpilledBytes;

    /// <summary>The number of pairs in the intermediate files, once all maps are done.</summary>
    [Obsolete($"Use {nameof(Report)}.{nameof(StepFigures.Reduced)} for the progress of the reduce tasks.")]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public long Pairs => Volatile.Read(ref _pairs);

    /// <inheritdoc cref="StepFigures.ReducedPairs"/>
    [Obsolete(UseReport), EditorBrowsable(EditorBrowsableState.Never)]
    public long ReducedPairs => Report.ReducedPairs;

    /// <inheritdoc cref="StepFigures.OutputBytes"/>
    [Obsolete(UseReport), EditorBrowsable(EditorBrowsableState.Never)]
    public long OutputBytes => Report.OutputBytes;

    /// <inheritdoc cref="StepFigures.Maps"/>
    [Obsolete(UseReport), EditorBrowsable(EditorBrowsableState.Never)]
    public int Maps => Report.Maps;

    /// <inheritdoc cref="StepFigures.MapsDone"/>
    [Obsolete(UseReport), EditorBrowsable(EditorBrowsableState.Never)]
    public int MapsDone => Report.MapsDone;

    /// <inheritdoc cref="StepFigures.Reduces"/>
    [Obsolete(UseReport), EditorBrowsable(EditorBrowsableState.Never)]
    public int Reduces => Report.Reduces;

    /// <inheritdoc cref="StepFigures.ReducesDone"/>
    [Obsolete(UseReport), EditorBrowsable(EditorBrowsableState.Never)]
    public int ReducesDone => Report.ReducesDone;
}
