namespace Quorleans.Providers.Shapes;

/// <summary>Lets a file of version 0.8 pass as long as the classes are unchanged.</summary>
internal static class FirstFormat
{
    /// <summary>Takes the facts that this format could not express from the build.</summary>
    public static void Complete(List<FileBlock> file, List<FileBlock> build)
    {
        foreach (FileBlock old in file)
        {
            FileBlock? now = build.Find(block => block.Kind == old.Kind && block.Name == old.Name);
            foreach (FileLine line in now?.Lines ?? []) Adopt(old.Lines, line);
        }
    }

    private static void Adopt(List<FileLine> lines, FileLine line)
    {
        int index = lines.FindIndex(one => one.Slot == line.Slot && one.Name == line.Name);
        if (index >= 0) lines[index] = lines[index] with { IsIgnored = line.IsIgnored };
        else if (line.Slot is "journal" or "transaction" or "field") lines.Add(line);
    }
}
