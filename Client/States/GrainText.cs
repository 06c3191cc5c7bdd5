using System.Text;
using Quorleans.Providers.States;

namespace Quorleans.Client.States;

/// <summary>Renders names that an application chose, so that a terminal does not interpret them.</summary>
internal static class GrainText
{
    private const int MostBytes = 100;

    /// <summary>A scope as the options that select it.</summary>
    public static string Of(StateScope scope) => $"--service {Quote(scope.ServiceId)} --key-prefix {Quote(scope.KeyPrefix)}";

    /// <summary>A name for a message, in quotes.</summary>
    public static string Quote(string name) => TextEscaper.Quote(Encoding.UTF8.GetBytes(name), MostBytes);

    /// <summary>An option that the user can copy into a shell.</summary>
    public static string Option(string name, string value)
    {
        string word = Hosting.ShellWord.Quote(string.Join('\\', value.Split('\\').Select(Escape)));
        return word == value ? $"{name} '{word}'" : $"{name} {word}";
    }

    /// <summary>A text in one line.</summary>
    public static string Escape(string text) => TextEscaper.Escape(Encoding.UTF8.GetBytes(text));

    /// <summary>A number with its noun, such as <c>1 state</c>.</summary>
    public static string Count(long number, string noun) => FormattableString.Invariant($"{number} {noun}{(number == 1 ? "" : "s")}");
}
