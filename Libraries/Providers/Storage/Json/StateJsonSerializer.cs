using System.Runtime.CompilerServices;
using Microsoft.Extensions.Options;
using Newtonsoft.Json;
using Orleans.Serialization;
using Orleans.Serialization.Configuration;
using Orleans.Serialization.TypeSystem;
using Orleans.Storage;
using Quorleans.Providers.Shapes;
using Quorleans.Providers.Storage.Json.Changes;

namespace Quorleans.Providers.Storage.Json;

/// <summary>Converts grain states to JSON, and refuses a state that would not be read back as it is.</summary>
/// <remarks>
/// The JSON is that of Orleans' default serializer, with additions that do not disturb it: default values, members whose names begin
/// with <c>#</c>, and suffixes of <c>$id</c>. So each of the two reads the other's records. <c>docs/grain-storage.md</c> has the format.
/// </remarks>
internal sealed partial class StateJsonSerializer : IGrainStorageSerializer
{
    /// <summary>Nested JSON objects and lists, at most. Each level takes stack space, and a stack overflow ends the process.</summary>
    public const int MaxDepth = 256;

    // The check of fewer bytes costs less than the rest of a write.
    private const int LeastReportedBytes = 4 << 10;

    private readonly bool _mayReadPlain;
    private readonly JsonSerializerSettings _orleans;
    private readonly Lazy<ShapeRecorder?>? _recorder;

    // The silo's serializer, from which that of a provider is made.
    private readonly StateJsonSerializer? _shared;

    // The records with members of newer builds, by their states and their ETags. Null until there is one.
    private ConditionalWeakTable<object, RecordTree>? _records;
    private StateContracts _contracts;
    private BuildHistory? _ownHistory;

    /// <summary>Creates the serializer with its own copies of Orleans' settings.</summary>
    /// <param name="options">The settings, with the converters that Orleans' packages have added.</param>
    /// <param name="binary">Orleans' serializer for calls. It also reads states that were imported from a provider that uses it.</param>
    /// <param name="manifest">Has the aliases of types.</param>
    /// <param name="resolver">Finds types by their names.</param>
    /// <param name="strict">Null unless the application has chosen strict classes.</param>
    public StateJsonSerializer(
        IOptions<OrleansJsonSerializerOptions> options, Serializer binary, IOptions<TypeManifestOptions> manifest, TypeResolver resolver,
        StrictClasses? strict = null)
    {
        _orleans = options.Value.JsonSerializerSettings;
        _contracts = new StateContracts(_orleans, binary, manifest.Value, resolver, strict is not null);
        _mayReadPlain = ReadingOf(_orleans) == ReadingOf(new JsonSerializerSettings { TypeNameHandling = TypeNameHandling.All });
    }

    private StateJsonSerializer(StateJsonSerializer shared, Func<ShapeRecorder?> recorder)
    {
        (_orleans, _contracts, _mayReadPlain, _recorder) = (shared._orleans, shared._contracts, shared._mayReadPlain, new(recorder));
        _shared = shared;
    }

    /// <summary>The knowledge about the application's types.</summary>
    public StateContracts Contracts => _contracts.Current is var current && current == _contracts ? current : _contracts = current;

    /// <summary>The provider's catalog; null if there is none.</summary>
    public ShapeRecorder? Recorder => _recorder?.Value;

    private BuildHistory History => Recorder?.History
        ?? (_ownHistory?.Shapes == Contracts.Shapes ? _ownHistory : _ownHistory = new(Contracts.Shapes, ShapeCatalog.Empty, []));

    /// <summary>Creates the serializer of one provider, whose catalog exists only after its options.</summary>
    public StateJsonSerializer With(Func<ShapeRecorder?> recorder) => new(this, recorder);

    /// <summary>Whether it has read a record with members that only newer builds know.</summary>
    public bool KeepsNewerMembers => _records is not null;

    /// <summary>Returns an equal ETag that a later write can name as its predecessor.</summary>
    /// <remarks>The instance is the only thing that all of Orleans' callers pass from a read to the next write.</remarks>
    public string? Attach(string? etag, RecordTree? record)
    {
        if (etag is not null && record is not null) Remember(etag = new string(etag), record);
        return etag;
    }

    /// <inheritdoc/>
    /// <exception cref="StateRefusedException">The state cannot be written, or would be read back differently.</exception>
    public BinaryData Serialize<T>(T? input) => Serialize(input, long.MaxValue);

    /// <summary>Converts a state, and uses no memory for JSON beyond a limit.</summary>
    /// <exception cref="StateTooLargeException">The JSON has more bytes.</exception>
    public BinaryData Serialize<T>(T? input, long mostBytes) => Serialize(input, mostBytes, predecessor: null, out _);

    /// <summary>Converts a state, with the members of its previous record that only newer builds know.</summary>
    /// <param name="input">The state.</param>
    /// <param name="mostBytes">The limit.</param>
    /// <param name="predecessor">For a state that was not read itself: the one that it replaces, or the ETag. May be null.</param>
    /// <param name="record">The result for <see cref="Attach"/>.</param>
    public BinaryData Serialize<T>(T? input, long mostBytes, object? predecessor, out RecordTree? record)
    {
        record = _records is null || input is null ? null : PreviousOf(input, predecessor);
        if (record is not { Newer.Count: > 0 } before) return WriteWithLeastCheck(input, mostBytes);
        record = RecordTree.TryParse(WriteAndCheck(input, mostBytes, out WrittenReferences references))
            ?? throw new StateRefusedException("A converter has written invalid JSON, so the members of a newer build cannot be kept.");
        record.Link(references.Objects);
        IEnumerable<ClassChange> doubts = new NewerMembers(before, record).Copy(input!, Contracts);
        Recorder?.Log(doubts);
        return record.Write(isForStore: true);
    }

    /// <summary>Writes a state without odd values, which runs no setter, converter or callback; returns null for any other.</summary>
    /// <param name="input">The state.</param>
    /// <param name="mostBytes">The limit.</param>
    /// <param name="mustShowAll">Whether it also returns null if the JSON leaves out a computed or default value.</param>
    internal BinaryData? TryWritePlain<T>(T? input, long mostBytes = long.MaxValue, bool mustShowAll = false)
    {
        using JsonOutput output = new(mostBytes);
        PlainWriter writer = new(Contracts, typeof(T), output) { TakesOddValues = false };
        return writer.TryWrite(input) is { } json && !(mustShowAll && writer.HasOmitted) ? json : null;
    }

    /// <summary>Writes a state of which at most some values need a check; returns null for any other.</summary>
    internal BinaryData? TryWriteAndCheckOdd<T>(T? input, out PlainWriter writer, long mostBytes = long.MaxValue)
    {
        using JsonOutput output = new(mostBytes);
        writer = new(Contracts, typeof(T), output);
        BinaryData? json = writer.TryWrite(input);
        if (json is not null && writer.UnforeseenTypes is { } types) Admit(json, typeof(T), types);
        if (json is not null && writer.Doubts.Count > 0) Recorder?.LogDoubts(typeof(T), writer.Doubts);
        return json;
    }

    /// <summary>Writes any state, reads it back, and compares the two.</summary>
    /// <exception cref="StateRefusedException">They differ.</exception>
    internal BinaryData WriteAndCheck<T>(T? input, long mostBytes = long.MaxValue) => WriteAndCheck(input, mostBytes, out _);

    private BinaryData WriteAndCheck<T>(T? input, long mostBytes, out WrittenReferences references)
    {
        using JsonOutput output = new(mostBytes);
        (BinaryData json, HashSet<string>? texts, references, List<Type> types) = Write(input, typeof(T), output);
        StateComparison comparison = new(Contracts.Model);

        // [OnDeserialized] may change a value on purpose, as in a migration. The record is right if the value was equal before.
        if (Check(input, json, texts, Contracts.Reading, comparison) is { } problem
            && !(comparison.MetCallback && Check(input, json, texts, Contracts.ReadingWithoutCallbacks, new(Contracts.Model)) is null))
        {
            throw new StateRefusedException(problem);
        }

        Recorder?.LogDoubts(typeof(T), comparison.Doubts);
        Admit(json, typeof(T), types);
        return json;
    }

    private BinaryData WriteWithLeastCheck<T>(T? input, long mostBytes)
    {
        BinaryData? plain = TryWriteAndCheckOdd(input, out PlainWriter writer, mostBytes);
        BinaryData json = plain ?? WriteAndCheck(input, mostBytes);
        int readBack = plain is null ? json.Length : writer.OddLength;
        if (readBack >= Math.Max(LeastReportedBytes, json.Length / 4)) Recorder?.LogReadBack(typeof(T), readBack, writer.Cause);
        return json;
    }

    private void Admit(BinaryData json, Type state, List<Type> types)
    {
        if (types.Exists(type => Contracts.PlanOf(type).NeverFits)) CheckAdapted(json, state);
        Recorder?.Meet(types);
    }

    private void CheckAdapted(BinaryData json, Type type)
    {
        try
        {
            if (RecordTree.TryParse(json) is not { } tree) return;
            new RecordAdapter(Contracts, History, Contracts.TypesOf(json, type), tree) { IsOwn = true }.Adapt(Contracts.PlanOf(type));
        }
        catch (JsonSerializationException e)
        {
            throw new StateRefusedException(e.Message);
        }
    }

    // A written object is never a key: it may be a static default that other grains write, too.
    private void Remember(object owner, RecordTree record)
    {
        LazyInitializer.EnsureInitialized(ref _records).AddOrUpdate(owner, record);

        // A migration cannot see the provider behind a decorator, and asks the silo's serializer for the stored form.
        _shared?.Remember(owner, record);
    }

    private RecordTree? PreviousOf(object state, object? predecessor)
    {
        _records!.TryGetValue(state, out RecordTree? read);
        if (predecessor is null || !_records.TryGetValue(predecessor, out RecordTree? last)) return read;
        return read is null || last.Objects.Values.Contains(state, ReferenceEqualityComparer.Instance) ? last : read;
    }

    // An application may change Orleans' settings. These ones change the result of a read.
    private static string ReadingOf(JsonSerializerSettings settings) => string.Join(
        ' ', settings.TypeNameHandling, settings.MetadataPropertyHandling, settings.MissingMemberHandling, settings.ObjectCreationHandling,
        settings.DateTimeZoneHandling, settings.DateFormatString, settings.FloatParseHandling, settings.Culture);

    /// <returns>Null if the JSON is read as the state; otherwise the member and the reason.</returns>
    private string? Check<T>(
        T? state, BinaryData json, HashSet<string>? texts, JsonSerializerSettings settings, StateComparison comparison)
    {
        ReadReferences references = Prepare(json, settings, Contracts.TypesOf(json, typeof(T)));
        using StateJsonReader reader = references.Open();
        reader.Known = texts;
        try
        {
            Difference? difference = comparison.Compare(state, references.Serializer.Deserialize<T>(reader));
            return difference is null ? null : $"{NameOf(typeof(T), difference.Path)} {difference.Problem}.";
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return $"{NameOf(typeof(T), MembersOf(reader.Path))} could not be read back. {CauseOf(e)}";
        }
    }

    private static ReadReferences Prepare(BinaryData json, JsonSerializerSettings settings, ReadTypes types)
    {
        JsonSerializer serializer = JsonSerializer.Create(settings);
        serializer.SerializationBinder = types;
        return new(json.ToMemory(), serializer);
    }

    private (BinaryData, HashSet<string>?, WrittenReferences, List<Type>) Write(object? state, Type type, JsonOutput output)
    {
        (WrittenReferences references, WrittenTypes types) = (new(Contracts.Model), Contracts.NewTypeList());
        JsonSerializer serializer = Contracts.NewWriter(references, types);
        using StateJsonWriter writer = new(output) { AutoCompleteOnClose = false, CloseOutput = false };
        try
        {
            ValueWriter.Write(writer, state, type, serializer);
        }
        catch (Exception e) when (e is not (OutOfMemoryException or StateTooLargeException))
        {
            // After a getter has failed, the path still ends with the member before it. Json.NET's message names the right one.
            string path = e is JsonSerializationException && writer.WriteState == WriteState.Object ? "" : MembersOf(writer.Path);
            throw new StateRefusedException($"{NameOf(type, path)} cannot be converted to JSON. {CauseOf(e)}");
        }

        if (!output.TryFinish()) return Write(state, type, output);
        types.AddAliases(output);
        return (new BinaryData(output.Bytes), writer.Texts, references, types.All);
    }

    private static string NameOf(Type state, string path) =>
        $"The {(path.Length == 0 ? "state" : "member")} {ClassChange.NameOf(state)}{(path.Length > 200 ? path[..200] + "…" : path)}";

    // "#items.$values[2].$type" becomes ".items[2]".
    private static string MembersOf(string path) => path.Length == 0 ? "" : ("." + path)
        .Replace(".$values", "", StringComparison.Ordinal).Replace(".$type", "", StringComparison.Ordinal)
        .Replace(".$id", "", StringComparison.Ordinal).Replace("." + StateMember.HiddenMark, ".", StringComparison.Ordinal);

    private static string CauseOf(Exception e) => e.InnerException is { } inner ? $"{e.Message} {inner.Message}" : e.Message;
}

/// <summary>A state would not survive its conversion to JSON. The message names the member.</summary>
/// <param name="message">The member and the reason, as sentences.</param>
internal sealed class StateRefusedException(string message) : JsonSerializationException(message);

/// <summary>Stops at a depth that <see cref="StateJsonReader"/> still accepts.</summary>
internal sealed class StateJsonWriter(TextWriter text) : JsonTextWriter(text)
{
    private readonly JsonOutput? _output = text as JsonOutput;

    /// <summary>The longer strings of a large state, for <see cref="StateJsonReader.Known"/>; otherwise null.</summary>
    public HashSet<string>? Texts { get; } = text is JsonOutput { IsCounted: true } ? [] : null;

    /// <inheritdoc/>
    public override void WriteStartObject()
    {
        RequireDepth();
        base.WriteStartObject();
    }

    /// <inheritdoc/>
    public override void WriteStartArray()
    {
        RequireDepth();
        base.WriteStartArray();
    }

    /// <inheritdoc/>
    /// <remarks>Json.NET copies a text that needs escapes.</remarks>
    public override void WriteValue(string? value)
    {
        if (_output is null || value is not { Length: >= StateJsonReader.LeastKnownLength })
        {
            base.WriteValue(value);
            return;
        }

        Texts?.Add(value);
        WriteRawValue("");
        _output.WriteText(value);
    }

    private void RequireDepth()
    {
        if (Top < StateJsonSerializer.MaxDepth) return;
        throw new JsonWriterException($"It has more than {StateJsonSerializer.MaxDepth} levels of nested objects and lists.");
    }
}
