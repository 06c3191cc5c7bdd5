#!/usr/bin/env bash
# run.sh PACKAGES PLATFORM [CHECK...]   Runs the product on another platform; see README.md beside this file.
set -euo pipefail
packages=$(cd "$1" && pwd) root=$(cd "$(dirname "$0")/../.." && pwd)
export TARGET=$2
shift 2
case $TARGET in
  windows) rid=win-x64 checks=(counter shop demo job cluster storage) ;;
  linux) checks=(counter shop demo job cluster storage) ;;
  arm64) rid=linux-arm64 checks=(counter) ;;
  unprivileged) checks=(counter) ;;
  *) echo "The platform must be windows, arm64, unprivileged or linux." >&2; exit 2 ;;
esac
[ $# = 0 ] || checks=("$@")
folder=$(mktemp -d) port=$((20000 + RANDOM % 5000)) pids=() launch=$root/Tests/Platforms/launch.sh
export WINEPREFIX=$folder/wine WINEDEBUG=-all DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 RUNTIME=$folder/runtime
# kill9 [ID] kills one program, or all.
kill9() { for pid in ${1:-${pids[@]}}; do { kill -9 "$pid" && wait "$pid"; } 2>/dev/null || true; done; [ $# = 1 ] || pids=(); }
trap 'kill9; [ ! -d "$WINEPREFIX" ] || wineserver -k || true; rm -rf "$folder"' EXIT
chmod 755 "$folder" && cd "$folder"
fail() { echo "$1"; tail -n 30 output; exit 1; }
# within SECONDS COMMAND... repeats a command while the newest program runs.
within() {
  local end=$((SECONDS + $1))
  until "${@:2}"; do kill -0 "${pids[-1]}" 2>/dev/null && ((SECONDS < end)) || return 1; sleep 0.2; done
}

if [ "${rid:-}" ]; then
  # A restore for a self-contained program fetches the platform's runtime.
  dotnet new web --no-restore -o packs >/dev/null
  dotnet restore packs -r "$rid" -p:SelfContained=true -v q
  pack() { ls -dv "$(dotnet nuget locals global-packages -l | cut -d' ' -f2-)/${1,,}.$rid"/11.* | tail -n 1; }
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
copy() { dotnet build "$root/$1" -c Release -v q > output 2>&1 || fail "$1 does not build."; cp -r "$root/$1/bin/Release/net11.0" "$2"; }
mkdir home
sdk new nugetconfig
sdk nuget add source "$packages" --configfile nuget.config
sdk tool install quorleans --tool-path tools --configfile nuget.config
cli=$(find "$folder/tools" -name Quorleans.Client.dll)
sdk new console -o Counter
sdk add Counter package Quorleans
cp "$root/Tests/Platforms/Counter.cs" Counter/Program.cs
sdk build Counter -c Release -o counter

storage() {
  copy Tests/Raft.Tests tests
  # Wine 8 crashes the runtime when exceptions pass its native code for reflection, as those of skipped tests do.
  sed -i 's/"configProperties": {/& "Switch.System.Reflection.ForceEmitInvoke": true,/' tests/Quorleans.Raft.Tests.runtimeconfig.json
  classes=$(sed -nE 's/^public sealed (partial )?class (\w+Tests).*/-class Quorleans.Raft.Tests.\2/p' "$root"/Tests/Raft.Tests/Storage/*.cs)
  timeout -s KILL 300 "$launch" tests/Quorleans.Raft.Tests.dll $classes -parallelMode none -noColor | tee output
  grep -q 'Total: [1-9]' output
}

# count PROCESS EXPECTED starts Counter.cs in the current folder.
count() {
  : > output$1 && ln -sf output$1 output
  "$launch" "$folder/counter/Counter.dll" --Orleans:Endpoints:AdvertisedIPAddress=127.0.0.1 --Orleans:Endpoints:SiloPort=$((port + $1)) \
    --Orleans:Endpoints:GatewayPort=$((port + 10 + $1)) --Orleans:Quorleans:Port=$((port + 20)) >> output$1 2>&1 & pids+=($!)
  within 600 grep -qx "The counter is $2." output || fail "The counter should be $2."
}

counter() { for expected in 1 2; do count 1 $expected; kill9; done; }

# States, an index and the outbox: an order that waits for the warehouse survives a kill.
shop() {
  copy Samples/Shop shop
  web() { curl -fs --noproxy '*' "http://127.0.0.1:$((port + 2))$1" "${@:2}"; }
  has() { [[ $(web "$1") == *"$2"* ]]; }
  for seconds in 3600 0; do
    "$launch" shop/Quorleans.Samples.Shop.dll --contentRoot "$folder/shop" --urls "http://127.0.0.1:$((port + 2))" \
      --Shop:PackingSeconds=$seconds --Orleans:Endpoints:AdvertisedIPAddress=127.0.0.1 --Orleans:Endpoints:SiloPort=$port \
      --Orleans:Endpoints:GatewayPort=$((port + 1)) > output 2>&1 & pids+=($!)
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
  for app in wordcount WordCounts/bin/Debug/net11.0/WordCounts.dll; do
    diff <(printf 'one 1\ntwo 2\n') <("$launch" "$cli" mr run --local --app $app --input notes.txt --output-file -)
  done
}

# Three processes in one folder survive the loss of the first. A backup then brings their counter into an empty store.
cluster() {
  console() { "$launch" "$cli" --gateway "127.0.0.1:$((port + 10 + $1))" --timeout 60 "${@:2}" > answer 2>&1; }
  mkdir three restored && cd three
  for i in 1 2 3; do count $i $i; done
  within 180 console 1 doctor --may-stop n1 || fail "$(cat answer)"
  kill9 "${pids[0]}"
  console 2 backup ../saved.qbackup || fail "$(cat answer)"
  kill9
  cd ../restored
  count 1 1
  console 1 restore ../saved.qbackup --overwrite || fail "$(cat answer)"
  kill9
  count 1 4
  kill9
  cd ..
}

for check in "${checks[@]}"; do
  "$check"
  echo "$TARGET: $check passes."
done
