using System.Net.Http.Headers;
using System.Text;

namespace Quorleans.Hosting;

/// <summary>A user's name and password, which a client sends to nodes.</summary>
public sealed record ClusterCredentials(string User, string Password)
{
    /// <summary>The environment variables that a client reads.</summary>
    public const string UserVariable = "QUORLEANS_USER", PasswordVariable = "QUORLEANS_PASSWORD";

    /// <summary>Both in one text. A name has no colon.</summary>
    internal string Text => $"{User}:{Password}";

    /// <inheritdoc/>
    public override string ToString() => User;

    /// <summary>The HTTP header with both.</summary>
    internal AuthenticationHeaderValue ToHeader() => new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(Text)));

    /// <summary>Reads the header.</summary>
    /// <returns>The text of <see cref="Text"/>; null if there is none.</returns>
    internal static string? ReadHeader(string? header)
    {
        const string scheme = "Basic ";
        if (header?.StartsWith(scheme, StringComparison.OrdinalIgnoreCase) != true) return null;
        byte[] bytes = new byte[header.Length];
        return Convert.TryFromBase64String(header[scheme.Length..].Trim(), bytes, out int length) ? Encoding.UTF8.GetString(bytes, 0, length) : null;
    }

    /// <summary>Reads the environment.</summary>
    /// <returns>Null if no user is named there.</returns>
    internal static ClusterCredentials? FromEnvironment() => Environment.GetEnvironmentVariable(UserVariable) is { Length: > 0 } user
        ? new(user, Environment.GetEnvironmentVariable(PasswordVariable) ?? "")
        : null;
}
