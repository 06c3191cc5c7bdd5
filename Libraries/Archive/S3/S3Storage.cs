using System.Collections.Specialized;
using System.Net;
using System.Web;
using Amazon;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;

namespace Quorleans.Archive;

/// <summary>An archive in S3, or in a server with the same API. The SDK finds the credentials, and renews them.</summary>
internal sealed class S3Storage : IArchiveStorage
{
    private const int PauseMs = 1_100, MostPauses = 3;
    private readonly AmazonS3Client _client;
    private readonly string _bucket, _prefix;

    /// <summary>Creates the client.</summary>
    /// <param name="url"><c>s3://BUCKET/PREFIX</c>, optionally with <c>?endpoint=URL</c> and <c>region=NAME</c>.</param>
    public S3Storage(Uri url)
    {
        string path = Uri.UnescapeDataString(url.AbsolutePath).Trim('/');
        (_bucket, _prefix) = (url.Host, path.Length == 0 ? "" : path + "/");
        NameValueCollection query = HttpUtility.ParseQueryString(url.Query);
        if (query.AllKeys.Except(["endpoint", "region"]).Any()) throw new ArgumentException("its URL may only have endpoint and region");

        // The archive repeats its calls by itself.
        AmazonS3Config config = new() { MaxErrorRetry = 1 };
        string? endpoint = query["endpoint"] ?? Environment.GetEnvironmentVariable("AWS_ENDPOINT_URL_S3")
            ?? Environment.GetEnvironmentVariable("AWS_ENDPOINT_URL");
        if (!string.IsNullOrEmpty(endpoint))
        {
            // Other servers have no host names for their buckets, and some refuse the SDK's newer checksums.
            (config.ServiceURL, config.ForcePathStyle) = (endpoint, true);
            config.AuthenticationRegion = query["region"] ?? Environment.GetEnvironmentVariable("AWS_REGION") ?? "us-east-1";
            config.RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED;
            config.ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED;
        }
        else if (query["region"] is { } region)
        {
            config.RegionEndpoint = RegionEndpoint.GetBySystemName(region);
        }

        _client = new AmazonS3Client(config);
    }

    /// <inheritdoc/>
    public async Task<bool> CreateAsync(string name, byte[] content, CancellationToken cancellationToken)
    {
        for (int pauses = 0; ; pauses++)
        {
            try
            {
                using MemoryStream body = new(content, writable: false);
                PutObjectRequest put = new()
                {
                    BucketName = _bucket, Key = _prefix + name, InputStream = body, IfNoneMatch = "*", UseChunkEncoding = false,
                };
                await _client.PutObjectAsync(put, cancellationToken);
                return true;
            }
            catch (AmazonS3Exception e) when (e.StatusCode == HttpStatusCode.PreconditionFailed)
            {
                return false;
            }
            catch (AmazonS3Exception e) when (e.StatusCode == HttpStatusCode.TooManyRequests && pauses < MostPauses)
            {
                // Cloudflare R2 allows one write of a name each second. A takeover writes its name twice, to test the condition,
                // so repeating the whole takeover would fail in the same way.
                await Task.Delay(PauseMs, cancellationToken);
            }
        }
    }

    /// <inheritdoc/>
    public async Task<byte[]?> ReadAsync(string name, long offset, int length, CancellationToken cancellationToken)
    {
        try
        {
            GetObjectRequest get = new() { BucketName = _bucket, Key = _prefix + name, ByteRange = new(offset, offset + length - 1) };
            using GetObjectResponse response = await _client.GetObjectAsync(get, cancellationToken);
            byte[] bytes = new byte[Math.Min(length, response.ContentLength)];
            await response.ResponseStream.ReadExactlyAsync(bytes, cancellationToken);
            return bytes;
        }
        catch (AmazonS3Exception e) when (e.ErrorCode == "NoSuchKey" || e.StatusCode == HttpStatusCode.RequestedRangeNotSatisfiable)
        {
            return e.StatusCode == HttpStatusCode.NotFound ? null : [];
        }
    }

    /// <inheritdoc/>
    public async Task<IReadOnlyList<string>> ListAsync(string folder, CancellationToken cancellationToken) =>
        [.. (await ListSizesAsync(folder, cancellationToken)).Keys];

    /// <inheritdoc/>
    public async Task<IReadOnlyDictionary<string, long?>> ListSizesAsync(string folder, CancellationToken cancellationToken) =>
        await _client.Paginators.ListObjectsV2(new ListObjectsV2Request { BucketName = _bucket, Prefix = _prefix + folder }).Responses
            .SelectMany(static page => page.S3Objects ?? [])
            .ToDictionaryAsync(found => found.Key[_prefix.Length..], static found => found.Size, null, cancellationToken);

    /// <inheritdoc/>
    public async Task DeleteAsync(IReadOnlyList<string> names, CancellationToken cancellationToken)
    {
        try
        {
            List<KeyVersion> keys = [.. names.Select(name => new KeyVersion { Key = _prefix + name })];
            await _client.DeleteObjectsAsync(new() { BucketName = _bucket, Objects = keys, Quiet = true }, cancellationToken);
        }
        catch (AmazonS3Exception e) when (e is DeleteObjectsException
            || e.StatusCode is HttpStatusCode.BadRequest or HttpStatusCode.NotImplemented)
        {
            // Some servers want an MD5 sum for a list, which the SDK does not send. Single calls also name the cause of a refusal.
            await Parallel.ForEachAsync(
                names, cancellationToken, async (name, token) => await _client.DeleteObjectAsync(_bucket, _prefix + name, token));
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _client.Dispose();
}
