using Microsoft.Extensions.Logging;
using Quorleans.Providers.Storage;

namespace Quorleans.Providers.Indexes;

/// <summary>The log messages of indexes and expiry.</summary>
internal static partial class IndexLog
{
    /// <summary>The ways out if an index's function and its entries differ.</summary>
    public const string MismatchAdvice = "Give the index a new Version. If the function is unchanged, and uses a member that old states "
        + "get from an initializer, call GrainStates.RewriteAsync and then RebuildIndexAsync instead.";

    [LoggerMessage(310, LogLevel.Information, "The {Index} is being built: {States} states are done.")]
    public static partial void LogProgress(this ILogger logger, IndexDefinition index, long states);

    [LoggerMessage(311, LogLevel.Information, "The {Index} is ready. Its build has visited {States} states.")]
    public static partial void LogBuilt(this ILogger logger, IndexDefinition index, long states);

    [LoggerMessage(312, LogLevel.Information, "The {Index} waits. {Reason}")]
    public static partial void LogWaiting(this ILogger logger, IndexDefinition index, string reason);

    [LoggerMessage(313, LogLevel.Warning, "The unique {Index} has duplicates, such as the grains {First} and {Second}. "
        + "GetIndexStatusAsync lists them; change one of each pair.")]
    public static partial void LogDuplicates(this ILogger logger, IndexDefinition index, GrainId first, GrainId second);

    [LoggerMessage(314, LogLevel.Error, "The {Index} answers no query, because the state {State} cannot be indexed. {Failure} "
        + "Correct or delete the state, or change the index.")]
    public static partial void LogNotIndexable(this ILogger logger, IndexDefinition index, string state, string failure);

    [LoggerMessage(315, LogLevel.Error, "The {Index} answers no query on this silo, because its function returns other values for {State} "
        + "than the stored ones. " + MismatchAdvice)]
    public static partial void LogMismatch(this ILogger logger, IndexDefinition index, StateKey state);

    [LoggerMessage(316, LogLevel.Information, "The {Index} is removed, because no silo has declared it for an hour.")]
    public static partial void LogRemoved(this ILogger logger, IndexDefinition index);

    [LoggerMessage(317, LogLevel.Debug, "The {Index} has removed {States} states.")]
    public static partial void LogExpired(this ILogger logger, IndexDefinition index, long states);

    [LoggerMessage(318, LogLevel.Warning, "The background work for the {Subject} has failed and is retried: {Problem}")]
    public static partial void LogFailed(this ILogger logger, object subject, string problem, Exception? exception);

    [LoggerMessage(319, LogLevel.Warning, "{Subject} names the grain type '{Type}', which this silo does not have. "
        + "The type of the class CartGrain is 'cart', unless it has a [GrainType] attribute.")]
    public static partial void LogUnknownType(this ILogger logger, string subject, string type);

    [LoggerMessage(320, LogLevel.Warning, "{Subject} covers no state. {Reason}")]
    public static partial void LogStaysEmpty(this ILogger logger, string subject, string reason);

    [LoggerMessage(323, LogLevel.Warning, "The unique {Index} does not know the states that only the old provider '{Provider}' has. "
        + "Another grain can take the value of such a state. Copy all states before you rely on the index; see docs/migrating.md.")]
    public static partial void LogUncopiedValues(this ILogger logger, GrainIndex index, string provider);
}
