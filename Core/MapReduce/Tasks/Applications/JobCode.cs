using System.Collections.Concurrent;
using Quorleans.MapReduce.Engine;
using Quorleans.MapReduce.Jobs;

namespace Quorleans.MapReduce.Tasks;

/// <summary>The application of a job, created once for all of the job's tasks in a process.</summary>
internal sealed class JobCode
{
    private readonly ConcurrentDictionary<string, StepPlan> _plans = new(StringComparer.Ordinal);

    private JobCode(JobArguments arguments, IReadOnlyList<JobDefinition> steps) => (Arguments, Steps) = (arguments, steps);

    public JobArguments Arguments { get; }

    public IReadOnlyList<JobDefinition> Steps { get; }

    /// <exception cref="ApplicationLoadException">There is no such application.</exception>
    /// <exception cref="JobArgumentException">An argument is missing, wrong or unknown.</exception>
    public static JobCode Load(JobSpec spec, AllowedPaths allowed)
    {
        ApplicationLoader.Check(spec.Application, allowed);
        OutputCompressions.Of(spec);
        JobArguments arguments = new(spec.Arguments);
        IReadOnlyList<JobDefinition> steps =
            InputOverrides.Apply(StoreInput.WithFormat(spec), Define(ApplicationLoader.Load(spec.Application), arguments));
        CheckReducers(spec, steps);

        // A mapper or reducer of the user's may be the only one to read an argument.
        if (ApplicationLoader.IsBuiltIn(spec.Application) && arguments.Unknown is [string unknown, ..]) throw new JobArgumentException($"the application {spec.Application} knows no argument {unknown}");
        return steps.Count > 0 ? new JobCode(arguments, steps) : throw new MapReduceException(JobFailure.UserCode, $"the application {spec.Application} has no jobs");
    }

    /// <exception cref="ApplicationLoadException">A job has a type that is not supported. Another attempt would not help.</exception>
    public static IReadOnlyList<JobDefinition> Define(IMapReduceApplication application, JobArguments arguments)
    {
        try
        {
            return application.Define(arguments);
        }
        catch (NotSupportedException e)
        {
            throw new ApplicationLoadException($"the application {application.GetType().Name} cannot run: {e.Message}", e);
        }
    }

    /// <exception cref="JobArgumentException">A step has 0 reducers and cannot run without them.</exception>
    public static void CheckReducers(JobSpec spec, IReadOnlyList<JobDefinition> steps)
    {
        if (MapOnly.Problem(steps, spec.Reducers) is { } problem) throw new JobArgumentException(problem);
    }

    /// <summary>The definition of a step for the inputs of a plan.</summary>
    public JobDefinition DefinitionOf(StepPlan plan)
    {
        if (plan.Step >= Steps.Count)
            throw new MapReduceException(JobFailure.UserCode, $"the application has {Steps.Count} jobs now, and had more than {plan.Step} when the job began; it must not change while the job runs");
        JobDefinition step = Steps[plan.Step];
        return plan.ReadsStore ? step with { Input = StoreRecordFormat.Instance } : step;
    }

    /// <summary>A step's plan; read once.</summary>
    public StepPlan ReadPlan(string path) => _plans.TryGetValue(path, out StepPlan? plan) ? plan : _plans.GetOrAdd(path, StepPlan.Read(path));
}
