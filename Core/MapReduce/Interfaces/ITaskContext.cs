namespace Quorleans.MapReduce;

/// <summary>The context of a running task for user code. It belongs to one attempt of one task.</summary>
/// <remarks>A typed job's call may emit, write and count on several threads. All other use is not thread-safe.</remarks>
public interface ITaskContext
{
    /// <summary>The application's arguments.</summary>
    JobArguments Arguments { get; }

    /// <summary>Cancelled when the attempt is no longer needed. Long computations must check it.</summary>
    CancellationToken Cancellation { get; }

    /// <summary>Adds to a counter of the job. Only attempts whose output is used count, each once.</summary>
    void Count(string counter, long by = 1);

    /// <summary>Sets a short status text, which is shown with the job's progress.</summary>
    void Status(string text);
}
