using System.Globalization;
using System.Runtime.Serialization;
using Microsoft.Extensions.Options;
using Newtonsoft.Json;
using Orleans.Serialization;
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
    private readonly JsonSerializerSettings _writing, _reading;
    private readonly OrleansJsonSerializer _orleans;
    private readonly Serializer _binary;

    /// <summary>Creates the serializer with its own copies of Orleans' settings.</summary>
    /// <param name="options">The settings, with the converters that Orleans' packages have added.</param>
    /// <param name="binary">Reads states that were imported from a provider with Orleans' binary serializer.</param>
    public StateJsonSerializer(IOptions<OrleansJsonSerializerOptions> options, Serializer binary)
    {
        _binary = binary;
        _orleans = new OrleansJsonSerializer(options);
        _writing = new JsonSerializerSettings(options.Value.JsonSerializerSettings);
        _model = new StateModel([.. _writing.Converters.Select(static converter => new OrleansConverter(converter))]);
        // The contracts name the converters. Json.NET would search this list for each value.
        _writing.Converters = [];
        _writing.SerializationBinder = new StateTypeNames(_writing.SerializationBinder!);
        _writing.MaxDepth = MaxDepth;
        // The search for loops takes equal records for the same one. References resolve cycles, and MaxDepth ends the remaining ones.
        _writing.ReferenceLoopHandling = ReferenceLoopHandling.Serialize;
        _writing.EqualityComparer = ReferenceEqualityComparer.Instance;
        _reading = new JsonSerializerSettings(_writing) { ContractResolver = new ReadingContracts(_model) };
        _writing.ContractResolver = new WritingContracts(_model);
    }

    /// <inheritdoc/>
    /// <exception cref="StateRefusedException">The state cannot be written, or would be read back differently.</exception>
    public BinaryData Serialize<T>(T? input)
    {
        BinaryData json = Write(input, typeof(T));
        ReadReferences references = new(json.ToMemory(), JsonSerializer.Create(_reading));
        using StateJsonReader reader = references.Open();
        try
        {
            object? copy = references.Serializer.Deserialize<T>(reader);
            if (new StateComparison(_model).Compare(input, copy) is not { } difference) return json;
            throw new StateRefusedException($"{NameOf(typeof(T), difference.Path)} {difference.Problem}.");
        }
        catch (Exception e) when (e is not (StateRefusedException or OutOfMemoryException))
        {
            throw new StateRefusedException($"{NameOf(typeof(T), MembersOf(reader.Path))} could not be read back. {CauseOf(e)}");
        }
    }

    /// <inheritdoc/>
    public T? Deserialize<T>(BinaryData input)
    {
        if (IsBinary(input.ToMemory().Span)) return _binary.Deserialize<T>(input.ToMemory());
        ReadReferences references = new(input.ToMemory(), JsonSerializer.Create(_reading));
        using StateJsonReader reader = references.Open();
        try
        {
            return references.Serializer.Deserialize<T>(reader);
        }
        catch (Exception e) when (e is not OutOfMemoryException && references.IsOfOrleans)
        {
            // Nobody has checked this record. It may have unreadable content in a member that Orleans' serializer skips.
            return (T?)_orleans.Deserialize(typeof(T), input.ToString());
        }
    }

    // Orleans' binary format begins with the header of field 0, whose lowest three bits are zero. Only a space, 0 and 8 begin both
    // formats. They open an object there, which ends with a byte that cannot end a text in UTF-8.
    private static bool IsBinary(ReadOnlySpan<byte> content) =>
        content is [var header, .., var last] && (header & 7) == 0 && (header >> 5 != 1 || last == 0xE0);

    private BinaryData Write(object? state, Type type)
    {
        JsonSerializer serializer = JsonSerializer.Create(_writing);
        serializer.ReferenceResolver = new WrittenReferences(_model);
#pragma warning disable SYSLIB0050 // Json.NET passes nothing else to the callbacks of a contract.
        serializer.Context = new StreamingContext(default, serializer.ReferenceResolver);
#pragma warning restore SYSLIB0050
        using StringWriter text = new(CultureInfo.InvariantCulture);
        using StateJsonWriter writer = new(text);
        try
        {
            ValueWriter.Write(writer, state, type, serializer);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // After a getter has failed, the path still ends with the member before it. Json.NET's message names the right one.
            string path = e is JsonSerializationException && writer.WriteState == WriteState.Object ? "" : MembersOf(writer.Path);
            throw new StateRefusedException($"{NameOf(type, path)} cannot be converted to JSON. {CauseOf(e)}");
        }

        return new BinaryData(text.ToString());
    }

    private static string NameOf(Type state, string path) =>
        $"The {(path.Length == 0 ? "state" : "member")} {state.Name.Split('`')[0]}{(path.Length > 200 ? path[..200] + "…" : path)}";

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

    private void RequireDepth()
    {
        if (Top < StateJsonSerializer.MaxDepth) return;
        throw new JsonWriterException($"It has more than {StateJsonSerializer.MaxDepth} levels of nested objects and lists.");
    }
}

/// <summary>Leaves the text of a <c>$value</c> as it is, because the <c>$type</c> before it says whether it is a date.</summary>
internal sealed class StateJsonReader(TextReader text) : JsonTextReader(text)
{
    /// <inheritdoc/>
    public override bool Read()
    {
        if (TokenType != JsonToken.PropertyName || Value is not "$value") return base.Read();
        DateParseHandling dates = DateParseHandling;
        DateParseHandling = DateParseHandling.None;
        bool hasToken = base.Read();
        DateParseHandling = dates;
        return hasToken;
    }
}
