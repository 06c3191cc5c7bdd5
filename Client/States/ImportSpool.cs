using System.Text;
using Quorleans.Providers.Reminders;
using Quorleans.Providers.States;

namespace Quorleans.Client.States;

/// <summary>Keeps the items of an import in a temporary file that only this user can read, until the whole source has been read.</summary>
internal sealed class ImportSpool : IDisposable
{
    private const int Cleared = -1;
    private readonly FileStream _file;
    private readonly BufferedStream _buffer;
    private readonly BinaryWriter _writer;

    /// <summary>Creates the file.</summary>
    /// <exception cref="IOException">The folder for temporary files cannot be written.</exception>
    public ImportSpool()
    {
        FileStreamOptions options = new() { Mode = FileMode.CreateNew, Access = FileAccess.ReadWrite, BufferSize = 0 };
        if (OperatingSystem.IsWindows()) options.Options = FileOptions.DeleteOnClose;
        else options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        _file = new FileStream(Path.Combine(Path.GetTempPath(), $"quorleans-import-{Guid.NewGuid():N}"), options);
        // Without a name, the file ends with the process, also with one that is killed.
        if (!OperatingSystem.IsWindows()) File.Delete(_file.Name);
        _buffer = new BufferedStream(_file, 1 << 16);
        _writer = new BinaryWriter(_buffer, Encoding.UTF8, leaveOpen: true);
    }

    /// <summary>The number of items.</summary>
    public long Count { get; private set; }

    /// <summary>Bytes of their serialized states and reminders.</summary>
    public long Bytes { get; private set; }

    /// <summary>The bytes that the store keeps for an item; null for a cleared state.</summary>
    public static byte[]? ContentOf(GrainItem item) =>
        item is ReminderItem reminder ? ReminderRow.Encode(reminder.Entry) : ((StateItem)item).Content;

    /// <summary>Adds an item.</summary>
    /// <exception cref="IOException">The disk is full.</exception>
    public void Add(GrainItem item)
    {
        byte[]? content = ContentOf(item);
        _writer.Write(item is ReminderItem);
        _writer.Write(item.SourceVersion);
        _writer.Write(item.Scope.ServiceId);
        _writer.Write(item.Scope.KeyPrefix);
        _writer.Write(item.Name);
        Write(item.Grain.Type.AsSpan());
        Write(item.Grain.Key.AsSpan());
        if (content is null) _writer.Write(Cleared);
        else Write(content);
        Count++;
        Bytes += content?.Length ?? 0;
    }

    /// <summary>Writes the last items to the file.</summary>
    /// <exception cref="IOException">The disk is full.</exception>
    public void Complete() => _buffer.Flush();

    /// <summary>Reads the items in the order in which they were added.</summary>
    public IEnumerable<GrainItem> Read()
    {
        _buffer.Position = 0;
        using BinaryReader reader = new(_buffer, Encoding.UTF8, leaveOpen: true);
        for (long i = 0; i < Count; i++)
        {
            (bool isReminder, long version) = (reader.ReadBoolean(), reader.ReadInt64());
            (StateScope scope, string name) = (new StateScope(reader.ReadString(), reader.ReadString()), reader.ReadString());
            GrainId grain = new(new GrainType(ReadBytes()!), new IdSpan(ReadBytes()!));
            yield return isReminder
                ? new ReminderItem(scope, ReminderRow.Decode(ReadBytes(), 0)!) { SourceVersion = version }
                : new StateItem(scope, grain, name, ReadBytes()) { SourceVersion = version };
        }

        byte[]? ReadBytes() => reader.ReadInt32() is not Cleared and int length ? reader.ReadBytes(length) : null;
    }

    /// <summary>Removes the file. The buffer is not flushed, because that fails on a full disk.</summary>
    public void Dispose() => _file.Dispose();

    private void Write(ReadOnlySpan<byte> bytes)
    {
        _writer.Write(bytes.Length);
        _writer.Write(bytes);
    }
}
