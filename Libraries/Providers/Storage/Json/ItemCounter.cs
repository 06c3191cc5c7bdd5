using Newtonsoft.Json;

namespace Quorleans.Providers.Storage.Json;

/// <summary>Counts the stored items of the collections that Json.NET is filling from one reader.</summary>
internal sealed class ItemCounter(JsonReader reader)
{
    private readonly List<OpenCollection> _open = [];

    /// <summary>Begins to count. The reader is at the bracket of a set, or at the first key of a dictionary.</summary>
    public void Begin(object collection)
    {
        int itemDepth = reader.TokenType == JsonToken.StartArray ? reader.Depth + 1 : reader.Depth;
        _open.Add(new(collection, itemDepth));
    }

    /// <summary>Counts the reader's token if it ends an item.</summary>
    public void NoteToken()
    {
        bool isStart = reader.TokenType is JsonToken.StartObject or JsonToken.StartArray or JsonToken.StartConstructor;
        if (isStart || reader.TokenType is JsonToken.PropertyName or JsonToken.Comment) return;
        foreach (OpenCollection open in _open)
        {
            if (open.ItemDepth == reader.Depth) open.Count++;
        }
    }

    /// <summary>Returns the number of items since <see cref="Begin"/>. It is 0 if a converter took them from another reader.</summary>
    public int End(object collection)
    {
        int index = _open.FindLastIndex(open => ReferenceEquals(open.Collection, collection));
        int count = _open[index].Count;

        // If an [OnError] method has handled an error, inner collections are still open.
        _open.RemoveRange(index, _open.Count - index);
        return count;
    }

    private sealed class OpenCollection(object collection, int itemDepth)
    {
        public object Collection => collection;

        public int ItemDepth => itemDepth;

        public int Count { get; set; }
    }
}
