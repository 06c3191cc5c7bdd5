using System.Globalization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Quorleans.Hosting;

/// <summary>Serves the events and the history beside the status page.</summary>
internal static class JournalRoutes
{
    private static readonly string[] Numbers = ["since", "limit", "minutes", "wait"];

    /// <summary>Adds both routes.</summary>
    public static void MapJournal(this IEndpointRouteBuilder endpoints, ClusterObserver observer)
    {
        endpoints.MapGet(EventList.Path, http => RespondAsync(http, ReadEventsAsync));
        endpoints.MapGet(ClusterHistory.Path, http => RespondAsync(http, ReadHistoryAsync));

        Task<EventList> ReadEventsAsync(HttpContext http) => observer.ReadEventsAsync(
            NumberOf(http, "since") ?? 0, CountOf(http, "limit", EventList.DefaultLimit), CountOf(http, "wait", 1));

        Task<ClusterHistory> ReadHistoryAsync(HttpContext http) =>
            observer.ReadHistoryAsync(CountOf(http, "minutes", ClusterHistory.DefaultMinutes), TextOf(http, "node"));
    }

    private static async Task RespondAsync<T>(HttpContext http, Func<HttpContext, Task<T>> read)
    {
        http.Response.Headers.CacheControl = "no-store";
        if (Array.Find(Numbers, name => TextOf(http, name) is not null && NumberOf(http, name) is null) is { } wrong)
        {
            http.Response.StatusCode = StatusCodes.Status400BadRequest;
            AdminFailure failure = new($"The parameter '{wrong}' must be a whole number, 0 or more.");
            await http.Response.WriteAsJsonAsync(failure, OwnJson.Web, http.RequestAborted);
            return;
        }

        await http.Response.WriteAsJsonAsync(await read(http), OwnJson.Web, http.RequestAborted);
    }

    private static string? TextOf(HttpContext http, string name) => http.Request.Query[name].ToString() is [_, ..] text ? text : null;

    private static long? NumberOf(HttpContext http, string name) =>
        long.TryParse(TextOf(http, name), NumberStyles.None, CultureInfo.InvariantCulture, out long number) ? number : null;

    private static int CountOf(HttpContext http, string name, int fallback) => int.CreateSaturating(NumberOf(http, name) ?? fallback);
}
