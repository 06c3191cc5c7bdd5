using System.Text;
using Quorleans.MapReduce.Engine;

namespace Quorleans.MapReduce;

/// <summary>Runs an application in this process on a few lines of text: for unit tests.</summary>
/// <example>
/// <code>
/// JobResult result = JobRunner.Run(new WordCount(), ["one two", "two"]);
/// Assert.Equal(["one 1", "two 2"], result.Lines);
/// </code>
/// </example>
public static class JobRunner
{
    /// <summary>Runs an application with one reduce task, so that the output is in the order of keys.</summary>
    /// <param name="input">The lines of its input file.</param>
    /// <param name="arguments">The arguments that a user would give by <c>--arg NAME=VALUE</c>.</param>
    /// <exception cref="JobArgumentException">An argument is missing or wrong.</exception>
    /// <exception cref="MapReduceException">The application failed.</exception>
    public static JobResult Run(IMapReduceApplication application, IEnumerable<string> input, params IEnumerable<(string Name, string Value)> arguments)
    {
        ArgumentNullException.ThrowIfNull(application);
        string folder = Directory.CreateTempSubdirectory("quorleans-job-").FullName;
        try
        {
            string file = Path.Combine(folder, "input"), output = Path.Combine(folder, "output");
            File.WriteAllLines(file, input, new UTF8Encoding(encoderShouldEmitUTF8Identifier: false));
            JobArguments given = new(arguments.Select(static argument => KeyValuePair.Create(argument.Name, argument.Value)));
            JobRequest request = new() { Jobs = application.Define(given), Arguments = given, Inputs = [file], Output = output, Reducers = 1, Durable = false };
            IReadOnlyList<JobReport> reports = new LocalRunner(new JobProgress()).Run(request, CancellationToken.None);
            string[] lines = [.. Directory.EnumerateFiles(output, $"{OutputNames.Prefix}*").Order(StringComparer.Ordinal).SelectMany(static file => File.ReadAllLines(file))];
            return new JobResult(lines, reports[^1].Counters);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }
}

/// <summary>The output of an application.</summary>
/// <param name="Lines">The lines of the output: <c>key value</c>, unless the application has chosen another form.</param>
/// <param name="Counters">The counters of its last job, by name.</param>
public sealed record JobResult(IReadOnlyList<string> Lines, IReadOnlyDictionary<string, long> Counters);
