using Microsoft.AspNetCore.Http;
using Quorleans.Archive;
using Quorleans.Clerk;

namespace Quorleans.Hosting.Browsing;

/// <summary>
/// The page that shows the store's data. The server renders each view for one GET request. The caller decides who may see it.
/// See docs/internals/decisions/0044-browser.md.
/// </summary>
/// <param name="silo">Returns the services of a silo or a client; null while there are none.</param>
/// <param name="archive">The archive.</param>
/// <param name="links">Returns the other pages.</param>
internal sealed class BrowserPage(Func<IServiceProvider?> silo, ArchiveAccess archive, Func<HttpContext, PageLink[]> links)
{
    private const string Script = """
        document.getElementById('copy')?.addEventListener('click', async () => {
          const command = document.getElementById('command'), result = document.getElementById('copied');
          getSelection().selectAllChildren(command);
          try {
            await navigator.clipboard.writeText(command.textContent);
            result.textContent = 'Copied.';
          } catch {
            result.textContent = document.execCommand('copy') ? 'Copied.' : 'Selected. Press Ctrl+C.';
          }
        });
        """;

    private static readonly TimeSpan StoreTimeout = TimeSpan.FromSeconds(15), LongTimeout = TimeSpan.FromSeconds(90);
    private static readonly Lazy<(Html Style, Html Script, string Policy)> Files = new(Load);

    private static readonly (string Title, string[] Views)[] Tabs =
    [
        ("Grains", ["grains", "type", "grain", "history", "download"]), ("Reminders", ["reminders"]), ("Streams", ["streams", "aside"]),
        ("Keys", ["keys", "key"]), ("Jobs", ["jobs", "job", "log"]),
    ];

    /// <summary>Whether the process runs MapReduce jobs. Default: it does.</summary>
    public Func<bool> HasJobs { get; init; } = static () => true;

    /// <summary>Returns the reason why a visitor may not read the archive; null if there is none.</summary>
    public Func<HttpContext, ValueTask<string?>> RefuseHistory { get; init; } = static _ => default;

    /// <summary>Assesses the cluster, so that a history can warn of its archive.</summary>
    public Func<Task<ClusterOverview>>? Assess { get; init; }

    /// <summary>Responds with the view that the query names.</summary>
    public async Task ServeAsync(HttpContext http)
    {
        IHeaderDictionary headers = http.Response.Headers;
        (headers.CacheControl, headers.XContentTypeOptions, headers.ContentSecurityPolicy) = ("no-store", "nosniff", Files.Value.Policy);
        (headers["Referrer-Policy"], headers["Cross-Origin-Resource-Policy"]) = ("no-referrer", "same-origin");
        string name = http.Request.Query["view"] is [{ } asked, ..] ? asked : "grains";
        if (await TryCreateAsync(http, name) is not { } view || http.Response.HasStarted) return;
        (http.Response.StatusCode, http.Response.ContentType) = (view.Status, "text/html; charset=utf-8");
        await http.Response.WriteAsync(Frame(http, view.Tab ?? name, view).ToString(), http.RequestAborted);
    }

    private static View Problem(int status, string title, string text) => new(title, Show.Warning(text)) { Status = status };

    // A store that is only used through a Clerk has no grain states, so its first view is that of its keys.
    private static async Task<View> StartAsync(Visit visit)
    {
        bool hasGrains = await visit.Catalog.ScopesAsync(default, visit.Stop).AnyAsync(visit.Stop);
        if (hasGrains || !await KeyViews.AnyAsync(visit)) return await TypeViews.ListTypesAsync(visit);
        return await KeyViews.ListAsync(visit) with { Tab = "keys" };
    }

    // The policy allows only the page's own style and script, by their hashes.
    private static (Html Style, Html Script, string Policy) Load()
    {
        Html style = new(0, 0), script = new(0, 0);
        style.AppendLiteral(PageFiles.Read("BrowserPage.css"));
        script.AppendLiteral(Script.ReplaceLineEndings("\n"));
        string sources = $"style-src {PageFiles.Hash(style.ToString())}; script-src {PageFiles.Hash(script.ToString())}; img-src data:";
        return (style, script, $"default-src 'none'; {sources}; form-action 'self'; base-uri 'none'; frame-ancestors 'none'");
    }

    // Returns null if the response is complete, or the visitor has left.
    private async Task<View?> TryCreateAsync(HttpContext http, string name)
    {
        const int unavailable = StatusCodes.Status503ServiceUnavailable;
        // Only scripts send this header with a GET. An application's CORS policy could otherwise let a foreign page read the response.
        if (http.Request.Headers.Origin.Count > 0)
            return Problem(StatusCodes.Status403Forbidden, "Refused", "Other sites may not read this.");
        if (name == "history" && await RefuseHistory(http) is { } refusal)
            return Problem(StatusCodes.Status403Forbidden, "Refused", refusal);
        if (silo() is not { } services) return Problem(unavailable, "The store does not answer", "No node of this process is up.");
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(http.RequestAborted);
        limit.CancelAfter(name is "history" or "download" ? LongTimeout : StoreTimeout);
        try
        {
            Visit visit = new(http, services, limit.Token);
            return name == "download" ? await GrainViews.DownloadAsync(visit) : await CreateAsync(visit, name);
        }
        catch (OperationCanceledException)
        {
            return http.RequestAborted.IsCancellationRequested ? null
                : Problem(unavailable, "No answer in time", "The store or the archive did not answer. The status page shows alarms.");
        }
        catch (Exception e) when (e is ArgumentException or ClerkException { Error: ClerkError.KeyTooLong })
        {
            return Problem(StatusCodes.Status400BadRequest, "Wrong address", e.Message);
        }
        catch (ClerkException e) when (e.Error == ClerkError.DeadlineExceeded)
        {
            return Problem(unavailable, "The store does not answer",
                $"A majority of its nodes may be down. The status page shows which.\n{e.Message.Split('\n')[0]}");
        }
        catch (Exception e) when (e is ClerkException or OrleansException or ArchiveException or TimeoutException or JobsException)
        {
            return Problem(unavailable, "Cannot read this", e.Message);
        }
    }

    private Task<View> CreateAsync(Visit visit, string name) => name switch
    {
        "grains" when visit.Text("view") is null => StartAsync(visit),
        "grains" => TypeViews.ListTypesAsync(visit),
        "type" => TypeViews.ShowTypeAsync(visit),
        "grain" => GrainViews.ShowAsync(visit),
        "history" => HistoryView.ShowAsync(visit, archive, Assess),
        "reminders" => ReminderViews.ListAsync(visit),
        "streams" => StreamViews.ListAsync(visit),
        "aside" => StreamViews.ListAsideAsync(visit),
        "keys" => KeyViews.ListAsync(visit),
        "key" => KeyViews.ShowAsync(visit),
        "jobs" or "job" or "log" when !HasJobs() => Task.FromResult(JobViews.None),
        "jobs" => JobViews.ListAsync(visit),
        "job" => JobViews.ShowAsync(visit, Array.Find(links(visit.Http), static link => link.Title == PageLink.Status)),
        "log" => JobViews.ShowLogAsync(visit),
        _ => Task.FromResult(Problem(StatusCodes.Status404NotFound, "Not found", "There is no such view.")),
    };

    private Html Frame(HttpContext http, string name, View view)
    {
        IEnumerable<Html> tabs = Tabs.Select(tab => Html.Of(
            $"<a href=\"{new Address(tab.Views[0])}\" aria-current=\"{(tab.Views.Contains(name) ? "true" : "false")}\">{tab.Title}</a>"));
        IEnumerable<Html> others = links(http).Where(static link => link.Title != PageLink.Browser).Select(static link => link.ToHtml());
        return $"""
            <!doctype html>
            <html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">
            <title>{view.Title} · Quorleans</title><link rel="icon" href="data:,"><style>{Files.Value.Style}</style></head>
            <body><a class="skip" href="#content">Skip to content</a>
            <header><b>Quorleans</b><nav class="tabs" aria-label="Views">{tabs}</nav><nav aria-label="Other pages">{others}</nav></header>
            <main id="content" tabindex="-1"><p class="trail">{view.Trail}</p><h1>{view.Title}</h1>{view.Body}</main>
            <script>{Files.Value.Script}</script></body></html>
            """;
    }
}
