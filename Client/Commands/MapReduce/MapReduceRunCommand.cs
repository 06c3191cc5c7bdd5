using System.CommandLine;
using Quorleans.MapReduce.Jobs;

namespace Quorleans.Client.Commands;

/// <summary><c>mr run</c>: runs a job and waits for it.</summary>
internal sealed class MapReduceRunCommand : ClientCommand
{
    private readonly JobRequestOptions _request = new();
    private readonly Option<bool> _local = new("--local") { Description = "Run in this process. Only grains: inputs need a cluster then." };
    private readonly Option<int> _slots = new("--slots") { Description = "With --local: how many tasks run at a time.", HelpName = "N", DefaultValueFactory = _ => Environment.ProcessorCount };

    public MapReduceRunCommand(ClientContext context)
        : base(context, "run",
            "Run a MapReduce job and wait for it.",
            "The output folder appears when the job is complete: files mr-out-N, _SUCCESS and a report, _job.json. If the job fails or is "
            + "interrupted, there is no output, and temporary files are removed. If the job succeeds but --output-file cannot be written, the error names the folder with the result. On a cluster, inputs, output and assemblies must be on a file system that the silos share. "
            + "Exit status: 0 done, 1 failed, 2 wrong usage, 130 interrupted.",
            "mr run --app wordcount --input '*.md' --output wc-out",
            "mr run --local --app grep --arg pattern=error --input 'logs/**' --output found --reducers 1",
            "mr run --local --app sort --arg record=100 --arg key=0:10 --input data.bin --output sorted --overwrite",
            "mr run --local --app sort --format csv --arg by=price:number:reverse --input 'sales/*.csv.gz' --output by-price",
            "mr run --app wordcount --input kv:doc/ --output words-of-the-store",
            "mr run --local --app grep --arg pattern=Tea --input grains:cart --output-file -",
            "mr run --app ./Mine.dll:My.App --input texts --output out --max-bad-records 10",
            "mr run --local --mapper 'cut -f2' --reducers 0 --input logs --output-file column.txt",
            "mr run --mapper ./fetch.sh --maps 24 --reducers 0 --input urls.txt --output-file titles.txt",
            "mr run --local --mapper 'python3 map.py' --reducer 'python3 reduce.py' --input logs --output-file result.txt")
    {
        Add(_local);
        _request.AddTo(this, canMerge: true);
        Add(_slots);
        _slots.InRange(1, 1024);
    }

    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        bool isLocal = parsed.GetValue(_local);
        using MergedOutput? merged = _request.Merged(parsed, isLocal);
        if (isLocal) return await RunLocalAsync(parsed, merged, cancellationToken);
        JobSpec spec = _request.Spec(parsed, Context.Time, merged);
        await using ICluster cluster = await ConnectAsync(parsed, cancellationToken);
        return await MapReduceCommand.ExplainAsync(async () =>
        {
            // Not interrupted: a job that was submitted without an answer would run on.
            JobView job = await cluster.Jobs.SubmitAsync(spec, CancellationToken.None);
            ClusterJob running = new(Context, cluster.Jobs, merged, spec.Maps);
            return await running.FollowAsync(job, cancels: true, Json(parsed), cancellationToken);
        });
    }

    private async Task<int> RunLocalAsync(ParseResult parsed, MergedOutput? merged, CancellationToken interrupt)
    {
        IReadOnlyList<string>? inputs = _request.GrainInputs(parsed, merged);
        using LocalGrainInput? grains = inputs is null ? null : new();
        if (grains is not null) await grains.ReadAsync(Context, parsed, inputs!, interrupt);
        return await new LocalJob(Context, merged).RunAsync(
            () => _request.Local(parsed, parsed.GetRequiredValue(_slots), merged, grains?.Path), _request.IsBuiltIn(parsed), Json(parsed),
            interrupt);
    }

    private async Task<ICluster> ConnectAsync(ParseResult parsed, CancellationToken interrupt)
    {
        try
        {
            return await Context.Connector.ConnectAsync(Context.Options.ConnectOptions(parsed), interrupt);
        }
        catch (OperationCanceledException) when (interrupt.IsCancellationRequested)
        {
            throw new ClientException("interrupted before the job was submitted") { ExitCode = ExitCode.Interrupted };
        }
    }
}
