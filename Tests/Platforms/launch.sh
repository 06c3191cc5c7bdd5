#!/usr/bin/env bash
# launch.sh PROGRAM.dll [ARGUMENT...]   Becomes the program, on the runtime that run.sh has put into $RUNTIME for $TARGET.
set -euo pipefail
program=$1 && shift

# The host of a program has the program's name in place of this mark.
host() {
  [ -e "$1" ] || {
    NAME=$(basename "$program") perl -0777 -pe 's/c3ab8ff13720e8ad9047dd39466b3c89[0-9a-f]{32}/pack "a64", $ENV{NAME}/e' \
      "$RUNTIME"/apphost* > "$1.$$" && chmod +x "$1.$$" && mv "$1.$$" "$1"
  }
}

case $TARGET in
  windows)
    host "${program%.dll}.exe"
    # Wine 8 crashes the runtime without the first three.
    export DOTNET_EnableWriteXorExecute=0 DOTNET_gcServer=0 DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1 DOTNET_ROOT_X64=Z:${RUNTIME//\//\\}
    # After a crash, Wine's debugger would wait for ever.
    export WINEDLLOVERRIDES=winedbg.exe=d
    exec wine "${program%.dll}.exe" "$@" > >(exec sed -u 's/\r$//') 2> >(exec sed -u 's/\r$//' >&2) ;;
  arm64)
    host "${program%.dll}.arm64"
    export DOTNET_EnableWriteXorExecute=0 DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1 DOTNET_ROOT_ARM64=$RUNTIME
    exec qemu-aarch64 "${program%.dll}.arm64" "$@" ;;
  unprivileged)
    # The mounts change only in a namespace of this process. Only the data directory stays writable.
    mkdir -p quorleans && chown nobody quorleans
    exec unshare --mount bash -ec '
      mount --bind quorleans quorleans
      for point in $(findmnt -rno TARGET | grep -vxF "$PWD/quorleans" | sort -u); do mount -o remount,bind,ro "$point"; done
      cd "$PWD" && exec setpriv --reuid nobody --regid nogroup --clear-groups --no-new-privs env HOME=/nonexistent "$@"
    ' - "$RUNTIME/dotnet" "$program" "$@" ;;
  linux) exec "$RUNTIME/dotnet" "$program" "$@" ;;
esac
