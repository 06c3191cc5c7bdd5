#!/usr/bin/env bash
# start.sh BUILT PUBLISHED CLI   Follows docs/start.md. BUILT is the folder with the README's Counter.dll, and PUBLISHED has it with the
# page's change. readme.sh calls this script.
# The command lines come from the page. Each machine is a folder with ports of its own on the loopback.
set -euo pipefail
program=$(cd "$1" && pwd) published=$(cd "$2" && pwd) cli=$3
page=$(cd "$(dirname "$0")/../.." && pwd)/docs/start.md
# The backups need another file system than the data.
folder=$(mktemp -d) backups=$(mktemp -d -p /dev/shm)
port=$((12000 + RANDOM % 7000))
pids=() count=0
stop() { for i in "$@"; do { kill -9 "${pids[$i]}" && wait "${pids[$i]}"; } 2>/dev/null || true; unset "pids[$i]"; done; }
trap 'stop "${!pids[@]}"; rm -rf "$folder" "$backups"' EXIT
cd "$folder"

fail() { echo "$1"; for log in output*; do echo "==> $log"; grep -v '^ *at ' "$log" | tail -n 20 || true; done; exit 1; }
console() { "$cli" --gateway "127.0.0.1:$((port + 10 + $1))" "${@:2}"; }
# launch PROCESS FOLDER [SETTING...] starts a process.
launch() {
  mkdir -p "$2" && : > "output$1"
  (cd "$2" && exec env "${@:3}" dotnet "$program/Counter.dll" --Orleans:Endpoints:AdvertisedIPAddress=127.0.0.1 \
    --Orleans:Endpoints:SiloPort=$((port + $1)) --Orleans:Endpoints:GatewayPort=$((port + 10 + $1))) >> "output$1" 2>&1 &
  pids[$1]=$!
}
counts() {
  for _ in $(seq 1200); do grep -q '^The counter is' "output$1" && return; kill -0 "${pids[$1]}" 2>/dev/null || break; sleep 0.1; done
  fail "Process $1 does not count."
}
# Launches a process, and expects the next value of the counter.
start() {
  launch "$@"
  counts "$1"
  count=$((count + 1))
  grep -qx "The counter is $count." "output$1" || fail "Process $1 should count to $count."
}
# Waits until n$1 may stop, which needs current voters on both other nodes.
redundant() {
  local end=$((SECONDS + 180))
  until console "$1" doctor --may-stop "n$1" > verdict 2>&1; do ((SECONDS < end)) || fail "$(cat verdict)"; sleep 1; done
}
addresses() { sed "s/THE-SECRET/${secret//\//\\/}/; $(for i in 1 2 3; do echo "s/shop-$i/127.0.0.1:$((port + 20 + i))/g;"; done)"; }
# machine N [start|launch] starts a machine with the page's settings, except those that match $omit.
machine() {
  local settings
  settings=$(sed -n 's/^shop\$ export \([^#]*\).*/\1/p' "$page" | grep -v "$omit" | addresses |
    sed "s#/var/lib/shop#$folder/shop-$1/data#; s#/mnt/backup#$backups#")
  mkdir -p "shop-$1/tmp"
  # All machines have the same address here, so each is told its node. Its data is outside of its own folder for temporary files.
  "${2:-start}" "$1" "shop-$1" $settings "Orleans__Quorleans__Node=n$1" "TMPDIR=$folder/shop-$1/tmp"
}
# The page cannot change the number of this test's machines, or their disk. No other finding of `doctor --production` may last.
passes_checklist() {
  local end=$((SECONDS + 120)) excused='few-machines|slow-disk|disk-space'
  case $(stat -f -c %T .) in overlayfs) excused+='|temporary-data' ;; tmpfs) excused+='|temporary-data|local-backups|local-archive' ;; esac
  while true; do
    follow doctor --json > findings 2>&1 || true
    grep -q 'n1, n2, n3 share the machine' findings && grep -q 'the last backup is' findings &&
      grep -q 'the newest restore point is' findings &&
      ! grep -vE "\"level\":\"ok\"|\"kind\":\"($excused)\"" findings >/dev/null && return
    ((SECONDS < end)) || fail "The checklist is not met: $(cat findings)"
    sleep 1
  done
}
# Runs the page's line with this command of the CLI.
follow() { console 1 --timeout 60 "$1" $(sed -n "s/^\$ quorleans --gateway shop-1:30000 $1 //p" "$page") "${@:2}"; }

for i in 1 2 3; do start $i shared "Orleans__Quorleans__Port=$((port + 20))"; done
redundant 1
stop 1
console 2 --timeout 60 put survives yes
stop 2 3
echo "Three processes on one machine share a store, and survive the loss of the first."

count=0
start 1 shop-1 "Orleans__Quorleans__Port=$((port + 21))"
stop 1
mv shop-1/quorleans shop-1/data
program=$published omit=MayCreateStore
secret=$(bash -c "$(sed -n 's/^\$ \(openssl [^#]*\).*/\1/p' "$page")")
for i in 1 2 3; do machine $i; done
if console 1 status > refusal 2>&1; then fail "The cluster answers without the secret."; fi
export QUORLEANS_SECRET=$secret
redundant 1
passes_checklist
echo "Three machines with the page's settings pass the production checklist."
omit='^$'
stop 1
rm -r shop-1
machine 1
redundant 2
stop 2
machine 2
console 1 status
echo "Three secured processes keep the first one's data, and repair a lost disk without a command."

follow backup
stop 1 2 3
rm -r shop-[123]
# Only a backup is left. The script archive.sh restores from an archive.
rm -r "$backups/archive"
omit=MayCreateStore
for i in 1 2 3; do machine $i launch; done
for i in 1 2 3; do counts $i; done
follow restore
stop 1 2 3
omit='^$'
for i in 1 2 3; do machine $i launch; done
for i in 1 2 3; do counts $i; done
grep -qx "The counter is $((count + 3))." output[123] || fail "The restored counter should go on from $count."
echo "A backup brings the data back after the loss of all disks."
