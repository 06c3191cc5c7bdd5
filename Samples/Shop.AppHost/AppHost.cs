using Aspire.Hosting.Orleans;
using Microsoft.Extensions.Configuration;

IDistributedApplicationBuilder builder = DistributedApplication.CreateBuilder(args);

// The replicas keep the carts in .quorleans/shop, beside this file.
OrleansService orleans = builder.AddOrleans("shop").WithQuorleans();
builder.AddDotnetProject("web", "../Shop")
    .WithHttpEndpoint()
    .WithReference(orleans)
    .WithReplicas(builder.Configuration.GetValue("Replicas", 3));

await builder.Build().RunAsync();
