using System.Reflection;
using System.Runtime.CompilerServices;

namespace Quorleans.Providers;

/// <summary>Updates of a mutable state. For numbers and immutable classes, use <see cref="IStateUpdater{TState}.ReplaceAsync"/>.</summary>
public static class StateUpdaterExtensions
{
    private const string MustBeSynchronous = "The function of an update must be synchronous. Await before the update.";

    // The search for an attribute is too slow for each update.
    private static readonly ConditionalWeakTable<MethodInfo, object?> Synchronous = [];

    /// <summary>Lets a function change a private copy of the state, and commits the copy with the function's events.</summary>
    /// <inheritdoc cref="IStateUpdater{TState}.ReplaceAsync" path="/param|/exception"/>
    public static Task UpdateAsync<TState>(
        this IStateUpdater<TState> state, Action<TState, IOutbox> update, CancellationToken cancellationToken = default)
        where TState : class
    {
        ArgumentNullException.ThrowIfNull(state);
        ArgumentNullException.ThrowIfNull(update);
        RequireSynchronous(update);
        return state.ReplaceAsync((copy, outbox) =>
        {
            update(copy, outbox);
            return copy;
        }, cancellationToken);
    }

    /// <summary>Updates the state, and returns the function's result after the commit.</summary>
    /// <inheritdoc cref="IStateUpdater{TState}.ReplaceAsync" path="/param|/exception"/>
    /// <exception cref="ArgumentException">The function is asynchronous, or returns another state, which would not be stored.</exception>
    public static async Task<TResult> UpdateAsync<TState, TResult>(
        this IStateUpdater<TState> state, Func<TState, IOutbox, TResult> update, CancellationToken cancellationToken = default)
        where TState : class
    {
        ArgumentNullException.ThrowIfNull(state);
        ArgumentNullException.ThrowIfNull(update);
        if (Result<TResult>.IsAwaitable) throw new ArgumentException(MustBeSynchronous, nameof(update));
        TResult result = default!;
        await state.ReplaceAsync((copy, outbox) => (result = update(copy, outbox)) is not TState other || other == copy
            ? copy
            : throw new ArgumentException("The function returns another state, which would not be stored. Use ReplaceAsync to store it, "
                + "or read State after the update. If the function only assigns a member, put its body in braces.", nameof(update)),
            cancellationToken);
        return result;
    }

    internal static void RequireSynchronous(Delegate? update)
    {
        if (update?.Method is not { } method || Synchronous.TryGetValue(method, out _)) return;
        if (method.IsDefined(typeof(AsyncStateMachineAttribute), inherit: false))
            throw new ArgumentException(MustBeSynchronous, nameof(update));
        Synchronous.TryAdd(method, null);
    }

    private static class Result<T>
    {
        public static readonly bool IsAwaitable = typeof(T).GetMember(nameof(Task.GetAwaiter)).Length > 0;
    }
}
