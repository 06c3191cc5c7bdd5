namespace Quorleans.MapReduce;

/// <summary>The definition of a job. Its functions are called once for each attempt of a task, so user code needs no locks.</summary>
public sealed record JobDefinition
{
    private JobDefinition(string name) => Name = name;

    /// <summary>Its name, for display.</summary>
    public string Name { get; init; }

    /// <summary>How the input is cut into records: lines by default.</summary>
    public IRecordFormat Input { get; init; } = RecordFormats.Lines;

    /// <summary>
    /// The encoding of text that has no byte-order mark and is not valid UTF-8, such as <c>windows-1252</c>; null: there is no such text. It does not apply to
    /// the inputs of later jobs in a chain, which read the output of the one before.
    /// </summary>
    public string? Encoding { get; init; }

    /// <summary>The handling of bytes that are not valid in a text's encoding. Default: <see cref="InvalidText.Keep"/>.</summary>
    public InvalidText InvalidText { get; init; }

    /// <summary>The form of the output: <c>key value</c> lines by default.</summary>
    public OutputFormat Output { get; init; }

    /// <summary>Assigns keys to reduce tasks: by default with the hash function of the MIT lab. Not used if <see cref="TotalOrder"/> is set.</summary>
    public IPartitioner Partitioner { get; init; } = HashPartitioner.Instance;

    /// <summary>The order of keys; null: the order of their bytes.</summary>
    public IKeyComparer? KeyOrder { get; init; }

    /// <summary>Which keys belong to one group; null: those that are equal. The partitioner then gets the names of groups in place of keys.</summary>
    public IKeyGrouping? Grouping { get; init; }

    /// <summary>
    /// Whether all keys of an output file come before all of the next: partitions are then ranges, taken from a sample of the input.
    /// Default: false.
    /// </summary>
    public bool TotalOrder { get; init; }

    /// <summary>
    /// The required number of reduce tasks; null: the user chooses it. With 0 the mapper's pairs are the output, in input order.
    /// Combiner, partitioner, orders and reducer are then unused, and a job that aggregates is refused.
    /// </summary>
    public int? Reducers { get; init; }

    /// <summary>Creates the mapper, unless the job aggregates.</summary>
    public Func<IUtf8Mapper>? Mapper { get; private init; }

    /// <summary>Creates the reducer; null: pairs are written as they are (or, when the job aggregates, each key with its combined value).</summary>
    public Func<IUtf8Reducer>? Reducer { get; private init; }

    /// <summary>Creates the combiner, if there is one.</summary>
    public Func<IUtf8Combiner>? Combiner { get; init; }

    /// <summary>The mapper and combiner of a job that aggregates numbers.</summary>
    public Aggregation? Aggregation { get; private init; }

    /// <summary>The columns that the user has named in arguments. The job fails before it begins if no record has one of them.</summary>
    internal IReadOnlyList<string> Columns { get; init; } = [];

    /// <summary>Gets the format and the user's files, and returns the reason why the arguments do not fit them, or null.</summary>
    internal Func<IRecordFormat, IReadOnlyList<string>, string?>? InputProblem { get; init; }

    /// <summary>Replaces <see cref="Mapper"/> in a job with 0 reducers, if only the reducer can read that mapper's pairs.</summary>
    internal Func<IUtf8Mapper>? OutputMapper { get; init; }

    /// <summary>The reason why the job cannot run with 0 reducers; null if it can.</summary>
    internal string? NeedsReducersBecause { get; init; }

    /// <summary>A job on bytes.</summary>
    /// <param name="reducer">Creates the reducer; null: pairs are written as they are.</param>
    public static JobDefinition Create(string name, Func<IUtf8Mapper> mapper, Func<IUtf8Reducer>? reducer = null) => new(name)
    {
        Mapper = AsyncVoid.Refuse(mapper, AsyncVoid.Block),
        Reducer = AsyncVoid.Refuse(reducer, AsyncVoid.Block),
    };

    /// <summary>A job that combines numbers by key and writes each key with its number.</summary>
    /// <typeparam name="TCombiner">For example <see cref="Sum"/>.</typeparam>
    public static JobDefinition Aggregate<TCombiner>(string name, Func<IAggregatingMapper> mapper)
        where TCombiner : struct, ICombiner<long> =>
        new(name) { Aggregation = new Aggregation<TCombiner>(AsyncVoid.Refuse(mapper, AsyncVoid.Block)) };
}
