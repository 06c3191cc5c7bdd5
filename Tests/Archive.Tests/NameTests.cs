using System.Net;
using Microsoft.Extensions.DependencyInjection;

namespace Quorleans.Archive.Tests;

/// <summary>Integer keys and enums in the tools, with the catalog that a silo has recorded.</summary>
[Slow]
public sealed class NameTests(RestoredShop shop) : IClassFixture<RestoredShop>
{
    [Fact]
    public async Task KeysAndEnums_AppearAsTheApplicationWritesThem()
    {
        ArchivedApplication app = shop.App;
        IGrainFactory grains = app.Silos.ServicesOf(0).GetRequiredService<IGrainFactory>();
        foreach (long key in (long[])[42, 66]) await grains.GetGrain<IInvoiceGrain>(key).SetAsync(Payment.Open);
        string good = await app.AwaitPointAsync();
        await grains.GetGrain<IInvoiceGrain>(66).SetAsync(Payment.Paid);
        await app.AwaitPointAsync();

        Assert.Single((await app.RunAsync("grains history invoice/42")).Expect(0, "for invoice/66").Output.TrimEnd().Split('\n'));
        string version = (await app.RunAsync("grains history invoice/66")).Output.Split('\n')[1].Split('\t')[0];
        (await app.RunAsync($"grains history invoice/66 --diff {version}")).Expect(0, "- Status: \"Open\"\n+ Status: \"Paid\"");
        (await app.RunAsync($"grains history invoice/66 --diff {version} --json")).Expect(0, "\"after\":\"2\"");
        (await app.RunAsync("grains get invoice/66")).Expect(0, "\"Status\": 2");
        string plain = (await app.RunAsync("grains get invoice/66 --plain")).Expect(0, "\"Count\": 2").Output;
        Assert.True(plain.Split("\"Paid\"").Length == 6 && plain.Contains("\"Read, Delete\"", StringComparison.Ordinal), plain);
        foreach (string view in (string[])["type&search=66", "grain&key=42", "history&key=42"])
        {
            string page = WebUtility.HtmlDecode(await app.BrowseAsync($"service=default&type=invoice&view={view}"));
            Assert.Matches("(?s)[>/]66<.*\"Paid\"", page);
        }

        (await app.RunAsync($"archive restore --at {good} --grain invoice/42 --yes")).Expect(2, "--key-type");
        (await app.RunAsync($"archive restore --at {good} --grain invoice/66 --yes"))
            .Expect(0, "of invoice/66\n  - Status: \"Paid\"\n  + Status: \"Open\"").Expect(0, "--grain invoice/66 --key-type integer");
    }
}

public enum Payment
{
    None,
    Open,
    Paid,
}

[GenerateSerializer]
public sealed class Invoice
{
    [Id(0)] public Payment Status { get; set; }

    [Id(1)] public int Count { get; set; }

    [Id(2)] public FileShare? Rights { get; set; }

    [Id(3)] public List<Payment> Steps { get; set; } = [];

    [Id(4)] public Dictionary<string, Payment[]> Parts { get; set; } = [];

    [Id(5)] public object? Extra { get; set; }
}

public interface IInvoiceGrain : IGrainWithIntegerKey
{
    Task SetAsync(Payment status);
}

public sealed class InvoiceGrain : Grain<Invoice>, IInvoiceGrain
{
    public Task SetAsync(Payment status)
    {
        State = new()
        {
            Status = status, Count = 2, Rights = FileShare.Read | FileShare.Delete, Steps = [status], Parts = { ["Key"] = [status] },
            Extra = new Invoice { Status = status, Extra = status },
        };
        return WriteStateAsync();
    }
}
