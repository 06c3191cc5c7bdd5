#!/usr/bin/env bash
# releases.sh PACKAGES [COMMIT...]   Runs the samples and tests of earlier releases, by default the last two, on the packages in PACKAGES.
# Every test must compile and pass unchanged, unless releases.txt lists it. SUITES="Web Clerk" selects projects.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
packages=$(cd "$1" && pwd)
version=$(sed -n 's#.*<VersionPrefix>\(.*\)</.*#\1#p' "$root/Directory.Build.props")
commits=${*:2}
: "${commits:=$(sed -nE "/^\| ${version%.*} /d; s/^\| [0-9.]+ \| ([0-9a-f]+) \| [0-9]+ \|$/\1/p" "$root/docs/upgrading.md" | tail -2)}"
: "${commits:?docs/upgrading.md lists no release.}" "${SUITES:=Web Clerk MapReduce Providers Hosting}"
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
# Our packages must not stay in the machine's cache. The others are taken from it.
cache=$(dotnet nuget locals global-packages --list | sed 's/^global-packages: //')

# Removes the files and tests that releases.txt lists for the release in the current folder. A filter would still have to compile them.
omit() {
  local release file method text
  release=$(sed -n 's#.*<VersionPrefix>\([0-9]*\.[0-9]*\).*#\1#p' Directory.Build.props)
  awk -v release=",$release," 'index("," $1 ",", release)' "$root/Tests/Packages/releases.txt" | while read -r _ file method text; do
    [ -n "$method" ] || { rm "Tests/$file"; continue; }
    if [ "$method" = row ]; then
      TEXT=$text perl -0pi -e 's/^    \[InlineData.*\Q$ENV{TEXT}\E.*\n//m or die "No row with $ENV{TEXT}"' "Tests/$file"
      continue
    fi
    METHOD=$method perl -0pi -e 's/^    \[(?:.+\n)+?    public .* $ENV{METHOD}\((?s:.*?)^(?=\n    \S|\})//m or die "No $ENV{METHOD}"' \
      "Tests/$file"
  done
}

# Takes the steps of docs/upgrading.md in the projects. Aspire's build fetches its CLI with `dnx`, which lies beside `dotnet`.
retarget() {
  local aspire
  aspire=$(sed -n 's#.*<AspireVersion>\(.*\)</.*#\1#p' "$root/Directory.Packages.props")
  sed -i 's#>net10\.0<#>net11.0<#' Directory.Build.props
  sed -i "s#<AspireVersion>[^<]*#<AspireVersion>$aspire#" Directory.Packages.props
  sed -i -E "/AspireUseCliBundle/d; /Aspire.AppHost.Sdk/ s#Version=\"[^\"]*#Version=\"$aspire#" Samples/*/*.csproj
  PATH=$PATH:$(dirname "$(readlink -f "$(command -v dotnet)")")
}

# Replaces the references to the product's projects with packages. The tests keep their assemblies' names, since fixtures use internals.
prepare() {
  "$root/.ci/extract" "$1" .
  retarget
  omit
  sed -i -E '/<ProjectReference Include="\.\.\/\.\.\// {
    /\/Samples\//b
    /\/Client\/.*"StartedProgram"/ { /ReferenceOutputAssembly/! i <Reference Include="'"$cli"'" />
    }
    s#<.*/Client/.*"StartedProgram".*#<StartedProgram Include="'"$folder"'/tools/Quorleans.Client.dll" />#; t
    s#<.*/Aspire/.*#<Product Include="Quorleans.Aspire.Hosting" />#; t
    s#<.*/MapReduce/Interfaces/.*#<Product Include="Quorleans.MapReduce" />#; t
    s#<.*/Testing/.*#<Product Include="Quorleans.Testing" />#; t
    s#<.*/Raft/.*#<Product Include="Quorleans.Raft" />#; t
    s#<.*#<Product Include="Quorleans" />#
  }' {Samples,Tests}/*/*.csproj
  cat > Directory.Build.targets <<PROJECT
<Project>
  <PropertyGroup>
    <NuGetAudit>false</NuGetAudit>
    <RestorePackagesPath>$folder/cache</RestorePackagesPath>
    <RestoreAdditionalProjectSources>$packages</RestoreAdditionalProjectSources>
    <RestoreAdditionalProjectFallbackFolders>$cache</RestoreAdditionalProjectFallbackFolders>
  </PropertyGroup>
  <ItemGroup><PackageReference Include="@(Product->Distinct())" VersionOverride="$version" /></ItemGroup>
</Project>
PROJECT
  { echo '<Solution>'; printf '<Project Path="%s" />\n' Samples/*/*.csproj; echo '</Solution>'; } > Samples.slnx
}

# The tests run the Shop and the MapReduce samples. Each run of the Raft sample adds one to its counter.
samples() {
  dotnet build Samples.slnx -v quiet || return
  for count in 1 2; do timeout 60 dotnet run --no-build --project Samples/Raft | grep -w $count || return; done
}

dotnet tool install quorleans --version "$version" --source "$packages" --tool-path "$folder/tools" > /dev/null
ln -s quorleans "$folder/tools/Quorleans.Client"
# From 0.10 on, tests also link the CLI, and run its commands in their own process.
cli=$(find "$folder/tools/.store" -name Quorleans.Client.dll -print -quit)
failed=
for commit in $commits; do
  cd "$(mktemp -d -p "$folder")"
  prepare "$commit"
  samples || failed+=" $commit:Samples"
  # From 0.10 on, most cluster tests are in the slow tier. Before that, it had only the long ones with real processes.
  [ -e Tests/Shared/Launch/SlowAttribute.cs ] && tier=slow || tier=
  for suite in $SUITES; do QUORLEANS_THOROUGH=$tier dotnet test --project "Tests/$suite.Tests" || failed+=" $commit:$suite"; done
done
[ -z "$failed" ] || { echo "These fail on $version:$failed" >&2; exit 1; }
echo "The samples and tests of" $commits "pass on $version."
