#!/usr/bin/env bash
# guide.sh PACKAGES FOLDER [STEP...]   Follows docs/kubernetes.md in the cluster of KUBECONFIG. README.md has the variables and the steps.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd) packages=$(cd "$1" && pwd) folder=$(mkdir -p "$2" && cd "$2" && pwd)
steps=("${@:3}")
[ $# -gt 2 ] || steps=(build install laptop update rollback scale two drain crash partition volume compute rotate restore recover remove
  upgrade)
: "${KUBECONFIG:?must name the cluster}" "${QUORLEANS_KUBE_REGISTRY:?}" "${QUORLEANS_KUBE_ARCHIVE:?}"
[ -e "$folder/namespace" ] || echo "quorleans-test-$RANDOM" > "$folder/namespace"
namespace=$(< "$folder/namespace") pid=

# Our packages, their source, the tools and the template stay out of the user's home.
export NUGET_PACKAGES=$folder/cache DOTNET_CLI_HOME=$folder/home DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 NuGetAudit=false
export DOTNET_GENERATE_ASPNET_CERTIFICATE=false DOTNET_ADD_GLOBAL_TOOLS_TO_PATH=false PATH=$folder/tools:$PATH

fail() { echo "FAILED: $*. The namespace $namespace stays; the step 'remove' deletes it." >&2; exit 1; }
kubectl() { command kubectl -n "$namespace" "$@"; }
helm() { command helm -n "$namespace" "$@"; }
quorleans() { command quorleans --timeout 60 "$@"; }
cli() { quorleans --gateway localhost:30000 --secret-file shop.secret "$@"; }
# within SECONDS COMMAND...
within() {
  local end=$((SECONDS + $1))
  until "${@:2}" > "$folder/last" 2>&1; do ((SECONDS < end)) || fail "${*:2}: $(< "$folder/last")"; sleep 3; done
}
unforward() { [ -z "$pid" ] || { kill "$pid" && wait "$pid"; } 2> /dev/null || true; pid=; }
forward() {
  unforward
  : > "$folder/forward"
  env kubectl -n "$namespace" port-forward shop-0 30000 >> "$folder/forward" 2>&1 & pid=$!
  within 60 grep Forwarding "$folder/forward"
}
trap unforward EXIT
source "${QUORLEANS_KUBE_HOOKS:-/dev/null}"

page() {
  sed "s#registry.example.com#$QUORLEANS_KUBE_REGISTRY#; s#s3://shop-archive/production#$QUORLEANS_KUBE_ARCHIVE/$namespace#" \
    "$here/../../docs/kubernetes.md"
}
# edit 'KEY: VALUE'
edit() { sed -i "/^${1%%:*}:/d" production.yaml; echo "$1" >> production.yaml; }
# follow HEADING [PATTERN]   Runs the commands of a section. Those of docker run only if the pattern asks for them.
follow() {
  local lines line
  mapfile -t lines < <(page | awk -v heading="$1" 'sub(/^#+ /, "") { on = $0 == heading } on && sub(/^\$ /, "")' |
    grep -P "${2:-^(?!docker)}")
  [ ${#lines[@]} -gt 0 ] || fail "The page has no commands under '$1'"
  for line in "${lines[@]}"; do
    echo "\$ $line"
    case $line in
      '$EDITOR'*) edit "${line#*# }" ;;
      'kubectl port-forward shop-0 30000 &') forward ;;
      *) eval "$line" || fail "$line" ;;
    esac
  done
}

last_sent() { kubectl logs writer --tail 200 | awk '$3 == "sent" { n = $1 } END { print n + 0 }'; }
# All 50 carts have answered in a row, after a request.
has_round() {
  kubectl logs writer --tail 400 | awk -v after="$1" '$1 > after && $3 ~ /ok|WRONG/ { print $1 }' | sort -n |
    awk '{ row = $1 == last + 1 ? row + 1 : 1; last = $1; if (row == 50) found = 1 } END { exit !found }'
}
# writing none|some COMMAND...   Runs a command, during which so many requests may fail. No acknowledged write may be lost.
writing() {
  local first last start=$SECONDS
  first=$(last_sent)
  "${@:2}"
  last=$(last_sent) start=$((SECONDS - start))
  within 300 has_round "$last"
  kubectl logs writer | awk -v first="$first" -v last="$last" -v may="$1" -v what="${*:2}: $start s" '
    $3 == "WRONG" { wrong++ }
    $1 <= first || $1 > last + 25 { next }
    $3 == "sent" { sent[$1] = $2; failed++; requests++ }
    $3 == "ok" { failed--; if ($2 - sent[$1] > slowest) slowest = $2 - sent[$1]; if (at && $2 - at > pause) pause = $2 - at; at = $2 }
    END {
      printf "RESULT %s, %d requests, %d failed, %d wrong, longest pause %.1f s, slowest %.1f s\n", what, requests, failed, wrong, pause,
        slowest
      exit wrong || (failed && may == "none")
    }' | tee -a "$folder/results" || fail "${*:2}"
}
ready() { kubectl get pods -l app=shop --no-headers | awk '$2 $3 == "1/1Running" { n++ } END { exit n != 3 || NR != 3 }'; }
# A busy test machine may have the alarm slow-disk or cpu-starved.
is_healthy() {
  # A pod that was cut off still looks ready when it returns. It then learns of its eviction and restarts, which ends the forward.
  kill -0 "$pid" || forward
  local report; report=$(cli doctor --json || true)
  grep 'all of its votes' <<< "$report" && ! grep '"kind"' <<< "$report" | grep -vE 'slow-disk|cpu-starved'
}
healthy() { within 600 ready; forward; within 600 is_healthy; }
# Sets `machine` and `pod` to a storing pod that does not share the writer's machine.
choose() {
  read -r pod machine < <(kubectl get pods -l app=shop --no-headers -o custom-columns=:.metadata.name,:.spec.nodeName \
    --field-selector "spec.nodeName!=$(kubectl get pod writer -o 'jsonpath={.spec.nodeName}')")
}
has_hook() { declare -F "$1" > /dev/null || { echo "SKIPPED: there is no hook $1" | tee -a "$folder/results"; false; }; }

old_version() { basename "$QUORLEANS_KUBE_OLD_PACKAGES"/Quorleans.Templates.*.nupkg .nupkg | cut -d. -f3-; }

step_build() {
  cd "$folder" && rm -rf Shop Old home tools cache/quorleans* && mkdir home && ln -sfn "$packages" packages
  dotnet nuget add source "$packages" && dotnet new install "$packages"/Quorleans.Templates.*.nupkg
  for tool in quorleans Quorleans.Sql.Engine; do dotnet tool install $tool --tool-path tools; done
  follow 'Build the image' .
  follow Update ^docker
  [ "${QUORLEANS_KUBE_OLD_PACKAGES:-}" ] || return 0
  cp -r . ../Old && cd ../Old && rm -rf bin obj
  sed -i -E '/uorleans.*ersion/s/"0\.[0-9]+\.[0-9*]+"/"'"$(old_version)"'"/' Shop.csproj Dockerfile
  sed -i 's/UseQuorleansDefaults(.*)/UseQuorleansPlacement().UseQuorleansHeapLimit().UseQuorleansFailureDetection()/' Program.cs
  docker build --build-context "packages=$QUORLEANS_KUBE_OLD_PACKAGES" -t "$QUORLEANS_KUBE_REGISTRY/shop:old" .
  docker push "$QUORLEANS_KUBE_REGISTRY/shop:old"
}

# begin [VALUE...]   Installs the chart in a new namespace, and starts the writer.
begin() {
  local value
  rm -f ./*.secret archive.key
  kubectl create namespace "$namespace"
  kubectl label namespace "$namespace" pod-security.kubernetes.io/enforce=restricted
  kubectl create secret generic aws --from-env-file <(env | grep ^AWS_)
  page | sed -n '/^```yaml/,/^```$/{/```/!p}' | cat - "${QUORLEANS_KUBE_VALUES:-/dev/null}" > production.yaml
  for value in 'envFrom: [{ secretRef: { name: aws } }]' "$@"; do edit "$value"; done
  follow Install '^(?!helm upgrade)'
  kubectl create configmap writer --from-file "$here/writer.sh"
  sed "s#IMAGE#$QUORLEANS_KUBE_REGISTRY/shop:1#" "$here/writer.yaml" | kubectl create -f -
  within 300 has_round 0
}
step_install() { begin; writing none follow Install '^helm upgrade'; }

step_laptop() {
  rm -f shop.qbackup
  healthy
  follow 'Use the CLI from your laptop'
  cli nodes | grep 'n3 on shop-2'
  within 60 cli doctor --may-stop shop-2
  cli put greeting right
  sleep 5 # The archive takes a restore point each second.
  local good; good=$(date -u +%FT%TZ)
  cli put greeting wrong
  cli archive restore --at "$good" --prefix greeting --yes 2>&1 | grep "Target: service Shop, .*$namespace"
  [ "$(cli get greeting)" = right ] || fail "The key is not restored"
}

step_update() { writing none follow Update; }
step_rollback() { writing none follow 'Roll back'; }

is_spread() { sleep 7; cli nodes --json | grep '"hosts":[^]]*g105' && ! cli autopilot plan | grep 'Shards are moving'; }
scale_up() { follow Scale; forward; within 600 is_spread; }
step_scale() {
  writing none scale_up
  writing none follow 'Scale down'
}

delete_two() { kubectl delete pod shop-1 shop-2; within 600 ready; }
step_two() { writing none delete_two; }

drain_machine() {
  local status=0
  kubectl drain "$machine" --pod-selector silo-of=shop --delete-emptydir-data --timeout 10m || status=$?
  kubectl uncordon "$machine"
  [ $status = 0 ] || fail "The drain has failed"
  within 600 ready
}
# With three machines, the evicted pod now shares one with another pod. A cut of that machine would end the majority.
spread_again() { kubectl delete pod "$pod"; within 600 ready; }
step_drain() { choose; writing none drain_machine; writing none spread_again; }

crash_pod() { kill_pod "$namespace" "$pod"; sleep 60; within 600 ready; }
step_crash() { if has_hook kill_pod; then healthy; choose; writing some crash_pod; fi; }

# All carts must answer while the machine is still away. Kubernetes may need a minute to take its pod out of the Service.
cut_machine() {
  local status=0
  disconnect "$machine"
  (within 240 has_round "$(last_sent)") || status=$?
  reconnect "$machine"
  [ $status = 0 ] || fail "The other pods do not serve"
  healthy
}
step_partition() { if has_hook disconnect; then healthy; choose; writing some cut_machine; fi; }

step_volume() { healthy; writing none follow 'Replace a volume'; healthy; }
step_compute() { writing none follow 'Pods that store nothing'; }

step_rotate() {
  cp shop.secret old.secret && rm -f new.secret
  writing none follow 'Rotate the secret'
  healthy
  ! quorleans --gateway localhost:30000 --secret-file old.secret nodes || fail "The old secret still works"
}

# stopped HEADING
stopped() {
  local start=$SECONDS
  follow 'Stop everything'
  echo "RESULT full stop: $((SECONDS - start)) s" | tee -a "$folder/results"
  ((SECONDS - start < 300)) || fail "The pods have waited for each other"
  follow "$1"
}
step_restore() { writing some stopped 'Restore everything'; healthy; }
step_recover() {
  writing some stopped 'Recover from one volume'
  forward
  QUORLEANS_ARCHIVE_KEY=$(< archive.key) cli archive adopt
  healthy
}

step_remove() {
  unforward
  ! helm status shop > /dev/null || helm uninstall shop
  kubectl wait --for=delete pod -l silo-of=shop --timeout 4m
  kubectl delete namespace "$namespace"
  namespace=quorleans-test-$RANDOM
  echo "$namespace" > "$folder/namespace"
}

has_new_version() { kubectl logs -l app=shop --tail -1 | grep 'Group members now has cluster version'; }
# Version 0.7 stops without waiting, so requests may fail. It also has an earlier cluster version.
upgrade_without_stop_wait() {
  begin "image: $QUORLEANS_KUBE_REGISTRY/shop:old" 'stopWaitSeconds: 0'
  sed -i /^stopWaitSeconds/d production.yaml
  writing some follow Update
  within 300 has_new_version
}
step_upgrade() {
  [ -d ../Old ] || { echo "SKIPPED: there are no earlier packages" | tee -a "$folder/results"; return; }
  if [ "$(old_version)" = 0.7.0 ]; then
    upgrade_without_stop_wait
  else
    begin "image: $QUORLEANS_KUBE_REGISTRY/shop:old"
    step_update
  fi
  step_two
  healthy
  step_remove
}

for step in "${steps[@]}"; do
  printf '\n== %s, %(%T)T\n' "$step"
  [ "$step" = build ] || cd "$folder/Shop"
  "step_$step"
done
[ ! -e "$folder/results" ] || cat "$folder/results"
