namespace Quorleans.MapReduce.Tasks;

/// <summary>A user's assembly needs another one that was not built with it. No attempt can succeed.</summary>
internal sealed class MissingAssemblyException(string message, string name) : FileNotFoundException(message, name)
{
    /// <summary>Whether an exception was caused by such a missing assembly.</summary>
    public static bool Caused(Exception? e) => e is MissingAssemblyException || (e is not null && Caused(e.InnerException));
}
