#!/usr/bin/env bash
# browser.sh [STATES [CONFIGURATION]]   Times each view of the browser in one process of the Shop with an archive. Build the Shop and the
# CLI first. Defaults: a million orders, Release. The status is 1 if a median is above 500 ms or a response above 200 kB.
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd) states=${1:-1000000} bin=bin/${2:-Release}/net11.0 port=${PORT:-21500}
folder=$(mktemp -d "${TMPDIR:-/var/tmp}/browser.XXXXXX")
page=http://127.0.0.1:$port/quorleans/browser orders='service=shop&type=order'
"$root/Samples/Shop/$bin/Quorleans.Samples.Shop" --contentRoot "$folder" --environment Development --urls "http://127.0.0.1:$port" \
  --Orleans:ServiceId=shop --Orleans:Endpoints:AdvertisedIPAddress=127.0.0.1 --Orleans:Endpoints:SiloPort=$((port + 1)) \
  --Orleans:Endpoints:GatewayPort=$((port + 2)) --Orleans:Quorleans:Port=$((port + 3)) --Orleans:Quorleans:Archive=archive \
  --Logging:LogLevel:Default=Warning >&2 &
shop=$!
trap 'kill $shop; wait $shop || true; rm -rf "$folder"' EXIT
await() { until [[ $(curl -s "$page?$1") == *"$2"* ]]; do kill -0 $shop; sleep 1; done; }

awk -v n="$states" 'BEGIN { for (i = 0; i < n; i++)
    printf "{\"service\":\"shop\",\"type\":\"order\",\"key\":\"%032x\",\"name\":\"order\"," \
  "\"state\":{\"Order\":{\"Customer\":\"c%d\",\"Items\":{\"Tea\":1}},\"Parcels\":1}}\n", i, i / 20 }' >"$folder/orders.jsonl"
await view=grains 'No grain state'
"$root/Client/$bin/Quorleans.Client" --gateway 127.0.0.1:$((port + 2)) --timeout 60 grains import "$folder/orders.jsonl"
curl -sf -o /dev/null -X POST "http://127.0.0.1:$port/carts/ann/items/Tea" -o /dev/null "http://127.0.0.1:$port/carts/ann/checkout"
key=$(printf %032x $((states - 1)))
await "view=type&$orders&index=customer&value=c1" 'Found by'
await "view=history&$orders&key=$key&state=order" 'Restore this'

status=0
echo "first ms  median ms  bytes   view"
for view in grains "type&$orders" "type&$orders&search=${key:0:29}" "type&$orders&index=customer&value=c1" "grain&$orders&key=$key" \
  "history&$orders&key=$key&state=order" streams keys jobs; do
  for _ in 1 2 3 4 5 6 7; do curl -sf -o /dev/null -w '%{time_total} %{size_download}\n' "$page?view=$view"; done >"$folder/times"
  sort -n "$folder/times" | awk -v first="$(head -1 "$folder/times")" -v view="$view" \
    'NR == 4 { printf "%8.0f  %9.0f  %6d  %s\n", first * 1000, $1 * 1000, $2, view; exit ($1 > 0.5 || $2 > 200000) }' || status=1
done
exit $status
