using System.Collections.Immutable;
using System.ComponentModel;
using System.Security.Cryptography;
using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;
using Quorleans.Raft.Node;

namespace Quorleans.Clerk;

/// <summary>Calls the shard controller through its grain. It sends one command at a time, so that the controller needs to remember only one number to execute each exactly once.</summary>
/// <param name="grains">A connected Orleans client, or a silo's grain factory.</param>
/// <param name="gateways">Connections to single nodes, if the client has any, as further routes.</param>
/// <param name="time">The clock; null for the system's.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ShardController(IGrainFactory grains, INodeGateways? gateways = null, TimeProvider? time = null) : IShardController, IDisposable
{
    private const string CommandAdvice = "A command may have been executed; check the configuration.";
    private const string QueryAdvice = "It needs a majority of its nodes.";

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);
    // The grain looks for a leader for this long before it reports that there is none.
    private static readonly TimeSpan GrainTimeout = TimeSpan.FromSeconds(5);
    private readonly TimeProvider _time = time ?? TimeProvider.System;
    private readonly ClientId _client = ClientId.Read(RandomNumberGenerator.GetBytes(ClientId.Size));
    private readonly HedgedCalls _calls = new(grains, gateways, time);
    private readonly SemaphoreSlim _one = new(1, 1);
    private long _sequence;

    /// <summary>The time for which a request is repeated.</summary>
    internal TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(10);

    // Three times the time for which a command is repeated: log time may run faster than this client's clock.
    private long DeadlineMs => Math.Max(30_000, 3 * (long)Timeout.TotalMilliseconds);

    /// <inheritdoc/>
    public Task<ControllerResult> JoinAsync(ImmutableArray<JoiningGroup> groups, CancellationToken cancellationToken = default) =>
        CommandAsync(ControllerCommand.Join(groups.AsSpan()), cancellationToken);

    /// <inheritdoc/>
    public Task<ControllerResult> LeaveAsync(ImmutableArray<int> gids, CancellationToken cancellationToken = default) =>
        CommandAsync(ControllerCommand.Leave(gids.AsSpan()), cancellationToken);

    /// <inheritdoc/>
    public Task<ControllerResult> MoveAsync(ShardId shard, int gid, CancellationToken cancellationToken = default) =>
        CommandAsync(new MoveCommand(shard, gid), cancellationToken);

    /// <inheritdoc/>
    public Task<ControllerResult> RebalanceAsync(CancellationToken cancellationToken = default) => CommandAsync(new RebalanceCommand(), cancellationToken);

    /// <inheritdoc/>
    public Task<ConfigurationAnswer> QueryAsync(long number = ConfigurationQuery.Newest, CancellationToken cancellationToken = default) =>
        AskAsync<ConfigurationAnswer>(new ConfigurationQuery(number), cancellationToken);

    /// <inheritdoc/>
    public async Task<ShardMap> GetMapAsync(CancellationToken cancellationToken = default) =>
        (await AskAsync<MapAnswer>(new MapQuery(), cancellationToken).ConfigureAwait(false)).Map ?? throw new ShardControllerException("The shard controller answered without a map.");

    /// <inheritdoc/>
    public Task<PlanAnswer> PlanAsync(ControllerCommand command, CancellationToken cancellationToken = default) =>
        AskAsync<PlanAnswer>(new PlanQuery(command), cancellationToken);

    /// <inheritdoc/>
    public void Dispose() => _one.Dispose();

    /// <summary>Executes any command exactly once.</summary>
    internal async Task<ControllerResult> CommandAsync(ControllerCommand command, CancellationToken cancellationToken)
    {
        await _one.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            // The deadline is in the controller's log time. Without one the controller would have to remember this client for a long time after its end.
            byte[] query = ControllerCodec.Encode(new ConfigurationQuery(0));
            long now = (await SendAsync(isQuery: true, query, CommandAdvice, cancellationToken).ConfigureAwait(false)).LogTimeMs;
            long sequence = ++_sequence;
            byte[] payload = ControllerCodec.Encode(new CommandSession(_client, sequence, sequence - 1, now + DeadlineMs), command);
            SubmitReply reply = await SendAsync(isQuery: false, payload, CommandAdvice, cancellationToken).ConfigureAwait(false);
            if (ControllerCodec.TryRead(reply.Result.Span, out ControllerResult result).IsError) throw new ShardControllerException("The shard controller's answer cannot be read.");
            return result.Status == ControllerStatus.Ok ? result : throw new ShardControllerException(result);
        }
        finally
        {
            _one.Release();
        }
    }

    private async Task<T> AskAsync<T>(ControllerQuery query, CancellationToken cancellationToken)
        where T : ControllerAnswer
    {
        byte[] payload = ControllerCodec.Encode(query);
        SubmitReply reply = await SendAsync(isQuery: true, payload, QueryAdvice, cancellationToken).ConfigureAwait(false);
        return !ControllerCodec.TryRead(reply.Result.Span, out ControllerAnswer? answer).IsError && answer is T expected
            ? expected
            : throw new ShardControllerException("The shard controller's answer cannot be read.");
    }

    private async Task<SubmitReply> SendAsync(bool isQuery, byte[] payload, string timeoutAdvice, CancellationToken cancellationToken)
    {
        SubmitReply reply = await CallAsync(new SubmitRequest(0, isQuery, payload), timeoutAdvice, cancellationToken).ConfigureAwait(false);
        if (reply.Status == OutcomeStatus.Ok) return reply;
        if (reply.IsForbidden) throw new ShardControllerException(reply.Error ?? "The user may not call the shard controller.");
        // An earlier attempt may have had another outcome than the last one.
        string fate = isQuery || !IsTransient(reply) ? "" : " The command may have been executed; check the configuration.";
        string cause = CallFailure.Describe(reply.Error ?? (reply.Status == OutcomeStatus.NotLeader ? "no leader" : $"{reply.Status}"));
        throw new ShardControllerException($"The shard controller does not answer ({cause}). Bring a majority of its nodes up.{fate}");
    }

    private static bool IsTransient(SubmitReply reply) =>
        reply.Status is OutcomeStatus.NotLeader or OutcomeStatus.Unavailable or OutcomeStatus.Unknown or OutcomeStatus.Busy;

    // When a silo fails, its grain is unavailable briefly and then activated on another one. So failed calls are repeated. The command's number prevents a second execution.
    private async Task<SubmitReply> CallAsync(SubmitRequest request, string timeoutAdvice, CancellationToken cancellationToken)
    {
        long start = _time.GetTimestamp();
        while (true)
        {
            Exception? cause = null;
            TimeSpan left = Timeout - _time.GetElapsedTime(start);
            try
            {
                SubmitReply reply = await _calls.CallAsync(
                    node: null, route => route.GetGrain<IShardControllerGrain>(IShardControllerGrain.Key).Submit(request),
                    request.IsQuery ? HedgedCalls.QuestionSilence : HedgedCalls.ChangeSilence, left, cancellationToken).ConfigureAwait(false);
                if (!IsTransient(reply) || _time.GetElapsedTime(start) + Pause + GrainTimeout >= Timeout) return reply;
            }
            catch (Exception e) when (e is not OutOfMemoryException && !cancellationToken.IsCancellationRequested)
            {
                cause = e;
            }

            if (_time.GetElapsedTime(start) + Pause >= Timeout)
                throw new ShardControllerException($"The shard controller does not answer in time. {timeoutAdvice}", cause);
            await Task.Delay(Pause, _time, cancellationToken).ConfigureAwait(false);
        }
    }
}
