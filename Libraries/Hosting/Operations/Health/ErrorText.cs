using System.Text.RegularExpressions;

namespace Quorleans.Hosting;

/// <summary>Makes error messages fit for an alarm. Orleans puts whole exceptions with their stack traces into its messages.</summary>
internal static partial class ErrorText
{
    /// <summary>Removes stack frames, line breaks and the qualified names of exceptions.</summary>
    public static string WithoutTrace(string text) => Noise().Replace(text, "").ReplaceLineEndings(" ");

    [GeneratedRegex(@"\s+at \w+\.[^\s(]+\([^)]*\)( in [^\r\n]*?:line \d+)?|\s*--- End of [\w ]+ ---|\b(\w+\.)+\w*Exception( \(\w+\))?: ")]
    private static partial Regex Noise();
}
