namespace Quorleans.MapReduce.Engine;

/// <summary>Inputs that were saved to temporary files, because they can be read only once. Mappers, messages and reports use their original names.</summary>
internal sealed class SavedInputs
{
    private readonly Dictionary<string, string> _names = new(StringComparer.Ordinal);

    /// <summary>Adds a file.</summary>
    /// <param name="file">The temporary file.</param>
    /// <param name="name">The original name.</param>
    public void Add(string file, string name) => _names.Add(file, name);

    /// <summary>The original name of an input, or its path if it was not saved.</summary>
    public string NameOf(string path) => _names.GetValueOrDefault(path, path);

    /// <summary>An exception whose message has the original names.</summary>
    public MapReduceException Rename(MapReduceException e)
    {
        string message = e.Message;
        foreach ((string file, string name) in _names) message = message.Replace(file, name, StringComparison.Ordinal);
        return message == e.Message ? e : new MapReduceException(e.Failure, message, e) { Run = e.Run };
    }
}
