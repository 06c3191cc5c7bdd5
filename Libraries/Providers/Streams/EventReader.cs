using System.Collections.Concurrent;
using System.Reflection.Metadata;
using System.Runtime.Serialization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Serialization;
using Orleans.Serialization.Buffers;
using Orleans.Serialization.Codecs;
using Orleans.Serialization.Configuration;
using Orleans.Serialization.Session;
using Orleans.Serialization.TypeSystem;
using Orleans.Serialization.WireProtocol;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Streams;

/// <summary>Deserializes stored events with Orleans' codecs. It also finds a class whose alias is the name that it had before.</summary>
internal sealed class EventReader(IServiceProvider services)
{
    // Orleans reads a type that it cannot find as no type at all, and fails later without the name.
    [ThreadStatic]
    private static HashSet<string>? t_missing;

    private readonly Serializer _serializer = services.GetRequiredService<Serializer>();
    private readonly ConcurrentBag<SerializerSession> _sessions = [];
    private readonly Lazy<TypeCodec> _types = new(() => new TypeCodec(ActivatorUtilities.CreateInstance<TypeConverter>(
        services,
        new MovedTypes(
            services.GetRequiredService<TypeResolver>(),
            services.GetRequiredService<IOptions<TypeManifestOptions>>().Value.WellKnownTypeAliases))));

    /// <summary>Reads some events of a record. The others may be unreadable.</summary>
    /// <param name="events">The value of <see cref="StreamRecord.Events"/>.</param>
    /// <param name="first">The position of the first event to read.</param>
    /// <param name="last">The position of the last one.</param>
    /// <exception cref="SerializationException">This process lacks a stored type.</exception>
    public List<object?> ReadEvents(ReadOnlyMemory<byte> events, int first, int last)
    {
        (ReadOnlyMemory<byte> list, int[]? selected) = EventSelection.Parse(events);
        int[] indexes = selected?[first..(last + 1)] ?? [.. Enumerable.Range(first, last - first + 1)];
        try
        {
            // Orleans can confuse types when it goes back to an object that a skipped event shares, so skipping is the last resort.
            return Read(session => ReadList(list.Span, indexes, skipsOthers: false, session));
        }
        catch (Exception) when (indexes[^1] >= indexes.Length)
        {
            return Read(session => ReadList(list.Span, indexes, skipsOthers: true, session));
        }
    }

    /// <inheritdoc cref="EventText.Of"/>
    public string Describe(StreamRecord record) => EventText.Of(record, this, services);

    /// <summary>Reads the request context of a record.</summary>
    /// <exception cref="SerializationException">This process lacks a stored type.</exception>
    public Dictionary<string, object>? ReadContext(ReadOnlyMemory<byte> context) =>
        Read(session => _serializer.Deserialize<Dictionary<string, object>>(context.Span, session));

    // Orleans writes a list as an object with the count, and a field for each element.
    private static List<object?> ReadList(ReadOnlySpan<byte> list, int[] indexes, bool skipsOthers, SerializerSession session)
    {
        Reader<SpanReaderInput> reader = Reader.Create(list, session);
        reader.ReadFieldHeader().EnsureWireTypeTagDelimited();
        ReferenceCodec.MarkValueField(session);
        Field count = reader.ReadFieldHeader();
        UInt32Codec.ReadValue(ref reader, count);
        List<object?> found = new(indexes.Length);
        for (int index = 0; found.Count < indexes.Length; index++)
        {
            Field field = reader.ReadFieldHeader();
            if (index == indexes[found.Count]) found.Add(ObjectCodec.ReadValue(ref reader, field));
            else if (skipsOthers) reader.ConsumeUnknownField(field);
            else ObjectCodec.ReadValue(ref reader, field);
        }

        return found;
    }

    private T Read<T>(Func<SerializerSession, T> read)
    {
        if (!_sessions.TryTake(out SerializerSession? session))
            session = ActivatorUtilities.CreateInstance<SerializerSession>(services, _types.Value);
        t_missing = null;
        try
        {
            return read(session);
        }
        catch (Exception e) when (t_missing is { } missing)
        {
            throw new SerializationException(
                $"A stored event has the type '{string.Join("', '", missing)}', which this process lacks. If the class was renamed or "
                + $"moved, give it [Alias(\"{missing.Last()}\")]. Then run 'quorleans streams resend'.", e);
        }
        finally
        {
            session.Reset();
            _sessions.Add(session);
        }
    }

    // Orleans compares an alias with the stored name and its assembly, so it misses an alias that was added after the event was sent.
    private sealed class MovedTypes(TypeResolver orleans, Dictionary<string, Type> aliases) : TypeResolver
    {
        private static readonly TypeNameParseOptions Limits = new() { MaxNodes = 200 };

        public override Type ResolveType(string name) => TryResolveType(name, out Type type) ? type : orleans.ResolveType(name);

        public override bool TryResolveType(string name, out Type type) =>
            (type = Existing(name) ?? (TypeName.TryParse(name, out TypeName? parsed, Limits) ? Find(parsed) : null)!) is not null;

        private Type? Find(TypeName name)
        {
            if (name.IsSZArray) return Find(name.GetElementType())?.MakeArrayType();
            if (name.IsArray) return Find(name.GetElementType())?.MakeArrayType(name.GetArrayRank());
            if (name.IsConstructedGenericType)
            {
                Type[] arguments = [.. name.GetGenericArguments().Select(Find).OfType<Type>()];
                Type? definition = Find(name.GetGenericTypeDefinition());
                return arguments.Length == name.GetGenericArguments().Length ? definition?.MakeGenericType(arguments) : null;
            }

            Type? type = Existing(name.AssemblyQualifiedName) ?? aliases.GetValueOrDefault(name.FullName);
            if (type is null) (t_missing ??= []).Add(name.FullName);
            return type;
        }

        private Type? Existing(string name)
        {
            try
            {
                return orleans.TryResolveType(name, out Type? type) ? type : null;
            }
            catch (Exception e) when (e is IOException or TypeLoadException)
            {
                return null;
            }
        }
    }
}
