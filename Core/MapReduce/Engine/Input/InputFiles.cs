using System.ComponentModel;

namespace Quorleans.MapReduce.Engine;

/// <summary>Finds input files.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class InputFiles
{
    /// <summary>Names standard input.</summary>
    public const string StandardInput = "-";

    /// <summary>
    /// The files that patterns stand for, as full paths in byte order, each file once, whatever links lead to it. In a name <c>*</c>, <c>?</c> and
    /// <c>[…]</c> match as in a shell, <c>{a,b}</c> gives alternatives, <c>**</c> stands for any number of folders, and <c>~/</c> for the user's
    /// folder. A folder stands for the files directly in it. Names that begin with <c>.</c> or <c>_</c> do not count unless they are named.
    /// </summary>
    /// <exception cref="MapReduceException">A pattern matches nothing, or cannot be read.</exception>
    public static IReadOnlyList<string> Expand(IEnumerable<string> patterns) => Select(patterns, isRecursive: false).Files;

    /// <summary>The files that patterns stand for, as by <see cref="Expand"/>, and what was left out.</summary>
    /// <param name="patterns">Files, folders and patterns; <see cref="StandardInput"/> stays as it is.</param>
    /// <param name="isRecursive">Whether a folder stands for all files below it.</param>
    /// <exception cref="MapReduceException">A pattern matches nothing, or cannot be read.</exception>
    public static InputSelection Select(IEnumerable<string> patterns, bool isRecursive)
    {
        ArgumentNullException.ThrowIfNull(patterns);
        InputSearch search = new(isRecursive);
        foreach (string pattern in patterns)
        {
            if (pattern == StandardInput) search.AddStandardInput();
            else foreach (string alternative in Alternatives(pattern)) Search(search, pattern, alternative);
        }

        return search.Finish();
    }

    /// <summary>A pattern as a full path, for a process with another current folder or user; <see cref="StandardInput"/> stays as it is.</summary>
    public static string FullPattern(string pattern)
    {
        ArgumentNullException.ThrowIfNull(pattern);
        if (pattern == StandardInput) return pattern;
        bool isOfUser = (pattern == "~" || pattern.StartsWith("~/", StringComparison.Ordinal)) && !Path.Exists(pattern);
        return Path.GetFullPath(isOfUser ? Environment.GetFolderPath(Environment.SpecialFolder.UserProfile) + pattern[1..] : pattern);
    }

    // A path that exists is taken as it is, also when there are braces in it.
    private static IEnumerable<string> Alternatives(string pattern)
    {
        string full = FullPattern(pattern);
        return Path.Exists(full) ? [full] : InputPattern.Alternatives(full);
    }

    private static void Search(InputSearch search, string pattern, string alternative)
    {
        bool found;
        try
        {
            found = search.Add(alternative);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new MapReduceException(JobFailure.Input, $"the input {pattern} cannot be read: {e.Message}", e);
        }

        if (found) return;
        string which = pattern.Contains('{', StringComparison.Ordinal) ? $"{pattern}, as {alternative}," : pattern;
        throw new MapReduceException(JobFailure.Input, $"the input {which} matches no file{search.WhatWasSkipped()}");
    }
}
