using System.CommandLine;
using System.Globalization;
using Quorleans.Clerk;
using Quorleans.MapReduce;
using Quorleans.MapReduce.Applications;
using Quorleans.MapReduce.Engine;
using Quorleans.MapReduce.Jobs;
using Quorleans.MapReduce.Tasks;
using Quorleans.MapReduce.Tasks.Workers;
using Quorleans.Providers.States;

namespace Quorleans.Client.Commands;

/// <summary>The options that describe a job, for all commands that start one.</summary>
internal sealed class JobRequestOptions
{
    private const int DefaultTaskTimeoutSeconds = 600;
    private readonly Option<string?> _app = new("--app")
    {
        Description = "wordcount, index, grep, sort, or an assembly with an application of your own.",
        HelpName = "NAME|PATH.dll[:TYPE]",
    };

    private readonly Option<string?> _mapper = new("--mapper")
    {
        Description = "Instead of --app: any program that reads lines and writes lines of the form key TAB value.",
        HelpName = "COMMAND",
    };

    private readonly Option<string?> _reducer = new("--reducer")
    {
        Description = "Instead of --app: any program that reads the mapper's lines in the order of their keys and writes the output's lines.",
        HelpName = "COMMAND",
    };

    private readonly Option<string[]> _input = new("--input")
    {
        Description = "Files, folders or patterns (*, ?, [a-z], {a,b}, **); grains:TYPE for the states of a grain type; with --local also "
            + "- for standard input, on a cluster also kv:PREFIX for keys of the store.",
        HelpName = "GLOB",
        Required = true,
        AllowMultipleArgumentsPerToken = true,
        Arity = ArgumentArity.OneOrMore,
    };

    private readonly Option<string?> _output = new("--output") { Description = "The folder that will hold the output. It must not exist.", HelpName = "DIR" };
    private readonly Option<string?> _outputFile = new("--output-file") { Description = "Instead of --output: one file for the whole output; - for standard output.", HelpName = "FILE" };
    private readonly Option<int?> _taskTimeout = new("--task-timeout")
    {
        Description = "Stop a task after this time without progress. Default: 600 on a cluster, no limit with --local.",
        HelpName = "SECONDS",
    };

    private readonly Option<bool> _recursive = new("--recursive") { Description = "Read all files below a folder, not only those directly in it." };
    private readonly Option<string?> _format = new("--format") { Description = "How files are cut into records: lines, csv, tsv, json, jsonl, or fixed:N for N bytes each; by default as the application wants it.", HelpName = "NAME" };
    private readonly Option<string?> _separator = new("--separator") { Description = "With --format csv: what separates fields, a character or tab; by default each file's header shows it.", HelpName = "CHAR" };
    private readonly Option<int> _header = new("--header") { Description = "With --format csv or tsv: the line with the names of the columns; 0: there is none.", HelpName = "N", DefaultValueFactory = _ => 1 };
    private readonly Option<string?> _encoding = new("--encoding")
    {
        Description = "The encoding of text that has no byte-order mark and is not valid UTF-8, such as windows-1252.",
        HelpName = "NAME",
    };

    private readonly Option<bool> _keepInvalid = new("--keep-invalid") { Description = "Count bytes that are not valid in their encoding and read on, where the application would refuse them." };
    private readonly Option<string?> _compress = new("--compress") { Description = "Compress the output files: gzip or zstd.", HelpName = "NAME" };
    private readonly Option<bool> _plainNames = new("--plain-names") { Description = "Name more than ten output files without leading zeros: mr-out-2 instead of mr-out-02." };
    private readonly Option<int> _maps = new("--maps")
    {
        Description = "The number of map tasks, to spread a slow mapper over a short input. By default the input and the slots decide.",
        HelpName = "N",
    };

    private readonly Option<int> _reducers = new("--reducers")
    {
        Description = "The number of reduce tasks and output files; 0: the mapper's pairs are the output, in input order.",
        HelpName = "N",
        DefaultValueFactory = _ => 10,
    };

    private readonly Option<int> _memory = new("--memory") { Description = "The memory of a task's pairs in MB; more go to the disk.", HelpName = "MB", DefaultValueFactory = _ => 128 };
    private readonly Option<int> _maxRecord = new("--max-record") { Description = "The longest record in MB.", HelpName = "MB", DefaultValueFactory = _ => 64 };
    private readonly Option<long> _maxBadRecords = new("--max-bad-records")
    {
        Description = "The maximum number of malformed records and records on which the application fails. They are skipped and reported.",
        HelpName = "N",
        DefaultValueFactory = _ => 0,
    };

    private readonly Option<string[]> _arg = new("--arg") { Description = "An argument of the application.", HelpName = "K=V", AllowMultipleArgumentsPerToken = false };
    private readonly Option<bool> _overwrite = new("--overwrite") { Description = "Replace the output of an earlier job when the new one is complete. A folder with anything else in it is refused." };
    private readonly Option<bool> _noSync = new("--no-sync") { Description = "Do not wait for the disk: a power loss soon after may damage the output." };

    /// <summary>Adds them to a command.</summary>
    /// <param name="command">The command.</param>
    /// <param name="canMerge">Whether the command waits for the job's end, so that it can merge the output.</param>
    public void AddTo(Command command, bool canMerge)
    {
        if (canMerge) command.Add(_outputFile);
        Option[] options =
        [
            _app, _mapper, _reducer, _taskTimeout, _input, _recursive, _format, _separator, _header, _encoding, _keepInvalid, _output,
            _compress, _plainNames, _maps, _reducers, _memory, _maxRecord, _maxBadRecords, _arg, _overwrite, _noSync,
        ];
        foreach (Option option in options) command.Add(option);
        command.Validators.Add(result =>
        {
            bool hasProgram = result.GetResult(_mapper) is not null || result.GetResult(_reducer) is not null;
            if (result.GetResult(_app) is not null == hasProgram) result.AddError(hasProgram ? "--app cannot be combined with --mapper and --reducer" : "name an application with --app, or programs with --mapper and --reducer");
            if (result.GetResult(_output) is not null == (canMerge && result.GetResult(_outputFile) is not null))
                result.AddError(canMerge ? "name either a folder with --output or a file with --output-file" : "name a folder with --output");
        });
        _compress.AcceptOnlyFromAmong([.. OutputCompressions.Names]);
        _encoding.Validators.Add(static result =>
        {
            if (result.GetValueOrDefault<string?>() is { } name && !InputEncodings.IsKnown(name)) result.AddError($"--encoding: there is no encoding '{name}'; name one such as windows-1252, iso-8859-1, shift_jis or utf-16");
        });
        _header.InRange(0, 1000);
        _maps.InRange(1, JobRules.MaxMaps);
        _reducers.InRange(0, JobRules.MaxReducers);
        _memory.InRange(1, 1024);
        _maxRecord.InRange(1, 1024);
        _maxBadRecords.InRange(0, long.MaxValue);
        _taskTimeout.Validators.Add(static result =>
        {
            if (result.Tokens is [var token] && int.TryParse(token.Value, out int seconds) && seconds is < 1 or > JobRules.MaxTimeoutSeconds) result.AddError($"--task-timeout must be from 1 to {JobRules.MaxTimeoutSeconds} seconds");
        });
        _arg.Validators.Add(static result =>
        {
            foreach (System.CommandLine.Parsing.Token token in result.Tokens)
            {
                if (token.Value.IndexOf('=', StringComparison.Ordinal) <= 0) result.AddError($"--arg must be NAME=VALUE; '{token.Value}' is not");
            }
        });
    }

    /// <summary>The file for the merged output; null if it is not merged.</summary>
    /// <param name="parsed">The command line.</param>
    /// <param name="isLocal">Whether the job runs in this process.</param>
    /// <exception cref="ClientException">The file cannot be written or must not be replaced.</exception>
    public MergedOutput? Merged(ParseResult parsed, bool isLocal) =>
        parsed.GetValue(_outputFile) is { } file ? MergedOutput.Begin(file, parsed.GetValue(_overwrite), isLocal ? Path.GetTempPath() : Environment.CurrentDirectory) : null;

    /// <summary>Whether the application comes with this program.</summary>
    public bool IsBuiltIn(ParseResult parsed) => ApplicationLoader.IsBuiltIn(parsed.GetValue(_app) ?? ProgramApplication.Name);

    /// <summary>The inputs if they are grain states; otherwise null.</summary>
    /// <exception cref="ClientException">The options are invalid.</exception>
    public IReadOnlyList<string>? GrainInputs(ParseResult parsed, MergedOutput? merged) =>
        Describe(parsed, merged) is var spec && StoreInput.ReadsGrains(spec) ? spec.Inputs : null;

    /// <summary>A job for this process.</summary>
    /// <param name="parsed">The command line.</param>
    /// <param name="slots">The number of concurrent tasks.</param>
    /// <param name="merged">The file for the merged output, if any.</param>
    /// <param name="grains">The file with the states of <see cref="GrainInputs"/>, if any.</param>
    /// <exception cref="ClientException">The options are invalid.</exception>
    public JobRequest Local(ParseResult parsed, int slots, MergedOutput? merged, string? grains = null)
    {
        JobSpec spec = Describe(parsed, merged);
        if (grains is not null) spec = spec with { Inputs = [grains] };
        if (spec.Inputs.FirstOrDefault(IsOfStore) is { } ofStore) throw ClientException.Usage($"the input {ofStore} is in a cluster's store: run the job there, without --local");
        if (spec.Application == ProgramApplication.Name)
            spec = spec with { Arguments = [.. spec.Arguments.Where(static argument => argument.Key != ProgramApplication.MemoryArgument), new(ProgramApplication.MemoryArgument, new WorkerOptions().HeapLimitBytes(spec.MemoryBytes, spec.MaxRecordBytes).ToString(CultureInfo.InvariantCulture))] };
        try
        {
            JobArguments arguments = new(spec.Arguments);
            JobRequest request = JobRequest.Of(spec, Define(spec, ApplicationLoader.Load(spec.Application), arguments), arguments, slots);
            merged?.CheckInputs(request.Inputs);
            return request;
        }
        catch (ApplicationLoadException e)
        {
            throw e.IsUsage ? ClientException.Usage(e.Message) : new ClientException(e.Message, e);
        }
        catch (MapReduceException e)
        {
            throw new ClientException(e.Message, e);
        }
    }

    /// <summary>A job for the cluster. Relative paths become absolute.</summary>
    /// <exception cref="ClientException">The options are invalid.</exception>
    public JobSpec Spec(ParseResult parsed, TimeProvider time, MergedOutput? merged = null)
    {
        JobSpec spec = Describe(parsed, merged);
        string app = spec.Application;
        if (spec.Inputs.Contains(InputFiles.StandardInput)) throw ClientException.Usage("a cluster cannot read this console's standard input: save it to a file that the silos share, or add --local");

        // Only the nodes load users' assemblies. Built-in applications are checked here, so that mistakes show at once.
        if (BuiltInApplications.Find(app) is { } builtIn) Define(spec, builtIn, new JobArguments(spec.Arguments));
        else if (app.Contains(".dll", StringComparison.OrdinalIgnoreCase)) app = Path.GetFullPath(app);
        else if (app != ProgramApplication.Name) throw ClientException.Usage($"there is no application '{app}'; name one of {string.Join(", ", BuiltInApplications.Names)}, or PATH.dll, or PATH.dll:TYPE");
        merged?.CheckInputs(spec.Inputs.Where(static input => !IsOfStore(input)).SelectMany(input => FilesOf(input, spec.Recursive)));
        string output = Path.TrimEndingDirectorySeparator(Path.GetFullPath(spec.Output));
        if (spec.Overwrite && RealPath.IsIn(RealPath.Of("."), RealPath.Of(output))) throw new ClientException($"the output {output} is not overwritten: it contains the working directory; name another folder");
        return spec with
        {
            Id = JobIds.Create(time),
            Application = app,
            Inputs = [.. spec.Inputs.Select(static input => IsOfStore(input) ? input : InputFiles.FullPattern(input))],
            Output = output,
            TaskTimeoutSeconds = spec.TaskTimeoutSeconds > 0 ? spec.TaskTimeoutSeconds : DefaultTaskTimeoutSeconds,
            SubmittedMs = time.GetUtcNow().ToUnixTimeMilliseconds(),
        };
    }

    // The options as they were given, for this process and for a cluster.
    private JobSpec Describe(ParseResult parsed, MergedOutput? merged)
    {
        JobSpec spec = new()
        {
            Id = "",
            Application = parsed.GetValue(_app) ?? ProgramApplication.Name,
            Arguments = [.. Arguments(parsed).OrderBy(static argument => argument.Key, StringComparer.Ordinal)],
            Inputs = parsed.GetRequiredValue(_input),
            Recursive = parsed.GetValue(_recursive),
            Format = parsed.GetValue(_format),
            Separator = parsed.GetValue(_separator),
            Header = parsed.GetRequiredValue(_header),
            Encoding = parsed.GetValue(_encoding),
            KeepInvalid = parsed.GetValue(_keepInvalid),
            Compression = parsed.GetValue(_compress),
            PlainNames = parsed.GetValue(_plainNames),
            Output = merged?.Folder ?? parsed.GetValue(_output)!,
            Overwrite = merged is null && parsed.GetValue(_overwrite),
            Maps = parsed.GetResult(_maps) is null ? null : parsed.GetValue(_maps),
            Reducers = parsed.GetRequiredValue(_reducers),
            MemoryBytes = (long)parsed.GetRequiredValue(_memory) << 20,
            MaxRecordBytes = parsed.GetRequiredValue(_maxRecord) << 20,
            MaxBadRecords = parsed.GetRequiredValue(_maxBadRecords),
            Durable = !parsed.GetValue(_noSync),
            TaskTimeoutSeconds = parsed.GetValue(_taskTimeout) ?? 0,
        };
        if (spec.Reducers == 0 && parsed.GetValue(_reducer) is not null)
            throw ClientException.Usage("--reducer cannot be combined with --reducers 0, which runs only the mapper");
        spec = CheckFormat(spec);
        if (parsed.GetResult(_header) is { Implicit: false }) CheckHeader(spec);
        return spec;
    }

    private static JobSpec CheckFormat(JobSpec spec)
    {
        try
        {
            InputOverrides.FormatOf(spec);
            if (StoreInput.ReadsGrains(spec)) foreach (string input in spec.Inputs) GrainInput.Parse(input);
            return StoreInput.WithFormat(spec);
        }
        catch (Exception e) when (e is MapReduceException or FormatException)
        {
            throw ClientException.Usage(e.Message);
        }
    }

    // Without a table's format the option has no effect, so it may only confirm what happens anyway.
    private static void CheckHeader(JobSpec spec)
    {
        bool mayReadTables =
            spec.Format is null && !ApplicationLoader.IsBuiltIn(spec.Application) && spec.Application != ProgramApplication.Name;
        if (spec.Format is not ("csv" or "tsv") && spec.Header != (mayReadTables ? 1 : 0))
            throw ClientException.Usage("--header needs --format csv or --format tsv");
    }

    // If an input cannot be read here, the nodes decide whether it can be read at all.
    private static IReadOnlyList<string> FilesOf(string input, bool recursive)
    {
        try
        {
            return InputFiles.Select([input], recursive).Files;
        }
        catch (MapReduceException)
        {
            return [];
        }
    }

    private static bool IsOfStore(string input) => JobRules.IsInStore(input);

    private static IReadOnlyList<JobDefinition> Define(JobSpec spec, IMapReduceApplication application, JobArguments arguments)
    {
        string app = spec.Application;
        try
        {
            IReadOnlyList<JobDefinition> jobs = JobCode.Define(application, arguments);
            JobCode.CheckReducers(spec, jobs);

            // Arguments of users' applications may be read only by mappers and reducers.
            return BuiltInApplications.Names.Contains(app) && arguments.Unknown is [string unknown, ..] ? throw ClientException.Usage($"the application {app} knows no argument {unknown}") : jobs;
        }
        catch (JobArgumentException e)
        {
            throw ClientException.Usage(e.Message);
        }
    }

    private Dictionary<string, string> Arguments(ParseResult parsed)
    {
        Dictionary<string, string> given = new(StringComparer.Ordinal);
        if (parsed.GetValue(_app) is null)
        {
            if (parsed.GetValue(_mapper) is { } mapper) given.Add(ProgramApplication.MapperArgument, mapper);
            if (parsed.GetValue(_reducer) is { } reducer) given.Add(ProgramApplication.ReducerArgument, reducer);
            given.Add(ProgramApplication.FolderArgument, Environment.CurrentDirectory);
        }

        foreach (string argument in parsed.GetValue(_arg) ?? [])
        {
            int equals = argument.IndexOf('=', StringComparison.Ordinal);
            if (!given.TryAdd(argument[..equals], argument[(equals + 1)..])) throw ClientException.Usage($"the argument {argument[..equals]} is given twice");
        }

        // A record of a fixed size has no line end.
        const string fixedSize = "fixed:";
        if (parsed.GetValue(_app) == "sort" && parsed.GetValue(_format) is { } format && format.StartsWith(fixedSize, StringComparison.Ordinal)) given.TryAdd("record", format[fixedSize.Length..]);

        // Only a sort by columns keeps the header apart from the records. Column 0 is the whole record, also of a key that is a part of it.
        bool hasHeader = parsed.GetValue(_format) is "csv" or "tsv" && parsed.GetValue(_header) > 0;
        if (parsed.GetValue(_app) == "sort" && hasHeader) given.TryAdd("by", "0");

        return given;
    }
}
