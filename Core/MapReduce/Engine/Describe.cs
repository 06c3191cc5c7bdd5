using System.Reflection;
using System.Text;

namespace Quorleans.MapReduce.Engine;

/// <summary>Renders user data in messages: shortened, and with control characters escaped.</summary>
internal static class Describe
{
    private const int MostBytes = 64;
    private const int MostCauses = 5;

    /// <summary>An exception and its causes, which are often more specific. Wrapper exceptions are left out.</summary>
    public static string Exception(Exception e)
    {
        StringBuilder text = new();
        int causes = 0;
        for (Exception? cause = e; cause is not null && causes < MostCauses; cause = cause.InnerException)
        {
            if (cause is TargetInvocationException or AggregateException { InnerExceptions.Count: 1 } && cause.InnerException is not null) continue;
            if (causes > 0 && text.ToString().Contains(cause.Message, StringComparison.Ordinal)) continue;
            text.Append(causes++ == 0 ? "" : "; caused by ").Append(cause.GetType().Name).Append(": ").Append(cause.Message.TrimEnd('.', ' ', '\n', '\r'));
        }

        return text.ToString();
    }

    /// <summary>The key of a reducer or combiner.</summary>
    public static string Key(ReadOnlySpan<byte> key, object owner) => Bytes(owner is IKeyText typed ? typed.TextOf(key) : key);

    public static string Bytes(ReadOnlySpan<byte> bytes)
    {
        StringBuilder text = new("\"");
        foreach (char c in Encoding.UTF8.GetString(bytes[..Math.Min(bytes.Length, MostBytes)])) text.Append(char.IsControl(c) ? '.' : c);
        return text.Append(bytes.Length > MostBytes ? $"…\" ({bytes.Length} bytes)" : "\"").ToString();
    }
}
