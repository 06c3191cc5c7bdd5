using Orleans.Serialization.Serializers;
using Orleans.Storage;
using Quorleans.Providers.Shapes;
using Quorleans.Providers.Storage;
using Quorleans.Providers.Storage.Json;
using Quorleans.Providers.Storage.Json.Changes;

namespace Quorleans.Providers.Rewriting;

/// <summary>Reads the records of one state as its grain does, and serializes the result.</summary>
/// <remarks>The methods run the application's code, so they may throw anything.</remarks>
internal abstract class StateClass
{
    /// <summary>The declared type; <see cref="object"/> if only the records name their class.</summary>
    public abstract Type Type { get; }

    /// <summary>The catalog of its provider; null if that has another serializer.</summary>
    public abstract ShapeRecorder? Recorder { get; }

    public static StateClass Create(Type type, QuorleansGrainStorageOptions options, IActivatorProvider activators) =>
        (StateClass)Activator.CreateInstance(typeof(Of<>).MakeGenericType(type), options, activators)!;

    /// <summary>Whether an exception means that the class does not read one record, and not that the store or the process fails.</summary>
    public static bool IsRefusal(Exception e) => e is not (OutOfMemoryException or OperationCanceledException or QuorleansStorageException);

    /// <summary>Whether the class of a record is known.</summary>
    public bool Knows(ReadOnlySpan<byte> content) =>
        Type != typeof(object) || content.StartsWith("{\"$id\":\"1\",\"$type\""u8) || content.StartsWith("{\"$type\""u8);

    /// <summary>The record that the grain would write directly after its read. Thread-safe.</summary>
    public abstract ValueTask<ReadOnlyMemory<byte>> RewriteAsync(ReadOnlyMemory<byte> content, CancellationToken cancellationToken);

    /// <summary>The state that the grain would see, with the values that a record omits. It is not meant to be stored.</summary>
    public abstract ValueTask<ReadOnlyMemory<byte>> ShowAsync(ReadOnlyMemory<byte> content, CancellationToken cancellationToken);

    private sealed class Of<T>(QuorleansGrainStorageOptions options, IActivatorProvider activators) : StateClass
    {
        private readonly IGrainStorageSerializer _serializer = options.GrainStorageSerializer;
        private CompleteJson? _complete;

        public override Type Type => typeof(T);

        public override ShapeRecorder? Recorder => (_serializer as StateJsonSerializer)?.Recorder;

        public override async ValueTask<ReadOnlyMemory<byte>> RewriteAsync(
            ReadOnlyMemory<byte> content, CancellationToken cancellationToken)
        {
            (T? state, RecordTree? record) = await _serializer.ReadAsync<T>(content, cancellationToken).ConfigureAwait(false);
            state ??= EmptyState.Create<T>(activators);
            return _serializer.WriteAgain(state, record, options.MaxStateBytes);
        }

        public override async ValueTask<ReadOnlyMemory<byte>> ShowAsync(ReadOnlyMemory<byte> content, CancellationToken cancellationToken)
        {
            (T? state, _) = await _serializer.ReadAsync<T>(content, cancellationToken).ConfigureAwait(false);
            state ??= EmptyState.Create<T>(activators);
            return _serializer is StateJsonSerializer own ? (_complete ??= new(own, typeof(T))).Write(state) : _serializer.Serialize(state);
        }
    }
}
