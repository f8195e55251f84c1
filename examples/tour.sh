#!/usr/bin/env bash
# Runs the main job in a temporary folder: matrix, provision, audit, doctor, mint. It prints each command before its output.
# Usage: bash examples/tour.sh [PROGRAM]. The default is the cotalctl of PATH; make tour builds the program and passes it.
# The script must also run in bash 3.2, which macOS has.
set -euo pipefail

program=$(type -P -- "${1:-cotalctl}") || { echo "tour: cannot find the program ${1:-cotalctl}: make tour builds it" >&2; exit 1; }
[[ $program == /* ]] || program=$PWD/$program

# Your own settings must not change a step, or send it to one of your servers.
for name in $(compgen -e); do
  case $name in COTALCTL_* | COTAL_* | NATS_*) unset "$name" ;; esac
done

work='' broker=''
clean_up() {
  local code=$?
  trap '' INT TERM HUP PIPE
  if [[ -n $broker ]]; then
    kill "$broker" 2>/dev/null || true # Ctrl-C has reached it too
    wait "$broker" || true
  fi
  [[ -z $work ]] || { cd / && rm -rf "$work"; }
  exit "$code"
}
trap clean_up EXIT
trap 'exit 129' HUP
trap 'exit 130' INT
trap 'exit 141' PIPE
trap 'exit 143' TERM

work=$(mktemp -d "${TMPDIR:-/tmp}/cotalctl-tour.XXXXXX")
[[ $work == /* ]] || work=$PWD/$work
cd "$work"

say() { printf '\n# %s\n' "$*"; }

step() {
  local code=0
  echo "\$ cotalctl $*"
  "$program" "$@" || code=$?
  ((code == 0)) || { echo "tour: cotalctl $* failed with exit code $code" >&2; exit "$code"; }
}

# Sets url. The broker prints its URL once clients can connect; if it fails before that, the pipe closes.
start_broker() {
  echo '$ cotalctl broker run --listen 127.0.0.1:-1 &'
  mkfifo broker.url
  "$program" broker run --listen 127.0.0.1:-1 >broker.url 2>broker.log &
  broker=$!
  read -r -t 120 url <broker.url || { cat broker.log >&2; echo "tour: the broker did not start" >&2; exit 1; }
  echo "$url"
}

stop_broker() {
  local code=0
  kill "$broker" 2>/dev/null || true
  wait "$broker" || code=$?
  broker=''
  ((code == 0)) || { cat broker.log >&2; echo "tour: the broker ended with exit code $code" >&2; exit 1; }
}

say "1. Check the matrix of Cotal, which says who may do what."
step matrix check cotal-v0.5

say "2. Provision a space: the accounts, keys and streams of one deployment."
step provision space main

say "3. Audit every row against the owners, the invariants and the OPA rules. This needs no server, so it also runs in CI."
step audit --contract cotal-v0.5

say "4. Start the built-in nats-server on a free port, and check that it can enforce the matrix."
start_broker
step doctor

say "5. Mint a credential. With --server, nothing is written unless the server passes its checks."
step mint observer --server "$url" -o observer.creds

stop_broker
say "All steps passed. The tour keeps no files; README.md has the same steps to run by hand."
