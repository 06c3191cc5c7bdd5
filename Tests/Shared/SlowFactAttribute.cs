using System.Runtime.CompilerServices;

namespace Quorleans.Tests.Shared;

/// <summary>A test with real processes that takes long. It runs only if <c>QUORLEANS_THOROUGH</c> is set, as in CI.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class SlowFactAttribute : FactAttribute
{
    public SlowFactAttribute([CallerFilePath] string? sourceFilePath = null, [CallerLineNumber] int sourceLineNumber = -1)
        : base(sourceFilePath, sourceLineNumber)
    {
        if (!Depth.RunsSlowTests) Skip = "This slow test runs only if QUORLEANS_THOROUGH is set.";
    }
}
