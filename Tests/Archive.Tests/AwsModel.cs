using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace Quorleans.Archive.Tests;

/// <summary>STS, single sign-on and an empty bucket on the loopback. Each temporary key is named after the proof given for it.</summary>
internal sealed class AwsModel : IAsyncDisposable
{
    private readonly WebApplication _server;

    public AwsModel()
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        _server = builder.Build();
        _server.Run(async context =>
        {
            string body = await AnswerAsync(context.Request);
            context.Response.ContentLength = body.Length;
            await context.Response.WriteAsync(body, context.RequestAborted);
        });
    }

    public string Url => _server.Urls.Single();

    /// <summary>The keys that have signed requests for the bucket.</summary>
    public ConcurrentQueue<string> BucketKeys { get; } = [];

    public Task StartAsync() => _server.StartAsync();

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    private static string KeyOf(HttpRequest request) => request.Headers.Authorization.ToString().Split('=', '/')[1];

    private async Task<string> AnswerAsync(HttpRequest request)
    {
        DateTimeOffset end = DateTimeOffset.UtcNow.AddHours(1);
        switch (request.Path.Value)
        {
            case "/":
                IFormCollection form = await request.ReadFormAsync();
                string action = form["Action"].ToString(), proof = form["WebIdentityToken"].FirstOrDefault() ?? KeyOf(request);
                return $"""
                    <{action}Response><{action}Result><Credentials><AccessKeyId>role-by-{proof}</AccessKeyId>
                    <SecretAccessKey>dummy</SecretAccessKey><SessionToken>dummy</SessionToken><Expiration>{end:s}Z</Expiration>
                    </Credentials><AssumedRoleUser><Arn>arn:aws:sts::000000000000:assumed-role/archive/x</Arn></AssumedRoleUser>
                    </{action}Result></{action}Response>
                    """;
            case "/token":
                return """{ "accessToken": "renewed", "expiresIn": 3600, "refreshToken": "dummy", "tokenType": "Bearer" }""";
            case "/federation/credentials":
                return $$"""
                    { "roleCredentials": { "accessKeyId": "role-by-{{request.Headers["x-amz-sso_bearer_token"]}}",
                      "secretAccessKey": "dummy", "sessionToken": "dummy", "expiration": {{end.ToUnixTimeMilliseconds()}} } }
                    """;
            default:
                BucketKeys.Enqueue(KeyOf(request));
                return "<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>";
        }
    }
}
