using Microsoft.Extensions.Time.Testing;
using Quorleans.Hosting;

namespace Quorleans.HostingParts.Tests;

public sealed class CpuLimitTests
{
    private const string Root = "/sys/fs/cgroup";
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private readonly FakeTimeProvider _time = new();
    private readonly Dictionary<string, string> _files = new() { ["/proc/self/cgroup"] = "0::/\n" };
    private readonly CpuLimit _limit;

    public CpuLimitTests() => _limit = new CpuLimit(_time, _files.GetValueOrDefault);

    [Theory]
    [InlineData(10, 10, true)]
    [InlineData(10, 5, true)]
    [InlineData(50, 10, true)]
    [InlineData(100, 9, false)]
    [InlineData(4, 4, false)]
    [InlineData(0, 0, false)]
    public void Limit_IsReached_IfATenthOfThePeriodsWereThrottled_AndNotOnlyABurst(int periods, int throttled, bool isReached)
    {
        Assert.False(LookAt(Root, 1_000, 900));
        Assert.Equal(isReached, LookAt(Root, 1_000 + periods, 900 + throttled));
        Assert.False(LookAt(Root, 1_010 + periods, 900 + throttled));
    }

    [Theory]
    [InlineData("0::/\n", Root)]
    [InlineData("0::/system.slice/shop:1.service\n", Root + "/system.slice/shop:1.service")]
    [InlineData("5:cpuset:/other\n3:cpu,cpuacct:/shop\n0::/other\n", Root + "/cpu/shop")]
    [InlineData("0::/other\n2:cpuacct:/other\n1:cpu:/docker/7f3a\n", Root + "/cpu")]
    public void GroupOfTheProcess_IsFound_InBothVersions(string groups, string folder)
    {
        _files["/proc/self/cgroup"] = groups;
        _files[$"{Root}/other/cpu.stat"] = _files[$"{Root}/cpu/other/cpu.stat"] = "nr_periods 0\nnr_throttled 0\n";

        Assert.False(LookAt(folder, 0, 0));
        Assert.True(LookAt(folder, 10, 10));
    }

    [Fact]
    public void CountsOfAnotherGroup_AreNotCompared()
    {
        Assert.False(LookAt(Root, 0, 0));
        _files["/proc/self/cgroup"] = "0::/small\n";

        Assert.False(LookAt($"{Root}/small", 100, 100));
        Assert.True(LookAt($"{Root}/small", 110, 110));
    }

    [Fact]
    public void Answer_LastsForASecond_AndEndsWhenTheFilesAreGone()
    {
        LookAt(Root, 0, 0);
        LookAt(Root, 10, 10);
        _files.Clear();

        Assert.True(_limit.IsReached());
        _time.Advance(Second);
        Assert.False(_limit.IsReached());
    }

    [Theory]
    [InlineData("25000 100000\n", 0.25)]
    [InlineData("200000 100000\n", 2)]
    [InlineData("max 100000\n", double.PositiveInfinity)]
    [InlineData("25000 0\n", double.PositiveInfinity)]
    [InlineData("", double.PositiveInfinity)]
    public void Cores_AreReadInVersion2(string limit, double cores)
    {
        _files[$"{Root}/cpu.max"] = limit;
        LookAt(Root, 0, 0);

        Assert.Equal(cores, _limit.ReadCores());
    }

    [Theory]
    [InlineData("2800\n", 0.14)]
    [InlineData("-1\n", double.PositiveInfinity)]
    public void Cores_AreReadInVersion1(string quota, double cores)
    {
        _files["/proc/self/cgroup"] = "3:cpu,cpuacct:/shop\n0::/\n";
        _files[$"{Root}/cpu/shop/cpu.cfs_quota_us"] = quota;
        _files[$"{Root}/cpu/shop/cpu.cfs_period_us"] = "20000\n";
        LookAt($"{Root}/cpu/shop", 0, 0);

        Assert.Equal(cores, _limit.ReadCores());
    }

    [Fact]
    public void Cores_AreUnlimitedWithoutFiles_AndFollowAResizedContainer()
    {
        Assert.Equal(double.PositiveInfinity, _limit.ReadCores());
        LookAt(Root, 0, 0);
        Assert.Equal(double.PositiveInfinity, _limit.ReadCores());

        _files[$"{Root}/cpu.max"] = "50000 100000\n";
        _time.Advance(Second);

        Assert.Equal(0.5, _limit.ReadCores());
    }

    private bool LookAt(string folder, int periods, int throttled)
    {
        _files[$"{folder}/cpu.stat"] = $"usage_usec 7\nnr_periods {periods}\nnr_throttled {throttled}\nthrottled_usec 9\n";
        _time.Advance(Second);
        return _limit.IsReached();
    }
}
