using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Microsoft.AspNetCore.Http;
using Quorleans.Clerk;
using Quorleans.MapReduce.Jobs;

namespace Quorleans.Hosting;

/// <summary>The status page's access to MapReduce jobs.</summary>
/// <param name="source">Returns the jobs; null while the process cannot ask for them.</param>
/// <param name="hidesUserText">
/// Whether errors and statuses are withheld. They may quote records, and an application's browser may have a stricter policy than
/// its status page. The server has one policy for both.
/// </param>
internal sealed class PageJobs(Func<IJobs?> source, bool hidesUserText)
{
    private const string Withheld = "The text may contain stored data. See the browser, or `quorleans mr status`.";
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(8);

    /// <summary>Whether the page withholds texts that may quote stored data.</summary>
    public bool HidesUserText => hidesUserText;

    /// <summary>Adds the member <c>title</c> to each job's JSON, because all jobs of scripts have the same application.</summary>
    public static void AddTitle(JsonTypeInfo type)
    {
        if (type.Type != typeof(JobView)) return;
        JsonPropertyInfo title = type.CreateJsonPropertyInfo(typeof(string), "title");
        title.Get = static job => JobNames.Of(((JobView)job).Spec);
        type.Properties.Add(title);
    }

    /// <summary>Returns the overview as a visitor may see it.</summary>
    public ClusterOverview Filter(ClusterOverview overview) =>
        hidesUserText && overview.Jobs is { } jobs ? overview with { Jobs = [.. jobs.Select(Redact)] } : overview;

    /// <summary>Responds with the <see cref="JobDetails"/> of the parameter <c>id</c>, with 404, or with 503.</summary>
    public async Task ServeAsync(HttpContext http, JsonSerializerOptions json)
    {
        http.Response.Headers.CacheControl = "no-store";
        IResult result = await ReadAsync(http.Request.Query["id"].ToString(), json, http.RequestAborted);
        await result.ExecuteAsync(http);
    }

    private static JobView Redact(JobView job) => job with
    {
        Error = job.Error is null ? null : Withheld,
        Status = job.Status.Length == 0 ? "" : Withheld,
        Failures = [.. job.Failures.Select(static _ => Withheld)],
    };

    private static JobTimeline? Redact(JobTimeline? timeline) =>
        timeline is null ? null : timeline with { Attempts = [.. timeline.Attempts.Select(static one => one with { Error = null })] };

    private async Task<IResult> ReadAsync(string id, JsonSerializerOptions json, CancellationToken left)
    {
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(left);
        limit.CancelAfter(Timeout);
        try
        {
            if (source() is not { } jobs) return Results.StatusCode(StatusCodes.Status503ServiceUnavailable);
            if (await JobDetails.ReadAsync(jobs, id, limit.Token) is not { } found) return Results.NotFound();
            return Results.Json(hidesUserText ? new JobDetails(Redact(found.Job), Redact(found.Timeline)) : found, json);
        }
        catch (Exception e) when (e is JobsException or ObjectDisposedException || limit.IsCancellationRequested)
        {
            return Results.StatusCode(StatusCodes.Status503ServiceUnavailable);
        }
    }
}
