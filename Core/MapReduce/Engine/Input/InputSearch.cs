using System.IO.Enumeration;

namespace Quorleans.MapReduce.Engine;

/// <summary>
/// Searches folders for the files that patterns stand for. It enters linked folders after all others, and each folder once. So a file is found under its own
/// path if there is one, and a link to a parent folder causes no endless search.
/// </summary>
internal sealed class InputSearch(bool isRecursive)
{
    private const string Hidden = "names that begin with . or _", Subfolders = "subfolders, which --recursive reads", Links = "links to what is read already";
    private const string DeadLinks = "links that lead nowhere", NoFiles = "pipes, sockets and devices";
    private const string Unreachable = "files that cannot be reached, or whose names are not UTF-8";
    private readonly Dictionary<string, string> _files = new(StringComparer.Ordinal);
    private readonly Dictionary<string, SortedSet<string>> _skipped = new(StringComparer.Ordinal);
    private readonly HashSet<(string Folder, string Segments)> _entered = [];
    private readonly Queue<(string Folder, string[] Segments)> _linked = new();
    private readonly string[] _allBelow = ["**"];
    private bool _hasStandardInput;
    private bool _isViaLink;
    private int _matches;

    public void AddStandardInput() => _hasStandardInput = true;

    /// <summary>Adds the files that match a full path or a pattern without alternatives.</summary>
    /// <returns>Whether it matched any file.</returns>
    public bool Add(string pattern)
    {
        _matches = 0;
        _isViaLink = false;
        _entered.Clear();
        switch (FileFacts.Find(pattern))
        {
            case { Kind: FileKind.Folder }:
                Enter(pattern, isRecursive ? _allBelow : ["*"]);
                break;
            case { Kind: FileKind.Device } when pattern != "/dev/null":
                throw new MapReduceException(JobFailure.Input, $"the input {pattern} is a device or a socket; name a file, a folder or a pipe");
            case { } facts:
                Take(pattern, facts);
                break;
            default:
                string root = Path.GetPathRoot(pattern)!;
                Enter(root, pattern[root.Length..].Split(Path.DirectorySeparatorChar, StringSplitOptions.RemoveEmptyEntries));
                break;
        }

        _isViaLink = true;
        while (_linked.TryDequeue(out (string Folder, string[] Segments) next)) Enter(next.Folder, next.Segments);
        return _matches > 0;
    }

    public InputSelection Finish()
    {
        List<string> files = [.. _files.Values.Order(StringComparer.Ordinal)];
        if (_hasStandardInput) files.Insert(0, InputFiles.StandardInput);
        return new InputSelection(files, Skipped());
    }

    /// <summary>For a pattern without matches, the files that it would match otherwise.</summary>
    public string WhatWasSkipped() => Skipped() is [var first, ..] ? $"; left out: {first.Reason}, such as {first.Example}" : "";

    private SkippedInput[] Skipped() => [.. _skipped.OrderBy(static reason => reason.Key, StringComparer.Ordinal).Select(static reason => new SkippedInput(reason.Key, reason.Value.Count, reason.Value.Min!))];

    private void Enter(string folder, string[] segments)
    {
        // The same folder may be entered for different rests of a pattern, but only once for each.
        if (segments.Length > 0 && segments.Contains("**") && FileFacts.Find(folder) is { } facts && !_entered.Add((facts.Identity, string.Join('/', segments))))
        {
            if (_isViaLink) Skip(Links, folder);
            return;
        }

        string segment = segments[0];
        string[] rest = segments[1..];
        if (segment == "**")
        {
            if (rest.Length > 0) Enter(folder, rest);
            foreach (Entry entry in EntriesOf(folder))
            {
                if (entry.IsFolder && IsVisible(entry, null)) EnterOrDefer(entry, segments);
                else if (!entry.IsFolder && rest.Length == 0 && IsVisible(entry, null)) Take(entry);
                else if (IsDeadLink(entry) && IsVisible(entry, null)) Skip(DeadLinks, entry.Path);
            }
        }
        else if (!InputPattern.IsPattern(segment))
        {
            EnterByName(Path.Combine(folder, segment), rest);
        }
        else
        {
            foreach (Entry entry in EntriesOf(folder))
            {
                if (!InputPattern.Matches(segment, entry.Name) || !IsVisible(entry, segment)) continue;
                if (rest.Length > 0 && entry.IsFolder) EnterOrDefer(entry, rest);
                else if (rest.Length == 0 && !entry.IsFolder) Take(entry);
                else if (rest.Length == 0 && isRecursive) EnterOrDefer(entry, _allBelow);
                else if (rest.Length == 0) Skip(Subfolders, entry.Path);
                else if (IsDeadLink(entry)) Skip(DeadLinks, entry.Path);
            }
        }
    }

    private void EnterByName(string path, string[] rest)
    {
        switch (FileFacts.Find(path))
        {
            case null when new FileInfo(path).LinkTarget is not null:
                Skip(DeadLinks, path);
                break;
            case { Kind: FileKind.Folder } when rest.Length > 0 || isRecursive:
                Enter(path, rest.Length > 0 ? rest : _allBelow);
                break;
            case { Kind: FileKind.Folder }:
                Skip(Subfolders, path);
                break;
            case { Kind: FileKind.Device } when rest.Length == 0:
                Skip(NoFiles, path);
                break;
            case { } facts when rest.Length == 0:
                Take(path, facts);
                break;
            default:
                break;
        }
    }

    // It may stand for a whole folder on a disk that is not mounted.
    private static bool IsDeadLink(Entry entry) => entry.IsLink && FileFacts.Find(entry.Path) is null;

    private void EnterOrDefer(Entry entry, string[] segments)
    {
        if (entry.IsLink) _linked.Enqueue((entry.Path, segments));
        else Enter(entry.Path, segments);
    }

    private void Take(Entry entry)
    {
        switch (FileFacts.Find(entry.Path))
        {
            case null:
                Skip(entry.IsLink ? DeadLinks : Unreachable, entry.Path);
                break;
            case { Kind: FileKind.File } facts:
                Take(entry.Path, facts);
                break;
            default:
                Skip(NoFiles, entry.Path);
                break;
        }
    }

    private void Take(string path, FileFacts facts)
    {
        _matches++;
        if (_files.TryAdd(facts.Identity, path)) return;
        string other = _files[facts.Identity];
        if (other == path) return;

        // The file's own name is better than one that leads over links.
        int more = LinksIn(other) - LinksIn(path);
        bool isBetter = more != 0 ? more > 0 : string.CompareOrdinal(path, other) < 0;
        if (isBetter) _files[facts.Identity] = path;
        Skip(Links, isBetter ? other : path);
    }

    private static int LinksIn(string path)
    {
        int links = 0;
        for (string? part = path; part is not null; part = Path.GetDirectoryName(part))
            if (new FileInfo(part).LinkTarget is not null) links++;
        return links;
    }

    // A pattern that itself begins with the character names such files.
    private bool IsVisible(Entry entry, string? segment)
    {
        if (entry.Name[0] is not ('.' or '_') || entry.Name[0] == segment?[0]) return true;

        // Every output of a job has these two.
        if (entry.Name is not (JobReport.FileName or OldOutput.SuccessName)) Skip(Hidden, entry.Path);
        return false;
    }

    private void Skip(string reason, string path)
    {
        if (!_skipped.TryGetValue(reason, out SortedSet<string>? paths)) _skipped.Add(reason, paths = new SortedSet<string>(StringComparer.Ordinal));
        paths.Add(path);
    }

    private static Entry[] EntriesOf(string folder)
    {
        Entry[] entries =
        [
            .. new FileSystemEnumerable<Entry>(
                folder,
                static (ref FileSystemEntry entry) => new Entry(entry.ToFullPath(), entry.FileName.ToString(), entry.IsDirectory, (entry.Attributes & FileAttributes.ReparsePoint) != 0),
                new EnumerationOptions { IgnoreInaccessible = false, AttributesToSkip = 0 }),
        ];
        Array.Sort(entries, static (a, b) => string.CompareOrdinal(a.Name, b.Name));
        return entries;
    }

    private readonly record struct Entry(string Path, string Name, bool IsFolder, bool IsLink);
}
