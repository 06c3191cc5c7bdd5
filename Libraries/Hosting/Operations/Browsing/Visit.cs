using System.Globalization;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Quorleans.Clerk;
using Quorleans.Providers.States;

namespace Quorleans.Hosting.Browsing;

/// <summary>The content of a page.</summary>
/// <param name="Title">Its heading.</param>
/// <param name="Body">The rest.</param>
internal sealed record View(string Title, Html Body)
{
    /// <summary>Links to the views above it.</summary>
    public Html? Trail { get; init; }

    /// <summary>The view whose tab is selected; null for the view in the address.</summary>
    public string? Tab { get; init; }

    public int Status { get; init; } = StatusCodes.Status200OK;
}

/// <summary>One request for a view: its parameters, and the store.</summary>
/// <param name="http">The request.</param>
/// <param name="services">The services of a silo or a client.</param>
/// <param name="stop">Ends when the visitor leaves, or the time is up.</param>
internal sealed class Visit(HttpContext http, IServiceProvider services, CancellationToken stop)
{
    /// <summary>The rows of a list's page.</summary>
    public const int PageRows = 50;

    /// <summary>The bytes of values after which a list's page ends.</summary>
    public const int PageBytes = 8 << 20;

    public HttpContext Http => http;

    public IServiceProvider Services => services;

    public CancellationToken Stop => stop;

    /// <summary>The store with its reserved keys. A view must never pass it a key that the visitor has chosen.</summary>
    public IClerk Store => services.GetRequiredService<IClerk>().ForSystemKeys();

    public StateCatalog Catalog => new(RangeReaders.Of(Store)) { ShowsDamaged = true };

    public DateTimeOffset Now { get; } = TimeProvider.System.GetUtcNow();

    /// <summary>A parameter as it was typed; null if it is missing.</summary>
    public string? Text(string name) => http.Request.Query[name] is [{ } first, ..] ? first : null;

    /// <summary>A stored name; empty if it is missing.</summary>
    public byte[] Bytes(string name) => Address.Unpack(Text(name) ?? "");

    /// <summary>A stored name that is text; null if it is missing.</summary>
    public string? Name(string name) => Text(name) is null ? null : Encoding.UTF8.GetString(Bytes(name));

    /// <summary>A number that is not negative; null if it is missing or empty.</summary>
    /// <exception cref="ArgumentException">The parameter is no such number.</exception>
    public long? Number(string name) => Text(name) is not { Length: > 0 } text ? null
        : long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long number) ? number
        : throw new ArgumentException($"The parameter '{name}' must be a number.");

    /// <summary>Reads the names of a service's grains, or for null those of all.</summary>
    public Task<GrainNames> ReadNamesAsync(string? service) => GrainNames.None.WithAsync(RangeReaders.Of(Store), service, stop);

    /// <summary>Responds with a download, in place of the view.</summary>
    public async Task SendFileAsync(string name, ReadOnlyMemory<byte> content)
    {
        (http.Response.ContentType, http.Response.ContentLength) = ("application/octet-stream", content.Length);
        http.Response.Headers.ContentDisposition = $"attachment; filename={name}";
        await http.Response.StartAsync(http.RequestAborted);
        await http.Response.Body.WriteAsync(content, http.RequestAborted);
    }
}
