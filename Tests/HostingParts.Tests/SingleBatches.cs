using Quorleans.Clerk;
using Quorleans.GrainInterfaces;

namespace Quorleans.HostingParts.Tests;

/// <summary>Submits one batch over a direct connection.</summary>
internal static class SingleBatches
{
    /// <summary>Returns the reply, which must come with the response: programs of earlier versions expect no ticket here.</summary>
    public static async Task<SubmitReply> SubmitAsync(this ClientConnection connection, string group, SubmitRequest batch)
    {
        Task<SubmitReply> reply = Assert.Single(await connection.SubmitAsync(new SubmitRequests([group], [batch])));
        Assert.True(reply.IsCompleted);
        return await reply;
    }
}
