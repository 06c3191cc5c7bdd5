using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Quorleans.Hosting;

namespace Quorleans.HostingParts.Tests;

/// <summary>.NET reads some texts as days that people mean as hours or seconds.</summary>
public sealed class DurationSettingTests
{
    [Theory]
    [InlineData("Backup:Interval", "24:00:00", "1.00:00:00")]
    [InlineData("Backup:Interval", "48:30:00", "2.00:30:00")]
    [InlineData("Backup:Interval", "36:00", "1.12:00")]
    [InlineData("Backup:Interval", "6", "6.00:00:00")]
    [InlineData("Backup:MaxAge", " 72:00:00", "3.00:00:00")]
    [InlineData("Autopilot:TimeUntilDead", "24:00:00", "1.00:00:00")]
    public void Duration_IsRefused_IfItsDaysAreNotExplicit(string setting, string text, string advice)
    {
        string message = Assert.Throws<ClusterException>(() => Bind(setting, text)).Message;
        Assert.StartsWith($"Orleans:Quorleans:{setting} is '{text}'", message, StringComparison.Ordinal);
        Assert.Contains(advice, message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("23:00:00", 23)]
    [InlineData("1.00:00:00", 24)]
    [InlineData("30.00:00:00", 720)]
    [InlineData("30:00:00:00", 720)]
    [InlineData("0", 0)]
    public void Duration_IsRead_IfItIsUnambiguous(string text, int hours) =>
        Assert.Equal(TimeSpan.FromHours(hours), Bind("Backup:Interval", text).Backup.Interval);

    private static QuorleansOptions Bind(string setting, string text)
    {
        IConfiguration settings = new ConfigurationBuilder().AddInMemoryCollection([new($"Orleans:Quorleans:{setting}", text)]).Build();
        using ServiceProvider services = new ServiceCollection().BuildServiceProvider();
        QuorleansOptions options = new();
        new OptionsSection(settings, services).Configure(options);
        return options;
    }
}
