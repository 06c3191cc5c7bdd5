namespace Quorleans.KeyValue.Store;

internal sealed partial class ShardHandoff
{
    // Each step costs a round trip and a sync, whatever its size. So steps grow with the work, up to this size.
    private const int LargestStepBytes = 1 << 20;
    private const int ChunksOfALargeShard = 2048, DeltasOfALongLag = 128;

    /// <summary>
    /// Answers a destination's request for the next part of a shard. Drops operations that the destination has. Changes no replicated state.
    /// </summary>
    public PullAnswer Answer(StoreState state, in PullRequest request)
    {
        PullAnswer answer = Answer(state, request, out Shard? source);
        return source is null ? answer : ReadChunk(source, request, answer);
    }

    /// <summary>Prepares the answer for another thread, if it needs the disk; otherwise returns null.</summary>
    public Func<ReadOnlyMemory<byte>>? Detach(StoreState state, PullRequest request)
    {
        if (request.Stage == ImportStage.CatchingUp) return DetachOperations(state, request);
        if (request.Stage != ImportStage.Copying) return null;
        PullAnswer answer = Answer(state, request, out Shard? source);
        if (source is not { Cache.IsPartial: true }) return null;
        Shard image = source == state.Shards[source.Id.Value] ? source.Clone() : source;
        IDisposable files = image.Cache.Stored!.Retain();
        return () =>
        {
            using (files) return ReadChunk(image, request, answer).Encode();
        };
    }

    private Func<ReadOnlyMemory<byte>>? DetachOperations(StoreState state, in PullRequest request)
    {
        // A request for a chunk has the same checks, and does not change the view.
        PullAnswer answer = Answer(state, request with { Stage = ImportStage.Copying }, out Shard? source);
        int shard = request.Move.Shard.Value;
        if (source is null || ViewOf(state, state.Slots[shard], shard) is not { } view) return null;
        OperationBacklog backlog = view.Operations;
        if (request.Next < backlog.First || !backlog.HasLeftMemory(request.Next)) return null;
        backlog.Forget(request.Next);
        view.Asked++;
        return backlog.Stored!.Detach(answer, request.Next, DeltaBytesOf(backlog));
    }

    private static int StepBytes(int least, long wanted) => (int)Math.Max(least, Math.Min(wanted, LargestStepBytes));

    private int DeltaBytesOf(OperationBacklog backlog) => StepBytes(sizes.DeltaBytes, backlog.Bytes / DeltasOfALongLag);

    private PullAnswer ReadChunk(Shard image, in PullRequest request, in PullAnswer answer)
    {
        int bytes = StepBytes(sizes.ChunkBytes, image.Bytes / ChunksOfALargeShard);
        ReadOnlyMemory<byte>? chunk = ShardChunk.Read(image, request.Position.Span, bytes, out byte[] next, out bool isLast);
        return chunk is null
            ? Short(PullKind.WrongGroup, request.Move)
            : answer with { Kind = PullKind.Chunk, Number = request.Next, Position = next, IsLast = isLast, Content = chunk.Value };
    }

    // Returns the shard as the source, if the answer still needs a chunk of it.
    private PullAnswer Answer(StoreState state, in PullRequest request, out Shard? source)
    {
        source = null;
        ShardMove move = request.Move;
        if (move.From != Self || (uint)move.Shard.Value >= (uint)state.Slots.Length) return Short(PullKind.WrongGroup, move);
        ShardSlot slot = state.Slots[move.Shard.Value];
        ShardPhase phase = state.Phases[move.Shard.Value];
        if (slot.Move.Id < move.Id) return Short(PullKind.NotBegun, move);
        if (slot.Move.Id > move.Id || slot.Aborted) return Short(PullKind.Aborted, move);
        if (phase == ShardPhase.Released) return Short(PullKind.Released, move);
        if (slot.Move != move || phase is not (ShardPhase.Exporting or ShardPhase.Frozen)) return Short(PullKind.WrongGroup, move);

        PullAnswer answer = new() { Kind = PullKind.NoView, Move = move.Id, Shard = move.Shard, Attempt = slot.Attempt, Start = slot.Start };
        ExportView? view = ViewOf(state, slot, move.Shard.Value);
        Shard? image = view?.Image ?? (IsOwnView(slot, phase) ? state.Shards[move.Shard.Value] : null);
        if (image is null) return answer;
        if (request.Stage == ImportStage.None || request.Attempt != slot.Attempt || request.Start != slot.Start)
            return answer with { Kind = PullKind.Begin, Revision = image.Revision };

        switch (request.Stage)
        {
            case ImportStage.Failed:
                _failed[move.Shard.Value] = slot.Attempt;
                return answer;
            case ImportStage.Copying:
                source = image;
                return answer;
            default:
                return AnswerOperations(view, slot, phase, answer, request.Next, state.Shards[move.Shard.Value]);
        }
    }

    /// <summary>Describes a shard.</summary>
    public ShardStatus Describe(StoreState state, int shard)
    {
        ShardSlot slot = state.Slots[shard];
        ShardPhase phase = state.Phases[shard];
        ShardImport? import = slot.Import;
        Shard data = import?.Shard ?? state.Shards[shard];
        ExportView? view = ViewOf(state, slot, shard);
        ImportStage stage = phase != ShardPhase.Importing ? ImportStage.None
            : import is null ? ImportStage.Failed
            : import.IsCopied ? ImportStage.CatchingUp
            : ImportStage.Copying;
        return new ShardStatus
        {
            Shard = new ShardId(shard), Phase = phase, Epoch = slot.Epoch, Move = slot.Move, Aborted = slot.Aborted,
            Attempt = slot.Attempt, Start = slot.Start, Stage = stage,
            Next = import is null ? 0 : import.IsCopied ? import.Through : import.NextChunk,
            Position = import?.Position, Failures = slot.Failures, FreezeIndex = slot.FreezeIndex,
            Owner = slot.Owner, OwnerEpoch = slot.OwnerEpoch, Keys = data.VisibleKeys, Bytes = data.VisibleBytes, Seal = data.Seal,
            HasView = view is not null || IsOwnView(slot, phase), Asked = view?.Asked ?? 0,
            LagOperations = view is null ? 0 : view.Operations.Count - view.Operations.First, LagBytes = view?.Operations.Bytes ?? 0,
            RecordedBytes = view?.Operations.AddedBytes ?? 0,
            PeerFailed = slot.Attempt > 0 && _failed[shard] == slot.Attempt && IsSource(phase),
        };
    }

    private PullAnswer AnswerOperations(ExportView? view, ShardSlot slot, ShardPhase phase, PullAnswer answer, long from, Shard shard)
    {
        answer = answer with { Kind = PullKind.Delta, From = from, To = from };
        bool isFrozen = phase == ShardPhase.Frozen;
        if (view is not null)
        {
            // The request is stale, or its operations are on disk and only Detach may read them.
            OperationBacklog backlog = view.Operations;
            if (backlog.HasLeftMemory(from) || from > backlog.Count) return answer;
            backlog.Forget(from);
            view.Asked++;
            bool isFinal = isFrozen && backlog.Bytes <= sizes.FinalBytes;
            answer = backlog.Read(isFinal ? int.MaxValue : DeltaBytesOf(backlog)).Into(answer, from);
            isFrozen &= answer.To == backlog.Count;
        }

        return isFrozen
            ? answer with { Kind = PullKind.Frozen, FreezeIndex = slot.FreezeIndex, TimeMs = slot.FreezeTimeMs, Seal = shard.Seal }
            : answer;
    }

    private static bool IsSource(ShardPhase phase) => phase is ShardPhase.Exporting or ShardPhase.Frozen;

    /// <summary>Whether the shard itself is the attempt's view, because the attempt began after the freeze.</summary>
    private static bool IsOwnView(ShardSlot slot, ShardPhase phase) => phase == ShardPhase.Frozen && slot.Start > slot.FreezeIndex;

    private ExportView? ViewOf(StoreState state, ShardSlot slot, int shard) =>
        IsSource(state.Phases[shard]) && _views[shard] is { } view && view.Attempt == slot.Attempt ? view : null;

    private static PullAnswer Short(PullKind kind, in ShardMove move) => new() { Kind = kind, Move = move.Id, Shard = move.Shard };
}
