using System.ComponentModel;

namespace Quorleans.MapReduce.Applications;

/// <summary>Counts words, which are runs of Unicode letters and their marks.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class WordCount : IMapReduceApplication
{
    /// <inheritdoc/>
    public IReadOnlyList<JobDefinition> Define(JobArguments arguments) =>
        [JobDefinition.Aggregate<Sum>("wordcount", static () => new Mapper()) with { Input = RecordFormats.TextBlocks, InvalidText = InvalidText.Refuse }];

    private sealed class Mapper : IAggregatingMapper
    {
        public void Map(ReadOnlySpan<byte> record, IAggregatingContext context) =>
            context.EmitWords(ComposedText.Of(context.Unescape(record)), 1);
    }
}
