using System.ComponentModel;
using System.Globalization;
using Quorleans.MapReduce.Jobs;

namespace Quorleans.MapReduce.Tasks;

/// <summary>
/// Runs any programs as mapper and reducer, as Hadoop Streaming does. Both get lines and write lines of the form <c>key TAB value</c>; a line without a TAB is a
/// key alone. The reducer gets its lines in the order of their keys.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ProgramApplication : IMapReduceApplication
{
    /// <summary>The application's name in jobs that run programs. It cannot be confused with a file, because those have absolute paths.</summary>
    public const string Name = JobNames.Programs;

    /// <summary>The argument with the mapper's command; without it, the input's lines are the mapper's output.</summary>
    public const string MapperArgument = JobNames.Mapper;

    /// <summary>The argument with the reducer's command; without it, the mapper's lines are written in the order of their keys.</summary>
    public const string ReducerArgument = JobNames.Reducer;

    /// <summary>The argument with the folder in which the commands run.</summary>
    public const string FolderArgument = "program.folder";

    /// <summary>The argument with the memory in bytes that the programs of a task may use. In a worker process the default is the worker's own limit, elsewhere there is none.</summary>
    public const string MemoryArgument = "program.memory";

    private const int MostNameCharacters = 60;

    /// <inheritdoc/>
    public IReadOnlyList<JobDefinition> Define(JobArguments arguments)
    {
        ArgumentNullException.ThrowIfNull(arguments);
        string? mapper = arguments.Find(MapperArgument), reducer = arguments.Find(ReducerArgument);
        if (mapper is null && reducer is null) throw new JobArgumentException($"the job names neither a mapper nor a reducer: give {MapperArgument} or {ReducerArgument}");
        string folder = arguments.Find(FolderArgument) ?? Environment.CurrentDirectory;

        // All others are for the programs.
        Dictionary<string, string> environment = arguments.All.Where(static argument => argument.Key is not (MapperArgument or ReducerArgument or FolderArgument or MemoryArgument)).ToDictionary(StringComparer.Ordinal);
        foreach (string name in environment.Keys) _ = arguments.Find(name);
        long? memory = MemoryOf(arguments);
        ProgramCommand? map = mapper is null ? null : new ProgramCommand("mapper", mapper, folder, environment, memory);
        ProgramCommand? reduce = reducer is null ? null : new ProgramCommand("reducer", reducer, folder, environment, memory);
        Action<ReadOnlySpan<byte>, IUtf8MapContext> emit = reduce is null ? LinePairs.EmitWhole : LinePairs.Emit;
        JobDefinition job = JobDefinition.Create(
            Text.Cut(mapper ?? reducer!, MostNameCharacters),
            map is null ? static () => new LineMapper() : () => new ProgramMapper(map, emit),
            reduce is null ? static () => new PairWriter() : () => new ProgramReducer(reduce));
        return
        [
            job with
            {
                Output = OutputFormat.Lines,
                OutputMapper = map is null ? null : () => new ProgramMapper(map, static (line, context) => context.Emit(line, default)),
                NeedsReducersBecause = reduce is null ? null : "it names a program as its reducer",
            },
        ];
    }

    private static long? MemoryOf(JobArguments arguments)
    {
        if (arguments.Find(MemoryArgument) is not { } text) return null;
        return long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long bytes) && bytes > 0
            ? bytes
            : throw new JobArgumentException($"the argument {MemoryArgument} must be a number of bytes; \"{text}\" is not");
    }
}
