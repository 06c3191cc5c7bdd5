# Follows docs/start.md. readme.sh sources this file in the application's folder, while process 1 runs.
page=$root/docs/start.md

rerun() { if [ "$1" = 1 ]; then run 1 $first; else run "$1" $(line urls $(($1 - 1))); fi; }
for i in 2 3; do rerun $i; ready $i; done
sed -i "/\[Id(0)\]/a $(grep '^\[Id(1)\]' "$page")" Cart.cs
follow 'dotnet test'
for i in 1 2 3; do
  within 180 web $i /may-stop
  crash $i
  [ $i != 1 ] || via=2 quorleans put survives yes
  rerun $i
  ready $i
done
follow 'carts/ann$' 1
echo "The template's test passes. Three processes share a store, and take a changed class while each is killed in turn."

follow 'quorleans sql'
# A kill may leave a gap in the archive. An idle store gets a restore point only once a minute, so this makes a write.
has_point_after() {
  web 1 /carts/clock/items/cake -X POST &&
    [[ $(quorleans archive status --json | grep -o '"to": *"[^"]*"' | tail -n 1 | cut -d '"' -f 4) > $1 ]]
}
within 120 has_point_after "$(date -u +%FT%TZ)"
sleep 1 # The page's time is rounded down to a second.
follow '^good='
follow DELETE
[[ $(web 3 /carts/ann) == *'"items":{}'* ]] || fail "The cart should be empty."
within 120 has_point_after "$good"
follow 'grains history'
follow 'archive restore'
follow 'carts/ann$' 2
for i in 1 2 3; do crash $i; done
echo "SQL finds the cart, and the archive brings its items back."

# Starts machines with the page's settings, except those that match $omit. Each is a folder with ports of its own on the loopback.
machines() {
  local i
  for i; do
    mkdir -p "$folder/shop-$i/tmp"
    # All machines have the same address here, so each is told its node. Its data is outside of its own folder for temporary files.
    launch "$i" $(text | sed -n "s#/var/lib/shop#$folder/shop-$i/data#; s/^shop\$ export \([^#]*\).*/\1/p" | grep -v "$omit") \
      Orleans__Quorleans__Node="n$i" Orleans__Endpoints__AdvertisedIPAddress=127.0.0.1 TMPDIR="$folder/shop-$i/tmp" \
      $(line Shop.dll) --urls "http://localhost:$((port + 30 + i))"
  done
}
# The page cannot change the number of this test's machines, or their disk. No other finding of `doctor --production` may last.
passes_checklist() {
  local excused='few-machines|slow-disk|cpu-starved|disk-space'
  case $(stat -f -c %T .) in overlayfs) excused+='|temporary-data' ;; tmpfs) excused+='|temporary-data|local-backups|local-archive' ;; esac
  $(line doctor) --json 2>&1 | tee findings
  grep -q 'n1, n2, n3 share the machine' findings && grep -q 'the last backup is' findings &&
    grep -q 'the newest restore point is' findings && ! grep -vE "\"level\":\"ok\"|\"kind\":\"($excused)\"" findings
}
# counts PROCESS EXPECTED
counts() { [[ $(web "$1" /carts/ann/items/tea -X POST) == *"\"tea\":$2}"* ]] || fail "Process $1 should count to $2."; }

# Adds to one cart through a process, and prints each response with curl's exit code.
# While the file "calm" exists it is slow, and leaves the CPUs to a process that starts.
load() {
  while [ -e "$folder/loading" ]; do
    local calls=50
    [ ! -e "$folder/calm" ] || { calls=1; sleep 0.5; }
    web "$1" "/carts/load/items/cake?[1-$calls]" -X POST --fail-early -w ' %{exitcode}\n' 2>/dev/null || sleep 0.5
  done > "$folder/load$1"
}
added() { grep -c ' 0$' "$folder/load$1" || true; }
has_added() { (($(added "$1") >= $2)); }
adds() { within 120 has_added "$1" $(($(added "$1") + $2)); }
# The thorough run keeps the full load.
calm() { [ "${QUORLEANS_THOROUGH:-slow}" != slow ] || touch "$folder/calm"; }
# Kills and starts each machine under load. The first also loses its disk. No increment may be lost or doubled.
kill_in_turn() {
  local i copy numbers count last unknown
  calm
  touch "$folder/loading"
  for i in 1 2 3; do : > "$folder/load$i"; job 1$i load $i; done
  for i in 1 2 3; do
    within 180 web $i /may-stop
    rm -f "$folder/calm"
    for copy in 1 2 3; do adds $copy 100; done
    stop $i
    [ $i != 1 ] || rm -r "$folder/shop-1"
    adds $((i % 3 + 1)) 100
    calm
    machines $i
    ready $i
    adds $i 1
  done
  rm "$folder/loading"
  for i in 11 12 13; do wait "${pids[$i]}"; unset "pids[$i]"; done
  # Two equal numbers show a lost increment. A missing number needs a call without a response. With the code 7, curl has sent nothing.
  numbers=$(sed -n 's/.*"cake":\([0-9]*\).* 0$/\1/p' "$folder"/load[123] | sort -n)
  count=$(wc -l <<< "$numbers") last=$(tail -n 1 <<< "$numbers") unknown=$(cat "$folder"/load[123] | grep -vc ' [07]$' || true)
  echo "$count increments were acknowledged, the counter was $last, and $unknown calls had no response."
  [ -z "$(uniq -d <<< "$numbers")" ] || fail "Increments were lost."
  ((last >= count && last - count <= unknown)) || fail "Increments were doubled."
}

# The backups need another file system than the data.
backups=$(mktemp -d -p /dev/shm)
follow 'dotnet publish'
cd bin/Release/net11.0/publish
[ ! -e quorleans ] && [ ! -e quorleans-archive ] || fail "The published application contains data."
[ "$(grep -cE 'TieredPGO": true|CallCountThreshold": 1000|SpinLimit": 0' Shop.runtimeconfig.json)" = 3 ] || fail "No runtime settings."
mkdir "$folder/shop-1" && mv "$folder/single" "$folder/shop-1/data"
secret=$($(line openssl)) omit=MayCreateStore
for i in 1 2 3; do machines $i; ready $i; counts $i $((i + 1)); done
for path in /quorleans/browser /pid; do
  [ "$(web 1 $path -w '%{http_code}' 2>/dev/null)" = 404 ] || fail "$path exists in production."
done
! quorleans status > refusal 2>&1 || fail "The cluster answers without the secret."
! quorleans backup refused.qbackup 2> refusal && grep -q 'uses TLS' refusal || fail "A backup without the secret should fail, and say why."
follow QUORLEANS_SECRET
within 180 web 1 /may-stop
within 120 quorleans doctor --may-stop n1
within 120 passes_checklist
echo "Three machines with the page's settings pass the production checklist."

omit='^$'
quorleans put cluster works
kill_in_turn
counts 1 5
[ "$(via=2 quorleans get cluster)" = works ] || fail "The CLI does not read its write to the cluster."
follow 'status$'
echo "Three secured processes keep the first one's data, and repair a lost disk without a command."

follow 'quorleans backup'
! grep -F -- "$secret" "$folder"/output[123] shop.qbackup || fail "The secret is in a log or in the backup."
stop 1 2 3
# Only a backup is left. The script archive.sh restores from an archive.
rm -r "$folder"/shop-[123] "$backups/archive"
# The page's other way to make a secret.
secret=$(quorleans secret new)
follow QUORLEANS_SECRET
omit=MayCreateStore machines 1 2 3
ready 1 2 3
counts 1 1
follow 'quorleans restore'
stop 1 2 3
machines 1 2 3
ready 1 2 3
for i in 1 2 3; do counts $i $((i + 5)); done
echo "A backup brings the data back after the loss of all disks."
