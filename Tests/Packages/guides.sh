#!/usr/bin/env bash
# guides.sh PACKAGES   Runs the example of docs/outbox.md, the jobs of docs/mapreduce.md and the sample cluster of docs/cluster.md.
# PACKAGES is made by `dotnet pack -c Release -o PACKAGES`. The cluster needs the ports of Samples/cluster/cluster.json.
set -euo pipefail
packages=$(cd "$1" && pwd)
root=$(cd "$(dirname "$0")/../.." && pwd)
folder=$(mktemp -d)
export CLUSTER_CONFIG=$folder/cluster.json CLUSTER_RUN=$folder/run DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
cp "$root/Samples/cluster/cluster.json" "$CLUSTER_CONFIG"
trap '"$root/Samples/cluster/cluster.sh" stop >/dev/null || true; rm -rf "$folder"' EXIT
export PATH=$folder/home/.dotnet/tools:$PATH

# block PAGE TEXT prints the transcript that contains TEXT.
block() { awk -v text="$2" '/^```/ { if (index(lines, text)) { printf "%s", lines; exit } lines = ""; next } { lines = lines $0 "\n" }' "$root/docs/$1"; }
commands() { block "$@" | sed -n 's/^\$ //p'; }

(
  export NUGET_PACKAGES=$folder/cache
  mkdir "$folder/Till" && cd "$folder/Till"
  dotnet new console >/dev/null
  dotnet new nugetconfig >/dev/null
  dotnet nuget add source "$packages" --configfile nuget.config >/dev/null
  dotnet add package Quorleans >/dev/null
  block outbox.md 'class TillGrain' > Program.cs
  sed -i 's/^        state.Total +=/        paid.State.Total +=/' Program.cs
  [[ $(dotnet build -v q -clp:NoSummary -o program) == *'warning QRL001'* ]] || { echo "The package's analyzer is silent."; exit 1; }
  block outbox.md 'class TillGrain' > Program.cs
  dotnet build -v q -clp:NoSummary -warnaserror -o program
  port=$((30200 + RANDOM % 700))
  program/Till --Orleans:Endpoints:SiloPort=$port --Orleans:Endpoints:GatewayPort=$((port + 1)) > output & pid=$!
  trap 'kill -9 "$pid" 2>/dev/null || true' EXIT
  for _ in $(seq 1200); do grep -qs '^The till has' output && break; kill -0 "$pid" 2>/dev/null || break; sleep 0.1; done
  grep -qx 'The till has 20.' output || { echo "The till should have 20."; cat output; exit 1; }
)
echo "The example of the outbox works."

(
  # The tool and the template are installed into a home of their own.
  export DOTNET_CLI_HOME=$folder/home NUGET_PACKAGES=$folder/cache
  mkdir -p "$folder/home" "$folder/job" && cd "$folder/job"
  dotnet new nugetconfig >/dev/null
  dotnet nuget add source "$packages" --configfile nuget.config >/dev/null
  bash -ec "$(commands mapreduce.md 'dotnet new install' | sed "s#/tmp/packages#$packages#")" | tee output
  diff <(block mapreduce.md 'dotnet new install' | grep -v '^\$ ') <(tail -n 2 output)
  cd WordCounts
  for job in WordIndex Revenue; do block mapreduce.md "class $job" > $job.cs; done
  for script in map.py reduce.py; do block mapreduce.md "# $script" > $script; done
  dotnet build -v q -clp:NoSummary -warnaserror
  for example in dll:WordIndex dll:Revenue 'python3 map.py'; do
    diff <(block mapreduce.md "$example" | grep -v '^\$ ') <(bash -ec "$(commands mapreduce.md "$example")")
  done
)
echo "The MapReduce jobs work."

cd "$root"
bash -ec "$(commands cluster.md 'cluster.sh start' | sed "s#Samples/cluster/cluster.json#$CLUSTER_CONFIG#")" | tee "$folder/output"
grep -qx hello "$folder/output"
echo "The sample cluster works."
