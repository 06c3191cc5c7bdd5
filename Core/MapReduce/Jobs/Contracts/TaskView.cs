using System.ComponentModel;

namespace Quorleans.MapReduce.Jobs;

/// <summary>The state of a task, for clients.</summary>
/// <param name="Task">Its name, such as <c>map-3</c>, as <c>mr logs</c> takes it.</param>
/// <param name="Node">The node that runs it or ran it.</param>
/// <param name="Milliseconds">Its duration so far in milliseconds.</param>
/// <param name="IsRunning">Whether it still runs.</param>
/// <param name="Fraction">Its progress, from 0 to 1.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record TaskView(string Task, string Node, long Milliseconds, bool IsRunning, double Fraction);
