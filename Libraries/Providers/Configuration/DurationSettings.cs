using System.Globalization;
using Microsoft.Extensions.Configuration;

namespace Quorleans.Providers.Configuration;

/// <summary>Finds durations that .NET would silently read as days: <c>24:00:00</c> and <c>24</c> both mean 24 days.</summary>
internal static class DurationSettings
{
    /// <summary>Checks settings of a section.</summary>
    /// <param name="section">The section.</param>
    /// <param name="keys">The keys of durations, or of dictionaries of durations.</param>
    /// <returns>The first problem and its remedy; null if there is none.</returns>
    public static string? FindProblem(IConfigurationSection section, params string[] keys) =>
        keys.SelectMany(key => section.GetSection(key).AsEnumerable()).Select(static setting => Explain(setting.Key, setting.Value))
            .FirstOrDefault(static problem => problem is not null);

    /// <summary>Checks settings of a provider's section, as <see cref="FindProblem"/> does.</summary>
    /// <exception cref="OrleansConfigurationException">A duration is ambiguous.</exception>
    public static void Check(IConfigurationSection section, params string[] keys)
    {
        if (FindProblem(section, keys) is { } problem) throw new OrleansConfigurationException(problem);
    }

    private static string? Explain(string path, string? text)
    {
        string[] parts = text?.Trim().Split(':') ?? [""];
        if (!int.TryParse(parts[0], NumberStyles.None, CultureInfo.InvariantCulture, out int number)) return null;
        string problem = $"{path} is '{text}', and .NET takes {parts[0]} for a number of days.";
        string days = string.Create(CultureInfo.InvariantCulture, $"{number / 24}.{number % 24:00}");
        return parts.Length switch
        {
            1 when number > 0 => $"{problem} Write {parts[0]}.00:00:00 for days, or hours:minutes:seconds, such as 06:00:00.",
            2 or 3 when number >= 24 => $"{problem} Write {days}:{string.Join(':', parts[1..])} for {parts[0]} hours.",
            _ => null,
        };
    }
}
