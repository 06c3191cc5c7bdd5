using System.Net;
using Azure;
using Azure.Identity;
using Azure.Storage;
using Azure.Storage.Blobs;
using Azure.Storage.Blobs.Models;

namespace Quorleans.Archive;

/// <summary>An archive in a container of Azure Blob Storage.</summary>
internal sealed class AzureStorage : IArchiveStorage
{
    private const string Variable = "AZURE_STORAGE_CONNECTION_STRING";
    private const int DeletedAtOnce = 16;
    private readonly BlobContainerClient _container;
    private readonly string _prefix;

    /// <summary>Creates the client.</summary>
    /// <param name="url">
    /// The container's URL with a prefix, for a shared access signature in its query or else the default credentials; or
    /// <c>azure://CONTAINER/PREFIX</c>, for the connection string in the environment.
    /// </param>
    public AzureStorage(Uri url)
    {
        // The archive repeats its calls by itself.
        BlobClientOptions options = new() { Retry = { MaxRetries = 1 } };
        // Unlike S3's, Azure's signature does not cover the body. With a checksum, the service refuses an upload that arrives damaged.
        options.TransferValidation.Upload.ChecksumAlgorithm = StorageChecksumAlgorithm.MD5;
        string path;
        if (url.Scheme == "azure")
        {
            string connection = Environment.GetEnvironmentVariable(Variable) ?? throw new ArgumentException($"{Variable} is not set");
            (_container, path) = (new(connection, url.Host, options), Uri.UnescapeDataString(url.AbsolutePath));
        }
        else
        {
            BlobUriBuilder parts = new(url);
            if (string.IsNullOrEmpty(parts.BlobContainerName)) throw new ArgumentException("its URL names no container");
            (path, parts.BlobName) = (parts.BlobName ?? "", null);
            _container = parts.Sas is null ? new(parts.ToUri(), new DefaultAzureCredential(), options) : new(parts.ToUri(), options);
        }

        _prefix = path.Trim('/') is { Length: > 0 } folder ? folder + "/" : "";
    }

    /// <inheritdoc/>
    public async Task<bool> CreateAsync(string name, byte[] content, CancellationToken cancellationToken)
    {
        try
        {
            await _container.GetBlobClient(_prefix + name).UploadAsync(new BinaryData(content), overwrite: false, cancellationToken);
            return true;
        }
        catch (RequestFailedException e) when (e.ErrorCode == BlobErrorCode.BlobAlreadyExists
            || e.ErrorCode == BlobErrorCode.ConditionNotMet)
        {
            return false;
        }
    }

    /// <inheritdoc/>
    public async Task<byte[]?> ReadAsync(string name, long offset, int length, CancellationToken cancellationToken)
    {
        try
        {
            BlobDownloadOptions part = new() { Range = new HttpRange(offset, length) };
            return (await _container.GetBlobClient(_prefix + name).DownloadContentAsync(part, cancellationToken)).Value.Content.ToArray();
        }
        catch (RequestFailedException e)
            when (e.ErrorCode == BlobErrorCode.BlobNotFound || e.Status == (int)HttpStatusCode.RequestedRangeNotSatisfiable)
        {
            return e.Status == (int)HttpStatusCode.NotFound ? null : [];
        }
    }

    /// <inheritdoc/>
    public async Task<IReadOnlyList<string>> ListAsync(string folder, CancellationToken cancellationToken) =>
        [.. (await ListSizesAsync(folder, cancellationToken)).Keys];

    /// <inheritdoc/>
    public async Task<IReadOnlyDictionary<string, long?>> ListSizesAsync(string folder, CancellationToken cancellationToken) =>
        await _container.GetBlobsAsync(BlobTraits.None, BlobStates.None, _prefix + folder, cancellationToken)
            .ToDictionaryAsync(blob => blob.Name[_prefix.Length..], static blob => blob.Properties.ContentLength, null, cancellationToken);

    /// <inheritdoc/>
    public Task DeleteAsync(IReadOnlyList<string> names, CancellationToken cancellationToken) => Parallel.ForEachAsync(
        names, new ParallelOptions { MaxDegreeOfParallelism = DeletedAtOnce, CancellationToken = cancellationToken },
        async (name, token) => await _container.DeleteBlobIfExistsAsync(_prefix + name, cancellationToken: token));

    /// <inheritdoc/>
    public void Dispose()
    {
    }
}
