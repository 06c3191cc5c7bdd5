using System.Net;
using System.Text.Json;
using Quorleans.Grains.Raft;
using Quorleans.KeyValue.Members;
using Quorleans.Raft.Storage;

namespace Quorleans.Hosting;

/// <summary>
/// Shares an application's data directory among identical processes, each of which claims one node's folder. Claims are locks of the
/// operating system, so they end with their process.
/// <code>
/// n1/           the node's data
/// .n1.lock      locked by the process that hosts n1
/// .n1.address   the last address of its peer port
/// .first        locked by the process that keeps Orleans' default ports
/// .create       locked by the process that creates the store
/// .claim        locked while a process tries another lock, so that a mere look never makes a claim fail
/// </code>
/// </summary>
/// <param name="path">The full path of the data directory. It is created with the first lock.</param>
internal sealed class NodeFolders(string path) : IDisposable
{
    /// <summary>The name of the node that creates a store.</summary>
    public const string FirstName = "n1";

    private const string AddressSuffix = ".address";
    private const int MaximumAttempts = 2000;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(5);
    private readonly Dictionary<string, FileStream?> _held = [];
    private readonly Lock _lock = new();
    private bool? _isFirst;

    /// <summary>The full path of the data directory.</summary>
    public string Path => path;

    /// <summary>The ports that this process has claimed.</summary>
    public PortClaims Ports { get; } = new();

    /// <summary>The warning that another application has the default ports; null if none has.</summary>
    public string? PortWarning { get; set; }

    /// <summary>Whether no other process used the directory's default ports when this one asked first.</summary>
    public bool IsFirstProcess => _isFirst ??= TryLock(".first");

    /// <summary>The folder of a node.</summary>
    public string PathOf(string node) => System.IO.Path.Combine(path, node);

    /// <summary>Claims a node, unless another process hosts it.</summary>
    public bool TryClaim(string node) => TryLock(LockOf(node));

    /// <summary>Claims the right to create the store, unless another process has it.</summary>
    public bool TryClaimCreation() => TryLock(".create");

    /// <summary>Whether this or another process hosts a node.</summary>
    public bool IsClaimed(string node) => !TryLock(LockOf(node), keeps: false);

    /// <summary>Whether a node has run in its folder.</summary>
    public bool HasData(string node)
    {
        try
        {
            return ClusterFile.FindData(PathOf(node)) is not null;
        }
        catch (Exception cause) when (IsDisk(cause))
        {
            // The node reports the error when it opens the folder.
            return true;
        }
    }

    /// <summary>The nodes that have data here, n2 before n10. Renamed copies and the folders of removed nodes are left out.</summary>
    public IReadOnlyList<string> ListNodes()
    {
        string[] all = [.. List("*", folders: true).Where(name => IsNodeFolder(name) && HasData(name))];
        return [.. all.Where(name => !all.Any(other => IsRemoved(name, other))).OrderBy(static name => name.Length)
            .ThenBy(static name => name, StringComparer.Ordinal)];
    }

    /// <summary>The nodes whose folders have data of a cluster, whether or not they were removed; running ones first.</summary>
    public IReadOnlyList<(string Node, ClusterDescription Cluster)> ListStores() =>
    [
        .. from name in List("*", folders: true)
           where IsNodeFolder(name)
           let cluster = Try(() => ClusterFile.Read(PathOf(name)))
           where cluster is not null
           orderby !IsClaimed(name), name
           select (name, cluster),
    ];

    /// <summary>The nodes that a node's folder lists; empty if the list is unreadable.</summary>
    public IReadOnlyList<MemberNode> ListKnown(string node) => Try(() => NodesFile.Read(PathOf(node)))?.Nodes ?? [];

    /// <summary>The last addresses of the nodes that have run here, also of those whose folders are gone.</summary>
    public IReadOnlyList<MemberNode> ListAddresses() =>
    [
        .. List($"*{AddressSuffix}", folders: false).Where(static file => file.Length > AddressSuffix.Length && file[0] == '.')
            .Order(StringComparer.Ordinal)
            .Select(file => Try(() => JsonSerializer.Deserialize<SavedAddress>(File.ReadAllBytes(PathOf(file)), PeerProtocol.Json))
                is { Host: { } host, Port: > 0 and <= IPEndPoint.MaxPort } saved && Uri.CheckHostName(host) != UriHostNameType.Unknown
                ? new MemberNode(file[1..^AddressSuffix.Length], host, 0, 0, 0, saved.Port)
                : null)
            .OfType<MemberNode>(),
    ];

    /// <summary>Records a node's address for the other processes and for its next start. It is a hint, so it is not synced.</summary>
    public void SaveAddress(MemberNode node)
    {
        try
        {
            foreach (MemberNode other in ListAddresses())
            {
                bool isStale = other.Name != node.Name && other.Peer == node.Peer && !HasData(other.Name);
                if (isStale) File.Delete(PathOf($".{other.Name}{AddressSuffix}"));
            }

            string file = PathOf($".{node.Name}{AddressSuffix}");
            byte[] text = JsonSerializer.SerializeToUtf8Bytes(new SavedAddress(node.Address, node.Peer), PeerProtocol.Json);
            PrivateFiles.Write(file + ".tmp", text);
            File.Move(file + ".tmp", file, overwrite: true);
        }
        catch (Exception cause) when (IsDisk(cause))
        {
            // The nodes' own lists have the address, too.
        }
    }

    /// <summary>The exception for a node that was asked for by name, and that another process hosts.</summary>
    public ClusterException InUse(string node)
    {
        string holder = Try(() => File.ReadAllText(System.IO.Path.Combine(PathOf(node), "node.pid"))) is { Length: > 0 } id
            ? $"process {id}"
            : "another process";
        return new ClusterException(ClusterError.DataDirectory, $"The data directory '{PathOf(node)}' is in use by {holder}. Stop it, "
            + $"or remove the option {nameof(QuorleansOptions.Node)}; this process then becomes another node of the same store.");
    }

    /// <summary>Ends all claims.</summary>
    public void Dispose()
    {
        // The next process that gets the lock .first must find the default ports free.
        Ports.Dispose();
        lock (_lock)
        {
            foreach (FileStream? file in _held.Values) file?.Dispose();
            _held.Clear();
        }
    }

    private static string LockOf(string node) => $".{node}.lock";

    private static bool IsDisk(Exception cause) => cause is IOException or UnauthorizedAccessException or DiskException;

    // The folders of other nodes may be damaged, or belong to other users. That must not stop this process.
    private static T? Try<T>(Func<T?> read)
        where T : class
    {
        try
        {
            return read();
        }
        catch (Exception cause) when (IsDisk(cause) || cause is ClusterException or NodeDirectoryException or JsonException)
        {
            return null;
        }
    }

    private bool IsRemoved(string node, string witness) =>
        Try(() => NodesFile.Read(PathOf(witness)))?.Removed.Contains(node) == true
        && Try(() => NodeDirectory.Peek(PathOf(node)))?.ClusterId == Try(() => NodeDirectory.Peek(PathOf(witness)))?.ClusterId;

    // A folder with a generated name counts even without a valid identity, so that its damage is reported.
    private bool IsNodeFolder(string name) =>
        (name is ['n', _, ..] && name.Skip(1).All(char.IsAsciiDigit)) || Try(() => NodeDirectory.Peek(PathOf(name)))?.Node == name;

    private string[] List(string pattern, bool folders) =>
    [
        .. (Try(() => folders ? Directory.GetDirectories(path, pattern) : Directory.GetFiles(path, pattern)) ?? [])
            .Select(static entry => System.IO.Path.GetFileName(entry)),
    ];

    private bool TryLock(string name, bool keeps = true)
    {
        lock (_lock)
        {
            if (_held.ContainsKey(name)) return keeps;
            FileStream? file = null;
            try
            {
                DataFolder.Create(path);
                using FileStream? turn = TakeTurn();
                if ((file = SystemFiles.Current.OpenAlone(PathOf(name))) is null) return false;
                if (!keeps) file.Dispose();
            }
            catch (Exception cause) when (IsDisk(cause))
            {
                // Only the node's own folder may be writable. Its lock still keeps a second process out.
            }

            if (keeps) _held[name] = file;
            return true;
        }
    }

    // A paused process must not block the others forever, so the wait has a limit.
    private FileStream? TakeTurn()
    {
        for (int attempt = 0; attempt < MaximumAttempts; attempt++)
        {
            if (SystemFiles.Current.OpenAlone(PathOf(".claim")) is { } turn) return turn;
            Thread.Sleep(Pause);
        }

        return null;
    }

    private sealed record SavedAddress(string? Host, int Port);
}
