namespace Quorleans.Manual.Tests;

/// <summary>The code that examples take for granted. An example's own variables and types hide those of the same name here.</summary>
internal static class Preludes
{
    /// <summary>The implicit usings of a console project with the package. A complete program gets nothing else.</summary>
    public const string ConsoleProject = """
        global using System;
        global using System.Collections.Generic;
        global using System.IO;
        global using System.Linq;
        global using System.Threading;
        global using System.Threading.Tasks;
        global using Orleans;
        global using Orleans.Hosting;
        global using Orleans.Runtime;

        """;

    /// <summary>The further implicit usings of a web project.</summary>
    public const string WebProject = """
        global using Microsoft.AspNetCore.Builder;
        global using Microsoft.AspNetCore.Http;
        global using Microsoft.Extensions.Configuration;
        global using Microsoft.Extensions.DependencyInjection;
        global using Microsoft.Extensions.Hosting;
        global using Microsoft.Extensions.Logging;

        """;

    /// <summary>The prelude of an example that is a part of a program.</summary>
    public static string OfFragment(string page) => ConsoleProject + WebProject + $$"""
        global using System.Net.Http;
        global using System.Text;
        global using Microsoft.AspNetCore.Mvc.Testing;
        global using Orleans.TestingHost;
        global using Quorleans;
        global using Quorleans.Clerk;
        global using Quorleans.Hosting;
        global using Quorleans.Providers;
        global using Quorleans.Testing;
        global using Xunit;
        global using static Given;
        {{(page.Contains("aspire", StringComparison.OrdinalIgnoreCase) ? "global using Aspire.Hosting;" : "")}}
        {{(page.Contains("mapreduce", StringComparison.OrdinalIgnoreCase) ? "global using Quorleans.MapReduce;" : "")}}
        {{(page == "docs/raft.md" ? RaftUsings : "")}}

        public static class Given
        {
            public static WebApplicationBuilder builder = null!;
            public static WebApplication app = null!;
            public static ISiloBuilder silo = null!;
            public static IClerk clerk = null!;
            public static IGrainFactory grains = null!;
            public static GrainStates states = null!;
            public static CancellationToken stoppingToken;

            {{Members(page)}}
        }
        """;

    private const string RaftUsings = """
        global using System.Collections.Immutable;
        global using System.Text.Json;
        global using Quorleans.Raft;
        global using Quorleans.Raft.Node;
        global using Quorleans.Raft.Storage;
        """;

    private static string Members(string page) => page switch
    {
        "README.md" => """
            public record Cart(Dictionary<string, int> Items);
            public interface ICartGrain : IGrainWithStringKey { Task<Cart> Add(string product); }
            """,
        "docs/outbox.md" or "docs/analyzer.md" => """
            public class Money
            {
                public decimal Total { get; set; }
                public List<decimal> Payments { get; set; } = [];
                public DateTimeOffset NextFee { get; set; }
            }
            public static Orleans.Streams.IAsyncStream<DateTimeOffset> fees = null!;
            public record Profile(string Name, System.Collections.Immutable.ImmutableList<string> Tags);
            public static IAtomicState<Money> account = null!;
            public static IAtomicState<Profile> profile = null!;
            public static IPersistentState<Money> stored = null!;
            public static Orleans.Streams.IAsyncStream<decimal> payments = null!;
            public static Orleans.Streams.Core.IStreamSubscriptionHandleFactory handles = null!;
            """,
        "docs/testing.md" => """
            public record Cart(Dictionary<string, int> Items);
            public interface ICartGrain : IGrainWithStringKey { Task<Cart> Add(string product); }
            public static InProcessTestCluster cluster = null!;
            public static TestStore store = null!;
            """,
        "docs/classes.md" => "public class Program;",
        "docs/grain-state.md" => "public class CartGrain : Grain; public record CartState(Dictionary<string, int> Items);",
        "docs/migrating.md" => "public class Cart; public static StackExchange.Redis.ConfigurationOptions redis = null!;",
        "docs/indexes.md" => """
            public record OrderState(string Customer, decimal Total);
            public record Account(string Mail);
            public interface IOrderGrain : IGrainWithGuidKey { Task Cancel(); }
            public static GrainIndex<OrderState, string> byCustomer = null!;
            public static GrainIndex<OrderState, decimal> byTotal = null!;
            """,
        "docs/lists.md" => """
            public enum Status { Open, Shipped }
            public record Order(string Tenant, Status Status, DateTime Created, string Note);
            public static GrainIndex<Order, (string, Status, DateTime)> recent = null!;
            """,
        "docs/raft.md" => """
            public static RaftNode node = null!;
            public static IRaftTransport transport = null!;
            public static ILogger logger = null!;
            public static Guid cluster, diskOfN4;
            public static IStateMachine CreateStateMachine(GroupId group) => null!;
            """,
        "docs/recipes.md" => """
            public static Task WriteReportAsync(long token, CancellationToken lost) =>
                token > 0 && !lost.IsCancellationRequested ? Task.CompletedTask : throw new InvalidOperationException("Not the holder.");
            public static Task ScheduleAsync(long token, CancellationToken lost) => WriteReportAsync(token, lost);
            public static Task SendAsync(string address, CancellationToken lost) => WriteReportAsync(address.Length, lost);
            """,
        "docs/mapreduce.md" or "Packages/MapReduce/README.md" => """
            public static IJobs jobs = null!;
            public class WordCount : IMapReduceApplication { public IReadOnlyList<JobDefinition> Define(JobArguments arguments) => []; }
            """,
        _ => "",
    };
}
