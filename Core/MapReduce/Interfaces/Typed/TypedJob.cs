namespace Quorleans.MapReduce;

/// <summary>A job on typed records, keys and values; <see cref="Define"/> turns it into what the engine runs.</summary>
public sealed record TypedJob<TInput, TKey, TValue>
{
    /// <summary>Its name, for display.</summary>
    public required string Name { get; init; }

    /// <summary>Creates the mapper; this or <see cref="AsyncMapper"/>.</summary>
    public Func<IMapper<TInput, TKey, TValue>>? Mapper { get; init; }

    /// <summary>Creates a mapper that waits.</summary>
    public Func<IAsyncMapper<TInput, TKey, TValue>>? AsyncMapper { get; init; }

    /// <summary>Creates the reducer.</summary>
    public required Func<IReducer<TKey, TValue>> Reducer { get; init; }

    /// <summary>Creates the combiner, if there is one.</summary>
    public Func<ICombiner<TKey, TValue>>? Combiner { get; init; }

    /// <summary>
    /// The order of keys; null: ascending, and texts by code point. Keys that it takes as equal are one group. If the engine cannot send
    /// them to one reduce task, the job's counters have a warning.
    /// </summary>
    public IComparer<TKey>? KeyOrder { get; init; }

    /// <summary>Which keys belong to one group, such as <see cref="KeyGroupings.FirstOfPair"/>; null: those that are equal.</summary>
    public IKeyGrouping? Grouping { get; init; }

    /// <summary>How the input is cut into records: lines by default.</summary>
    public IRecordFormat Input { get; init; } = RecordFormats.Lines;

    /// <summary>
    /// Reads records. Default: null, for text, bytes, a single value, a <see cref="Row"/>, or a type whose members are named like fields.
    /// </summary>
    public ICodec<TInput>? InputCodec { get; init; }

    /// <summary>Writes and reads keys. Default: null, which means <see cref="Codecs.For{T}"/>.</summary>
    public ICodec<TKey>? KeyCodec { get; init; }

    /// <summary>Writes and reads values. Default: null, which means <see cref="Codecs.For{T}"/>.</summary>
    public ICodec<TValue>? ValueCodec { get; init; }

    /// <summary>The job for the engine.</summary>
    /// <exception cref="NotSupportedException">
    /// A type needs a codec, such as a key that is not compared by its fields. Or a mapper or reducer is <c>async void</c>.
    /// </exception>
    /// <exception cref="InvalidOperationException">There is no mapper, or there are two.</exception>
    public JobDefinition Define()
    {
        if (Mapper is null == AsyncMapper is null) throw new InvalidOperationException($"the job {Name} needs either a mapper or an asynchronous one");
        KeyForm<TKey> keys = KeyForm<TKey>.Of(KeyCodec);
        CheckGrouping(keys.Codec);
        ICodec<TKey>? exactKeys = keys.LosesVariants ? KeyCodec ?? Codecs.For<TKey>() : null;
        ICodec<TValue> values = ValueCodec ?? Codecs.For<TValue>();
        Func<RecordBinder<TInput>> binder = RecordBinder<TInput>.Choose(InputCodec);
        Func<IMapper<TInput, TKey, TValue>> mapper = Mapper is null
            ? () => new WaitingMapper<TInput, TKey, TValue>(AsyncMapper!())
            : AsyncVoid.Refuse(Mapper, AsyncVoid.UseAsyncMapper);
        Func<IReducer<TKey, TValue>> typedReducer = AsyncVoid.Refuse(Reducer, AsyncVoid.Block);
        Func<IUtf8Reducer> reducer = () => new TypedReducer<TKey, TValue>(typedReducer(), Pairs());
        return JobDefinition.Create(Name, () => MapperOf(isOutput: false), reducer) with
        {
            Combiner = Combiner is null ? null : () => new TypedCombiner<TKey, TValue>(Combiner(), Pairs()),
            KeyOrder = KeyOrder is null ? null : new TypedOrder<TKey>(KeyOrder, keys),
            Grouping = Grouping,
            Input = Input,
            OutputMapper = () => MapperOf(isOutput: true),
        };

        TypedMapper<TInput, TKey, TValue> MapperOf(bool isOutput) => new(mapper(), binder(), Pairs(), isOutput);

        PairEncoding<TKey, TValue> Pairs() => new(keys.Codec, exactKeys, values);
    }

    // A grouping cuts the bytes of a key, and would cut those of a layout at an arbitrary place.
    private void CheckGrouping(ICodec<TKey> keys)
    {
        bool isOpaque = keys is LayoutCodec<TKey> || (keys is IPairCodec { HasOnlyLayouts: true } && Grouping != KeyGroupings.FirstOfPair);
        if (Grouping is null || !isOpaque) return;
        throw new NotSupportedException($"the job {Name} cannot group keys of the type {TypeFacts.Name(typeof(TKey))}: "
            + "use a key (group, order) with KeyGroupings.FirstOfPair, or give the job a KeyCodec");
    }
}
