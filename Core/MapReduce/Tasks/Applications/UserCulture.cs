using System.ComponentModel;
using System.Globalization;
using System.Runtime.InteropServices;

namespace Quorleans.MapReduce.Tasks;

/// <summary>
/// Gives users' code the cultures that a plain .NET program has. They come from the ICU libraries of the system, without which .NET ends the process at the
/// first use of a culture.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class UserCulture
{
    private const int NewestLibrary = 130;
    private const int OldestLibrary = 50;

    // Not initialised here: that would already be a use of a culture.
    private static CultureInfo? _current;

    /// <summary>The culture of the machine's user, even if this program uses another one.</summary>
    public static CultureInfo Current => _current ?? CultureInfo.CurrentCulture;

    /// <summary>The message about missing cultures; null if cultures are available.</summary>
    public static string? Problem { get; private set; }

    /// <summary>
    /// Looks for the libraries and chooses the invariant culture if there are none. Must be the first call of a program: .NET decides only once, at the first use
    /// of a culture.
    /// </summary>
    public static void Initialize()
    {
        if (!OperatingSystem.IsLinux() || HasLibrary()) _current = CultureInfo.CurrentCulture;
        else UseInvariant();
    }

    private static void UseInvariant()
    {
        AppContext.SetSwitch("System.Globalization.Invariant", true);
        Problem = "this machine has no ICU libraries, so that all cultures behave like the invariant one; install them (Debian, Ubuntu: libicu-dev; Fedora: libicu; Alpine: icu-libs icu-data-full)";
    }

    // .NET looks for the same names, by the number of the version.
    private static bool HasLibrary()
    {
        if (AppContext.TryGetSwitch("System.Globalization.Invariant", out bool isInvariant) && isInvariant) return true;
        for (int version = NewestLibrary; version >= OldestLibrary; version--)
        {
            if (!NativeLibrary.TryLoad($"libicuuc.so.{version}", out nint library)) continue;
            NativeLibrary.Free(library);
            return true;
        }

        return false;
    }
}
