using Microsoft.Extensions.DependencyInjection;

namespace Quorleans.Grains;

/// <summary>Decides about the calls of clients to the store's grains.</summary>
internal interface IClientGuard
{
    /// <summary>Continues the call, or refuses it.</summary>
    Task Invoke(IIncomingGrainCallContext context);
}

/// <summary>
/// A grain of the store, whose calls from clients pass the silo's <see cref="IClientGuard"/>. A filter for the whole silo would also slow
/// the calls of the application's own grains.
/// </summary>
internal interface IGuardedGrain : IIncomingGrainCallFilter
{
    /// <inheritdoc/>
    Task IIncomingGrainCallFilter.Invoke(IIncomingGrainCallContext context) =>
        !IsFromSilo(context.SourceId) && context.TargetContext.ActivationServices.GetService<IClientGuard>() is { } guard
            ? guard.Invoke(context)
            : context.Invoke();

    /// <summary>Whether a call comes from a silo. Code outside of grains calls through the silo's hosted client.</summary>
    static bool IsFromSilo(GrainId? source) =>
        source is { IsDefault: false } id && (!id.IsClient() || id.Key.AsSpan().StartsWith("hosted-"u8));
}
