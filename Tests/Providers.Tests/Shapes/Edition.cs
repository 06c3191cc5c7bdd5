using System.Text.RegularExpressions;

namespace Quorleans.Providers.Tests.Shapes;

/// <summary>One build of <c>Fixtures/Bells.cs</c>.</summary>
/// <param name="Subscriber">The class that gets the events of other grains, or <c>None</c>.</param>
/// <param name="Code">The namespace of the classes.</param>
/// <param name="Streams">The namespace of the streams.</param>
/// <param name="Index">The name of the indexes, or <c>none</c>.</param>
/// <param name="Divisor">Decides the indexes' function.</param>
internal sealed partial record Edition(
    string Subscriber = "Bell", string Code = "Shop", string Streams = "lapses", string Provider = "shop", int Queues = 4,
    string Index = "rest", int Divisor = 2, int Version = 2)
{
    /// <summary>Changes one thing.</summary>
    public Edition Next(Random random)
    {
        return random.Next(8) switch
        {
            0 or 1 => this with { Subscriber = Other(Subscriber, "Bell", "Gong", "None") },
            2 => this with { Code = Other(Code, "Shop", "Store"), Queues = Other(Queues, 2, 4, 6) },
            3 => this with { Streams = Other(Streams, "lapses", "expiries") },
            4 => this with { Provider = Other(Provider, "shop", "store") },
            5 => this with { Index = Other(Index, "rest", "remainder", "none") },
            6 => this with { Divisor = Divisor + 1, Version = Divisor + 1 },
            _ => this with { Divisor = Divisor + 1 },
        };

        T Other<T>(T present, params T[] all) => random.GetItems<T>([.. all.Except([present])], 1)[0];
    }

    /// <summary>Compiles it into a folder, and returns the program.</summary>
    public string Publish(string folder)
    {
        Dictionary<string, string> words = GetType().GetProperties()
            .ToDictionary(static property => property.Name.ToUpperInvariant(), property => $"{property.GetValue(this)}");
        return Compiler.Publish(Placeholder().Replace(Compiler.Fixture("Bells.cs"), word => words[word.Value]), Subscriber, folder);
    }

    [GeneratedRegex("SUBSCRIBER|CODE|STREAMS|PROVIDER|QUEUES|INDEX|DIVISOR|VERSION")]
    private static partial Regex Placeholder();
}
