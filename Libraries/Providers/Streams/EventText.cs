using System.Text;
using Newtonsoft.Json;
using Newtonsoft.Json.Converters;
using Orleans.Serialization;
using Quorleans.Providers.States;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Streams;

/// <summary>Describes failed events for people. The silo that sets them aside does it, because tools lack their classes.</summary>
internal static class EventText
{
    private const int MostChars = 4_000, MostMessageChars = 300;

    /// <summary>The beginning of a record's events, each in a line with its class and its JSON. It never throws.</summary>
    public static string Of(StreamRecord record, EventReader reader, IServiceProvider services)
    {
        using LimitedWriter text = new();
        try
        {
            JsonSerializerSettings settings = OrleansJsonSerializerSettings.GetDefaultSerializerSettings(services);
            (settings.TypeNameHandling, settings.PreserveReferencesHandling) = (TypeNameHandling.None, PreserveReferencesHandling.None);
            (settings.DefaultValueHandling, settings.NullValueHandling) = (DefaultValueHandling.Include, NullValueHandling.Include);
            (settings.ReferenceLoopHandling, settings.Formatting) = (ReferenceLoopHandling.Ignore, Formatting.None);
            settings.Converters = [new GrainName(), new StringEnumConverter(), .. settings.Converters];
            JsonSerializer json = JsonSerializer.Create(settings);
            foreach (object? item in reader.ReadEvents(record.Events, 0, record.Count - 1))
            {
                text.Write($"{(text.Written.Length > 0 ? "\n" : "")}{(item is null ? "" : $"{item.GetType()} ")}");
                json.Serialize(text, item);
            }
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            text.Written.Append(text.IsFull ? "…" : $"(cannot be shown: {Cut(e.Message, MostMessageChars)})");
        }

        return text.Written.ToString();
    }

    /// <summary>The beginning of an exception's stack trace, after those of its causes.</summary>
    public static string StackOf(Exception error) => Cut(
        error.InnerException is { } cause
            ? $"{cause.GetType()}: {Cut(cause.Message, MostMessageChars)}\n{StackOf(cause)}\n--- passed on as {error.GetType()}\n"
                + error.StackTrace
            : error.StackTrace ?? "",
        MostChars);

    private static string Cut(string text, int most) => text.Length > most ? text[..most] + "…" : text;

    /// <summary>Writes a grain reference with its key as the application does.</summary>
    private sealed class GrainName : JsonConverter<IGrain>
    {
        public override void WriteJson(JsonWriter writer, IGrain? value, JsonSerializer serializer)
        {
            GrainId id = value!.GetGrainId();
            string? key = value is IGrainWithIntegerKey or IGrainWithIntegerCompoundKey ? StoredKeys.AsInteger($"{id.Key}") : null;
            writer.WriteValue($"{id.Type}/{key ?? $"{id.Key}"}");
        }

        public override IGrain ReadJson(
            JsonReader reader, Type objectType, IGrain? existingValue, bool hasExistingValue, JsonSerializer serializer) =>
            throw new NotSupportedException();
    }

    /// <summary>Ends the serialization at the limit, so that a computed member cannot go on without end.</summary>
    private sealed class LimitedWriter : TextWriter
    {
        public StringBuilder Written { get; } = new();

        public bool IsFull => Written.Length >= MostChars;

        public override Encoding Encoding => Encoding.Unicode;

        public override void Write(char value) => Written.Append(IsFull ? throw new InvalidOperationException("It is full.") : value);
    }
}
