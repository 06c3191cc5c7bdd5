namespace Quorleans.Chaos;

/// <summary>
/// A sequence of faults, one after the other. Several lanes run in parallel, so their faults overlap. The seed determines everything in it. Targets, such as the leader or an existing group,
/// are chosen when the fault is injected, so two runs with the same seed have the same schedule and different histories. A lane begins with one of each of its faults in random order
/// and continues by weight, so that a short run contains the rare ones, too.
/// </summary>
/// <param name="name">Its name.</param>
/// <param name="seed">The run's seed.</param>
/// <param name="shortest">The minimum pause before a fault.</param>
/// <param name="longest">The maximum pause.</param>
/// <param name="mix">The weight of each fault.</param>
internal sealed class Lane(string name, int seed, TimeSpan shortest, TimeSpan longest, params (FaultKind Kind, int Weight)[] mix)
{
    // Not string.GetHashCode: that differs from run to run.
    private readonly Random _random = new(name.Aggregate(seed, static (hash, character) => unchecked((hash * 31) + character)));

    private Queue<FaultKind>? _firsts;

    /// <summary>Its name.</summary>
    public string Name => name;

    /// <summary>Faults that come before the other first ones, because even the shortest run must have them.</summary>
    public FaultKind[] Opening { get; init; } = [];

    /// <summary>Whether it has any fault.</summary>
    public bool IsEmpty => mix.Sum(static part => part.Weight) == 0;

    /// <summary>The next fault.</summary>
    public Step Next()
    {
        TimeSpan before = shortest + ((longest - shortest) * _random.NextDouble());
        _firsts ??= Shuffled();
        return new Step(_firsts.TryDequeue(out FaultKind first) ? first : Draw(), before, _random.NextDouble(), _random.Next(), _random.Next(), _random.Next());
    }

    private FaultKind Draw()
    {
        int at = _random.Next(mix.Sum(static part => part.Weight));
        int kind = 0;
        while (at >= mix[kind].Weight) at -= mix[kind++].Weight;
        return mix[kind].Kind;
    }

    private Queue<FaultKind> Shuffled()
    {
        FaultKind[] kinds = [.. mix.Select(static part => part.Kind)];
        _random.Shuffle(kinds);
        return new Queue<FaultKind>(kinds.OrderByDescending(Opening.Contains));
    }
}

/// <summary>A fault of a schedule.</summary>
/// <param name="Kind">What.</param>
/// <param name="Before">How long after the end of the one before it begins.</param>
/// <param name="Length">The duration, from 0 to 1 of the usual one of its kind.</param>
/// <param name="First">A choice.</param>
/// <param name="Second">Another.</param>
/// <param name="Third">And another.</param>
internal sealed record Step(FaultKind Kind, TimeSpan Before, double Length, int First, int Second, int Third)
{
    /// <summary>How long it lasts.</summary>
    /// <param name="shortest">Seconds.</param>
    /// <param name="longest">Seconds.</param>
    public TimeSpan For(double shortest, double longest) => TimeSpan.FromSeconds(shortest + ((longest - shortest) * Length));
}
