using Newtonsoft.Json;
using Quorleans.Providers.Shapes;
using Quorleans.Providers.Storage.Json.Changes;

namespace Quorleans.Providers.Storage.Json;

internal sealed partial class StateJsonSerializer
{
    /// <inheritdoc/>
    /// <remarks>It uses the catalog as it was last read. A record that comes from the store needs <see cref="ReadAsync"/>.</remarks>
    public T? Deserialize<T>(BinaryData input) => TryReadDirectly(input, out T? state) ? state : ReadAny<T>(input);

    /// <summary>Reads a record. Before it drops a member, it looks in the catalog for a build that has appeared since.</summary>
    /// <returns>The state, and the result for <see cref="Attach"/>.</returns>
    public async ValueTask<(T? State, RecordTree? Record)> ReadAsync<T>(BinaryData input, CancellationToken cancellationToken)
    {
        if (TryReadDirectly(input, out T? state)) return (state, null);
        ReadTypes types = Contracts.TypesOf(input, typeof(T));
        RecordAdapter? adapter = await AdaptAsync(input, typeof(T), types, cancellationToken).ConfigureAwait(false);
        return ((T?)Read(input, typeof(T), types, adapter), adapter?.Tree is { Newer.Count: > 0 } tree ? tree : null);
    }

    /// <summary>Reads the catalog again if <see cref="Deserialize"/> needs that for a record.</summary>
    public async ValueTask LearnAsync(BinaryData input, Type type, CancellationToken cancellationToken)
    {
        try
        {
            if (!IsBinary(input)) await AdaptAsync(input, type, Contracts.TypesOf(input, type), cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not (QuorleansStorageException or OperationCanceledException or OutOfMemoryException))
        {
            // The read reports it.
        }
    }

    /// <summary>Reads a record for the check of a deployment, and returns the changes that it meets.</summary>
    /// <param name="input">The record.</param>
    /// <param name="history">The versions of the classes.</param>
    /// <param name="isSuspect">Whether a record may have changes although it fits.</param>
    public IReadOnlyCollection<ClassChange> Inspect<T>(BinaryData input, BuildHistory history, bool isSuspect)
    {
        if ((!isSuspect || IsBinary(input)) && TryReadDirectly(input, out T? _)) return [];
        ReadTypes types = Contracts.TypesOf(input, typeof(T));
        RecordAdapter? adapter = !isSuspect && Fits(input, typeof(T), types) ? null : NewAdapter(input, types, history, isCheck: true);
        adapter?.Adapt(Contracts.PlanOf(typeof(T)));
        _ = (T?)Read(input, typeof(T), types, adapter);
        return adapter?.Changes ?? [];
    }

    /// <summary>Reads the record of a plain state; returns null for any other.</summary>
    /// <remarks>The long texts of a large record would stay in the shared pool of buffers.</remarks>
    internal object? TryReadPlain<T>(BinaryData input) =>
        _mayReadPlain && input.Length < LongTexts.LeastBytes ? new PlainReader(Contracts, typeof(T), input).TryRead() : null;

    /// <summary>Reads any record in JSON.</summary>
    internal T? ReadAny<T>(BinaryData input)
    {
        ReadTypes types = Contracts.TypesOf(input, typeof(T));
        return (T?)Read(input, typeof(T), types, Fits(input, typeof(T), types) ? null : Adapt(input, typeof(T), types));
    }

    // Orleans' binary format begins with the header of field 0, whose lowest three bits are zero. Only a space, 0 and 8 begin both
    // formats. They open an object there, which ends with a byte that cannot end a text in UTF-8.
    private static bool IsBinary(ReadOnlySpan<byte> content) =>
        content is [var header, .., var last] && (header & 7) == 0 && (header >> 5 != 1 || last == 0xE0);

    private bool TryReadDirectly<T>(BinaryData input, out T? state)
    {
        state = default;
        if (IsBinary(input)) state = Contracts.Model.Binary.Deserialize<T>(input.ToMemory());
        else if (TryReadPlain<T>(input) is T plain) state = plain;
        else return false;
        return true;
    }

    private bool Fits(BinaryData input, Type type, ReadTypes types) => new RecordFit(Contracts, types, input).Fits(Contracts.PlanOf(type));

    private RecordAdapter? NewAdapter(BinaryData input, ReadTypes types, BuildHistory history, bool isCheck = false) =>
        RecordTree.TryParse(input) is { } tree
            ? new(Contracts, history, types, tree) { IsOfOrleans = ReadReferences.IsOfOrleans(input), IsCheck = isCheck }
            : null;

    private RecordAdapter? Adapt(BinaryData input, Type type, ReadTypes types)
    {
        RecordAdapter? adapter = NewAdapter(input, types, History);
        adapter?.Adapt(Contracts.PlanOf(type));
        return adapter;
    }

    private async ValueTask<RecordAdapter?> AdaptAsync(BinaryData input, Type type, ReadTypes types, CancellationToken cancellationToken)
    {
        if (Fits(input, type, types)) return null;
        BuildHistory history = History;
        if (NewAdapter(input, types, history) is not { } adapter) return null;
        try
        {
            adapter.Adapt(Contracts.PlanOf(type));
            if (!adapter.NeedsCatalog || Recorder is null) return adapter;
        }
        catch (JsonSerializationException) when (adapter.NeedsCatalog && Recorder is not null)
        {
            adapter = null;
        }

        await Recorder.RefreshAsync(cancellationToken).ConfigureAwait(false);
        return adapter is not null && History == history ? adapter : Adapt(input, type, types);
    }

    private object? Read(BinaryData input, Type type, ReadTypes types, RecordAdapter? adapter)
    {
        BinaryData json = adapter?.Tree.Write(isForStore: false) ?? input;
        ReadReferences references = Prepare(json, Contracts.Reading, types);
        using StateJsonReader reader = references.Open();
        object? state;
        try
        {
            state = ReadWithFallback();
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            if (types.Missing is { } name)
            {
                throw new JsonSerializationException($"The stored {ClassChange.NameOf(type)} has a value of the type {name}, which this "
                    + $"application lacks. If the type was moved or renamed, add [Alias(\"{name}\")] to it, after any alias that it has.",
                    e);
            }

            // RecordFit does not follow references, and one may lead to a collection of another type.
            if (adapter is null && Adapt(input, type, types) is { } late) return Read(input, type, types, late);
            if (adapter is null) throw;
            throw new JsonSerializationException(
                $"{NameOf(type, MembersOf(reader.Path))} cannot be read. {CauseOf(e)} {RecordAdapter.WayOut}");
        }

        if (adapter is null or { IsCheck: true }) return state;
        Recorder?.Log(adapter.Changes);
        if (adapter.Tree.Newer.Count == 0 || state is null) return state;
        adapter.Tree.Link(references.Objects);
        Remember(state, adapter.Tree);
        return state;

        object? ReadWithFallback()
        {
            try
            {
                return references.Serializer.Deserialize(reader, type);
            }
            catch (Exception e) when (e is not (OutOfMemoryException or StateRefusedException) && ReadReferences.IsOfOrleans(input))
            {
                // Nobody has checked this record. It may have unreadable content in a member that Orleans' serializer skips.
                JsonSerializerSettings settings = new(_orleans) { SerializationBinder = types };
                return JsonConvert.DeserializeObject(json.ToString(), type, settings);
            }
        }
    }
}
