using System.Collections.Concurrent;
using Microsoft.Extensions.Options;
using Orleans.CodeGeneration;
using Orleans.Configuration;
using Orleans.Serialization.Invocation;
using Quorleans.Grains;

namespace Quorleans.Hosting.Shedding;

/// <summary>
/// The door for calls of the application's grains from outside of grains. The silo's own calls meet it before they are sent. Orleans has
/// no such place for a client's call, which therefore meets it in the activation, before the method runs.
/// </summary>
internal sealed class CallDoor(LoadShedder shedder, IOptions<SiloMessagingOptions> messaging)
    : IOutgoingGrainCallFilter, IIncomingGrainCallFilter
{
    private static readonly ConcurrentDictionary<Type, bool> Interfaces = new();

    /// <inheritdoc/>
    public Task Invoke(IOutgoingGrainCallContext context)
    {
        bool isFromInside = context.SourceContext is not null || Admission.CoversCaller;
        return isFromInside || !MayRefuse(context) ? context.Invoke() : GuardAsync(context, Door.Call);
    }

    /// <inheritdoc/>
    public Task Invoke(IIncomingGrainCallContext context)
    {
        if (context.IsQuorleansCall()) return context.Invoke();
        // After Task.Run or ConfigureAwait(false), Orleans no longer knows that a grain makes a call. The caller of a filter is an async
        // method, so the mark does not leak to the next message.
        Admission.OfGrains.Begin();
        return IGuardedGrain.IsFromSilo(context.SourceId) || !MayRefuse(context) ? context.Invoke() : GuardAsync(context, Door.Client);
    }

    private static bool MayRefuse(IGrainCallContext call)
    {
        // Nobody would learn that a one-way call was refused.
        bool isOneWay = call.Request is IRequest request && (request.Options & InvokeMethodOptions.OneWay) != 0;
        bool hasGrain = !call.TargetId.IsClient() && !call.TargetId.IsSystemTarget();
        return !isOneWay && hasGrain && IsApplications(call.Request.GetInterfaceType());
    }

    // Orleans' own interfaces carry stream deliveries, reminders, transactions, cancellations and its dashboard.
    private static bool IsApplications(Type grainInterface) => Interfaces.GetOrAdd(grainInterface, static type =>
        !QuorleansCallExtensions.IsOwn(type) && type.Assembly.GetName().Name?.StartsWith("Orleans.", StringComparison.Ordinal) != true);

    // The awaits keep the context, because an incoming call must continue on its grain's scheduler.
    private async Task GuardAsync(IGrainCallContext call, Door door)
    {
        IInvokable request = call.Request;
        TimeSpan timeout = request.GetDefaultResponseTimeout() ?? messaging.Value.ResponseTimeout;
        Verdict verdict = await shedder.EnterAsync(door, timeout, request.GetCancellationToken());
        if (!verdict.IsAdmitted)
        {
            throw new GatewayTooBusyException(
                $"The call {request.GetInterfaceType().Name}.{call.MethodName} was refused, because the cluster is short of "
                + $"{LoadShedder.Describe(verdict.Refusal)}. Nothing was executed. Try again in a few seconds.");
        }

        try
        {
            await call.Invoke();
        }
        finally
        {
            shedder.Leave(verdict.Slot);
        }
    }
}
