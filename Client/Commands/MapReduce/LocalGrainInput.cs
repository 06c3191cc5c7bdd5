using System.CommandLine;
using Quorleans.Client.States;
using Quorleans.Providers.States;

namespace Quorleans.Client.Commands;

/// <summary>
/// The input of a job in this process that reads grain states: a temporary file with the records of one snapshot of the cluster.
/// </summary>
internal sealed class LocalGrainInput : IDisposable
{
    // Only this user can read the folder.
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("quorleans-input-");

    /// <summary>The file.</summary>
    public string Path => System.IO.Path.Combine(_folder.FullName, "grains.jsonl");

    /// <summary>Connects to the cluster of a command line, and fills the file.</summary>
    /// <exception cref="ClientException">
    /// An input is wrong, the cluster or the disk failed, or the user interrupted the command.
    /// </exception>
    public async Task ReadAsync(ClientContext context, ParseResult parsed, IReadOnlyList<string> inputs, CancellationToken interrupt)
    {
        try
        {
            await using ICluster cluster = await context.Connector.ConnectAsync(context.Options.ConnectOptions(parsed), interrupt);
            await GrainStoreCommand.ExplainAsync(async () =>
            {
                await GrainSnapshot.UseAsync(cluster, WriteAsync, interrupt);
                return true;
            });
        }
        catch (FormatException e)
        {
            throw new ClientException(GrainText.Escape(e.Message), e);
        }
        catch (IOException e)
        {
            throw new ClientException(
                $"the states cannot be saved in {_folder.Parent} ({e.Message.TrimEnd('.')}); TMPDIR names another folder", e);
        }
        catch (OperationCanceledException) when (interrupt.IsCancellationRequested)
        {
            throw new ClientException("interrupted before the job began") { ExitCode = ExitCode.Interrupted };
        }

        async Task WriteAsync(RangeReader read)
        {
            using ProgressLine progress = new(context.Output, context.Time, "read", "states");
            await using FileStream file = File.Create(Path, 1 << 16);
            long states = 0, bytes = 0;
            await foreach (ReadOnlyMemory<byte> line in GrainInput.ReadAsync(read, inputs, interrupt))
            {
                file.Write(line.Span);
                progress.Report(++states, bytes += line.Length);
            }
        }
    }

    /// <summary>Removes the file.</summary>
    public void Dispose() => _folder.Delete(recursive: true);
}
