using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using Quorleans.Providers.Backplanes;

namespace Quorleans.Providers.Tests.Backplanes;

/// <summary>Backplanes on one thread in virtual time. A call stays under way until the test delivers it.</summary>
internal sealed class BackplaneNetwork
{
    private readonly FakeTimeProvider _time = new();

    public BackplaneNetwork(int count, long queueBytes = 1 << 20, bool joins = true)
    {
        Processes = [.. Enumerable.Range(0, count).Select(number => new Process(this, number, queueBytes))];
        if (!joins) return;
        List([.. Enumerable.Range(0, count)]);
        Settle();
    }

    public Process[] Processes { get; }

    public List<Call> Calls { get; } = [];

    /// <summary>The processes that neither tick nor send nor receive.</summary>
    public HashSet<int> Frozen { get; } = [];

    /// <summary>The pairs of processes between which the first one's calls never arrive.</summary>
    public HashSet<(int From, int To)> Broken { get; } = [];

    /// <summary>Tells all processes which ones have a lease.</summary>
    public void List(params int[] listed)
    {
        foreach (Process process in Processes) _ = process.Backplane.SetProcesses(process.Address, listed.Select(static one => $"{one}"));
    }

    /// <summary>Delivers the calls between running processes, and those that follow from them.</summary>
    public void Settle()
    {
        while (Calls.Find(call => !Broken.Contains((call.From, call.To)) && AreRunning(call)) is { } call)
        {
            Calls.Remove(call);
            call.Answer.TrySetResult(Execute(call));
        }
    }

    public long Execute(Call call) => Processes[call.To].Backplane.Receive(call.Batch);

    public void Tick()
    {
        _time.Advance(Backplane.TickInterval);
        foreach (Process process in Processes.Where(process => !Frozen.Contains(process.Number))) process.Backplane.Tick();
    }

    public void Run(int seconds)
    {
        for (int i = 0; i < seconds; i++)
        {
            Tick();
            Settle();
        }
    }

    private bool AreRunning(Call call) => !Frozen.Contains(call.From) && !Frozen.Contains(call.To);

    internal sealed record Call(int From, int To, Batch Batch, TaskCompletionSource<long> Answer);

    internal sealed class Process : IBackplaneReceiver, ILogger
    {
        private readonly List<(string Sender, int Number)> _received = [];

        public Process(BackplaneNetwork network, int number, long queueBytes)
        {
            Number = number;
            Backplane = new(CallAsync, this, new DropLog(network._time, this), network._time)
            {
                QueueBytes = queueBytes, BatchBytes = 300, Start = static work => work(),
            };

            Task<long> CallAsync(string address, Batch batch)
            {
                Call call = new(number, Array.FindIndex(network.Processes, other => other.Address == address), batch, new());
                network.Calls.Add(call);
                return call.Answer.Task;
            }
        }

        public int Number { get; }

        public string Address => $"{Number}";

        public Backplane Backplane { get; }

        public int Sent { get; private set; }

        public List<string> Gaps { get; } = [];

        public List<string> Gone { get; } = [];

        public List<string> Log { get; } = [];

        /// <summary>Broadcasts the next number.</summary>
        public Task Send(int size = 100) => Backplane.Broadcast([.. BitConverter.GetBytes(Sent++), .. new byte[size - sizeof(int)]]);

        public int[] From(int sender) => [.. _received.Where(one => one.Sender == $"{sender}").Select(static one => one.Number)];

        public void OnMessage(string sender, byte[] message) => _received.Add((sender, BitConverter.ToInt32(message)));

        public void OnGap(string sender) => Gaps.Add(sender);

        public void OnGone(string process) => Gone.Add(process);

        IDisposable? ILogger.BeginScope<TState>(TState state) => null;

        bool ILogger.IsEnabled(LogLevel logLevel) => true;

        void ILogger.Log<TState>(LogLevel level, EventId id, TState state, Exception? error, Func<TState, Exception?, string> format) =>
            Log.Add(format(state, error));
    }
}
