#!/usr/bin/env bash
# settings.sh PACKAGES   Builds and runs a web application whose project generates an OpenAPI document, and turns off JSON by reflection.
set -euo pipefail
packages=$(cd "$1" && pwd)
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cache=$(dotnet nuget locals global-packages --list | sed 's/^global-packages: //')
port=$((30200 + RANDOM % 700))
fail() { echo "$1"; cat log; exit 1; }

mkdir "$folder/app" && cd "$folder/app"
cat > App.csproj <<PROJECT
<Project Sdk="Microsoft.NET.Sdk.Web">
  <PropertyGroup>
    <TargetFramework>net11.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <JsonSerializerIsReflectionEnabledByDefault>false</JsonSerializerIsReflectionEnabledByDefault>
    <QuorleansRuntimeSettings>true</QuorleansRuntimeSettings>
    <NuGetAudit>false</NuGetAudit>
    <RestorePackagesPath>../cache</RestorePackagesPath>
    <RestoreAdditionalProjectSources>$packages</RestoreAdditionalProjectSources>
    <RestoreAdditionalProjectFallbackFolders>$cache</RestoreAdditionalProjectFallbackFolders>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="Quorleans" Version="*-*" />
    <PackageReference Include="Microsoft.AspNetCore.OpenApi" Version="11.0.1" />
    <PackageReference Include="Microsoft.Extensions.ApiDescription.Server" Version="11.0.1" />
  </ItemGroup>
</Project>
PROJECT
cat > appsettings.json <<SETTINGS
{ "Urls": "http://127.0.0.1:$port", "Orleans": {
  "Endpoints": { "AdvertisedIPAddress": "127.0.0.1", "SiloPort": $((port + 1)), "GatewayPort": $((port + 2)) },
  "Quorleans": { "DataDirectory": "$folder/data", "Nodes": ["127.0.0.1:$((port + 3))"], "Backup": { "Folder": "$folder/backups" } } } }
SETTINGS
cat > Program.cs <<'PROGRAM'
using Orleans.Streams;
using Orleans.Streams.Core;
using Quorleans.Providers;

GrainIndex<List<string>, string> byWord = new("word", "words", "words", words => words);
WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Services.AddOpenApi();
builder.UseOrleans(silo => silo.UseQuorleans().AddQuorleansStreams("events").AddQuorleansIndex(byWord));
WebApplication app = builder.Build();
app.MapQuorleans();
await app.StartAsync();
GrainStates states = app.Services.GetRequiredService<GrainStates>();
await states.WaitForIndexAsync(byWord);
await app.Services.GetRequiredKeyedService<IStreamProvider>("events").GetStream<string>("words", "all").OnNextAsync("tea");
while ((await states.FindAsync(byWord, "tea")).Items.Count == 0) await Task.Delay(100);
Console.WriteLine(await new HttpClient().GetStringAsync($"{app.Urls.Single()}/quorleans/status.json"));
await app.StopAsync();

[ImplicitStreamSubscription("words")]
public sealed class WordsGrain([PersistentState("words")] IPersistentState<List<string>> words)
    : Grain, IGrainWithStringKey, IStreamSubscriptionObserver
{
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handles) =>
        handles.Create<string>().ResumeWithInboxAsync(words, async word => words.State.Add(word));
}
PROGRAM
dotnet build -v q > log 2>&1 || fail "The application does not build."
grep -q 'TieredPGO": false' bin/Debug/net11.0/App.runtimeconfig.json || fail "QuorleansRuntimeSettings leaves TieredPGO on."
[ -s obj/App.json ] || fail "The build has generated no OpenAPI document."
[ ! -e ../data ] && [ ! -e ../backups ] && [ ! -e quorleans ] || fail "The build has used the application's store."
timeout 120 dotnet bin/Debug/net11.0/App.dll --environment Development > log 2>&1 && [ -d ../data ] ||
  fail "The application fails without JSON by reflection."
! grep -q '^fail:\|Reflection-based' log || fail "The application logs an error without JSON by reflection."
! grep -h 'id="Microsoft\.Orleans' ../cache/quorleans*/*/*.nuspec | grep -v ', 11\.0\.0)"' > log || fail "A package allows Orleans 11."
echo "A build leaves the store alone, and the application runs without JSON by reflection."
