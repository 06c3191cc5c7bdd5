using System.Globalization;
using System.Text.RegularExpressions;

namespace Quorleans.Providers.Shapes;

/// <summary>Compares a build with its <see cref="ClassFile"/>.</summary>
/// <remarks>States are read by names, and events by ids. Any class may be both, so a change is harmless only if it keeps both.</remarks>
internal sealed partial class FileComparison
{
    private const string ByHand = "edit the file by hand";

    // Both serializers read a number of one type as any later type of its row.
    private static readonly string[][] Widenings = [["sbyte", "short", "int", "long"], ["byte", "ushort", "uint", "ulong"]];
    private readonly Dictionary<string, string> _renamed = [];

    /// <param name="file">The file's blocks.</param>
    /// <param name="build">The build's. Their retired members get the ids that the file has for them.</param>
    public FileComparison(List<FileBlock> file, List<FileBlock> build)
    {
        foreach (FileBlock old in file.Where(static block => block.Kind != "grain"))
            if (build.Find(block => block.Aliases.Intersect([old.Name, .. old.Aliases]).Any()) is { } now) _renamed[old.Name] = now.Name;
        List<FileBlock> added = [.. build];
        foreach (FileBlock old in file)
        {
            string name = old.Kind == "grain" ? old.Name : Renamed(old.Name);
            if (build.Find(block => block.Kind == old.Kind && block.Name == name) is not { } now) ReportRemoved(old);
            else if (added.Remove(now)) Compare(old, now);
            else Errors.Add($"{now} continues two classes of the file. If their members mean the same, {ByHand}: join their blocks.");
        }

        Changes.AddRange(added.Select(static block => $"+ {block}"));
        Grown.AddRange(added);
    }

    /// <summary>The changes that may lose or misplace a stored value, each with its way out.</summary>
    public List<string> Errors { get; } = [];

    /// <summary>All differences.</summary>
    public List<string> Changes { get; } = [];

    /// <summary>Consequences of harmless changes.</summary>
    public List<string> Notes { get; } = [];

    /// <summary>The blocks that are new, or have a new member.</summary>
    public List<FileBlock> Grown { get; } = [];

    [GeneratedRegex(@"[^<>,?\[\] ]+")]
    private static partial Regex TypeNames();

    private static bool IsWidened(string before, string after) => before == after || (!before.EndsWith('?') || after.EndsWith('?'))
        && (before + "?" == after || Widenings.Any(row => row.SkipWhile(one => one != before.TrimEnd('?')).Contains(after.TrimEnd('?'))));

    private static int VersionOf(FileLine line) => int.TryParse(line.Value, CultureInfo.InvariantCulture, out int version) ? version : 0;

    private static string KeepJournal(FileLine line) => $"[JournalName(\"{Uri.UnescapeDataString(line.Name.Split('/')[^1])}\")]";

    private static string? FindJournalLoss(FileLine line, FileBlock now, FileLine? same)
    {
        if (same is null)
        {
            return $"The {now} no longer has its journal {line.Name}, so its grains would begin empty. Keep the provider, and give a "
                + $"renamed or moved class {KeepJournal(line)}. To abandon the stored events, {ByHand}.";
        }

        if (same.Value == line.Value) return null;
        return $"The {now} has changed its log-consistency provider from {line.Value} to {same.Value}. Undo that. If both store the same "
            + $"form, {ByHand}: write '{same}'.";
    }

    private string Renamed(string type) => TypeNames().Replace(type, name => _renamed.GetValueOrDefault(name.Value, name.Value));

    private void ReportRemoved(FileBlock old)
    {
        Changes.Add($"- {old}");

        // Such a block exists only because a member has its type, and the member's own line shows a change.
        if (old.Name.Contains('<') || old.Lines.Count == 0) return;
        string alias = old.Aliases.FirstOrDefault() ?? old.Name;
        string attribute = old.Kind == "grain" ? $"[GrainType(\"{old.Name}\")]" : $"[Alias(\"{alias}\")]";
        if (old.Lines.Find(static line => line.Slot == "journal") is { } journal) attribute += $" and {KeepJournal(journal)}";
        Errors.Add($"The {old} is gone. If it was renamed or moved, give it {attribute}. If no stored state or event needs it any more, "
            + $"{ByHand}: delete its block.");
    }

    private void Compare(FileBlock old, FileBlock now)
    {
        foreach (FileLine line in old.Lines)
        {
            if (line.IsMember) CompareMember(line, old, now);
            else if (FindLoss(line, now) is { } loss) Errors.Add(loss);
        }

        foreach (FileLine line in now.Lines.Where(static line => line is { IsMember: true, IsRetired: false })) CheckReuse(line, old, now);
        if (BasesOf(now) != BasesOf(old))
        {
            Errors.Add($"{now.Name} has another number of base classes, so the ids in its events mean other members. Undo that. If no "
                + $"event or call has this class, {ByHand}: delete its block.");
        }

        (string[] before, string[] after) = ([.. old.Lines.Select(static one => $"{one}")], [.. now.Lines.Select(static one => $"{one}")]);
        if (old.Name != now.Name) Changes.Add($"{old} is now {now.Name}");
        Changes.AddRange(before.Except(after).Select(line => $"{now.Name}: - {line}"));
        Changes.AddRange(after.Except(before).Select(line => $"{now.Name}: + {line}"));
        FileLine[] added = [.. now.Lines.Where(line => !before.Contains($"{line}"))];
        if (added.Any(static line => line is { IsMember: true, IsRetired: false, Former: [] })) Grown.Add(now);
        if (added.Any(static line => line.Slot == "convert"))
            Notes.Add($"Older builds refuse a converted {now.Name}, unless they convert it back. Events are not converted.");
        else if (added.Any(static line => line.IsRetired) && now.Lines.Exists(static line => line.Slot == "convert"))
            Notes.Add($"If a method of {now.Name} converts the retired member, raise the Version of its [ConvertStored].");

        static int BasesOf(FileBlock block) => block.Lines.Count(static line => line.Kind == "base");
    }

    private string? FindLoss(FileLine line, FileBlock now)
    {
        FileLine[] same = [.. now.Lines.Where(one => one.Slot == line.Slot && one.Name == line.Name)];
        return line.Kind switch
        {
            "alias" when same is [] => $"{now.Name} has lost [Alias(\"{line.Name}\")], by which stored states and events name it. Keep it.",
            "value" when same is [] => $"{now.Name}.{line.Name} had the {line.Slot}, and states and events store that number. Keep "
                + $"'{line.Name} = {line.Slot.Split(' ')[1]}'. If the number still means the same, and is no dictionary's key, {ByHand}.",
            "convert" when !same.Any(one => VersionOf(one) >= VersionOf(line)) => $"{now.Name}.{line.Name} has lost [ConvertStored(Version"
                + $" = {line.Value})]. Keep it. If all states have been written since it was deployed, {ByHand}: delete its line.",
            "journal" => FindJournalLoss(line, now, same.FirstOrDefault()),
            "state" or "transaction" when !same.Any(one => IsWidened(Renamed(line.Value), one.Value)) =>
                $"The {now} no longer has its {line}. Keep the "
                + $"provider, the name and the class, or give a renamed class its [Alias]. To abandon the stored states, {ByHand}.",
            _ => null,
        };
    }

    private void CompareMember(FileLine line, FileBlock old, FileBlock now)
    {
        string member = $"{now.Name}.{line.Name}", owner = line.Slot.Contains('.') ? "its base class" : "the class";
        FileLine[] heirs = [.. now.Lines.Where(one => one.IsMember && one.Names.Append(one.Name.Split(':')[^1]).Contains(line.Name))];
        if ((Array.Find(heirs, one => one.Slot == line.Slot) ?? heirs.FirstOrDefault()) is not { } heir)
        {
            string? renamed = now.Lines.Find(one => one.Slot == line.Slot && !old.Lines.Exists(known => known.Name == one.Name))?.Name;
            string retirement = ClassChange.Retirement(line.Name, line.Id);
            Errors.Add(line.IsRetired
                ? $"{member} is retired, and stored states may still have it. Keep {retirement} on {owner}."
                : $"{member} is gone. If it was renamed, give {renamed ?? "the new member"} [FormerName(\"{line.Name}\")]. To erase its "
                    + $"values, give {owner} {retirement}. {ClassChange.FromOutside(now.Type!, line.Name, renamed)}");
            return;
        }

        // A state that nobody has written since a rename still has the former name.
        foreach (string former in line.Former.Except(heir.Names).Where(name => !now.Lines.Exists(one => one.IsRetired && one.Name == name)))
        {
            Errors.Add($"Stored states may have {member} as {former}. "
                + (heir.IsRetired ? $"Give {owner} {ClassChange.Retirement(former)}." : $"Give {heir.Name} [FormerName(\"{former}\")]."));
        }

        CheckStillStored(line, heir, now);
        if (heir.IsRetired) now.Lines[now.Lines.IndexOf(heir)] = heir with { Slot = line.Slot };
        else if (line.IsRetired) Errors.Add($"{member} is retired, and stored states may still have its old values. Choose another name.");
        else if ((heir.Slot != line.Slot && line.Slot != FileLine.WithoutId) || (line.Slot == FileLine.Hashed && heir.Name != line.Name))
        {
            string remedy = line.Id is { } id ? FormattableString.Invariant($"Give {heir.Name} [Id({id})] in {owner}") : "Undo that";
            Errors.Add($"{member} has changed from '{line.Slot} {line.Name}' to '{heir.Slot} {heir.Name}', but events and calls are read "
                + $"by id or position. {remedy}. If none has this class, {ByHand}: write '{heir}'.");
        }
        else if (!IsWidened(Renamed(line.Value), heir.Value))
        {
            Errors.Add($"{member} has changed from {line.Value} to {heir.Value}. Add a new member, fill it with [ConvertStored], and "
                + $"retire this one. If all stored values fit, and no event or call has this class, {ByHand}: write '{heir}'.");
        }
    }

    private void CheckStillStored(FileLine line, FileLine heir, FileBlock now)
    {
        bool isNewlyIgnored = heir.IsIgnored && !line.IsIgnored;
        bool isRetired = now.Lines.Exists(one => one.IsRetired && one.Name == line.Name);
        if (!isNewlyIgnored || isRetired) return;
        Errors.Add($"{now.Name}.{line.Name} {ClassChange.IgnoredAdvice(line.Name)} If no state has this class, {ByHand}: write '{heir}'.");
    }

    private void CheckReuse(FileLine line, FileBlock old, FileBlock now)
    {
        string member = $"{now.Name}.{line.Name}";
        FileLine[] others = [.. now.Lines.Where(one => one.IsMember && one != line)];
        if (line.Slot.Contains(' ') && Array.Find(others, one => one.IsRetired && one.Slot == line.Slot) is { } retired)
            Errors.Add($"{member} has the {line.Slot} of {retired.Name}, and would get its values from events. Give it an unused [Id].");

        // Only states use names.
        if (line.IsIgnored) return;
        foreach (FileLine other in others.Where(one => one.IsRetired || one.Former.Length > 0))
        {
            if (line.Names.Intersect(other.IsRetired ? other.Names : other.Former, StringComparer.OrdinalIgnoreCase).FirstOrDefault()
                is { } name) Errors.Add($"{member} uses the name {name}, which belongs to '{other}'. Choose another name.");
        }

        // A private member that repeats a name of its base class is stored as CLASS:NAME.
        string bare = line.Name.Split(':')[^1];
        if (others.Any(IsNamesake) && old.Lines.Count(IsNamesake) == 1)
            Errors.Add($"{now.Name} and its base class both have {bare}, so stored values would reach the wrong one. Rename the new one.");
        else if (line.Former.Length > 0 && old.Lines.Count(one => one.IsMember && line.Names.Contains(one.Name)) > 1)
            Errors.Add($"{member} would get the values of two members. Retire one, and join the values with [ConvertStored].");

        bool IsNamesake(FileLine one) => one is { IsMember: true, IsRetired: false } && one.Name.Split(':')[^1] == bare;
    }
}
