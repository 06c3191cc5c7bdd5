#!/usr/bin/env bash
# run.sh PACKAGES PLATFORM [CHECK...]   Runs the product on another platform; see README.md beside this file.
set -euo pipefail
packages=$(cd "$1" && pwd) root=$(cd "$(dirname "$0")/../.." && pwd)
export TARGET=$2
shift 2
case $TARGET in
  windows) rid=win-x64 checks=(storage counter shop demo job cluster) ;;
  linux) checks=(storage counter shop demo job cluster) ;;
  arm64) rid=linux-arm64 checks=(counter) ;;
  unprivileged) checks=(counter) ;;
  *) echo "The platform must be windows, arm64, unprivileged or linux." >&2; exit 2 ;;
esac
[ $# = 0 ] || checks=("$@")
folder=$(mktemp -d) port=$((20000 + RANDOM % 5000)) pid= launch=$root/Tests/Platforms/launch.sh
export WINEPREFIX=$folder/wine WINEDEBUG=-all DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 RUNTIME=$folder/runtime
kill9() { [ -z "$pid" ] || { kill -9 "$pid" && wait "$pid"; } 2>/dev/null || true; pid=; }
trap 'kill9; [ ! -d "$WINEPREFIX" ] || wineserver -k || true; rm -rf "$folder"' EXIT
chmod 755 "$folder" && cd "$folder"
fail() { echo "$1"; tail -n 30 output; exit 1; }
# within SECONDS COMMAND... repeats a command while the program runs.
within() { local end=$((SECONDS + $1)); until "${@:2}"; do kill -0 "$pid" 2>/dev/null && ((SECONDS < end)) || return 1; sleep 0.2; done; }

if [ "${rid:-}" ]; then
  # A restore for a self-contained program fetches the platform's runtime.
  dotnet new web --no-restore -o packs >/dev/null
  dotnet restore packs -r "$rid" -p:SelfContained=true -v q
  pack() { ls -dv "$(dotnet nuget locals global-packages -l | cut -d' ' -f2-)/${1,,}.$rid"/10.* | tail -n 1; }
  for name in Microsoft.AspNetCore.App Microsoft.NETCore.App; do
    from=$(pack "$name.runtime") && to=$RUNTIME/shared/$name/${from##*/} && mkdir -p "$to"
    find "$from/runtimes/$rid" -type f -exec cp -t "$to" {} +
  done
  mkdir -p "$RUNTIME/host/fxr/${from##*/}" && cp "$to"/*hostfxr.* "$RUNTIME/host/fxr/${from##*/}"
  cp "$(pack Microsoft.NETCore.App.host)/runtimes/$rid/native"/apphost* "$RUNTIME"
else
  RUNTIME=$(dirname "$(readlink -f "$(command -v dotnet)")")
fi
[ "$TARGET" != windows ] || { mkdir "$WINEPREFIX" && wineserver -p && wine winecfg -v win10; } >/dev/null 2>&1

# Runs dotnet with the packages. NuGet's own cache may have earlier ones of the same version.
sdk() { NUGET_PACKAGES=$folder/cache DOTNET_CLI_HOME=$folder/home dotnet "$@" > output 2>&1 || fail "dotnet $1 has failed."; }
# Copies the Release build of a project of this repository.
copy() { dotnet build "$root/$1" -c Release -v q > output 2>&1 || fail "$1 does not build."; cp -r "$root/$1/bin/Release/net10.0" "$2"; }
mkdir home bin
sdk new nugetconfig
sdk nuget add source "$packages" --configfile nuget.config
sdk tool install quorleans --tool-path tools --configfile nuget.config
cli=$(find "$folder/tools" -name Quorleans.Client.dll)
sdk new console -o Counter
sdk add Counter package Quorleans
awk '/^```csharp$/ { on = 1; next } /^```$/ { if (on) exit } on' "$root/README.md" > Counter/Program.cs
sdk build Counter -c Release -o counter

storage() {
  copy Tests/Raft.Tests tests
  classes=$(basename -s .cs "$root"/Tests/Raft.Tests/Storage/*Tests.cs | sed 's/^/-class Quorleans.Raft.Tests./')
  "$launch" tests/Quorleans.Raft.Tests.dll $classes -noColor | tee output
  grep -q 'Total: [1-9]' output
}

counter() {
  for expected in 1 2; do
    : > output
    "$launch" counter/Counter.dll --Orleans:Endpoints:AdvertisedIPAddress=127.0.0.1 --Orleans:Endpoints:SiloPort=$port \
      --Orleans:Endpoints:GatewayPort=$((port + 1)) >> output 2>&1 & pid=$!
    within 600 grep -qx "The counter is $expected." output || fail "The counter should be $expected."
    kill9
  done
}

# States, an index and the outbox: an order that waits for the warehouse survives a kill.
shop() {
  copy Samples/Shop shop
  web() { curl -fs --noproxy '*' "http://127.0.0.1:$((port + 2))$1" "${@:2}"; }
  has() { [[ $(web "$1") == *"$2"* ]]; }
  for seconds in 3600 0; do
    "$launch" shop/Quorleans.Samples.Shop.dll --contentRoot "$folder/shop" --urls "http://127.0.0.1:$((port + 2))" \
      --Shop:PackingSeconds=$seconds --Orleans:Endpoints:AdvertisedIPAddress=127.0.0.1 --Orleans:Endpoints:SiloPort=$port \
      --Orleans:Endpoints:GatewayPort=$((port + 1)) > output 2>&1 & pid=$!
    within 300 has /readyz Healthy || fail "The shop does not start."
    if [ $seconds = 0 ]; then
      has /carts/bob Tea || fail "The cart is lost."
      within 120 has /shipments '"parcels":1' || fail "The order is not shipped."
      within 120 has /customers/ann/orders Tea || fail "The index lacks the order."
    else
      for step in bob/items/Tea ann/items/Tea ann/checkout; do web "/carts/$step" -X POST > /dev/null || fail "$step has failed."; done
    fi
    kill9
  done
}

demo() { "$launch" "$cli" demo; }

job() {
  sdk new install "$packages"/Quorleans.Templates.*.nupkg
  sdk new quorleans-job -o WordCounts
  sdk build WordCounts/WordCounts.csproj
  printf 'one two\ntwo\n' > notes.txt
  for app in wordcount WordCounts/bin/Debug/net10.0/WordCounts.dll; do
    diff <(printf 'one 1\ntwo 2\n') <("$launch" "$cli" mr run --local --app $app --input notes.txt --output-file -)
  done
}

# docs/start.md: three processes in one folder, then with a secret, a lost disk, a backup and a restore.
cluster() {
  ln -s "$launch" bin/dotnet
  printf '#!/usr/bin/env bash\nset -o pipefail\n"%s" "%s" "$@" | cat\n' "$launch" "$cli" > bin/quorleans && chmod +x bin/quorleans
  PATH=$folder/bin:$PATH "$root/Tests/Packages/start.sh" counter "$folder/bin/quorleans"
}

for check in "${checks[@]}"; do
  "$check"
  echo "$TARGET: $check passes."
done
