namespace Quorleans.Client.Interactive;

/// <summary>The lines of earlier consoles, kept in a file of the user. Errors of the file are ignored.</summary>
internal sealed class CommandHistory
{
    private const int LinesMax = 1000;
    private const int LineCharsMax = 4096;
    private readonly string? _file;
    private readonly List<string> _lines = [];

    /// <param name="file">The file, or null to keep the lines in memory only.</param>
    public CommandHistory(string? file)
    {
        _file = file;
        Attempt(Load);
    }

    /// <summary>The lines, oldest first.</summary>
    public IReadOnlyList<string> Lines => _lines;

    /// <summary>The file with the user's history.</summary>
    public static string DefaultFile()
    {
        string? state = Environment.GetEnvironmentVariable("XDG_STATE_HOME");
        if (string.IsNullOrEmpty(state))
        {
            state = OperatingSystem.IsWindows()
                ? Environment.GetFolderPath(Environment.SpecialFolder.LocalApplicationData)
                : Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".local", "state");
        }

        return Path.Combine(state, "quorleans", "history");
    }

    /// <summary>Adds a line, unless it repeats the last one.</summary>
    public void Add(string line)
    {
        if (line.Length is 0 or > LineCharsMax || (_lines.Count > 0 && _lines[^1] == line)) return;
        _lines.Add(line);
        if (_lines.Count > LinesMax) _lines.RemoveAt(0);
        Attempt(() => File.AppendAllText(_file!, line + "\n"));
    }

    private void Load()
    {
        if (!File.Exists(_file))
        {
            Directory.CreateDirectory(Path.GetDirectoryName(_file)!);

            // It contains values, so only its owner may read it.
            using FileStream created = PrivateFiles.Open(_file!, FileMode.CreateNew, FileAccess.Write, FileShare.Read);
            return;
        }

        string[] all = File.ReadAllLines(_file);
        _lines.AddRange(all.TakeLast(LinesMax));
        if (all.Length > 2 * LinesMax) File.WriteAllLines(_file, _lines);
    }

    private void Attempt(Action action)
    {
        if (_file is null) return;
        try
        {
            action();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The console also works without a history.
        }
    }
}
