#!/usr/bin/env bash
# archive.sh PACKAGES   Follows docs/archive.md with the Shop on three secured processes and MinIO. The command lines come from the page.
# PACKAGES is made by `dotnet pack -c Release -o PACKAGES`. Each machine is a folder with ports of its own on the loopback.
set -euo pipefail
command -v minio >/dev/null || { echo "The archive's guide needs minio on the PATH; see .ci/cloud-servers."; exit 1; }
packages=$(cd "$1" && pwd) root=$(cd "$(dirname "$0")/../.." && pwd) folder=$(mktemp -d)
port=$((30200 + RANDOM % 700))
pids=()
stop() { for i in "$@"; do { kill -9 "${pids[$i]}" && wait "${pids[$i]}"; } 2>/dev/null || true; unset "pids[$i]"; done; }
trap 'stop "${!pids[@]}"; rm -rf "$folder"' EXIT
cd "$folder"
fail() { echo "$1"; tail -n 20 "$folder"/output*; exit 1; }
# until_ok SECONDS WHAT COMMAND...
until_ok() {
  local end=$((SECONDS + $1))
  until "${@:3}" > "$folder/output-last" 2>&1; do ((SECONDS < end)) || fail "Not in time: $2"; sleep 0.5; done
}
# Prints the page's command that contains a text.
line() { sed -n 's/^\$ //p' "$root/docs/archive.md" | grep -m 1 -e "$1" | sed "s#/var/lib/shop#$folder/disk1#; s#14:05#${good:-}#"; }
quorleans() { "$folder/tool/quorleans" --gateway "127.0.0.1:$((port + 11))" --timeout 60 "$@"; }
follow() { line "$1" | sed 's/^/$ /'; eval "$(line "$1")"; }

export NUGET_PACKAGES=$folder/cache DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
dotnet new nugetconfig >/dev/null
dotnet nuget add source "$packages" --configfile nuget.config >/dev/null
dotnet tool install quorleans --tool-path tool >/dev/null
mkdir Shop && (
  cd Shop
  cp -r "$root"/Samples/Shop/{*.cs,Grains} . && dotnet new web -o ../empty -n Shop --no-restore >/dev/null && cp ../empty/Shop.csproj .
  dotnet add package Quorleans >/dev/null
  eval "$(line 'add package')" >/dev/null
  dotnet build -v q -clp:NoSummary -o ../good
  ls ../good/AWSSDK.{SecurityToken,SSO,SSOOIDC}.dll >/dev/null # for roles and single sign-on
  # The bad version empties each cart that is looked at.
  bad="async Task<Cart> Get() { await state.UpdateAsync((cart, _) => cart.Items.Clear()); return new Cart([]); }"
  sed -i "s/Task<Cart> Get() =>.*/$bad/" Grains/CartGrain.cs
  dotnet build -v q -clp:NoSummary -o ../bad
)

unset "${!AWS_@}"
export AWS_REGION=us-east-1 AWS_CONFIG_FILE=$folder/none AWS_SHARED_CREDENTIALS_FILE=$folder/none
export AWS_ACCESS_KEY_ID=test AWS_SECRET_ACCESS_KEY=testsecret AWS_EC2_METADATA_DISABLED=true AWS_ENDPOINT_URL=http://127.0.0.1:$port
mkdir -p minio/shop-archive
MINIO_ROOT_USER=test MINIO_ROOT_PASSWORD=testsecret MINIO_UPDATE=off MINIO_BROWSER=off \
  minio server minio --address "127.0.0.1:$port" > output0 2>&1 & pids[0]=$!
eval "$(line 'export Orleans')"
QUORLEANS_SECRET=$(openssl rand -base64 32) QUORLEANS_ARCHIVE_KEY=$(openssl rand -base64 32)
export QUORLEANS_SECRET QUORLEANS_ARCHIVE_KEY
export Orleans__Quorleans__Secret=$QUORLEANS_SECRET

launch() {
  dotnet "$1/Shop.dll" --urls "http://127.0.0.1:$((port + 30 + $2))" --Shop:PackingSeconds=0.2 --Orleans:ServiceId=shop \
    --Logging:LogLevel:Microsoft=Warning --Logging:LogLevel:Orleans=Warning --Logging:LogLevel:Polly=Warning \
    --Orleans:Endpoints:AdvertisedIPAddress=127.0.0.1 --Orleans:Endpoints:SiloPort=$((port + $2)) \
    --Orleans:Endpoints:GatewayPort=$((port + 10 + $2)) --Orleans:Quorleans:Node="n$2" --Orleans:Quorleans:DataDirectory="$folder/disk$2" \
    $(for i in 1 2 3; do echo "--Orleans:Quorleans:Nodes:$((i - 1))=127.0.0.1:$((port + 20 + i))"; done) >> "output$2" 2>&1 &
  pids[$2]=$!
}
ask() { curl -fsS --max-time 60 -X "$2" "http://127.0.0.1:$((port + 30 + $1))$3"; }
start() { for i in 1 2 3; do launch "$1" $i; done; for i in 1 2 3; do until_ok 240 "process $i is ready" ask $i GET /readyz; done; }
deploy() { for i in 1 2 3; do kill "${pids[$i]}"; done; for i in 1 2 3; do wait "${pids[$i]}" || true; done; start "$1"; }
order() {
  ask $(($1 % 3 + 1)) POST "/carts/buyer$1/items/cake" >/dev/null && ask $(($1 % 3 + 1)) POST "/carts/buyer$1/checkout" >/dev/null
}

# An idle store gets a restore point only once a minute, so it makes a write.
has_point_after() {
  ask 1 POST /carts/clock/items/tea && point=$(quorleans archive status --json | grep -o '"to": *"[^"]*"' | tail -n 1 | cut -d '"' -f 4) &&
    [[ $point > $1 ]]
}
# Sets `point` to a restore point with all earlier writes. The first later one may have begun before them.
await_point() {
  point=$(date -u +%FT%T.%3NZ)
  for _ in 1 2; do until_ok 240 'a new restore point' has_point_after "$point"; done
}

start good
until_ok 120 'the first restore point' follow 'archive status'
for cart in ann bob; do ask 1 POST /carts/$cart/items/tea; ask 2 POST /carts/$cart/items/tea; done >/dev/null
for i in $(seq 10); do order "$i"; done
await_point
good=${point%Z}
deploy bad
for cart in ann bob; do ask 3 GET /carts/$cart | grep -qv tea || fail "The bad version should empty the cart of $cart."; done
deploy good
await_point
follow 'history cart/ann$' | tee history
versions=$(tail -n 2 history | cut -f 1)
quorleans grains history cart/ann --diff $versions | grep -x -e '- Items.tea: 2' || fail "The difference should show the tea."
if follow 'type cart$'; then fail "The preview should end with the status 1."; fi
follow 'type cart --yes'
for cart in ann bob; do ask 3 GET /carts/$cart | grep -q '"tea":2' || fail "The cart of $cart is not back."; done
echo "One command brings back the carts that a bad deployment has emptied."

# Orders arrive faster than the warehouse packs them, so the disks are lost with events on their way.
for ((i = 11; ; i++)); do order $i && echo "buyer$i" >> acknowledged; sleep 0.05; done 2>/dev/null & pids[4]=$!
until_ok 240 '30 orders are placed' grep -q buyer40 acknowledged
cp acknowledged expected
await_point
kill -9 "${pids[1]}" "${pids[2]}" "${pids[3]}"
stop 1 2 3 4
rm -r disk[123]
follow 'archive restore --archive'
start good
seq -f 'buyer%g' 10 >> expected
(($(wc -l < expected) > 20)) || fail "Too few orders were placed."
shipped() {
  ask 2 GET /shipments | grep -o '"customer":"[a-z0-9]*"\|"parcels":[0-9]*' | paste - - | tr -d '"' |
    sed 's/customer://; s/parcels://' > parcels
  ! grep -v -P '\t1$' parcels && ! grep -vxFf <(cut -f 1 parcels) expected
}
until_ok 180 'each order is shipped' shipped
for i in 1 2 3; do until_ok 240 "n$i may stop" quorleans doctor --may-stop n$i; done
shipped && [ -z "$(cut -f 1 parcels | sort | uniq -d)" ] || fail "An order was placed or shipped twice."
ask 3 GET /customers/buyer7/orders | grep -q cake || fail "The index should find the order."
is_archived() { quorleans doctor | grep 'the newest restore point'; }
until_ok 120 'the restored cluster writes the archive' is_archived
quorleans archive verify
echo "The Shop returns from the archive with all $(wc -l < expected) orders before its last restore point, each shipped once."
