using System.Reflection;
using Quorleans.KeyValue.Store;
using static System.Text.Encoding;
using static Quorleans.KeyValue.Tests.HandoffPair;
using static Quorleans.KeyValue.Tests.TestStore;

namespace Quorleans.KeyValue.Tests;

/// <summary>A node's answers to requests for changes, over real replicas.</summary>
public sealed class WatchDeskTests
{
    private static readonly ShardFunction One = ShardFunction.HashTag(1);
    private readonly WatchDesk _desk = new(1, 1 << 20);
    private readonly TestStore _store;

    public WatchDeskTests()
    {
        _store = Store(_desk, A);
        _desk.SetLeader(A, leads: true, "n1");
    }

    [Fact]
    public void EachOperation_IsAChange_IfItChangedSomething()
    {
        _store.Apply1(1, Put(1, "a", "1"));
        _store.Apply1(1, Put(1, "a", "1"));
        _store.Apply1(1, Delete(2, "missing"));
        _store.Apply1(1, CompareAndSet(3, "a", 7, "refused"));
        _store.Apply1(1, CompareAndSet(4, "a", 1, "2"));
        _store.Apply1(1, Append(5, "a", "3"));
        _store.Apply1(1, Transactions.Write(6, [], [Transactions.Put("b", "4"), Transactions.Append("b", "5"), Transactions.Delete("a"), Transactions.Get("b")]));
        Assert.Equal(["1 Put a=1", "2 Put a=2", "3 Append a=3", "4 Put b=4", "5 Append b=5", "6 Delete a="], Ask(_desk, 0).Changes);
    }

    [Fact]
    public void OnlyWantedKeys_AreInTheAnswer_WhichReachesTheEnd()
    {
        for (int i = 1; i <= 9; i++) _store.Apply1(1, Put(i, $"k{i % 3}", "v"));
        Answer answer = Ask(_desk, 2, range: KeyRange.OfKey("k0"u8));
        Assert.Equal(["3 Put k0=v", "6 Put k0=v", "9 Put k0=v"], answer.Changes);
        Assert.Equal((ChangesStatus.Ok, 9L), (answer.End.Status, answer.End.To));
    }

    [Fact]
    public void LongAnswers_ContinueWhereTheyEnded()
    {
        for (int i = 1; i <= 100; i++) _store.Apply1(1, Put(i, $"k{i}", new string('v', 1000)));
        int answers = 0;
        List<string> all = [];
        for (long at = 0; at < 100; answers++)
        {
            Answer answer = Ask(_desk, at, maxBytes: 10_000);
            all.AddRange(answer.Changes);
            at = answer.End.To;
        }

        Assert.InRange(answers, 9, 12);
        Assert.Equal(Enumerable.Range(1, 100).Select(static i => $"{i} Put k{i}={new string('v', 1000)}"), all);
    }

    [Fact]
    public void Answers_Continue_AfterTwoBillionRequests()
    {
        WatchDesk desk = new(3, 1 << 20);
        FieldInfo turn = typeof(WatchDesk).GetField("_turn", BindingFlags.Instance | BindingFlags.NonPublic)!;
        turn.SetValue(desk, int.MaxValue);
        ShardPosition[] positions = [.. Enumerable.Range(0, 3).Select(static i => new ShardPosition(new(i), PositionKind.After, 0))];
        ChangesRequest.Read(ChangesRequest.Encode(ChangesRequest.DefaultBytes, KeyRanges.Of([default]), positions), 3, out var request);
        byte[][] answers = [.. Enumerable.Range(0, 6).Select(_ => desk.Answer(request!, [], isFinal: true)!)];
        Assert.Equal(answers[..3], answers[3..]);
        Assert.NotEqual(answers[0], answers[1]);
    }

    [Fact]
    public void OldestChanges_Go_AndThisIsSaid()
    {
        for (int i = 1; i <= 200; i++) _store.Apply1(1, Put(i, "k", new string('v', 10_000)));
        Assert.InRange(_desk.Bytes, 900_000, 1 << 20);
        Assert.Equal(ChangesStatus.Behind, Ask(_desk, 50).End.Status);
        Assert.Equal("200 Put k=" + new string('v', 10_000), Assert.Single(Ask(_desk, 199).Changes));
    }

    [Fact]
    public void Wait_EndsWithTheFirstWantedChange_AndIdenticalRequestsShareIt()
    {
        _store.Apply1(1, Put(1, "a", "1"));
        ChangesRequest request = Request(1, PositionKind.After, KeyRange.OfKey("b"u8));
        Assert.Null(_desk.Answer(request, []));
        WaitingRequest wait = _desk.Wait(request);
        Assert.Same(wait, _desk.Wait(Request(1, PositionKind.After, KeyRange.OfKey("b"u8))));
        _store.Apply1(1, Put(2, "a", "2"));
        Assert.Empty(_desk.Due);
        _store.Apply1(1, Put(3, "b", "3"));
        Assert.Same(wait, Assert.Single(_desk.Due));
        Answer answer = Read(_desk.End(wait));
        Assert.Equal(["3 Put b=3"], answer.Changes);
        Assert.Equal(3, answer.End.To);
        Assert.Equal(0, _desk.Waiting);
    }

    [Fact]
    public void Wait_ThatEndsWithoutNews_MovesThePosition()
    {
        _store.Apply1(1, Put(1, "a", "1"));
        WaitingRequest wait = _desk.Wait(Request(1, PositionKind.After, KeyRange.OfKey("b"u8)));
        for (int i = 2; i <= 50; i++) _store.Apply1(1, Put(i, "a", "2"));
        Answer answer = Read(_desk.End(wait));
        Assert.Equal((0, 50L), (answer.Changes.Count, answer.End.To));
    }

    [Fact]
    public void Client_IsSentToTheLeader()
    {
        _store.Apply1(1, Put(1, "a", "1"));
        WaitingRequest wait = _desk.Wait(Request(1));
        _desk.SetLeader(A, leads: false, "n2");
        Assert.Same(wait, Assert.Single(_desk.Due));
        Assert.Equal((ChangesStatus.Elsewhere, "n2"), (Read(_desk.End(wait)).End.Status, Ask(_desk, 1).End.Node));
        Assert.Equal(["1 Put a=1"], Ask(_desk, 0, anyReplica: true).Changes);
    }

    [Fact]
    public void Restart_FromASnapshot_ForgetsWhatCameBefore()
    {
        for (int i = 1; i <= 10; i++) _store.Apply1(1, Put(i, "a", "1"));
        WatchDesk again = new(1, 1 << 20);
        TestStore store = Store(again, A);
        store.RestoreFrom(_store.Snapshot());
        again.SetLeader(A, leads: true, "n1");
        store.Apply1(1, Put(11, "a", "2"));
        Assert.Equal(ChangesStatus.Behind, Ask(again, 9).End.Status);
        Assert.Equal(["11 Put a=2"], Ask(again, 10).Changes);
    }

    [Fact]
    public void Move_LeavesNoGap()
    {
        WatchDesk next = new(1, 1 << 20);
        HandoffPair pair = new() { Source = _store, Destination = Store(next, B) };
        next.SetLeader(B, leads: true, "n2");
        for (int i = 1; i <= 10; i++) pair.Source.Apply1(1, Put(i, $"k{i}", "v"));
        pair.Copy();
        for (int i = 11; i <= 20; i++) pair.Source.Apply1(1, Append(i, "k1", "+"));
        pair.Finish();
        Assert.Equal(HandoffOutcome.Done, pair.Source.Step(Command(HandoffKind.Release)));
        for (int i = 21; i <= 25; i++) pair.Destination.Apply1(1, Put(i, "k", "v"));

        // The new owner has everything since its copy began, and the old one everything up to the end.
        Assert.Equal(Enumerable.Range(11, 15), Revisions(Ask(next, 10)));
        Assert.Equal(ChangesStatus.Behind, Ask(next, 9).End.Status);
        Answer rest = Ask(_desk, 4);
        Assert.Equal(Enumerable.Range(5, 16), Revisions(rest));
        Assert.Equal(20, rest.End.To);
        Assert.Equal(ChangesStatus.Elsewhere, Ask(_desk, 20).End.Status);
    }

    [Fact]
    public void Move_WithinANode_DoesNotSkipWhatTheNewOwnerAppliedBefore()
    {
        // This node's replica of the old owner stops to follow, so that the new owner's is ahead of it.
        bool follows = true;
        TestStore source = new(shardFunction: One, self: A, handoff: Small, changed: changes =>
        {
            if (follows) _desk.Take(changes);
        });
        HandoffPair pair = new() { Source = source, Destination = Store(_desk, B) };
        _desk.SetLeader(B, leads: true, "n1");
        pair.Source.Apply1(1, Put(1, "k", "v"));
        WaitingRequest wait = _desk.Wait(Request(1));
        pair.Copy();
        Assert.Empty(_desk.Due);
        follows = false;
        pair.Source.Apply1(1, Put(2, "k", "w"));
        pair.Source.Apply1(1, Put(3, "k", "x"));
        pair.Finish();
        Assert.Single(_desk.Due);
        pair.Destination.Apply1(1, Put(4, "k", "y"));
        Assert.Equal([2, 3, 4], Revisions(Read(_desk.End(wait))));
    }

    [Fact]
    public void ChangesThatAreMissingBetweenTwoOwners_AreNotSkipped()
    {
        bool follows = true;
        TestStore source = new(shardFunction: One, self: A, handoff: Small, changed: changes =>
        {
            if (follows) _desk.Take(changes);
        });
        HandoffPair pair = new() { Source = source, Destination = Store(_desk, B) };
        _desk.SetLeader(B, leads: true, "n1");
        pair.Source.Apply1(1, Put(1, "k", "v"));
        follows = false;
        pair.Source.Apply1(1, Put(2, "wanted", "w"));
        pair.Copy();
        pair.Finish();
        pair.Destination.Apply1(1, Put(3, "k", "x"));
        KeyRange wanted = KeyRange.OfKey("wanted"u8);
        ChangesEnd end = Ask(_desk, 0, wanted).End;
        Assert.Equal((ChangesStatus.Ok, 1L), (end.Status, end.To));
        Assert.Equal(ChangesStatus.Behind, Ask(_desk, 1, wanted).End.Status);
    }

    [Fact]
    public void ShardWithoutWantedChanges_AdvancesWithTheOthers()
    {
        WatchDesk desk = new(2, 1 << 20);
        TestStore store = new(shardFunction: ShardFunction.FirstByteModulo(2), self: A, changed: desk.Take);
        desk.SetLeader(A, leads: true, "n1");
        store.Apply1(1, Put(1, "b", "unwanted"));
        byte[] positions = ChangesRequest.Encode(ChangesRequest.DefaultBytes, KeyRanges.Of([KeyRange.OfKey("a"u8)]), [new ShardPosition(new ShardId(0), PositionKind.After, 0), new ShardPosition(new ShardId(1), PositionKind.After, 0)]);
        Assert.False(ChangesRequest.Read(positions, 2, out ChangesRequest? request).IsError);
        Assert.Null(desk.Answer(request!, []));
        store.Apply1(1, Put(2, "a", "wanted"));
        ChangesAnswerReader reader = new(desk.Answer(request!, [])!);
        int parts = 0;
        for (; reader.TryReadPart(out _); parts++)
        {
            while (reader.TryReadChange(out ShardChange change)) Assert.Equal("a"u8, change.Key.Span);
            Assert.Equal(1, reader.End().To);
        }

        Assert.Equal(2, parts);
    }

    [Fact]
    public void State_IsReadInPieces_WithTheChangesInBetween()
    {
        for (int i = 10; i < 60; i++) _store.Apply1(1, Put(i, $"k{i}", new string('v', 100)));
        Dictionary<string, string> data = [];
        long revision = 0;
        byte[] last = [];
        int answers = 0;
        for (bool hasMore = true; hasMore; answers++)
        {
            Answer answer = Read(_desk.Answer(Request(revision, PositionKind.State, maxBytes: 1000, lastKey: last), [_store.Machine.ReadHeads(withState: true)])!);
            foreach (string change in answer.Changes)
            {
                string[] words = change.Split(' ', '=');
                if (words[1] == "Delete") Assert.True(data.Remove(words[2]));
                else data[words[2]] = words[3];
                if (words[1] == "State") last = UTF8.GetBytes(words[2]);
            }

            (revision, hasMore) = (answer.End.To, answer.End.HasMore);
            _store.Apply1(1, Put(100 + answers, $"k{10 + (7 * answers % 50)}", $"new{answers}"));
            _store.Apply1(2, Delete(1 + answers, $"k{59 - answers}"));
        }

        Assert.InRange(answers, 4, 12);
        foreach (string change in Ask(_desk, revision).Changes)
        {
            string[] words = change.Split(' ', '=');
            if (words[1] == "Delete") data.Remove(words[2]);
            else data[words[2]] = words[3];
        }

        Assert.Equal(_store.Scan().Keys, data.Keys.Order(StringComparer.Ordinal));
        Assert.All(data, item => Assert.Equal(_store.Get(item.Key).Value, item.Value));
    }

    [Fact]
    public void MalformedRequests_AreRefused()
    {
        byte[] request = ChangesRequest.Encode(1000, KeyRanges.Of([KeyRange.OfPrefix("a"u8), KeyRange.OfPrefix("c"u8)]),
            [new ShardPosition(new ShardId(0), PositionKind.After, 300), new ShardPosition(new ShardId(5), PositionKind.State, 7) { LastKey = "k"u8.ToArray() }]);
        Assert.False(ChangesRequest.Read(request, 6, out _).IsError);
        Assert.True(ChangesRequest.Read(request, 5, out _).IsError);
        for (int length = 0; length < request.Length; length++) Assert.True(ChangesRequest.Read(request.AsMemory(0, length), 6, out _).IsError);
        Assert.True(ChangesRequest.Read((byte[])[.. request, 0], 6, out _).IsError);
        Assert.Contains("Upgrade", ChangesRequest.Read((byte[])[2, .. request.AsSpan(1)], 6, out _).Message, StringComparison.Ordinal);
        Random random = new(1);
        for (int i = 0; i < 20_000; i++)
        {
            byte[] damaged = [.. request];
            for (int j = random.Next(1, 4); j > 0; j--) damaged[random.Next(damaged.Length)] = (byte)random.Next(256);
            if (!ChangesRequest.Read(damaged, 6, out ChangesRequest? read).IsError) Assert.InRange(read!.Positions.Count, 0, 6);
        }
    }

    private static TestStore Store(WatchDesk desk, GroupRef self) => new(shardFunction: One, self: self, ownsAll: self == A, handoff: Small, changed: desk.Take);

    private static ChangesRequest Request(long revision, PositionKind kind = PositionKind.After, KeyRange range = default, bool anyReplica = false, int maxBytes = ChangesRequest.DefaultBytes, byte[]? lastKey = null)
    {
        ShardPosition position = new(new ShardId(0), kind, revision) { AnyReplica = anyReplica, LastKey = lastKey };
        Assert.False(ChangesRequest.Read(ChangesRequest.Encode(maxBytes, KeyRanges.Of([range]), [position]), 1, out ChangesRequest? request).IsError);
        return request!;
    }

    private static Answer Ask(WatchDesk desk, long revision, KeyRange range = default, bool anyReplica = false, int maxBytes = ChangesRequest.DefaultBytes) =>
        Read(desk.Answer(Request(revision, PositionKind.After, range, anyReplica, maxBytes), [])!);

    private static IEnumerable<int> Revisions(Answer answer) => answer.Changes.Select(static change => int.Parse(change.Split(' ')[0], null));

    private static Answer Read(byte[] answer)
    {
        ChangesAnswerReader reader = new(answer);
        Assert.True(reader.TryReadPart(out _));
        List<string> changes = [];
        while (reader.TryReadChange(out ShardChange change))
            changes.Add($"{change.Revision} {change.Kind} {UTF8.GetString(change.Key.Span)}={UTF8.GetString(change.Value.Span)}");
        ChangesEnd end = reader.End();
        Assert.False(reader.TryReadPart(out _));
        Assert.False(reader.IsMalformed);
        return new Answer(changes, end);
    }

    private sealed record Answer(List<string> Changes, ChangesEnd End);
}
