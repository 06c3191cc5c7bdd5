using System.Reflection;
using Xunit.Sdk;
using Xunit.v3;

[assembly: Xunit.TestFramework(typeof(Quorleans.Tests.Shared.TieredFramework))]

namespace Quorleans.Tests.Shared;

/// <summary>Leaves the slow tier out of the default run, and says so in one line. A skip for each test would print thousands.</summary>
internal sealed class TieredFramework : XunitTestFramework
{
    /// <inheritdoc/>
    protected override ITestFrameworkExecutor CreateExecutor(Assembly assembly) =>
        Depth.RunsSlowTests ? base.CreateExecutor(assembly) : new QuickExecutor(new XunitTestAssembly(assembly, configFilePath: null));

    private sealed class QuickExecutor(IXunitTestAssembly assembly) : XunitTestFrameworkExecutor(assembly)
    {
        public override ValueTask RunTestCases(
            IReadOnlyCollection<IXunitTestCase> testCases, IMessageSink executionMessageSink,
            ITestFrameworkExecutionOptions executionOptions, CancellationToken cancellationToken)
        {
            ILookup<bool, IXunitTestCase> bySlowness = testCases.ToLookup(static test => test.Traits.ContainsKey(SlowAttribute.Trait));
            List<IXunitTestCase> chosen = [.. bySlowness[false]];
            if (bySlowness.Contains(true)) chosen.Add(NoticeOf([.. bySlowness[true]]));
            return base.RunTestCases(chosen, executionMessageSink, executionOptions, cancellationToken);
        }

        // `dotnet test` hides the output of a project that passes, but prints the reason of a skipped test.
        private static XunitTestCase NoticeOf(IXunitTestCase[] slow) => new(
            slow[0].TestMethod, $"the slow tier of {typeof(TieredFramework).Assembly.GetName().Name}", slow[0].UniqueID, @explicit: false,
            skipReason: $"Slow tests left out: {slow.Length}. To run them: dotnet test -e QUORLEANS_THOROUGH=slow");
    }
}
