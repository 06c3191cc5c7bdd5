#!/usr/bin/env bash
# testing.sh PACKAGES [ROUNDS]   Builds the sources of Tests/Testing.Tests outside of the checkout, with only the package Quorleans.Testing.
# Each round runs every kind of failure on both of Orleans' test clusters, and the careless grain. Round 1 also runs the other tests.
# With 0 rounds, the sources are only built.
set -euo pipefail
rounds=${2:-1}
[[ -d ${1:-} && $rounds =~ ^(0|[1-9][0-9]*)$ ]] || { echo "Usage: testing.sh PACKAGES [ROUNDS]" >&2; exit 2; }
packages=$(cd "$1" && pwd) root=$(cd "$(dirname "$0")/../.." && pwd)
package=$(ls "$packages"/Quorleans.Testing.*.nupkg | sort -V | tail -n 1)
version=$(basename "$package" .nupkg | cut -d . -f 3-)
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"

# Our packages stay out of the user's home. Other packages come from the machine's cache.
cache=$(dotnet nuget locals global-packages --list | sed 's/^global-packages: //')
[ ! -e "$cache/quorleans" ] || cache= # It would hide PACKAGES.
mkdir Failures && cp "$root"/Tests/Testing.Tests/*.cs "$root"/Tests/Shared/Launch/SlowAttribute.cs Failures
cat > Failures/Failures.csproj <<PROJECT
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <TargetFramework>net11.0</TargetFramework>
    <OutputType>Exe</OutputType>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
    <NoWarn>xUnit1051</NoWarn>
    <NuGetAudit>false</NuGetAudit>
    <RestorePackagesPath>../cache</RestorePackagesPath>
    <RestoreAdditionalProjectSources>$packages</RestoreAdditionalProjectSources>
    <RestoreAdditionalProjectFallbackFolders>$cache</RestoreAdditionalProjectFallbackFolders>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="Quorleans.Testing" Version="$version" />
    $(grep '"xunit.v3"' "$root/Directory.Packages.props" | sed s/PackageVersion/PackageReference/)
    <Using Include="Xunit" />
    <Using Include="Quorleans.Tests.Shared.SlowAttribute" Alias="SlowAttribute" />
  </ItemGroup>
</Project>
PROJECT
dotnet build Failures -o out -v q -clp:NoSummary -warnaserror

selection=()
for ((round = 1; round <= rounds; round++)); do
  start=$SECONDS
  TMPDIR=$folder timeout 900 dotnet out/Failures.dll -noLogo -noColor "${selection[@]}" > output 2>&1 ||
    { cat output; echo "Round $round has failed."; exit 1; }
  total=$(grep -o 'Total: [1-9][0-9]*' output) || { cat output; echo "Round $round has run no test."; exit 1; }
  echo "Round $round of $rounds: ${total#* } tests have passed in $((SECONDS - start)) s."
  selection=(-class '*FailureTests')
done
