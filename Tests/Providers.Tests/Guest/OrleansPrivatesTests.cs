using System.Reflection;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quorleans.Clerk;

namespace Quorleans.Providers.Tests.Guest;

public sealed class OrleansPrivatesTests
{
    private const string Bridge = "Orleans.Core.StateStorageBridge`1, Orleans.Runtime";
    private const string Consumer = "Orleans.Streams.IStreamConsumerExtension, Orleans.Streaming";

    [Fact]
    public void EveryMember_Exists_AndBelongsToAUse()
    {
        PrivateMember[] used = [.. All<PrivateUse>().SelectMany(static use => use.Members)];
        Assert.All(used, static member => Assert.NotNull(member.Found));
        Assert.Empty(All<PrivateMember>().Except(used));
    }

    [Fact]
    public void Silo_ChecksTheUsesOfItsFeatures()
    {
        // FilterGuard checks the lists of filters, and only if the application has a filter.
        IEnumerable<PrivateUse> ofAllFeatures =
            UsesOf(static silo => silo.AddQuorleansStreams("shop").UseQuorleansFailureDetection().UseQuorleansPlacement());
        Assert.Equal([OrleansPrivates.Filters], All<PrivateUse>().Except(ofAllFeatures));
        Assert.Equal([OrleansPrivates.Fence, OrleansPrivates.Migration], UsesOf(static _ => { }).Where(static use => use.IsGuarantee));

        static IEnumerable<PrivateUse> UsesOf(Action<ISiloBuilder> configure) =>
            Host.CreateEmptyApplicationBuilder(null).UseOrleans(silo => configure(silo.UseQuorleans())).Services
                .Select(static service => service.ImplementationInstance).OfType<PrivateUse>();
    }

    [Theory]
    [InlineData("Orleans.Core", OrleansPrivates.OtherClusterText)]
    [InlineData("Orleans.Runtime", OrleansPrivates.OtherClusterText)]
    [InlineData("Orleans.Core", OrleansPrivates.ClosedEarlyText)]
    [InlineData("Orleans.Streaming", OrleansPrivates.PubSubStateName)]
    public void EveryText_IsOneOfOrleans(string assembly, string text) =>
        Assert.NotEqual(-1, File.ReadAllBytes(Assembly.Load(assembly).Location).AsSpan().IndexOf(Encoding.Unicode.GetBytes(text)));

    [Theory]
    [InlineData(Bridge, "_common", "*", "StateStorageBridge._common")]
    [InlineData(Bridge, "_shared", "String", "StateStorageBridge._shared")]
    [InlineData(Bridge, "Etag", "String", "StateStorageBridge.Etag")]
    [InlineData(Consumer, "DeliverBatch", "* (GuidId, IBatchContainer*)", "IStreamConsumerExtension.DeliverBatch")]
    [InlineData("Orleans.IGrainFactory, Orleans.Core.Abstractions", "GetGrain", "*", "IGrainFactory.GetGrain")]
    [InlineData("Orleans.Gone, Orleans.Core", null, "*", "Gone")]
    public void ChangedMember_StopsTheStartForAGuarantee_AndIsAWarningOtherwise(string type, string? name, string signature, string shown)
    {
        Warnings log = new();
        string expected = $"has changed {shown}. It breaks. Upgrade Quorleans";
        string refusal = Assert.Throws<OrleansConfigurationException>(() => Start(isGuarantee: true)).Message;
        Assert.Contains(expected, refusal, StringComparison.Ordinal);
        Assert.Matches(@"Orleans \d+\.\d+\.\d+(-\S+)?, which", refusal);
        Start(isGuarantee: false);
        Assert.Contains(expected, Assert.Single(log.Lines), StringComparison.Ordinal);

        void Start(bool isGuarantee)
        {
            IServiceCollection services = new ServiceCollection().AddSingleton<ILogger<PrivateUse>>(log);
            new PrivateUse("It breaks.", isGuarantee, OrleansPrivates.Scheduler, new(type, name, signature)).AddTo(services);
            using ServiceProvider host = services.BuildServiceProvider();
            host.GetRequiredService<IConfigurationValidator>().ValidateConfiguration();
        }
    }

    [Fact]
    public void RenamedField_IsFoundByItsType_IfNoOtherHasIt()
    {
        PrivateMember renamed = new("Orleans.Runtime.GrainMethodInvoker, Orleans.Core", "formerName", "Message");
        Assert.Equal(OrleansPrivates.MessageOfCall.Field, renamed.Found);
        Assert.Null(new PrivateMember("", "formerName", "String").In(typeof((string, string))));
    }

    private static IEnumerable<T> All<T>() => typeof(OrleansPrivates).GetFields().Select(static one => one.GetValue(null)).OfType<T>();

    private sealed class Warnings : ILogger<PrivateUse>
    {
        public List<string> Lines { get; } = [];

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel == LogLevel.Warning;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            Lines.Add(formatter(state, exception));
    }
}
