namespace Quorleans.Providers.Backplanes;

/// <summary>The user of a <see cref="Backplane"/>. Its methods must not wait.</summary>
internal interface IBackplaneReceiver
{
    /// <summary>Takes a message. Those of one sender come in order, and each at most once.</summary>
    void OnMessage(string sender, byte[] message);

    /// <summary>Reports that a process has dropped messages for this one.</summary>
    void OnGap(string sender);

    /// <summary>Reports that a process has stopped, or has lost its lease and does not answer.</summary>
    void OnGone(string process);
}
