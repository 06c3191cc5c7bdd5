using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Microsoft.AspNetCore.SignalR;

namespace Quorleans.HubApplication;

/// <summary>Lets a test use a hub's context over HTTP. An answer is "done", a client's result, or an exception.</summary>
internal static class HubRoutes
{
    public static void MapRoom<THub>(this WebApplication app, string path)
        where THub : Hub
    {
        app.MapHub<THub>(path);
        IHubContext<THub> hub = app.Services.GetRequiredService<IHubContext<THub>>();
        app.MapPost($"{path}/send", (Sending notes, IGrainFactory grains) => AnswerAsync(notes.ByGrain
            ? grains.GetGrain<IHeraldGrain>(Guid.NewGuid()).Send(JsonSerializer.Serialize(notes))
            : Parallel.ForAsync(notes.First, notes.First + notes.Count, new ParallelOptions { MaxDegreeOfParallelism = notes.Callers },
                async (number, _) => await SendAsync(hub.Clients, notes, number))));
        app.MapPost($"{path}/add", (string id, string group) => AnswerAsync(hub.Groups.AddToGroupAsync(id, group)));
        app.MapPost($"{path}/remove", (string id, string group) => AnswerAsync(hub.Groups.RemoveFromGroupAsync(id, group)));
        app.MapPost($"{path}/ask", async (string id, string method, int number, int? cancelAfter) =>
        {
            using CancellationTokenSource patience = new(cancelAfter ?? Timeout.Infinite);
            Task<Note?> result = hub.Clients.Client(id).InvokeAsync<Note?>(method, number, patience.Token);
            string answer = await AnswerAsync(result);
            return result.IsCompletedSuccessfully ? JsonSerializer.Serialize(await result) : answer;
        });
    }

    public static Task SendAsync(IHubClients clients, Sending notes, int number)
    {
        IReadOnlyList<string> names = notes.Spread > 0 ? [(number % notes.Spread).ToString(CultureInfo.InvariantCulture)] : notes.Names;
        IClientProxy receivers = notes.Kind switch
        {
            "All" => clients.All,
            "AllExcept" => clients.AllExcept(notes.Excluded),
            "Client" => clients.Client(names[0]),
            "Clients" => clients.Clients(names),
            "Group" => clients.Group(names[0]),
            "GroupExcept" => clients.GroupExcept(names[0], notes.Excluded),
            "Groups" => clients.Groups(names),
            "User" => clients.User(names[0]),
            "Users" => clients.Users(names),
            _ => throw new ArgumentException($"Unknown kind {notes.Kind}.", nameof(notes)),
        };
        Note note = new() { Tag = notes.Tag, Number = number, Padding = new string('x', notes.Size), SentAt = Stopwatch.GetTimestamp() };
        return receivers.SendAsync("note", note);
    }

    private static async Task<string> AnswerAsync(Task work)
    {
        await work.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (work.IsCanceled) return "canceled";
        return work.Exception?.InnerException is { } error ? $"{error.GetType().Name}: {error.Message}" : "done";
    }
}
