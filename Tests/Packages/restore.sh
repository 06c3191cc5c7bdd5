#!/usr/bin/env bash
# restore.sh PACKAGES   Checks how projects restore the packages in PACKAGES (made by `dotnet pack -c Release -o PACKAGES`).
set -euo pipefail
packages=$(cd "$1" && pwd)
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
# Our packages must not stay in the machine's cache. The others are taken from it.
cache=$(dotnet nuget locals global-packages --list | sed 's/^global-packages: //')

# restore FRAMEWORK PACKAGE@VERSION...
restore() {
  local framework=$1 package references=
  shift
  for package in "$@"; do references+="<PackageReference Include=\"${package%@*}\" Version=\"${package#*@}\" />"; done
  cat > "$folder/App.csproj" <<PROJECT
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <TargetFramework>$framework</TargetFramework>
    <DisableImplicitFrameworkReferences>true</DisableImplicitFrameworkReferences>
    <DisableTransitiveFrameworkReferenceDownloads>true</DisableTransitiveFrameworkReferenceDownloads>
    <NuGetAudit>false</NuGetAudit>
    <RestorePackagesPath>cache</RestorePackagesPath>
    <RestoreAdditionalProjectSources>$packages</RestoreAdditionalProjectSources>
    <RestoreAdditionalProjectFallbackFolders>$cache</RestoreAdditionalProjectFallbackFolders>
  </PropertyGroup>
  <ItemGroup>$references</ItemGroup>
</Project>
PROJECT
  dotnet restore "$folder/App.csproj" > "$folder/log" 2>&1
}
fail() { echo "$1"; cat "$folder/log"; exit 1; }

for framework in net8.0 net9.0 net10.0; do
  ! restore $framework 'Quorleans@*' || fail "Quorleans installs for $framework."
  grep -q 'NU1202: Package Quorleans [0-9]' "$folder/log" || fail "Quorleans does not fail with NU1202 for $framework."
done
restore net11.0 'Quorleans@*' 'SharpCompress@0.51.*' || fail "An application that uses SharpCompress 0.51 cannot restore Quorleans."
echo "The packages restore for .NET 11 only, also beside SharpCompress 0.51."
