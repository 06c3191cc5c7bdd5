#!/usr/bin/env bash
# readme.sh PACKAGES   Follows the README's first screen in an empty folder, and then docs/start.md with start.sh.
# PACKAGES is made by `dotnet pack -c Release -o PACKAGES`. The command lines and their output come from the pages.
set -euo pipefail
packages=$(cd "$1" && pwd) root=$(cd "$(dirname "$0")/../.." && pwd)
folder=$(mktemp -d) backups= page=$root/README.md
# These ports avoid the defaults, and the ranges that embedded clusters and tests claim: 12000 to 29999, and from 31000.
port=$((30200 + RANDOM % 700))
pids=()
# Each job is a process group, because `dotnet run` starts the application as its child.
job() { set -m; "${@:2}" < /dev/null & pids[$1]=$!; set +m; }
stop() { local i; for i; do { kill -9 -- "-${pids[$i]}"; wait "${pids[$i]}"; } 2>/dev/null || true; unset "pids[$i]"; done; }
trap 'stop "${!pids[@]}"; rm -rf "$folder" "$backups"' EXIT
fail() { for log in "$folder"/output*; do echo "==> $log"; grep -v '^ *at ' "$log" | tail -n 20 || true; done; echo "$1"; exit 1; }
# within SECONDS COMMAND... waits for a condition.
within() {
  local end=$((SECONDS + $1))
  until "${@:2}" > "$folder/output" 2>&1; do ((SECONDS < end)) || fail "Not in time: ${*:2}"; sleep 0.5; done
}

# Prints the page with this run's addresses and folders.
text() {
  sed "s#THE-SECRET#${secret:-}#; s#--gateway shop-1:30000 ##; s#/mnt/backup#$backups#
    $(for i in 1 2 3; do echo "s/:508$((i - 1))/:$((port + 30 + i))/; s/shop-$i/127.0.0.1:$((port + 20 + i))/"; done)" "$page"
}
# step PATTERN [N] prints the page's Nth matching command, and its output.
step() {
  text | awk -v pattern="$1" -v n="${2:-1}" '
    /^([a-z]*\$ |```)/ { sub(/ +# .*/, ""); on = sub(/^[a-z]*\$ /, "") && $0 ~ pattern && ++seen == n }
    on
    END { if (seen < n) print "fail \"The page lacks: " pattern "\"" }'
}
line() { step "$@" | sed -n 1p; }
# Runs a step, and compares its output if the page shows one.
follow() {
  local shown=$(step "$@" | sed 1d)
  eval "$(line "$@")" > "$folder/output" || fail "This line fails: $(line "$@")"
  [ -z "$shown" ] || [ "$(< "$folder/output")" = "$shown" ] || fail "$(line "$@") should print $shown"
}
curl() { command curl -fsS --noproxy '*' --max-time 120 "$@"; }
web() { curl "localhost:$((port + 30 + $1))$2" "${@:3}"; }
quorleans() { "$DOTNET_CLI_HOME/.dotnet/tools/quorleans" --gateway "127.0.0.1:$((port + 10 + ${via:-1}))" --timeout 60 "$@"; }
# launch PROCESS [SETTING...] COMMAND...
launch() {
  job "$1" env Orleans__Endpoints__SiloPort=$((port + $1)) Orleans__Endpoints__GatewayPort=$((port + 10 + $1)) "${@:2}" \
    >> "$folder/output$1" 2>&1
}
is_ready_or_dead() { web "$1" /readyz || ! kill -0 "${pids[$1]}"; }
ready() { local i; for i; do within 180 is_ready_or_dead "$i"; kill -0 "${pids[$i]}" || fail "Process $i has ended."; done; }
run() { launch "$1" Orleans__Quorleans__Port=$((port + 20 + $1)) "${@:2}"; }
# `dotnet run` ends after the application, whose folder is then free.
crash() { eval "$(page=$root/README.md line '^kill' | sed "s/:$((port + 31))/:$((port + 30 + $1))/")"; wait "${pids[$1]}" || true; }

# Our packages, their source, the tools and the template stay out of the user's home. Other packages come from the machine's cache.
NUGET_FALLBACK_PACKAGES=$(dotnet nuget locals global-packages --list | sed 's/^global-packages: //')
[ ! -e "$NUGET_FALLBACK_PACKAGES/quorleans" ] || NUGET_FALLBACK_PACKAGES= # It would hide PACKAGES.
export NUGET_FALLBACK_PACKAGES NUGET_PACKAGES=$folder/cache DOTNET_CLI_HOME=$folder/home NuGetAudit=false
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 DOTNET_GENERATE_ASPNET_CERTIFICATE=false DOTNET_ADD_GLOBAL_TOOLS_TO_PATH=false
mkdir "$folder"/{home,repository} && ln -s "$packages" "$folder/packages" && cd "$folder/repository"

for command in 'add source' 'new install' 'new quorleans-app'; do follow "$command"; done
for n in 1 2; do page=$root/docs/start.md follow 'tool install' $n; done
[ -s .gitignore ] || fail "The application has no .gitignore."
! sed -n '/^public sealed class CartGrain/,/^}/p' "$page" | grep -vxFf Cart.cs || fail "The README's grain differs from the template's."
sed -i "s/:5080/:$((port + 31))/" Properties/launchSettings.json
# The build stays outside of the job: it has no deadline, and its compiler server may serve other builds.
dotnet build -v q -clp:NoSummary -warnaserror
grep -q 'id="Quorleans.Client" version="\[' "$NUGET_PACKAGES"/quorleans/*/quorleans.nuspec || fail "The packages allow unequal versions."
dotnet restore Tests -v q
for package in "$NUGET_PACKAGES"/quorleans*/*/lib; do
  name=$(basename "${package%/*/lib}")
  grep -qi "/$name.Package.csproj" "$root/Packages/Application.slnf" || fail "The README's first command does not pack $name."
done
first="$(line '^dotnet run$') --no-build"
run 1 $first
within 120 grep 'has written a base' ../output1
within 120 grep 'Browse the grains' ../output1
# A busy machine adds warnings and progress reports.
rows=$(awk '/^[^ ]/ { skip = /^warn: |\[9301\]$/ } !skip' ../output1 | fold -w 80 | wc -l)
((rows < 24)) || fail "The first log has $rows rows."
grep -qF "store in $PWD/quorleans" ../output1 || fail "The log does not name the data folder."
follow POST 1
[[ $(curl "$(grep -o 'http://.*/browser' ../output1)") == *'>cart<'* ]] || fail "The log's URL does not show the carts."
quorleans put runs 1
crash 1
# start.sh takes this data of a single process into production.
cp -r quorleans ../single
run 1 $first
ready 1
follow POST 2
[ "$(quorleans get runs)" = 1 ] || fail "The CLI does not read its last write."
echo "The README's first screen works, with a first log of $rows rows."

source "$root/Tests/Packages/start.sh"
