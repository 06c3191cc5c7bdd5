using System.Text;

namespace Quorleans.Clerk.Tests.Watching;

/// <summary>A hub over the network of a <see cref="WatchWorld"/>, with consumers that take events when the test says so.</summary>
internal sealed class WatchClient
{
    private readonly WatchWorld _world;
    private readonly WatchHub _hub;
    private long _wakeMs = long.MaxValue;

    public WatchClient(WatchWorld world, int timeoutMs = 60_000)
    {
        _world = world;
        _hub = new WatchHub(WatchWorld.Shards, ["n1", "n2", "n3"], timeoutMs, world.Random.NextInt64(1 << 30));
    }

    public int Polls { get; private set; }

    public Consumer Add(WatchRequest request)
    {
        Consumer consumer = null!;
        Do(nowMs => consumer = new Consumer(this, request, _hub.Add(request, showsSystemKeys: false, nowMs)));
        return consumer;
    }

    public void Do(Action<long> action)
    {
        action(_world.Time.NowMs);
        _hub.Advance(_world.Time.NowMs);
        _hub.News.Clear();
        WatchPoll[] sends = [.. _hub.Sends];
        _hub.Sends.Clear();
        foreach (WatchPoll poll in sends)
        {
            if (!poll.IsLive) continue;
            Polls++;
            _world.Send(poll, answer => Do(nowMs =>
            {
                if (answer is null) _hub.OnFailed(poll, "down", nowMs);
                else _hub.OnAnswer(poll, answer.Answer, answer.History, answer.ClusterVersion, nowMs);
            }), refusal => Do(_ => _hub.OnRefused(poll, refusal)));
        }

        if (_hub.NextWakeMs >= _wakeMs) return;
        _wakeMs = _hub.NextWakeMs;
        _world.Time.After(Math.Max(0, _wakeMs - _world.Time.NowMs), () =>
        {
            _wakeMs = long.MaxValue;
            Do(static _ => { });
        });
    }

    internal sealed class Consumer(WatchClient client, WatchRequest request, WatchMember member)
    {
        private readonly WatchTrack _track = new(member);

        public WatchRequest Request => request;

        public WatchMember Member => member;

        public List<Expected> Events { get; } = [];

        public string? Continuation => (_track.IsAtEnd ? client._hub.ContinuationOf(member) : null) ?? _track.Continuation();

        public bool IsReady => Events.Exists(static next => next.Kind == WatchEventKind.Ready);

        public void Consume(int most = int.MaxValue)
        {
            for (; most > 0; most--)
            {
                WatchEvent next;
                while (!_track.TryNext(out next))
                {
                    if (!member.TryTake(out WatchBatch? batch))
                    {
                        client.Do(nowMs => client._hub.Drained(member, nowMs));
                        return;
                    }

                    _track.Begin(batch);
                }

                Events.Add(new Expected(next.Kind, Encoding.UTF8.GetString(next.Key.Span), Encoding.UTF8.GetString(next.Value.Span), next.Version));
            }
        }

        public void End() => client.Do(_ => client._hub.Remove(member));
    }
}
