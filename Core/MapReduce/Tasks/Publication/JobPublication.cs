using System.ComponentModel;

namespace Quorleans.MapReduce.Tasks;

/// <summary>The outcome of an attempt to publish a job's output.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum JobPublication
{
    /// <summary>The output is published.</summary>
    Published,

    /// <summary>This job had published it before.</summary>
    AlreadyPublished,

    /// <summary>A later coordinator has taken the output away: nothing was published by this generation, and nothing ever will be.</summary>
    TakenAway,
}
