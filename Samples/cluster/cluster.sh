#!/usr/bin/env bash
# Starts, stops and shows the three-node cluster of cluster.json on this machine.
#
#   cluster.sh start [NODE…]     start the nodes (all of them without a name), and wait until they are ready
#   cluster.sh stop [NODE…]      stop them gracefully (SIGTERM)
#   cluster.sh kill NODE…        kill -9
#   cluster.sh restart           build anew, then stop and start one after the other, while the cluster serves
#   cluster.sh add NODE          one more node, such as n4, to the running cluster; the file stays as it is
#   cluster.sh remove NODE       drain a node, and take it out of the cluster for good
#   cluster.sh status            process ids, and what the nodes say of themselves
#   cluster.sh clean             stop all, and delete their data
#
# Each node has a supervisor of its own, which starts it again when Orleans has evicted it (status 3): it was paused or cut off for too long.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../.." && pwd)
config=${CLUSTER_CONFIG:-$here/cluster.json}
run=${CLUSTER_RUN:-$here/run}
data=$(sed -n 's/^ *"data": *"\([^"]*\)".*/\1/p' "$config" | head -n 1)
[[ $data = /* ]] || data=$(cd "$(dirname "$config")" && pwd)/${data:-data}
program=$run/program # a link to the folder of the latest build
client=$program/client/Quorleans.Client.dll
added=$run/added # a line for each node that was added: its name and its HTTP port
removed=$run/removed
all=$(sed -n 's/.*"name": *"\([^"]*\)".*/\1/p' "$config"; [ ! -f "$added" ] || cut -d' ' -f1 "$added")
[ ! -f "$removed" ] || all=$(grep -vxFf "$removed" <<<"$all" || true)
evicted=3
patience=120

fail() { echo "cluster.sh: $*" >&2; exit 1; }
field_of() { sed -n "s/.*\"name\": *\"$1\".*\"$2\": *\([0-9]*\).*/\1/p" "$config"; }
port_of() { if grep -q "^$1 " "$added" 2>/dev/null; then sed -n "s/^$1 //p" "$added"; else field_of "$1" http; fi; }
pid_of() { [ -f "$run/$1.pid" ] && cat "$run/$1.pid" || true; }
alive() { local pid; pid=$(pid_of "$1"); [ -n "$pid" ] && kill -0 "$pid" 2>/dev/null; }

# Published programs are compiled ahead and start sooner. Each build has a folder of its own, because nodes that run still read theirs.
build() {
  local into; into=$run/build-$(date +%s)
  mkdir -p "$run"
  dotnet publish "$root/Silo" -c Release -o "$into/silo" -v quiet --nologo >&2
  dotnet publish "$root/Client" -c Release -o "$into/client" -v quiet --nologo >&2
  ln -sfn "${into##*/}" "$program"
}

delete_old_builds() {
  local build latest; latest=$(cd -P "$program" && pwd)
  for build in "$run"/build-*; do [ "$(cd -P "$build" && pwd)" = "$latest" ] || rm -rf "$build"; done
}

any_alive() { local node; for node in $all; do if alive "$node"; then return; fi; done; return 1; }

supervise() {
  local node=$1 status
  while :; do
    dotnet "$(cd -P "$program" && pwd)/silo/Quorleans.Silo.dll" --config "$config" --node "$node" >>"$run/$node.log" 2>&1 &
    echo $! >"$run/$node.pid"
    status=0; wait $! || status=$?
    [ $status -eq $evicted ] || break
    echo "cluster.sh: $node was evicted; it is started again" >>"$run/$node.log"
  done
  rm -f "$run/$node.pid"
}

# The answer of /readyz: a status line, headers and a body with the reasons. The variable answer has the last one.
readiness() {
  if grep -q '^ *"tls"' "$config"; then curl -sikm 2 "https://127.0.0.1:$(port_of "$1")/readyz" || true; return; fi
  exec 3<>"/dev/tcp/127.0.0.1/$(port_of "$1")" || return 0
  printf 'GET /readyz HTTP/1.0\r\nHost: localhost\r\n\r\n' >&3
  timeout 5 cat <&3 || true
  exec 3>&-
} 2>/dev/null

is_ready() { [[ ${1%%$'\r'*} == *" 200"* ]]; }
has_empty_disk() { [[ $1 == *"run node replace"* ]]; }

start() {
  mkdir -p "$run"
  local node i
  for node in "$@"; do
    if alive "$node"; then echo "$node runs already, as process $(pid_of "$node")"; continue; fi
    : >"$run/$node.log"
    supervise "$node" </dev/null >/dev/null 2>&1 &
    disown
  done
  for node in "$@"; do
    for ((i = 0; i < patience * 5; i++)); do
      answer=$(readiness "$node")
      { is_ready "$answer" || has_empty_disk "$answer"; } && break
      # Not before its process had time to come up.
      ((i > 10)) && ! alive "$node" && { tail -n 3 "$run/$node.log" >&2; fail "$node has ended; see $run/$node.log"; }
      sleep 0.2
    done
    if is_ready "$answer"; then echo "$node is ready, as process $(pid_of "$node")"
    elif has_empty_disk "$answer"; then echo "$node runs, as process $(pid_of "$node"), but has an empty disk and no vote. Next: dotnet $client --config $config node replace $node"
    else answer=${answer##*$'\n'}; fail "$node is not ready after $patience s (${answer:-no answer}); see $run/$node.log"; fi
  done
}

# Waits until every group keeps a majority without the node. A node that has just started may need a moment to catch up.
may_stop() {
  alive "$1" || return 0
  local verdict end=$((SECONDS + patience))
  until verdict=$(dotnet "$client" --config "$config" doctor --may-stop "$1" 2>&1); do
    ((SECONDS < end)) || { echo "$verdict" >&2; fail "$1 must not stop now, so it continues to run"; }
    sleep 1
  done
}

stop() {
  local signal=$1 node i; shift
  for node in "$@"; do
    if alive "$node"; then kill "-$signal" "$(pid_of "$node")"; else echo "$node does not run"; fi
  done
  for node in "$@"; do
    for ((i = 0; i < patience * 5; i++)); do alive "$node" || break; sleep 0.2; done
    alive "$node" && fail "$node, process $(pid_of "$node"), has not ended"
    echo "$node is down"
  done
}

# Its ports follow those of the first node in the file: n4 has the first node's, and three more.
add() {
  local node=$1 more
  [[ $node =~ ^n([0-9]+)$ ]] || fail "a node that is added here is called n and a number, such as n4"
  more=$((BASH_REMATCH[1] - 1))
  dotnet "$client" --config "$config" node add "$node" --silo $(($(field_of n1 silo) + more)) --gateway $(($(field_of n1 gateway) + more)) \
    --http-port $(($(field_of n1 http) + more)) --peer $(($(field_of n1 peer) + more))
  grep -q "^$node " "$added" 2>/dev/null || echo "$node $(($(field_of n1 http) + more))" >>"$added"
  start "$node"
}

remove() {
  local node=$1 i
  dotnet "$client" --config "$config" node drain "$node"
  dotnet "$client" --config "$config" node remove "$node"
  echo "$node" >>"$removed"
  for ((i = 0; i < patience * 5; i++)); do alive "$node" || break; sleep 0.2; done
  alive "$node" && fail "$node, process $(pid_of "$node"), has not ended"
  rm -rf "$data/$node"
  echo "$node is gone, and its data deleted"
}

command=${1:-help}; shift || true
case $command in add | remove | status) [ -d "$program" ] || build ;; esac
[ "$command" = add ] || for node in "$@"; do grep -qx "$node" <<<"$all" || fail "there is no node $node; the nodes are $(echo $all)"; done
case $command in
  start) { [ -d "$program" ] && any_alive; } || { build; delete_old_builds; }; start ${@:-$all} ;;
  stop) stop TERM ${@:-$all} ;;
  kill) [ $# -gt 0 ] || fail "kill which node?"; stop KILL "$@" ;;
  add) [ $# -eq 1 ] || fail "add which node?"; add "$1" ;;
  remove) [ $# -eq 1 ] || fail "remove which node?"; remove "$1" ;;
  restart) build; for node in $all; do may_stop "$node"; stop TERM "$node"; start "$node"; is_ready "$answer" || fail "$node is not ready, so the other nodes continue to run"; done; delete_old_builds ;;
  status)
    for node in $all; do if alive "$node"; then echo "$node  process $(pid_of "$node")"; else echo "$node  down"; fi; done
    dotnet "$client" --config "$config" status ;;
  clean) stop TERM $all; for node in $all; do rm -rf "${data:?}/$node"; done; rm -rf "$run"; rmdir "$data" 2>/dev/null || true ;;
  *) sed -n '2,14s/^# \{0,1\}//p' "${BASH_SOURCE[0]}"; [ "$command" = help ] || exit 2 ;;
esac
