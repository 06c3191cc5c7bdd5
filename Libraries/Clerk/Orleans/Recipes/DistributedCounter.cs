using System.Globalization;

namespace Quorleans.Clerk;

/// <summary>
/// A counter for more additions than one group of nodes can take. It consists of several numbers on different shards, whose sum is the count. For fewer additions,
/// <see cref="ValueExtensions.IncrementAsync(IClerk, string, long, CancellationToken)"/> is simpler and returns the exact count.
/// <code>
/// DistributedCounter views = new(clerk, "views");
/// await views.AddAsync();
/// long count = await views.ReadAsync();
/// </code>
/// </summary>
public sealed class DistributedCounter
{
    private readonly IClerk _clerk;
    private readonly string[] _keys;

    /// <summary>Names a counter.</summary>
    /// <param name="name">The counter's name. Its keys are <c>NAME/0</c>, <c>NAME/1</c>…</param>
    /// <param name="parts">The number of keys, the same for all users of a counter. Default: 16.</param>
    /// <exception cref="ArgumentException">The name is empty, or there are no parts.</exception>
    public DistributedCounter(IClerk clerk, string name, int parts = 16)
    {
        ArgumentNullException.ThrowIfNull(clerk);
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentOutOfRangeException.ThrowIfLessThan(parts, 1);
        _clerk = clerk;
        _keys = [.. Enumerable.Range(0, parts).Select(part => string.Create(CultureInfo.InvariantCulture, $"{name}/{part}"))];
    }

    /// <summary>Adds to the counter, exactly once.</summary>
    /// <param name="amount">The number to add; negative to subtract.</param>
    /// <exception cref="ClerkException">The addition failed.</exception>
    public Task AddAsync(long amount = 1, CancellationToken cancellationToken = default) =>
        _clerk.IncrementAsync(_keys[Random.Shared.Next(_keys.Length)], amount, cancellationToken);

    /// <summary>Reads the count. It has every addition that ended before the read began, and may have some of those that run at the same time.</summary>
    /// <exception cref="ClerkException">A part could not be read.</exception>
    public async Task<long> ReadAsync(CancellationToken cancellationToken = default)
    {
        string?[] parts = await Task.WhenAll(_keys.Select(key => _clerk.GetStringAsync(key, cancellationToken))).ConfigureAwait(false);
        return parts.Sum(part => part is null ? 0
            : long.TryParse(part, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number) ? number
            : throw new ClerkException(ClerkError.NotANumber, OperationOutcome.DidNotHappen, $"A key of the counter, {_keys[Array.IndexOf(parts, part)]}, has a value that is not a number."));
    }
}
