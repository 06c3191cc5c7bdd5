namespace Quorleans.MapReduce.Engine;

/// <summary>A format whose records begin with a header that the mapper does not get.</summary>
internal interface IFramedRecordFormat : IRecordFormat
{
    /// <summary>The size of that header.</summary>
    int HeaderBytes { get; }
}
