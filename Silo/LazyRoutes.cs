namespace Quorleans.Silo;

/// <summary>
/// Maps routes at the first request for them. Mapping the dashboard reads and compresses all its files, which then stay in memory. Most nodes are never asked for them.
/// </summary>
internal static class LazyRoutes
{
    /// <summary>Serves all requests below a path.</summary>
    /// <param name="app">The application. Its earlier middleware applies to these requests, too.</param>
    /// <param name="path">The path.</param>
    /// <param name="map">Maps the routes, with their full paths. If it throws, the next request calls it again.</param>
    public static void UseLazyRoutes(this IApplicationBuilder app, PathString path, Action<IEndpointRouteBuilder> map)
    {
        RequestDelegate? routes = null;
        object? mapping = null;
        RequestDelegate Build() => app.New().UseRouting().UseEndpoints(map).Build();
        app.Use(next => http => http.Request.Path.StartsWithSegments(path) ? LazyInitializer.EnsureInitialized(ref routes, ref mapping, Build)(http) : next(http));
    }
}
