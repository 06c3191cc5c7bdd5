using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace Quorleans.Raft;

/// <summary>Assertions that are also active in release builds. A violated invariant stops the replica.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class Invariant
{
    /// <summary>Checks that <paramref name="condition"/> is true.</summary>
    /// <param name="condition">The invariant.</param>
    /// <param name="message">The meaning of a violation. It is formatted only if the condition is false.</param>
    /// <exception cref="InvariantViolationException">The condition is false.</exception>
    public static void Check(
        [DoesNotReturnIf(false)] bool condition,
        [InterpolatedStringHandlerArgument(nameof(condition))] ref InvariantMessage message)
    {
        if (!condition) throw new InvariantViolationException(message.ToString());
    }

    /// <summary>Checks that <paramref name="condition"/> is true.</summary>
    /// <param name="condition">The invariant.</param>
    /// <param name="message">The meaning of a violation.</param>
    /// <exception cref="InvariantViolationException">The condition is false.</exception>
    public static void Check([DoesNotReturnIf(false)] bool condition, string message)
    {
        if (!condition) throw new InvariantViolationException(message);
    }
}

/// <summary>An interpolated message that is formatted only if the condition is false.</summary>
[InterpolatedStringHandler]
[SuppressMessage("Performance", "CA1815:Override equals and operator equals on value types", Justification = "Never compared.")]
[EditorBrowsable(EditorBrowsableState.Never)]
public ref struct InvariantMessage
{
    private DefaultInterpolatedStringHandler _handler;

    /// <summary>Called by the compiler.</summary>
    public InvariantMessage(int literalLength, int formattedCount, bool condition, out bool enabled)
    {
        enabled = !condition;
        if (enabled) _handler = new DefaultInterpolatedStringHandler(literalLength, formattedCount);
    }

    /// <summary>Called by the compiler.</summary>
    public void AppendLiteral(string value) => _handler.AppendLiteral(value);

    /// <summary>Called by the compiler.</summary>
    public void AppendFormatted<T>(T value) => _handler.AppendFormatted(value);

    /// <inheritdoc/>
    public override string ToString() => _handler.ToStringAndClear();
}
