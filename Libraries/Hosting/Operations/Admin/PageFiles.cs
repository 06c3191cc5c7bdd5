using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;

namespace Quorleans.Hosting;

/// <summary>The embedded files of the web pages.</summary>
internal static partial class PageFiles
{
    /// <summary>Reads a file, and replaces each comment <c>/* include NAME */</c> with the file of that name.</summary>
    public static string Read(string name)
    {
        Stream content = typeof(PageFiles).Assembly.GetManifestResourceStream(name)
            ?? throw new FileNotFoundException($"The page's file {name} is not embedded.");
        using StreamReader reader = new(content);
        return Include().Replace(reader.ReadToEnd().ReplaceLineEndings("\n"), static match => Read(match.Groups[1].Value));
    }

    /// <summary>The source by which a content security policy allows an inline script or style.</summary>
    public static string Hash(string text) => $"'sha256-{Convert.ToBase64String(SHA256.HashData(Encoding.UTF8.GetBytes(text)))}'";

    [GeneratedRegex(@"/\* include (\S+) \*/")]
    private static partial Regex Include();
}
