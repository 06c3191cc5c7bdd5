using System.ComponentModel;
using System.Globalization;
using System.Reflection;
using System.Text.Json;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using Quorleans.Clerk;
using Quorleans.Hosting;
using Quorleans.Providers;

namespace Quorleans.Manual.Tests;

/// <summary>Writes the classes of options as Markdown. The texts are their XML docs, and the defaults those of a new instance.</summary>
internal static partial class SettingsPage
{
    private static readonly (string Title, Type Type, string Place)[] Sections =
    [
        ("Hosting", typeof(QuorleansOptions), "in `UseQuorleans`, or the section `Orleans:Quorleans`; see [Hosting](hosting.md)"),
        ("Autopilot", typeof(AutopilotOptions), "in `Orleans:Quorleans:Autopilot`; see [Autopilot](autopilot.md#options)"),
        ("Backups", typeof(BackupOptions), "in `Orleans:Quorleans:Backup`; see [Scheduled backups](operations.md#scheduled-backups)"),
        ("Grain storage", typeof(QuorleansGrainStorageOptions), "for each provider; see [Grain storage](grain-storage.md)"),
        ("Streams", typeof(QuorleansStreamOptions), "for each provider; see [Streams](streams.md)"),
        ("Reminders", typeof(QuorleansReminderOptions), "for the [reminder service](reminders.md)"),
        ("Distributed cache", typeof(QuorleansDistributedCacheOptions), "in `AddQuorleansDistributedCache`"),
        ("SQL", typeof(Sql.GrainDatabaseOptions), "for an application's snapshot; see [SQL](sql.md)"),
        ("Aspire", typeof(global::Aspire.Hosting.QuorleansHostOptions), "in `WithQuorleans`; see [Aspire](aspire.md)"),
        ("Connection", typeof(ClerkConnectionOptions), "for [a store in another cluster](hosting.md#a-store-of-its-own)"),
        ("Clerk", typeof(ClerkOptions), "for [the store's client](clerk.md)"),
        ("MapReduce", typeof(MapReduceOptions), "in `Orleans:Quorleans:MapReduce`, or `Quorleans:MapReduce` for the server"),
        ("MapReduce workers", typeof(MapReduce.Tasks.Workers.WorkerOptions), "in `Workers` of the options above"),
        ("Embedded cluster", typeof(EmbeddedClusterOptions), "for [tests](testing.md)"),
    ];

    public static IEnumerable<string> Write()
    {
        foreach ((string title, Type type, string place) in Sections)
        {
            yield return $"\n## {title}\n\n`{type.Name}`, {place}.\n\n| setting | default | meaning |\n|---|---|---|";
            object defaults = Activator.CreateInstance(type)!;
            foreach ((PropertyInfo property, string text) in Describe(type))
                yield return Row(property.Name, property, property.GetValue(defaults), text);
        }

        yield return "\n## Server\n\nThe fields of [`cluster.json`](cluster.md#configuration).\n";
        yield return "| field | default | meaning |\n|---|---|---|";
        foreach (string row in FieldsOf(typeof(ConfigurationText), "")) yield return row;
    }

    private static IEnumerable<string> FieldsOf(Type type, string path)
    {
        foreach ((PropertyInfo property, string text) in Describe(type))
        {
            string name = path + JsonNamingPolicy.CamelCase.ConvertName(property.Name);
            yield return Row(name, property, null, text);
            Type? item = property.PropertyType.GenericTypeArguments.FirstOrDefault();
            Type inner = item ?? property.PropertyType;
            if (inner.Assembly != type.Assembly) continue;
            foreach (string row in FieldsOf(inner, item is null ? $"{name}." : $"{name}[].")) yield return row;
        }
    }

    private static IEnumerable<(PropertyInfo Property, string Text)> Describe(Type type)
    {
        ILookup<string?, XElement> docs = XDocument.Load(Path.ChangeExtension(type.Assembly.Location, "xml")).Descendants("member")
            .ToLookup(static member => (string?)member.Attribute("name"));
        foreach (PropertyInfo property in type.GetProperties(BindingFlags.Public | BindingFlags.Instance).Where(IsSetting))
        {
            XElement? summary = docs[$"P:{property.DeclaringType!.FullName}.{property.Name}"].Elements("summary").SingleOrDefault();
            Assert.True(summary is not null, $"{type.Name}.{property.Name} has no summary.");
            yield return (property, Blanks().Replace(TextOf(summary), " ").Trim());
        }
    }

    private static bool IsSetting(PropertyInfo property) => (property.CanWrite || !property.PropertyType.IsValueType)
        && !property.IsDefined(typeof(ObsoleteAttribute)) && !property.IsDefined(typeof(EditorBrowsableAttribute));

    private static string Row(string name, PropertyInfo property, object? value, string text)
    {
        // If the value is null or depends on the machine, only the summary knows the default. A comma there adds a condition.
        Match stated = StatedDefault().Match(text);
        string? shown = stated.Value.Contains("processors", StringComparison.Ordinal) ? null : Show(value, property.Name);

        // The sentences after a default may refer to it.
        bool isLast = stated.Index + stated.Length == text.Length;
        if (shown is null ? isLast : !stated.Value.Contains(", ", StringComparison.Ordinal))
            text = text.Remove(stated.Index, stated.Length);
        if (Array.Find(Sections, section => section.Type == property.PropertyType).Title is { } title)
            text += $" See [{title}](#{title.Replace(' ', '-').ToLowerInvariant()}).";
        return $"| `{name}` | {shown ?? stated.Groups[1].Value} | {text.Replace("|", "\\|", StringComparison.Ordinal)} |";
    }

    private static string? Show(object? value, string name) => value switch
    {
        bool isOn => isOn ? "`true`" : "`false`",
        int or long when name.Contains("Bytes", StringComparison.Ordinal)
            && Convert.ToInt64(value, CultureInfo.InvariantCulture) is > 0 and var bytes && bytes % 1024 == 0 =>
            bytes % (1 << 20) == 0 ? $"{bytes >> 20} MiB" : $"{bytes >> 10} KiB",
        TimeSpan { Milliseconds: > 0 } time => $"`{time.ToString().TrimEnd('0')}`",
        string { Length: > 0 } or IFormattable => $"`{Convert.ToString(value, CultureInfo.InvariantCulture)}`",
        _ => null,
    };

    private static string TextOf(XNode node) => node switch
    {
        XElement { Name.LocalName: "c" } code => $"`{code.Value}`",
        XElement { IsEmpty: true, FirstAttribute.Value: var target } => $"`{target.Split('(')[0].Split('.')[^1].Split('`')[0]}`",
        XElement element => string.Concat(element.Nodes().Select(TextOf)),
        _ => node.ToString(),
    };

    [GeneratedRegex(@"\s+")]
    private static partial Regex Blanks();

    [GeneratedRegex(@" Default: (?:null(?:, (?:for |which means )?)?)?(.*?)\.(?= |$)")]
    private static partial Regex StatedDefault();
}
