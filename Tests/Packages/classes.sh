#!/usr/bin/env bash
# classes.sh PACKAGES   Follows docs/classes.md with an application from the template. Its test rejects the undeclared changes.
# Three processes with a secret then go through a rename, a rollback and a retirement under load.
set -euo pipefail
packages=$(cd "$1" && pwd) folder=$(mktemp -d) port=$((30200 + RANDOM % 700)) secret=$(head -c 32 /dev/urandom | base64) carts=12
pids=()
trap 'kill -9 "${pids[@]}" 2>/dev/null || true; wait 2>/dev/null; rm -rf "$folder"' EXIT
fail() { for log in "$folder"/output*; do echo "==> $log"; grep -v '^ *at ' "$log" | tail -n 20 || true; done; echo "$1"; exit 1; }
within() {
  local end=$((SECONDS + $1))
  until "${@:2}" > "$folder/output" 2>&1; do ((SECONDS < end)) || fail "Not in time: ${*:2}"; sleep 0.5; done
}
web() { curl -fsS --noproxy '*' --max-time 120 "127.0.0.1:$((port + 30 + $1))$2" "${@:3}"; }

# Our packages and the template stay out of the user's home. Other packages come from the machine's cache.
NUGET_FALLBACK_PACKAGES=$(dotnet nuget locals global-packages --list | sed 's/^global-packages: //')
[ ! -e "$NUGET_FALLBACK_PACKAGES/quorleans" ] || NUGET_FALLBACK_PACKAGES= # It would hide PACKAGES.
export NUGET_FALLBACK_PACKAGES NUGET_PACKAGES=$folder/cache DOTNET_CLI_HOME=$folder/home NuGetAudit=false
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 DOTNET_GENERATE_ASPNET_CERTIFICATE=false RestoreAdditionalProjectSources=$packages
mkdir "$folder/home" && cd "$folder"
{ dotnet new install "$packages"/Quorleans.Templates.*.nupkg && dotnet new quorleans-app -o my-shop; } > output || fail "No template."
cd my-shop

check() { dotnet test --project Tests "$@" --filter-class '*.ClassTests' > ../output 2>&1; }
accept() { check -e QUORLEANS_ACCEPT_CLASSES=1 "$@"; }
# fails TEXT COMMAND...
fails() { ! "${@:2}" && grep -qF "$1" ../output || fail "The test should fail with: $1"; }
release() { accept "${@:2}" || fail "The build '$1' is not accepted."; cp -r bin/Debug/net11.0 "../$1"; }
member() { sed -i "/\[Id(0)/a $1" Cart.cs; }
on_add() { sed -i "/await cart.WriteStateAsync/i $1" Cart.cs; }

check || fail "The template's own classes differ from its file."
cp Tests/classes.txt ../common.txt
member '[Id(1)] public int Discount { get; set; }'
release branch --no-restore
mv Tests/classes.txt ../branch.txt && cp ../common.txt Tests/classes.txt
sed -i 's/int Discount/string? Passport/' Cart.cs
on_add 'cart.State.Passport ??= "passport-of-" + product;'
# A cart's next activation may be in a process of the other build.
on_add 'if (Random.Shared.Next(3) == 0) DeactivateOnIdle();'
sed -i '1i using Quorleans.Clerk;
  /^app.Run/i app.MapGet("/stored", (IClerk clerk) => clerk.ScanAllAsync(new ScanRequest { Prefix = "$grains/"u8.ToArray() })\
    .Select(item => System.Text.Encoding.Latin1.GetString(item.Value.Span)));' Program.cs
# All processes share this machine's CPUs, and have no supervisor. Fast failure detection would end one that is slow to start.
sed -i 's/V0_11/& with { FailureDetection = false }/' Program.cs
fails '+ id 1 Passport: string' check --no-restore
release first --no-build
git merge-file -q ../branch.txt ../common.txt Tests/classes.txt || true
grep -q '^<<<<<<<' ../branch.txt || fail "Two branches that take one id should get a merge conflict."

sed -i 's/\bItems\b/Products/g' Cart.cs Tests/*.cs
member '[Id(2)] public List<string> Notes { get; set; } = [];'
on_add 'cart.State.Notes.Add("note-" + product);'
fails 'give Products [FormerName("Items")]' accept --no-restore
sed -i 's/\[Id(0)\]/[Id(0), FormerName("Items")]/' Cart.cs
release renamed --no-restore

sed -i /Passport/d Cart.cs
fails '[RetiredMember("Passport", 1)]' accept --no-restore
sed -i '/^public sealed class Cart$/i [RetiredMember("Passport", 1)]' Cart.cs
release retired --no-restore
echo "The template's test names the attributes for a rename and a removal, and two branches with one id conflict."
cd "$folder"

# start PROCESS BUILD
start() {
  dotnet "$2/my-shop.dll" --contentRoot "$folder/$2" --urls "http://127.0.0.1:$((port + 30 + $1))" \
    --Orleans:Endpoints:{AdvertisedIPAddress=127.0.0.1,SiloPort=$((port + $1)),GatewayPort=$((port + 10 + $1))} \
    --Orleans:Quorleans:{Secret="$secret",Node="n$1",DataDirectory="$folder/data$1"} \
    $(for n in 0 1 2; do echo "--Orleans:Quorleans:Nodes:$n=127.0.0.1:$((port + 21 + n))"; done) >> "output$1" 2>&1 &
  pids[$1]=$!
}
# Adds products with unique names through one process. It prints the cart and each value that a response has acknowledged.
load() {
  local n cart response
  for ((n = 0; ; n++)); do
    [ -e loading ] || return 0
    cart=$((RANDOM % carts))
    response=$(web "$1" "/carts/$cart/items/p$1-$n" -X POST 2>/dev/null) || { sleep 0.5; continue; }
    echo "$cart \"p$1-$n\":1"
    [[ $response != *"\"note-p$1-$n\""* ]] || echo "$cart \"note-p$1-$n\""
    sleep 0.05
  done >> acknowledged
}
has_values() { (($(wc -l < acknowledged) >= $1)); }
goes_on() { within 120 has_values $(($(wc -l < acknowledged) + 60)); }
# The second process is killed, and the others stop in order.
deploy() {
  local i
  for i in 1 2 3; do
    within 180 web $i /may-stop
    { kill -$((i == 2 ? 9 : 15)) "${pids[$i]}"; wait "${pids[$i]}"; } 2>/dev/null || true
    start $i "$1"
    within 180 web $i /readyz
    goes_on
  done
  echo "All processes run the build '$1'."
}
passports() { web 1 /stored > stored; grep -o 'passport-of-[a-z]*' stored || true; }
write_all() { local cart; for cart in $(seq 0 $((carts - 1))) idle; do within 120 web 1 "/carts/$cart/items/$1" -X POST; done; }

for i in 1 2 3; do start $i first; done
for i in 1 2 3; do within 180 web $i /readyz; done
write_all tea
touch loading acknowledged
for i in 1 2 3; do load $i & pids[1$i]=$!; done
goes_on
deploy renamed
deploy first
[ "$(passports | grep -c tea)" = $((carts + 1)) ] || fail "The rollback has lost a passport."
grep -q 'does not know the stored Cart.Notes' output1 || fail "The older build should list the member that it keeps."
deploy retired
rm loading
for i in 11 12 13; do wait "${pids[$i]}"; unset "pids[$i]"; done

write_all cake
for cart in $(seq 0 $((carts - 1))) idle; do web 2 "/carts/$cart" | grep -oE '"[a-z0-9-]+"(:[0-9]+)?' | sed "s/^/$cart /"; done > found
grep -q '^idle "tea"' found && grep -q note- acknowledged || fail "The idle cart or the notes are missing."
! grep -vxFf found acknowledged > output || fail "These acknowledged values are lost."
[ -z "$(grep -o '"\(note-\)\?p[0-9].*' found | sort | uniq -d)" ] || fail "A value is in two places."
[ -z "$(passports)" ] && grep -q Products stored || fail "The retired member is still stored."
! grep -E 'endangers|inference|JsonSerializationException' output[123] > output || fail "A process has guessed, lost or refused a value."
echo "A rename, a rollback and a retirement have kept all $(wc -l < acknowledged) acknowledged values, and erased the retired member."
