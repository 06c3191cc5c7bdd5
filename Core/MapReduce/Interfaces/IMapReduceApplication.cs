namespace Quorleans.MapReduce;

/// <summary>
/// An application in an assembly: a public class with a parameterless constructor. The engine finds it by this interface.
/// If an assembly has only one application, its user names the assembly alone.
/// </summary>
public interface IMapReduceApplication
{
    /// <summary>Describes the jobs, which run one after the other: the output of each is the input of the next. Mostly there is one.</summary>
    /// <param name="arguments">The user's arguments, given by <c>--arg k=v</c>. Tasks may read them, too.</param>
    /// <exception cref="JobArgumentException">An argument is missing or wrong.</exception>
    IReadOnlyList<JobDefinition> Define(JobArguments arguments);
}
