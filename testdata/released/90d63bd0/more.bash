# The data that 90d63bd0 stores beyond that of 245399c. testdata/released/make reads this file, and sets tmp and home.
# shellcheck shell=bash disable=SC2154

build_more() {
  (cd interop && go build -o "$tmp/nsc" github.com/nats-io/nsc/v2 && go build -o "$tmp/nats-server" github.com/nats-io/nats-server/v2)
  # CBQS keeps a record for 30 days at most, but counts from the record's time, which never goes back within a stream. So a build whose
  # store has a clock 100 years ahead appends the first record, and the released command writes all the rest.
  local log=$tmp/source/broker/cbqs/store/log.go
  sed 's/l.config.Now().UnixMilli()/l.config.Now().AddDate(100, 0, 0).UnixMilli()/' "$log" >"$tmp/ahead.go"
  grep -q AddDate "$tmp/ahead.go"
  printf '{"Replace": {"%s": "%s"}}\n' "$log" "$tmp/ahead.go" >"$tmp/ahead.json"
  (cd "$tmp/source" && go build -trimpath -overlay "$tmp/ahead.json" -o "$tmp/cotalctl-ahead" ./cmd/cotalctl)
}

# start PATTERN COMMAND...: run a server until stop. When its output matches the pattern, set found to the text that matches.
start() {
  local pattern=$1 log
  shift
  log=$(mktemp -p "$tmp")
  "$@" >"$log" 2>&1 &
  servers=("$!" "${servers[@]}")
  until found=$(grep -m1 -oE "$pattern" "$log"); do
    kill -0 "${servers[0]}" || { cat "$log" >&2; return 1; }
    sleep 0.1
  done
}

# stop: end the servers, the newest first.
stop() {
  local pid
  for pid in "${servers[@]}"; do
    kill "$pid"
    wait "$pid" || true
  done
  servers=()
}

# use_store URL FLAG EXTENSION: as the users in ./creds, store three orders and a session, and acknowledge the first of the two paid orders.
use_store() {
  local alice=(nats --no-context --server "$1" "$2" "creds/web.alice.$3" --inbox-prefix _INBOX_web.alice)
  "${alice[@]}" request orders.paid.alice one
  "${alice[@]}" request orders.placed.alice two
  "${alice[@]}" request orders.paid.alice three
  "${alice[@]}" kv put sessions alice.cart book
  nats --no-context --server "$1" "$2" "creds/billing.eu1.$3" --inbox-prefix _INBOX_billing consumer next ORDERS billing --ack
}

# apply_twice FLAG...: apply a first version of the policy, and then the one without the user dave, whose credential is kept as dave.*.
apply_twice() {
  sed 's/carol]/carol, dave]/' ../policy/store.yaml >store.yaml
  cotalctl apply store.yaml --yes "$@"
  for file in creds/web.dave.*; do cp "$file" "dave.${file##*.}"; done
  cp ../policy/store.yaml .
  cotalctl apply store.yaml --yes "$@"
}

make_more() {
  local url='nats://127\.0\.0\.1:[0-9]+' listening='client connections on 127\.0\.0\.1:[0-9]+'
  servers=()

  # A policy in a space directory, a report on it, and its backup.
  mkdir "$home/dir" && cd "$home/dir"
  apply_twice
  start "$url" cotalctl broker run --listen 127.0.0.1:-1
  use_store "$found" --creds creds
  cotalctl report store.yaml -o report.html
  mkdir ../backup
  cotalctl space key ../backup/backup.key >../backup/backup.pub
  cotalctl space backup store --to ../backup/backups --recipient ../backup/backup.pub
  cp -r creds dave.creds store.yaml ../backup
  stop

  # The policy in an nsc store. The account OFFICE has a change that waits for the operator's signature.
  mkdir "$home/nsc" && cd "$home/nsc"
  local nsc=(nsc --config-dir "$tmp/nsc-config" --data-dir stores --keystore-dir keys) store=(--nsc-store stores --nsc-keys keys)
  "${nsc[@]}" add operator ACME --sys
  "${nsc[@]}" add account OFFICE
  "${nsc[@]}" add account STORE
  "${nsc[@]}" edit account STORE --js-disk-storage -1 --js-mem-storage -1
  "${nsc[@]}" generate config --nats-resolver | sed "s|'./jwt'|'$PWD/jwt'|" >nats.conf
  printf 'listen: "127.0.0.1:-1"\nserver_name: n1\njetstream {store_dir: "%s/store"}\n' "$PWD" >>nats.conf
  start "$listening" nats-server -c nats.conf
  "${nsc[@]}" push -A -u "nats://${found##* }"
  apply_twice --nsc STORE "${store[@]}" --server "nats://${found##* }"
  use_store "nats://${found##* }" --creds creds
  stop
  cp keys/keys/O/*/*.nk operator.nk
  mv keys/keys/O "$tmp/O"
  cp ../policy/office.yaml .
  cotalctl apply office.yaml --yes --nsc OFFICE "${store[@]}" --offline || [ $? -eq 3 ]
  mv "$tmp/O" keys/keys/O

  # The policy in a server's configuration.
  mkdir "$home/conf" && cd "$home/conf"
  { cat ../policy/nats.conf; printf 'pid_file: "%s/nats.pid"\n' "$PWD"; } >nats.conf
  start "$listening" nats-server -c nats.conf
  apply_twice --conf nats.conf --account STORE --server "nats://${found##* }"
  use_store "nats://${found##* }" --nkey nk
  stop
  rm -f nats.pid

  # An auth callout. Its bucket admits alice and has revoked bob.
  mkdir "$home/callout" && cd "$home/callout"
  cp ../portal/* .
  cotalctl apply portal.yaml --yes
  cotalctl callout provision logins.yaml --yes
  cotalctl mint login-writer -o "$tmp/writer.creds"
  start "$url" cotalctl broker run --listen 127.0.0.1:-1
  local put=(nats --no-context --server "$found" --creds "$tmp/writer.creds" --inbox-prefix _INBOX_login-writer kv put logins)
  "${put[@]}" user.alice '{"state":"active"}'
  "${put[@]}" user.bob '{"state":"revoked"}'
  stop

  # A space with a plane: two principals, an endpoint and a message.
  mkdir "$home/plane" && cd "$home/plane"
  start 'is ready' cotalctl up --broker 127.0.0.1:-1
  cotalctl endpoint add com.acme.dice roll
  cotalctl principal activate alice --channel team --call com.acme.dice -o "$tmp/alice.creds" --secret-out alice.secret
  cotalctl principal activate bob --channel team --secret-out bob.secret
  cotalctl say --creds "$tmp/alice.creds" team hello
  cotalctl principal retire bob
  stop

  # A space that was cut over in place from the older contract.
  mkdir "$home/cut" && cd "$home/cut"
  cotalctl provision space main --contract cotal-v0.3
  cotalctl cutover delete
  cotalctl provision space main --contract cotal-v0.5 --cut-from cotal-v0.3

  # An AEP space whose log keeps its events for 100 years.
  mkdir "$home/aep" && cd "$home/aep"
  start 'ready on http://[0-9.:]+' cotalctl aep serve --listen 127.0.0.1:-1 --max-bytes 64MiB --max-age 36500d
  for type in session.started session.ended; do
    cotalctl aep emit --url "${found##* }" --token-file agent.token --type "$type" --session s1
  done
  cotalctl aep login add viewer --as consumer --party agent
  stop

  # A CBQS provider: three records, a lane, a setting, a group that has acknowledged the first record, and evidence.
  mkdir "$home/cbqs" && cd "$home/cbqs"
  start 'writer of space' cotalctl-ahead cbqs serve --listen 127.0.0.1:-1 --broker 127.0.0.1:-1
  cotalctl cbqs stream create
  cotalctl cbqs grant --verbs all
  cotalctl cbqs append one
  stop
  start 'writer of space' cotalctl cbqs serve --listen 127.0.0.1:-1 --broker 127.0.0.1:-1
  cotalctl cbqs lane create
  cotalctl cbqs append two
  cotalctl cbqs append three --lane 1
  cotalctl cbqs settings set --max-message-bytes 64KiB
  cotalctl cbqs group create
  cotalctl cbqs consume --group 1 --count 1
  cotalctl cbqs verify --save evidence.jsonl --anchor stream.anchor
  cotalctl cbqs stream show -o json >snapshot.json
  stop

  cd "$home"
  for name in dir backup nsc conf callout plane cut aep cbqs; do
    pack "$name" "$name"
  done
}
