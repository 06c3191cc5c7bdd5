using System.Text.RegularExpressions;

namespace Quorleans.Providers.Tests.Shapes;

/// <summary>One build of <c>Fixtures/Bells.cs</c>.</summary>
/// <param name="Subscriber">The class that gets the events of other grains, or <c>None</c>.</param>
/// <param name="Code">The namespace of the classes.</param>
/// <param name="Streams">The namespace of the streams.</param>
/// <param name="Index">The name of the indexes, or <c>none</c>.</param>
/// <param name="Divisor">Decides the indexes' function.</param>
/// <param name="Unit">The stored form of a price: <c>Euros</c> or <c>Cents</c>.</param>
/// <param name="Note"><c>Noted</c> if a price has one more member; otherwise <c>Plain</c>.</param>
internal sealed partial record Edition(
    string Subscriber = "Bell", string Code = "Shop", string Streams = "lapses", string Provider = "shop", int Queues = 4,
    string Index = "rest", int Divisor = 2, int Version = 2, string Unit = "Euros", string Note = "Noted")
{
    /// <summary>Changes one thing.</summary>
    public Edition Next(Random random)
    {
        return random.Next(12) switch
        {
            0 or 1 => this with { Subscriber = Other(Subscriber, "Bell", "Gong", "None") },
            2 => this with { Code = Other(Code, "Shop", "Store"), Queues = Other(Queues, 2, 4, 6) },
            3 => this with { Streams = Other(Streams, "lapses", "expiries") },
            4 => this with { Provider = Other(Provider, "shop", "store") },
            5 => this with { Index = Other(Index, "rest", "remainder", "none") },
            6 => this with { Divisor = Divisor + 1, Version = Divisor + 1 },
            7 => this with { Divisor = Divisor + 1 },
            8 or 9 => this with { Unit = Other(Unit, "Euros", "Cents") },
            _ => this with { Note = Other(Note, "Noted", "Plain") },
        };

        T Other<T>(T present, params T[] all) => random.GetItems<T>([.. all.Except([present])], 1)[0];
    }

    /// <summary>Compiles it into a folder, and returns the program.</summary>
    public string Publish(string folder)
    {
        Dictionary<string, string> words = GetType().GetProperties()
            .ToDictionary(static property => property.Name.ToUpperInvariant(), property => $"{property.GetValue(this)}");

        // The silos get the template's own statements, so each new line of the template is tested here.
        words["TEMPLATE"] = TemplateSetUp().Match(Compiler.Fixture("Template.cs")).Groups[1].Value;
        Assert.Contains("silo.UseQuorleans()", words["TEMPLATE"], StringComparison.Ordinal);
        return Compiler.Publish(Placeholder().Replace(Compiler.Fixture("Bells.cs"), word => words[word.Value]), Subscriber, folder);
    }

    [GeneratedRegex("SUBSCRIBER|CODE|STREAMS|PROVIDER|QUEUES|INDEX|DIVISOR|VERSION|UNIT|NOTE|TEMPLATE")]
    private static partial Regex Placeholder();

    [GeneratedRegex(@"^builder\.UseOrleans\(silo =>\s*\{(.*?)^\}\);", RegexOptions.Singleline | RegexOptions.Multiline)]
    private static partial Regex TemplateSetUp();
}
