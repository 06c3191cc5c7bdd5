#!/usr/bin/env bash
# readme.sh PACKAGES   Follows README's first screen in an empty folder, with PACKAGES (made by `dotnet pack -c Release -o PACKAGES`) as package source, and checks its result:
# the counter goes on after kill -9, and the installed console works on the application. Then three copies of the program form a cluster with a secret and count without a pause, while each in turn is
# killed and started again: no increment is lost or doubled.
set -euo pipefail
packages=$(cd "$1" && pwd)
root=$(cd "$(dirname "$0")/../.." && pwd)
folder=$(mktemp -d)
# These ports avoid the defaults, which a cluster on this machine may use, and those of the test projects, which start at 20000.
port=$((12000 + RANDOM % 7000))
pids=()
end() {
  for pid in "${pids[@]}"; do kill -9 "$pid" 2>/dev/null || true; done
  rm -rf "$folder"
}
trap end EXIT
# Otherwise NuGet would take packages of the same version from an earlier run.
export NUGET_PACKAGES=$folder/cache DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1

mkdir "$folder/Counter" && cd "$folder/Counter"
dotnet new console >/dev/null
dotnet new nugetconfig >/dev/null
dotnet nuget add source "$packages" --configfile nuget.config >/dev/null
dotnet add package Quorleans >/dev/null
# README's first block of C# is the whole program.
awk '/^```csharp$/ { on = 1; next } /^```$/ { if (on) exit } on' "$root/README.md" > Program.cs
dotnet build -v q -clp:NoSummary
dotnet tool install quorleans --tool-path "$folder/tools" --configfile nuget.config >/dev/null

program=$(find bin/Debug -name Counter -o -name Counter.exe | head -1)
console() { "$folder/tools/quorleans" --gateway "localhost:$((port + 1))" "$@"; }
for expected in 1 2 3; do
  # The background job may empty the file later than the first grep reads the line of the last run.
  : > output
  "$program" --Orleans:Endpoints:SiloPort=$port --Orleans:Endpoints:GatewayPort=$((port + 1)) > output & pid=$! pids=($!)
  for _ in $(seq 1200); do grep -q '^The counter is' output && break; kill -0 "$pid" 2>/dev/null || break; sleep 0.1; done
  grep -qx "The counter is $expected." output || { echo "The counter should be $expected."; cat output; exit 1; }
  [ "$expected" = 1 ] || [ "$(console --timeout 60 get runs)" = $((expected - 1)) ] || { echo "The console does not read its last write."; exit 1; }
  console --timeout 60 put runs "$expected"
  kill -9 "$pid"
  wait "$pid" 2>/dev/null || true
done
echo "README's first screen works."
# docs/start.md replaces one line before it publishes the program.
cp Program.cs readme.txt
LINE=$(grep '^builder.UseOrleans' "$root/docs/start.md") awk '/^builder.UseOrleans/ { $0 = ENVIRON["LINE"] } 1' readme.txt > Program.cs
dotnet publish -c Release -o "$folder/published" -v q
"$root/Tests/Packages/start.sh" "$(dirname "$program")" "$folder/published" "$folder/tools/quorleans"

# The same program, but it goes on counting, and writes "added N" for each increment that was acknowledged.
# While the file "calm" exists it counts slowly, and leaves the processors to a copy or a console that starts.
loop='ICounter load = host.Services.GetRequiredService<IGrainFactory>().GetGrain<ICounter>("load");
while (true)
{
    if (File.Exists("calm")) await Task.Delay(100);
    try { Console.WriteLine($"added {await load.AddAsync()}"); }
    catch (Exception e) { Console.WriteLine($"unknown: {e.Message}"); await Task.Delay(100); }
}'
LINE=$loop awk '/^await host.WaitForShutdownAsync/ { $0 = ENVIRON["LINE"] } 1' readme.txt > Program.cs
dotnet build -v q -clp:NoSummary
rm -r quorleans
secret=$(console secret new)
nodes=()
for i in 0 1 2; do nodes+=("--Orleans:Quorleans:Nodes:$i=127.0.0.1:$((port + 10 + i))"); done
start() {
  Orleans__Quorleans__Secret=$secret "$program" "${nodes[@]}" --Orleans:Quorleans:Node="n$1" --Orleans:Endpoints:AdvertisedIPAddress=127.0.0.1 --Orleans:Endpoints:SiloPort=$((port + 20 + $1)) --Orleans:Endpoints:GatewayPort=$((port + $1)) >> "output$1" 2>&1 &
  pids[$1]=$!
}
count() { cat output[123] | grep -c '^added' || true; }
# Waits until copy $1 has counted $2 times more.
wait_for() {
  local goal=$(($(grep -c '^added' "output$1" || true) + $2))
  for _ in $(seq 1200); do [ "$(grep -c '^added' "output$1" || true)" -lt $goal ] || return 0; sleep 0.1; done
  echo "Copy $1 does not count."; tail "output$1"; exit 1
}
pids=()
# The thorough run keeps the full load.
calm() { [ "${QUORLEANS_THOROUGH:-slow}" != slow ] || touch calm; }
calm
for i in 1 2 3; do : > "output$i"; start $i; done
for i in 1 2 3; do wait_for $i 1; done
for i in 1 2 3; do
  rm -f calm
  for copy in 1 2 3; do wait_for $copy 100; done
  kill -9 "${pids[$i]}"
  wait "${pids[$i]}" 2>/dev/null || true
  wait_for $((i % 3 + 1)) 100
  calm
  start $i
  wait_for $i 1
done
wait_for 3 100
if console backup refused.qbackup 2> refusal || ! grep 'uses TLS' refusal; then
  echo "A backup without the secret should fail, and say why."; cat refusal; exit 1
fi
export QUORLEANS_SECRET=$secret
console --timeout 60 backup saved.qbackup
! grep -F -- "$secret" output[123] saved.qbackup || { echo "The secret is in a log or in the backup."; exit 1; }
console --timeout 60 put cluster works
[ "$(console --timeout 60 get cluster)" = works ] || { echo "The console does not read its write to the cluster."; exit 1; }
console --timeout 60 status
for pid in "${pids[@]}"; do kill -9 "$pid"; wait "$pid" 2>/dev/null || true; done

# Each call returns the counter after its increment. Two equal numbers show a lost increment. A number that no call returned belongs to a call whose answer was lost.
added=$(count) unknown=$(($(cat output[123] | grep -c '^unknown' || true) + 6))
different=$(cat output[123] | grep '^added' | sort -u | wc -l)
last=$(cat output[123] | awk '/^added/ && $2 > last { last = $2 } END { print last }')
echo "$added increments were acknowledged, the counter was $last, and at most $unknown calls had no answer."
[ "$added" = "$different" ] || { echo "$((added - different)) increments were lost."; exit 1; }
[ $((last - added)) -le "$unknown" ] || { echo "$((last - added - unknown)) increments were doubled."; exit 1; }
echo "Three copies lose and double nothing while each is killed in turn."
