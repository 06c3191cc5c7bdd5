using System.Text;
using Quorleans.KeyValue;
using Quorleans.Tests.Shared;
using Xunit;

namespace Quorleans.Clerk.Tests.Watching;

/// <summary>
/// Watches of random keys that begin, pause and continue at random, while replicas lag, restart and are cut off, leaders change, and messages are lost, repeated and late. Each
/// watch gets every change of its keys once and in order, or is told that it has fallen behind.
/// </summary>
public sealed class RandomWatchTests
{
    private const int Steps = 900;

    public static TheoryData<int> Seeds => new(Enumerable.Range(1, Depth.Of(60)));

    [Theory]
    [MemberData(nameof(Seeds))]
    public void EveryWatch_IsCompleteAndInOrder(int seed)
    {
        Run run = new(seed);
        run.Play();
        run.Check();
    }

    [Fact]
    public void Runs_ExerciseWhatTheyShall()
    {
        int events = 0, behind = 0, continued = 0;
        for (int seed = 1; seed <= 20; seed++)
        {
            Run run = new(seed);
            run.Play();
            run.Check();
            (events, behind, continued) = (events + run.Events, behind + run.Behind, continued + run.Continued);
        }

        Assert.True(events > 2_000 && behind > 3 && continued > 40, $"{events} events, {behind} fallen behind, {continued} continued");
    }

    private sealed class Run
    {
        private readonly Random _random;
        private readonly WatchWorld _world;
        private readonly WatchClient[] _clients;
        private readonly List<Story> _stories = [];
        private int _value;

        public Run(int seed)
        {
            _random = new Random(seed);
            // In some runs the window is so small that watches fall behind.
            _world = new WatchWorld(_random, seed % 4 == 0 ? 3_000 : 1 << 20) { IsFaulty = true };
            _clients = [new WatchClient(_world), new WatchClient(_world)];
        }

        public int Events => _stories.Sum(static story => story.Parts.Sum(static part => part.Events.Count));

        public int Behind => _stories.Count(static story => story.Parts[^1].Member.Error == ClerkError.WatchFellBehind);

        public int Continued => _stories.Sum(static story => story.Parts.Count - 1);

        public void Play()
        {
            for (int i = 0; i < Steps; i++)
            {
                Step(_random.Next(100));
                _world.Time.RunUntil(_world.Time.NowMs + (_random.Next(8) == 0 ? _random.Next(300) : _random.Next(4)));
            }

            _world.Heal();
            for (int quiet = 0; quiet < 3; quiet++)
            {
                int before = Events;
                _world.Time.RunUntil(_world.Time.NowMs + 15_000);
                foreach (Story story in _stories) story.Parts[^1].Consume();
                if (Events > before) quiet = 0;
            }
        }

        public void Check()
        {
            foreach (Story story in _stories) Check(story);
        }

        private void Step(int dice)
        {
            switch (dice)
            {
                case < 40:
                    string key = $"{"abc"[_random.Next(3)]}{_random.Next(5)}";
                    _world.Write(_random.Next(5) switch { 0 => OperationKind.Delete, 1 => OperationKind.Append, _ => OperationKind.Put }, key, $"{++_value};");
                    break;
                case < 65:
                    _world.Nodes[_random.Next(3)].Apply(_random.Next(1, 10));
                    _world.Nodes[_world.Leader].Apply(int.MaxValue);
                    break;
                case < 72:
                    Begin();
                    break;
                case < 90:
                    if (_stories.Count > 0) _stories[_random.Next(_stories.Count)].Parts[^1].Consume(_random.Next(1, 30));
                    break;
                case < 94:
                    if (_stories.Count > 0) Continue(_stories[_random.Next(_stories.Count)]);
                    break;
                case < 96:
                    _world.Elect(_random.Next(3));
                    break;
                case < 97:
                    WatchWorld.Node down = _world.Nodes[_random.Next(3)];
                    if (down == _world.Nodes[_world.Leader]) break;
                    down.IsUp = !down.IsUp;
                    if (down.IsUp) down.Restart(hasSnapshot: _random.Next(2) == 0);
                    break;
                case < 98:
                    WatchWorld.Node cut = _world.Nodes[_random.Next(3)];
                    if (cut == _world.Nodes[_world.Leader]) break;
                    cut.IsCut = !cut.IsCut;
                    cut.Follow();
                    break;
                default:
                    WatchWorld.Node again = _world.Nodes[_random.Next(3)];
                    if (again.IsUp) again.Restart(hasSnapshot: _random.Next(2) == 0);
                    break;
            }
        }

        private void Begin()
        {
            byte[] name = Encoding.UTF8.GetBytes($"{"abc"[_random.Next(3)]}");
            WatchRequest request = _random.Next(5) switch
            {
                0 => new WatchRequest(),
                1 => new WatchRequest { Prefix = name },
                2 => new WatchRequest { From = name, To = "c2"u8.ToArray() },
                _ => new WatchRequest { Key = (byte[])[.. name, (byte)('0' + _random.Next(5))] },
            };
            if (request.From.Span.SequenceCompareTo("c2"u8) >= 0) return;
            if (_random.Next(3) == 0) request = request with { Start = WatchStart.State };
            WatchClient client = _clients[_random.Next(2)];
            _stories.Add(new Story(client, [.. _world.Truth.Select(static shard => shard.Count)], client.Add(request)));
        }

        // As a consumer does that has stored its token and begins anew.
        private static void Continue(Story story)
        {
            WatchClient.Consumer last = story.Parts[^1];
            if (!last.IsReady || last.Member.Error is not null || last.Continuation is not { } token) return;
            last.End();
            story.Parts.Add(story.Client.Add(last.Request with { Continuation = token }));
        }

        private void Check(Story story)
        {
            KeyRange range = story.Parts[0].Request.Key.IsEmpty
                ? KeyRange.OfPrefix(story.Parts[0].Request.Prefix.Span).Intersect(new KeyRange(story.Parts[0].Request.From, story.Parts[0].Request.To))
                : KeyRange.OfKey(story.Parts[0].Request.Key.Span);
            List<Expected> events = [.. story.Parts.SelectMany(static part => part.Events)];
            bool isWhole = story.Parts[^1].Member.Error is null;
            if (!isWhole) Assert.Equal(ClerkError.WatchFellBehind, story.Parts[^1].Member.Error);
            if (isWhole) Assert.Contains(events, static next => next.Kind == WatchEventKind.Ready);
            bool hasState = story.Parts[0].Request.Start == WatchStart.State;
            Dictionary<string, (string Value, long Version)> data = [];
            for (int shard = 0; shard < _world.Truth.Length; shard++)
            {
                List<Expected> seen = events.FindAll(next => next.Key.Length > 0 && next.Kind != WatchEventKind.State && WatchWorld.ShardOf(next.Key) == shard);
                List<Expected> all = _world.Truth[shard].FindAll(next => range.Contains(Encoding.UTF8.GetBytes(next.Key)));
                if (!hasState)
                {
                    // An unbroken part of the history, which begins after the changes from before the watch.
                    if (seen.Count == 0 && !isWhole) continue;
                    int first = seen.Count == 0 ? all.Count : all.IndexOf(seen[0]);
                    Assert.Equal(all.Skip(first).Take(seen.Count), seen);
                    Assert.DoesNotContain(seen, next => next.Version <= story.Before[shard]);
                    if (isWhole) Assert.Equal(all.Count, first + seen.Count);
                }
                else if (isWhole)
                {
                    foreach (string key in all.Select(static next => next.Key).Distinct())
                    {
                        // The changes of a key follow its state without a gap.
                        List<Expected> ofKey = seen.FindAll(next => next.Key == key), allOfKey = all.FindAll(next => next.Key == key);
                        int state = events.FindIndex(next => next.Kind == WatchEventKind.State && next.Key == key);
                        Assert.Equal(allOfKey.TakeLast(ofKey.Count), ofKey);
                        if (state < 0 && ofKey.Count < allOfKey.Count) Assert.Equal(WatchEventKind.Delete, allOfKey[^(ofKey.Count + 1)].Kind);
                        if (state >= 0) Assert.Equal(events[state].Version, allOfKey[^(ofKey.Count + 1)].Version);
                    }
                }
            }

            if (!hasState || !isWhole) return;
            foreach (Expected next in events)
            {
                if (next.Key.Length == 0) continue;
                if (next.Kind == WatchEventKind.Delete) data.Remove(next.Key);
                else data[next.Key] = (next.Kind == WatchEventKind.Append ? data[next.Key].Value + next.Value : next.Value, next.Version);
            }

            Assert.Equal(_world.Data.Where(item => range.Contains(Encoding.UTF8.GetBytes(item.Key))), data.OrderBy(static item => item.Key, StringComparer.Ordinal));
        }

        /// <summary>A watch that was ended and continued, as one.</summary>
        private sealed class Story(WatchClient client, int[] before, WatchClient.Consumer first)
        {
            public WatchClient Client => client;

            /// <summary>The number of changes of each shard from before the watch.</summary>
            public int[] Before => before;

            public List<WatchClient.Consumer> Parts { get; } = [first];
        }
    }
}
