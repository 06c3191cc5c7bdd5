using System.Net.Sockets;
using System.Text.RegularExpressions;
using Orleans.Runtime.Messaging;
using Quorleans.GrainInterfaces;

namespace Quorleans.Clerk;

/// <summary>Describes a failed call to a node in a few words, for an error message that names the node.</summary>
internal static partial class CallFailure
{
    private const string Unreachable = "cannot be reached";
    private const int CharsMax = 300;

    /// <summary>Describes an exception, without a full stop.</summary>
    public static string Describe(Exception failure) => failure switch
    {
        NodeUnavailableException { Node.Length: > 0 } => "is not up",
        SiloUnavailableException or ConnectionFailedException or SocketException => Unreachable,
        TimeoutException => "no answer",
        _ => Describe(failure.Message),
    };

    /// <summary>Describes the error text of another process. Orleans puts whole stack traces into the texts of its rejections.</summary>
    public static string Describe(string error)
    {
        string line = error.Split(['\r', '\n'], 2)[0];
        if (line.Contains(nameof(ConnectionFailedException), StringComparison.Ordinal)) return Unreachable;
        line = ExceptionName().Replace(line, "").TrimEnd('.', ' ');
        return line.Length <= CharsMax ? line : $"{line[..CharsMax]}…";
    }

    [GeneratedRegex(@"\b[\w.]*Exception(?: while sending message)?: ")]
    private static partial Regex ExceptionName();
}
