using System.Runtime.CompilerServices;

namespace Quorleans;

/// <summary>Atomic operations that avoid a bug of the JIT compiler.</summary>
internal static class Atomic
{
    /// <summary>Sets a reference to null, and returns what it was.</summary>
    /// <remarks>
    /// On x64, .NET 10.0.12 hides the result of an exchange with a constant null from the garbage collector for a few instructions
    /// (dotnet/runtime#133843). A collection at that moment leaves a stale reference: the process crashes, or uses the object's old copy.
    /// </remarks>
    internal static T? Take<T>(ref T? location) where T : class => Exchange(ref location, null);

    // The compiler must not see that the value is null.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static T? Exchange<T>(ref T? location, T? value) where T : class => Interlocked.Exchange(ref location, value);
}
