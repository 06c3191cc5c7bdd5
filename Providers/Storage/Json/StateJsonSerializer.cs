using System.Runtime.Serialization;
using Microsoft.Extensions.Options;
using Newtonsoft.Json;
using Orleans.Serialization;
using Orleans.Serialization.Configuration;
using Orleans.Serialization.TypeSystem;
using Orleans.Storage;

namespace Quorleans.Providers.Storage.Json;

/// <summary>Converts grain states to JSON, and refuses a state that would not be read back as it is.</summary>
/// <remarks>
/// The JSON is that of Orleans' default serializer, with additions that do not disturb it: default values, members whose names begin
/// with <c>#</c>, and suffixes of <c>$id</c>. So each of the two reads the other's records. <c>docs/grain-storage.md</c> has the format.
/// </remarks>
internal sealed class StateJsonSerializer : IGrainStorageSerializer
{
    /// <summary>Nested JSON objects and lists, at most. Each level takes stack space, and a stack overflow ends the process.</summary>
    public const int MaxDepth = 256;

    private readonly StateModel _model;
    private readonly StateTypeNames _names;
    private readonly TypeAliases _aliases;
    private readonly PlainTypes _plain;
    private readonly bool _mayReadPlain;
    private readonly JsonSerializerSettings _writing, _reading, _readingWithoutCallbacks, _orleans;

    /// <summary>Creates the serializer with its own copies of Orleans' settings.</summary>
    /// <param name="options">The settings, with the converters that Orleans' packages have added.</param>
    /// <param name="binary">Orleans' serializer for calls. It also reads states that were imported from a provider that uses it.</param>
    /// <param name="manifest">Has the aliases of types.</param>
    /// <param name="resolver">Finds types by their names.</param>
    public StateJsonSerializer(
        IOptions<OrleansJsonSerializerOptions> options, Serializer binary, IOptions<TypeManifestOptions> manifest, TypeResolver resolver)
    {
        _orleans = options.Value.JsonSerializerSettings;
        _writing = new JsonSerializerSettings(_orleans);
        _model = new StateModel([.. _writing.Converters.Select(static converter => new OrleansConverter(converter))], binary);
        _names = new StateTypeNames(_orleans.SerializationBinder!);
        _aliases = new TypeAliases(manifest.Value, resolver);
        // The contracts name the converters. Json.NET would search this list for each value.
        _writing.Converters = [];
        _writing.MaxDepth = MaxDepth;
        // The search for loops takes equal records for the same one. References resolve cycles, and MaxDepth ends the remaining ones.
        _writing.ReferenceLoopHandling = ReferenceLoopHandling.Serialize;
        _writing.EqualityComparer = ReferenceEqualityComparer.Instance;
        _reading = new(_writing) { ContractResolver = new ReadingContracts(_model, runsCallbacks: true) };
        _readingWithoutCallbacks = new(_writing) { ContractResolver = new ReadingContracts(_model, runsCallbacks: false) };
        _writing.ContractResolver = new WritingContracts(_model);
        _plain = new PlainTypes(_model, _writing.ContractResolver, _reading.ContractResolver, _names, _aliases);
        _mayReadPlain = ReadingOf(_orleans) == ReadingOf(new JsonSerializerSettings { TypeNameHandling = TypeNameHandling.All });
    }

    /// <inheritdoc/>
    /// <exception cref="StateRefusedException">The state cannot be written, or would be read back differently.</exception>
    public BinaryData Serialize<T>(T? input) => Serialize(input, long.MaxValue);

    /// <summary>Converts a state, and uses no memory for JSON beyond a limit.</summary>
    /// <exception cref="StateTooLargeException">The JSON has more bytes.</exception>
    public BinaryData Serialize<T>(T? input, long mostBytes) => TryWritePlain(input, mostBytes) ?? WriteAndCheck(input, mostBytes);

    /// <summary>Writes a state that needs no check; returns null for any other.</summary>
    internal BinaryData? TryWritePlain<T>(T? input, long mostBytes = long.MaxValue)
    {
        using JsonOutput json = new(mostBytes);
        return new PlainWriter(_plain, json).TryWrite(input, typeof(T));
    }

    /// <summary>Writes any state, reads it back, and compares the two.</summary>
    /// <exception cref="StateRefusedException">They differ.</exception>
    internal BinaryData WriteAndCheck<T>(T? input, long mostBytes = long.MaxValue)
    {
        using JsonOutput output = new(mostBytes);
        (BinaryData json, HashSet<string>? texts) = Write(input, typeof(T), output);
        StateComparison comparison = new(_model);
        if (Check(input, json, texts, _reading, comparison) is not { } problem) return json;

        // [OnDeserialized] may change a value on purpose, as in a migration. The record is right if the value was equal before.
        if (comparison.MetCallback && Check(input, json, texts, _readingWithoutCallbacks, new(_model)) is null) return json;
        throw new StateRefusedException(problem);
    }

    /// <inheritdoc/>
    public T? Deserialize<T>(BinaryData input)
    {
        if (IsBinary(input.ToMemory().Span)) return _model.Binary.Deserialize<T>(input.ToMemory());
        return TryReadPlain<T>(input) is T state ? state : ReadAny<T>(input);
    }

    /// <summary>Reads the record of a plain state; returns null for any other.</summary>
    /// <remarks>The long texts of a large record would stay in the shared pool of buffers.</remarks>
    internal object? TryReadPlain<T>(BinaryData input) =>
        _mayReadPlain && input.Length < LongTexts.LeastBytes && new PlainReader(_plain, input).TryRead(typeof(T)) is { } state
        && !new ReadTypes(_names, _aliases, _model, input, typeof(T)).HasMoves
            ? state
            : null;

    /// <summary>Reads any record in JSON.</summary>
    internal T? ReadAny<T>(BinaryData input)
    {
        ReadTypes types = new(_names, _aliases, _model, input.ToMemory(), typeof(T));
        try
        {
            return Read<T>(input, types);
        }
        catch (Exception e) when (e is not OutOfMemoryException && types.Missing is { } name)
        {
            throw new JsonSerializationException($"The stored {NameOf(typeof(T))} has a value of the type {name}, which this application "
                + $"lacks. If the type was moved or renamed, add [Alias(\"{name}\")] to it, after any alias that it has.", e);
        }
    }

    // An application may change Orleans' settings. These ones change the result of a read.
    private static string ReadingOf(JsonSerializerSettings settings) => string.Join(
        ' ', settings.TypeNameHandling, settings.MetadataPropertyHandling, settings.MissingMemberHandling, settings.ObjectCreationHandling,
        settings.DateTimeZoneHandling, settings.DateFormatString, settings.FloatParseHandling, settings.Culture);

    private T? Read<T>(BinaryData json, ReadTypes types)
    {
        ReadReferences references = Prepare(json, _reading, types);
        using StateJsonReader reader = references.Open();
        try
        {
            return references.Serializer.Deserialize<T>(reader);
        }
        catch (Exception e) when (e is not OutOfMemoryException && references.IsOfOrleans)
        {
            // Nobody has checked this record. It may have unreadable content in a member that Orleans' serializer skips.
            return JsonConvert.DeserializeObject<T>(json.ToString(), new JsonSerializerSettings(_orleans) { SerializationBinder = types });
        }
    }

    /// <returns>Null if the JSON is read as the state; otherwise the member and the reason.</returns>
    private string? Check<T>(
        T? state, BinaryData json, HashSet<string>? texts, JsonSerializerSettings settings, StateComparison comparison)
    {
        ReadReferences references = Prepare(json, settings, new(_names, _aliases, _model, json.ToMemory(), typeof(T)));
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

    // Orleans' binary format begins with the header of field 0, whose lowest three bits are zero. Only a space, 0 and 8 begin both
    // formats. They open an object there, which ends with a byte that cannot end a text in UTF-8.
    private static bool IsBinary(ReadOnlySpan<byte> content) =>
        content is [var header, .., var last] && (header & 7) == 0 && (header >> 5 != 1 || last == 0xE0);

    private (BinaryData Json, HashSet<string>? Texts) Write(object? state, Type type, JsonOutput output)
    {
        JsonSerializer serializer = JsonSerializer.Create(_writing);
        WrittenTypes types = new(_names, _aliases, _model);
        (serializer.ReferenceResolver, serializer.SerializationBinder) = (new WrittenReferences(_model), types);
#pragma warning disable SYSLIB0050 // Json.NET passes nothing else to the callbacks of a contract.
        serializer.Context = new StreamingContext(default, serializer.ReferenceResolver);
#pragma warning restore SYSLIB0050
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
        return (new BinaryData(output.Bytes), writer.Texts);
    }

    private static string NameOf(Type state) => state.Name.Split('`')[0];

    private static string NameOf(Type state, string path) =>
        $"The {(path.Length == 0 ? "state" : "member")} {NameOf(state)}{(path.Length > 200 ? path[..200] + "…" : path)}";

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
