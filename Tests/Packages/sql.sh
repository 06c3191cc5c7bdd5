#!/usr/bin/env bash
# sql.sh PACKAGES   Follows docs/sql.md with the Shop. The command lines, their output and the code come from the page.
set -euo pipefail
packages=$(cd "$1" && pwd) root=$(cd "$(dirname "$0")/../.." && pwd) folder=$(mktemp -d)
page=$root/docs/sql.md port=$((30200 + RANDOM % 700)) pid=
stop() { [ -z "$pid" ] || { kill "$@" "$pid" && wait "$pid"; } 2>/dev/null || true; pid=; }
trap 'stop -9; rm -rf "$folder"' EXIT
cd "$folder"
fail() { echo "$1"; tail -n 20 "$folder"/output*; exit 1; }
until_ok() {
  local end=$((SECONDS + 120))
  until "$@" > output-last 2>&1; do ((SECONDS < end)) || fail "Not in time: $*"; sleep 0.5; done
}
block() { sed -n "/^\`\`\`$1/,/^\`\`\`\$/{p;/^\`\`\`\$/q}" "$page" | grep -v '^```'; }
line() { sed -n 's/^\$ //p' "$page" | grep -m 1 -e "$1" | sed "s#14:05#\"\$good\"#"; }
# follow TEXT [OPTION...] runs the page's command with that text, and compares its output with the page's.
follow() {
  eval "$(line "$1") ${*:2}" > output-printed &&
    awk -v text="$1" '/^(\$ |```)/ { found = index($0, text); next } found' "$page" | diff - output-printed
}
quorleans() { tool/quorleans --gateway "127.0.0.1:$((port + 2))" --timeout 60 "$@"; }
ask() { curl -fsS --max-time 60 -X "$1" "http://127.0.0.1:$port$2"; }
start() {
  dotnet bin/Shop.dll --urls "http://127.0.0.1:$port" --Shop:PackingSeconds=0 --Orleans:Endpoints:AdvertisedIPAddress=127.0.0.1 \
    --Orleans:Endpoints:SiloPort=$((port + 1)) --Orleans:Endpoints:GatewayPort=$((port + 2)) --Orleans:Quorleans:Port=$((port + 3)) \
    --Orleans:Quorleans:Archive="$folder/archive" "$@" >> output-shop 2>&1 &
  pid=$!
  until_ok ask GET /readyz
}

cache=$(dotnet nuget locals global-packages --list | sed 's/^global-packages: //')
version=$(basename "$packages"/Quorleans.Sql.Engine.*.nupkg .nupkg | cut -d . -f 4-)
dotnet tool install quorleans --tool-path tool --source "$packages" --version "$version" > output-tool
[ -z "$(find tool -name 'libduckdb*')" ] || fail "The plain CLI has DuckDB's library."
if PATH=$(dirname "$(command -v dotnet)") quorleans sql --schema 2> output-missing; then fail "SQL runs without its engine."; fi
install=$(grep -o "$(line 'tool install').*" output-missing) || fail "The CLI does not name the line that installs the engine."
${install/--global/--tool-path tool} --source "$packages" > output-tool
[ "$(find tool -iname 'libduckdb.*' -o -iname duckdb.dll | wc -l)" = 1 ] || fail "The engine should have one platform's library."

mkdir Shop && cp -r "$root"/Samples/Shop/{*.cs,Grains} Shop
cat > Shop/Shop.csproj <<PROJECT
<Project Sdk="Microsoft.NET.Sdk.Web">
  <PropertyGroup>
    <TargetFramework>net11.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
    <NuGetAudit>false</NuGetAudit>
    <RestorePackagesPath>../cache</RestorePackagesPath>
    <RestoreAdditionalProjectSources>$packages</RestoreAdditionalProjectSources>
    <RestoreAdditionalProjectFallbackFolders>$cache</RestoreAdditionalProjectFallbackFolders>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="Quorleans" Version="$version" />
    <PackageReference Include="Quorleans.Sql" Version="$version" />
    $(grep -E '"(Dapper|Parquet.Net)"' "$root/Directory.Packages.props" | sed s/PackageVersion/PackageReference/)
  </ItemGroup>
</Project>
PROJECT
cat > Shop/Reports.cs <<PROGRAM
$(block csharp | grep '^using')
static class Reports
{
    public static async Task<long> Tea(Quorleans.Providers.GrainStates states)
    {
        $(block csharp | grep -v '^using')
        return carts;
    }

    public static async Task<object> Customers() =>
        (await Parquet.Serialization.ParquetSerializer.DeserializeUntypedAsync(File.OpenRead("orders.parquet")))
        .Data.Select(row => (string)row["Customer"]).Order();
}
PROGRAM
sed -i 's#^await app.RunAsync#app.MapGet("/tea", Reports.Tea); app.MapGet("/parquet", Reports.Customers); &#' Shop/Program.cs
# The bad deployment empties a cart when a product is added.
sed -i 's/cart.ChangedAt = /if (configuration["Bad"] != null) cart.Items.Clear(); &/' Shop/Grains/CartGrain.cs
dotnet build Shop -v q -o bin > output-build || fail "The Shop does not build."
! grep -i duckdb cache/quorleans/*/*.nuspec || fail "The core package depends on DuckDB."

start
for step in ann/{items/tea,items/cake,checkout,items/tea,checkout} bob/{items/tea,checkout} ann/items/{tea,tea}; do
  ask POST "/carts/$step" > /dev/null
done
until_ok follow ' join '
eval "$(line --schema)" | tee output-schema | grep -E '^order +_key +UUID' || fail "The schema lacks the orders' key."
block sql > revenue.sql
follow revenue.sql || fail "The revenue differs."
follow vertical && follow --raw || fail "The vertical form or the raw CSV differs."
follow orders.parquet && [ "$(ask GET /parquet)" = '["ann","ann","bob"]' ] || fail "Parquet.Net does not read the orders."
[ "$(ask GET /tea)" = 1 ] || fail "The application should find one cart with tea."
echo "The revenue, a join, a Parquet file and the application's report are right."

good=latest
until_ok follow --at
good=$(sed -n 's/^Restore point[^:]*: //p' output-last)
stop
start --Bad=true
ask POST /carts/ann/items/cake > /dev/null
[ "$(ask GET /tea)" = 0 ] || fail "The bad deployment should empty the cart."
is_archived() { quorleans sql --archive archive 'select _key, Items from cart' | grep 'ann  *{}'; }
until_ok is_archived
stop -9
follow --at --archive archive || fail "The earlier carts differ."
echo "The archive shows the carts before a bad deployment, without a cluster."
