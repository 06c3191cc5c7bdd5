using System.Reflection;
using Orleans.Serialization.Invocation;

namespace Quorleans.Hosting;

/// <summary>The context of a grain call, which records whether a filter has passed the call on.</summary>
internal abstract class WatchedCall(IGrainCallContext call) : IGrainCallContext
{
    public bool IsInvoked { get; private set; }

    public IInvokable Request => Call.Request;

    public object Grain => Call.Grain;

    public GrainId? SourceId => Call.SourceId;

    public GrainId TargetId => Call.TargetId;

    public GrainInterfaceType InterfaceType => Call.InterfaceType;

    public string InterfaceName => Call.InterfaceName;

    public string MethodName => Call.MethodName;

    public MethodInfo InterfaceMethod => Call.InterfaceMethod;

    public object? Result { get => Call.Result; set => Call.Result = value; }

    public Response? Response { get => Call.Response; set => Call.Response = value; }

    private IGrainCallContext Call { get; } = call;

    public Task Invoke()
    {
        IsInvoked = true;
        return Call.Invoke();
    }

    public sealed class Incoming(IIncomingGrainCallContext incoming) : WatchedCall(incoming), IIncomingGrainCallContext
    {
        public IGrainContext TargetContext => ((IIncomingGrainCallContext)Call).TargetContext;

        public MethodInfo ImplementationMethod => ((IIncomingGrainCallContext)Call).ImplementationMethod;
    }

    public sealed class Outgoing(IOutgoingGrainCallContext outgoing) : WatchedCall(outgoing), IOutgoingGrainCallContext
    {
        public IGrainContext? SourceContext => ((IOutgoingGrainCallContext)Call).SourceContext;
    }
}
