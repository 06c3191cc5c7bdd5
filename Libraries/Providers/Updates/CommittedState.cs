using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.Providers.Migration;
using Quorleans.Providers.Outbox;
using Quorleans.Providers.Storage;

namespace Quorleans.Providers.Updates;

/// <summary>The committed content of an <see cref="AtomicState{T}"/>, and its way to the provider. One operation runs at a time.</summary>
internal sealed class CommittedState<T>(IGrainContext grain, IGrainStorage provider, string name)
{
    private readonly GrainState<T> _holder = new();
    private Lazy<T> _value = null!;
    private Inbox? _inbox;
    private bool _isStale;

    public T Value => _value.Value;

    /// <summary>Rises whenever <see cref="Value"/> becomes another object.</summary>
    public long Generation { get; private set; }

    public bool Exists { get; private set; }

    /// <summary>The serialized <see cref="Value"/>; null if the serializer refuses it.</summary>
    public ReadOnlyMemory<byte>? Content { get; private set; }

    /// <summary>Whether a write with an unknown outcome may still arrive. The next commit excludes that.</summary>
    public bool ExpectsLateWrite { get; set; }

    /// <summary>The provider behind all decorators. The first read reveals it.</summary>
    public QuorleansGrainStorage Storage { get; private set; } = null!;

    public StateKey Key { get; private set; } = null!;

    /// <summary>The events of the next write.</summary>
    public Mailbox Mailbox { get; private set; } = null!;

    /// <summary>The marks of handled events. A read forgets them, because a write without a response may have changed them.</summary>
    public Inbox Inbox => _inbox ??= new Inbox(Storage, Key);

    public bool IsLoaded => Mailbox is not null;

    private StateLink Link => field ??= new StateLink(_holder);

    // A decorator may change the state on its way, so the stored bytes are not those of the grain's object.
    private bool IsDecorated => provider is not (QuorleansGrainStorage or MigratingGrainStorage);

    /// <summary>Reads the store if the last write has left its content unknown.</summary>
    public Task ResolveAsync() => _isStale ? ReadAsync(CancellationToken.None) : Task.CompletedTask;

    public async Task ReadAsync(CancellationToken cancellationToken)
    {
        (Link.Loaded, _isStale) = (null, true);
        await provider.ReadStateAsync(name, grain.GrainId, _holder, cancellationToken);
        (Storage, Key, ReadOnlyMemory<byte>? content) = Link.Loaded ?? throw Unsupported();
        (Link.Loaded, _inbox) = (null, null);
        (Mailbox ??= new Mailbox(grain, Storage, Key)).Reset();

        // The bytes are a part of a response that may have many other states.
        Adopt(content is { } bytes && !IsDecorated ? new ReadOnlyMemory<byte>(bytes.ToArray()) : default(ReadOnlyMemory<byte>?));
    }

    /// <summary>Replaces <see cref="Value"/> with a new object from <see cref="Content"/>.</summary>
    public void RestoreValue()
    {
        if (Content is not { } stored) return;
        _value = new(() => Storage.Deserialize<T>(stored));
        Generation++;
    }

    /// <summary>Reads a private copy, so that an update can correct a state without <see cref="Content"/>.</summary>
    public async Task<GrainState<T>> ReadCopyAsync()
    {
        GrainState<T> copy = new();
        await provider.ReadStateAsync(name, grain.GrainId, copy);
        return copy;
    }

    /// <summary>Whether another writer has replaced the record. An active grain keeps its state after the record has expired.</summary>
    public async Task<bool> FindChangeAsync() => _isStale = (await ReadCopyAsync()).ETag is { } etag && etag != _holder.ETag;

    /// <summary>Serializes a value, with the members that only newer builds know of the one that it replaces.</summary>
    public PreparedWrite Prepare(T value, T replaced) =>
        Storage.Prepare(Key, value, typeof(T).IsValueType || ReferenceEquals(value, replaced) ? _holder.ETag : replaced);

    /// <summary>Commits a content with the events in <see cref="Mailbox"/>.</summary>
    /// <param name="write">The serialized value; null to clear the state.</param>
    /// <param name="mark">The mark of a handled event; null for none.</param>
    public async Task WriteAsync(T value, PreparedWrite? write, InboxChange? mark)
    {
        // After an unknown outcome, the provider lets the next plain write replace the record. That could undo this update, so each write
        // has a mail, also without events.
        Mail mail = Mailbox.Collect(Mailbox.Count, mark);
        Link.Begin(IsDecorated ? null : write, mail);
        _holder.State = value;
        try
        {
            await (write is null
                ? provider.ClearStateAsync(name, grain.GrainId, _holder)
                : provider.WriteStateAsync(name, grain.GrainId, _holder));
            _isStale = !Link.IsStored;
            if (_isStale) throw Unsupported();
        }
        catch (Exception e)
        {
            if (!Link.IsStored) mail.Abort();
            ExpectsLateWrite |= mail.IsInDoubt;
            _isStale |= mail.IsInDoubt || !IsRefusal(e);
            if (e is QuorleansStorageException { Outcome: OperationOutcome.Unknown } || !(Link.IsStored || mail.IsInDoubt)) throw;
            throw new QuorleansStorageException(ClerkError.Invalid, OperationOutcome.Unknown,
                $"{Key} may have been written, although {provider.GetType().Name} has failed: {e.Message}");
        }
        finally
        {
            if (Link.IsStored)
            {
                ExpectsLateWrite = false;
                mark?.Complete();
                Adopt(IsDecorated ? null : write?.Content);

                // The function's caller may still have objects of the written copy.
                if (write is not null && Content is not null)
                {
                    RestoreValue();
                    _holder.State = default;
                }
            }
        }
    }

    /// <summary>Whether a write has certainly changed nothing.</summary>
    public static bool IsRefusal(Exception error) =>
        error is UniqueIndexException or QuorleansStorageException { Outcome: OperationOutcome.DidNotHappen };

    private void Adopt(ReadOnlyMemory<byte>? content)
    {
        Generation++;
        (_value, Exists, _isStale) = (new(_holder.State!), _holder.RecordExists, false);
        Content = content
            ?? (Prepare(Value, Value) is { Error: null } write ? write.Content : default(ReadOnlyMemory<byte>?));
    }

    private NotSupportedException Unsupported() => new($"The state '{name}' is stored by {provider.GetType().Name}. IAtomicState needs a "
        + "provider from UseQuorleans or AddQuorleansGrainStorage. A decorator must pass each call on, with the same IGrainState.");
}
