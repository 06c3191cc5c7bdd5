using System.ComponentModel;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Quorleans.MapReduce.Engine;

namespace Quorleans.MapReduce.Tasks;

/// <summary>Answers requests of reduce tasks on other machines. Independent of the web server.</summary>
/// <param name="root">The tracker's folder, with one for each job. The server never opens a file outside of it.</param>
/// <param name="secretOf">Returns a job's secret, which the job's orders contain (<see cref="Jobs.TaskOrder.Secret"/>), and without which a request is refused. Null: the job is unknown.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class MapOutputServer(string root, Func<string, string?> secretOf)
{
    private readonly string _root = Path.TrimEndingDirectorySeparator(Path.GetFullPath(root)) + Path.DirectorySeparatorChar;

    /// <summary>The value of the header <c>Authorization</c> that goes with a secret.</summary>
    public static string Authorization(string secret) => $"Bearer {secret}";

    /// <summary>Answers a request.</summary>
    /// <param name="authorization">The request's header of that name.</param>
    /// <param name="body">The request's body.</param>
    /// <param name="offset">The number of bytes that the caller already has.</param>
    public MapOutputAnswer Answer(string? authorization, ReadOnlySpan<byte> body, long offset)
    {
        MapOutputRequest request;
        try
        {
            request = MapOutputRequest.FromJson(body);
        }
        catch (JsonException e)
        {
            return MapOutputAnswer.Refuse(400, e.Message);
        }

        if (request.Partition < 0 || request.Indexes.Count is 0 or > MapOutputRequest.MostIndexes || !request.Indexes.All(IsOurs)) return MapOutputAnswer.Refuse(400, "no such request is answered");
        string job = JobOf(request.Indexes[0]);
        if (!IsKnown(authorization, job) || request.Indexes.Any(index => JobOf(index) != job)) return MapOutputAnswer.Refuse(401, "unknown caller");
        List<IReadOnlyList<Run>> outputs = [];
        List<int> missing = [];
        for (int i = 0; i < request.Indexes.Count; i++)
        {
            if (TryRead(request.Indexes[i], request.Partition) is { } runs) outputs.Add(runs);
            else missing.Add(i);
        }

        if (missing.Count > 0) return MapOutputAnswer.Gone(missing);
        MapOutputAnswer answer = new(outputs, request.Partition, offset);
        return offset < 0 || offset > answer.WholeBytes ? MapOutputAnswer.Refuse(416, $"the answer has {answer.WholeBytes} bytes") : answer;
    }

    private bool IsOurs(string index) =>
        index is not null && index.StartsWith(_root, StringComparison.Ordinal) && Path.GetFileName(index) == RunIndex.FileName && Path.GetFullPath(index) == index;

    private string JobOf(string index) => index[_root.Length..].Split(Path.DirectorySeparatorChar, 2)[0];

    // Constant time, so that the duration reveals nothing about the secret.
    private bool IsKnown(string? authorization, string job) => secretOf(job) is { Length: > 0 } secret
        && CryptographicOperations.FixedTimeEquals(Encoding.UTF8.GetBytes(authorization ?? ""), Encoding.UTF8.GetBytes(Authorization(secret)));

    private static IReadOnlyList<Run>? TryRead(string index, int partition)
    {
        try
        {
            IReadOnlyList<Run> runs = RunIndex.Read(index, partition);
            foreach (Run run in runs)
            {
                // Check all outputs first, so that a loss is reported before the transfer starts.
                RunSegment segment = run.Segments[partition];
                if (new FileInfo(run.Path) is not { Exists: true, Length: long length } || length < segment.Offset + segment.Bytes) return null;
            }

            return runs;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            return null;
        }
    }
}
