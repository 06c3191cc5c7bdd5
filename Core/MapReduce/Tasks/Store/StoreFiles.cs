using Microsoft.Win32.SafeHandles;
using Quorleans.MapReduce.Engine;
using Quorleans.MapReduce.Jobs;

namespace Quorleans.MapReduce.Tasks;

/// <summary>Copies a job's input from the store to files in its staging folder, so that all attempts of a map task read the same data.</summary>
internal static class StoreFiles
{
    /// <summary>The size at which a file is closed. Each file becomes the input of one map task, or shares one.</summary>
    internal const int FileBytes = 16 << 20;

    /// <exception cref="MapReduceException">A file cannot be written.</exception>
    public static async Task<IReadOnlyList<string>> WriteAsync(JobSpec spec, AttemptId attempt, IStoreScanner scanner, CancellationToken cancellation)
    {
        List<string> paths = [];
        byte[] buffer = new byte[1 << 20];
        int used = 0;
        await (StoreInput.ReadsGrains(spec) ? AddGrainsAsync() : AddKeysAsync()).ConfigureAwait(false);
        if (used > 0) Close();
        return paths;

        async Task AddKeysAsync()
        {
            foreach (string prefix in StoreInput.PrefixesOf(spec))
            {
                await foreach ((ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value) in
                    scanner.ScanAsync(prefix, cancellation).ConfigureAwait(false))
                    StoreRecordFormat.Write(Reserve(StoreRecordFormat.SizeOf(key.Span, value.Span)), key.Span, value.Span);
            }
        }

        async Task AddGrainsAsync()
        {
            try
            {
                await foreach (ReadOnlyMemory<byte> line in scanner.ReadGrainsAsync(spec.Inputs, cancellation).ConfigureAwait(false))
                    line.Span.CopyTo(Reserve(line.Length));
            }
            catch (FormatException e)
            {
                throw new MapReduceException(JobFailure.Input, e.Message, e);
            }
        }

        Span<byte> Reserve(int size)
        {
            if (used > 0 && used + size > FileBytes) Close();
            if (used + size > buffer.Length) Array.Resize(ref buffer, Math.Max(used + size, buffer.Length * 2));
            used += size;
            return buffer.AsSpan(used - size, size);
        }

        void Close()
        {
            string path = JobPaths.Store(spec, attempt, paths.Count);
            WorkFiles files = new(JobPaths.Staging(spec));
            using SafeFileHandle file = files.Create(path);
            files.Write(file, path, buffer.AsSpan(0, used), 0);
            if (spec.Durable) DurableFiles.Sync(file, path);
            paths.Add(path);
            used = 0;
        }
    }
}
