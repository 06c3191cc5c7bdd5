using System.ComponentModel;

namespace Quorleans.MapReduce.Engine;

/// <summary>The files that a job reads, and the skipped ones.</summary>
/// <param name="Files">Full paths in byte order, each file once.</param>
/// <param name="Skipped">The numbers of skipped files and folders, by reason.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record InputSelection(IReadOnlyList<string> Files, IReadOnlyList<SkippedInput> Skipped);
