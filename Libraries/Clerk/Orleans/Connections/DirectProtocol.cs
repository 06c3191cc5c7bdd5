using System.Net.Security;
using System.Text;

namespace Quorleans.Clerk;

/// <summary>
/// The beginning of a <see cref="DirectConnection"/>. With TLS, the handshake comes first and selects <see cref="Alpn"/>.
/// <code>
/// the client:   a greeting, which names the kind of requests
/// the server:   the same greeting; for Raft also its cluster's id (16 bytes), the length of its name (1), its name
///               or "!" and the reason for a refusal, up to the end of the connection
/// </code>
/// </summary>
internal static class DirectProtocol
{
    /// <summary>The length of a greeting. It is that of HTTP/2's preface, so that a server with only HTTP refuses it at once.</summary>
    public const int GreetingBytes = 24;

    private const byte RefusalMark = (byte)'!';
    private const int MaximumRefusalBytes = 256;

    /// <summary>The application protocol in a TLS handshake. It tells direct connections from HTTP/2.</summary>
    public static readonly SslApplicationProtocol Alpn = new("quorleans/1");

    /// <summary>The greeting for Raft's requests.</summary>
    public static ReadOnlySpan<byte> RaftGreeting => "Quorleans peer link v1\r\n"u8;

    /// <summary>The greeting for a client's reads and writes.</summary>
    public static ReadOnlySpan<byte> ClientGreeting => "Quorleans call link v1\r\n"u8;

    /// <summary>
    /// The response to <see cref="RaftGreeting"/>. The node names itself, because another node or cluster may have taken over a peer's
    /// address. A connection to it would stay open and deliver nothing.
    /// </summary>
    public static byte[] Introduce(Guid cluster, string node) =>
        [.. RaftGreeting, .. cluster.ToByteArray(), (byte)node.Length, .. Encoding.ASCII.GetBytes(node)];

    /// <summary>The response that refuses a greeting. Earlier versions take it for a node without direct connections.</summary>
    public static byte[] Refuse(string reason) => [RefusalMark, .. Encoding.ASCII.GetBytes(reason)];

    /// <summary>Sends a greeting, and reads the response up to the first byte that differs from the expected one.</summary>
    /// <returns>The number of matching bytes; null if the node has closed the connection without a response.</returns>
    /// <exception cref="DirectConnectionException">The node refuses the connection.</exception>
    public static int? Greet(Stream connection, ReadOnlySpan<byte> expected)
    {
        int? matching = null;
        try
        {
            connection.Write(expected[..GreetingBytes]);
            Span<byte> response = stackalloc byte[expected.Length];
            // A node with a shorter name sends fewer bytes, but the length of the name differs first.
            for (int at = 0; at < expected.Length && connection.Read(response[at..]) is > 0 and int count; at += count)
            {
                if (response[0] == RefusalMark) throw ReadRefusal(connection, response[1..count]);
                matching = at + response.Slice(at, count).CommonPrefixLength(expected[at..]);
                if (matching < at + count) break;
            }
        }
        catch (IOException)
        {
            // The node has reset the connection.
        }

        return matching;
    }

    private static DirectConnectionException ReadRefusal(Stream connection, ReadOnlySpan<byte> beginning)
    {
        Span<byte> rest = stackalloc byte[MaximumRefusalBytes];
        byte[] reason = [.. beginning, .. rest[..connection.ReadAtLeast(rest, rest.Length, throwOnEndOfStream: false)]];
        // The text may come from a stranger, and goes to logs.
        return new DirectConnectionException(string.Concat(reason.Select(static c => c is >= 0x20 and < 0x7f ? (char)c : '?')));
    }
}

/// <summary>A node refuses a direct connection, or is not the expected one.</summary>
/// <param name="message">The reason, as a sentence without its full stop.</param>
internal sealed class DirectConnectionException(string message) : Exception(message)
{
    /// <summary>Whether another node or cluster answers at the address.</summary>
    public bool IsOtherNode { get; init; }
}
