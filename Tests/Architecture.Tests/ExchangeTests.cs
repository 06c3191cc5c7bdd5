using System.Text.RegularExpressions;
using Xunit;

namespace Quorleans.Architecture.Tests;

/// <summary><c>Interlocked.Exchange</c> with a constant null can crash the process. Use <c>Atomic.Take</c>, which explains why.</summary>
public sealed partial class ExchangeTests
{
    [Fact]
    public void NoReference_IsExchangedWithNull() => Assert.Empty(
        EventIdTests.Sources.Where(static source => WithNull().IsMatch(source.Text)).Select(static source => source.File).ToArray());

    [GeneratedRegex(@"Interlocked\.Exchange(<[^(]+>)?\(\s*ref [^,;]+,\s*(null|default)\b")]
    private static partial Regex WithNull();
}
