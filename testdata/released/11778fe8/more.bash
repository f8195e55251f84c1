# The data that 11778fe8 stores beyond that of 1dee6012. testdata/released/make reads this file, and sets tmp and home.
# It needs flock, git, jq and OpenSSH, and the ports 24222, 24223 and 24280 of loopback.
# shellcheck shell=bash disable=SC2154,SC2164,SC2016 # $JS, $KV and $SYS are parts of subjects

build_more() {
  (cd interop && go build -o "$tmp/nsc" github.com/nats-io/nsc/v2 && go build -o "$tmp/nats-server" github.com/nats-io/nats-server/v2)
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

# as USER INBOX ARG...: run the nats command on the server at found, as a user in ./creds.
# The contract that shipped, and the digests of its fixtures.
make_shipped() {
  cp -r "$tmp/source/matrix/cotal-v0.5" .
  cp -r "$tmp/source/profiles/cotal-v0.5" cotal-v0.5/profiles
  cotalctl fixtures update "$tmp/cotal-v0.5" --contract ./cotal-v0.5
  cp "$tmp/cotal-v0.5/SHA256SUMS" cotal-v0.5.sums
  pack cotal-v0.5 cotal-v0.5 cotal-v0.5.sums
}

# An agent's set with grants that belong to other profiles, and the baseline that accepts them.
make_baseline() {
  cotalctl compile agent -f ../alice.yaml -o json | jq '
    .pub.allow += [{pattern: ("$SYS.REQ.SERVER.PING", "$KV.cotal_channels_main.team", "$JS.API.STREAM.INFO.DM_main",
      "$JS.API.CONSUMER.LIST.CHAT_main")}] |
    .sub.allow += [{pattern: ("cotal.main.inst.>", "cotal.main.ept.>")}]' >agent.json
  cotalctl audit agent.json --write-baseline baseline.json
}

# A space of the built-in contract, with two minted credentials and a post.
make_space() {
  cotalctl provision space main
  cotalctl provision principal -f ../alice.yaml
  cotalctl mint admin -o admin.creds
  cotalctl mint agent -f ../alice.yaml -o alice.creds
  start "$url" cotalctl broker run --listen 127.0.0.1:-1
  nats --no-context --server "$found" --creds alice.creds pub cotal.main.chat.local.alice.team hello
  stop
}

# A space with a stored contract, whose earlier version had one more row. The revocation of eve waits in denials/.
make_own() {
  cp -r ../shop .
  printf '\n- {id: REFUND, profile: writer, publish: "{P}.refund.{user}"}\n' >>shop/rows.yaml
  cotalctl provision space orders --contract shop
  cotalctl mint writer --set user=ann --set topics=orders -o outdated.creds
  cotalctl mint reader --set user=bob -o reader.creds
  cp ../shop/rows.yaml shop
  cotalctl provision space orders
  cotalctl mint writer --set user=cid --set topics=orders -o current.creds
  cotalctl mint writer --set user=eve --set topics=orders -o eve.creds
  cp -a .cotal "$tmp/before"
  start "$url" cotalctl broker run --dir "$tmp/before" --listen 127.0.0.1:-1
  flock .cotal/accounts.lock cotalctl revoke eve.creds --server "$found"
  stop
  rm -rf shop .cotal/servers.json # the server is gone, so only denials/ knows of the revocation
}

# A space directory with every kind of key in an ssh-agent, one spare key, and a backup.
make_agent() {
  local -x SSH_AUTH_SOCK=$tmp/agent.sock
  start 'Agent pid' ssh-agent -D -a "$SSH_AUTH_SOCK"
  mkdir ssh
  for n in 1 2 3 4 5; do
    ssh-keygen -q -t ed25519 -N '' -C "nats $n" -f "ssh/$n"
    ssh-add "ssh/$n"
  done
  cat ssh/*.pub >"$tmp/agent.pub"
  rm ssh/*.pub
  cp ../policy/store.yaml .
  cotalctl apply store.yaml --yes --agent-keys "$tmp/agent.pub" --agent-for operator,accounts,signing
  cotalctl space key backup.key >"$tmp/backup.pub"
  cotalctl space backup store --to backups --recipient "$tmp/backup.pub"
  stop
}

# A space under the operator of an nsc store. nsc has added a signing key to its account, and revoke has removed that key.
make_guest() {
  local nsc=(nsc --config-dir "$tmp/acme/config" --data-dir "$tmp/acme/stores" --keystore-dir "$tmp/acme/keys")
  local at=nats://127.0.0.1:24222 key
  "${nsc[@]}" add operator ACME --sys --generate-signing-key
  "${nsc[@]}" generate config --nats-resolver | sed "s|'./jwt'|'$PWD/jwt'|" >nats.conf
  printf 'listen: "127.0.0.1:24222"\nserver_name: n1\nmax_control_line: 65536\njetstream {store_dir: "%s/store"}\n' "$PWD" >>nats.conf
  start 'Server is ready' nats-server -c nats.conf
  sed '/^users:/,$d' ../policy/store.yaml >store.yaml
  cotalctl provision space store --contract store.yaml --operator ACME --nsc-store "$tmp/acme/stores" --nsc-keys "$tmp/acme/keys" \
    --server "$at" --servers 1 --remember
  cotalctl mint web --set user=alice -o alice.creds --no-context

  "${nsc[@]}" import account --file "$(find .cotal/spaces -name account.jwt)"
  "${nsc[@]}" edit account store --sk generate
  key=$(comm -12 <("${nsc[@]}" describe account store -F nats.signing_keys | jq -r '.[] | strings' | sort) \
    <(basename -s .nk "$tmp"/acme/keys/keys/A/*/*.nk | sort))
  "${nsc[@]}" add user -a store stranger -K "$key"
  "${nsc[@]}" generate creds -a store -n stranger >stranger.creds
  "${nsc[@]}" push -a store -u "$at"
  cotalctl revoke "$key"
  cotalctl broker forget west
  stop
}

# A space directory that has seen two servers, which do not know of each other.
make_sites() {
  local site
  cp ../policy/store.yaml .
  cotalctl apply store.yaml --yes --offline
  for site in east:24222 west:24223; do
    cotalctl broker config --name "${site%:*}" --listen "127.0.0.1:${site#*:}" --store "$PWD/${site%:*}" >"$tmp/$site.conf"
    start 'Server is ready' nats-server -c "$tmp/$site.conf"
  done
  cotalctl revoke creds/web.bob.creds --server nats://127.0.0.1:24222
  stop
  grep -q '"seen"' .cotal/servers.json
}

# A shared state in git. The last applied commit is a revert, which was then amended.
make_team() {
  local -x COTALCTL_IDENTITY=$PWD/ci.key GIT_CONFIG_NOSYSTEM=1
  cotalctl space key ci.key >"$tmp/ci.pub"
  git init -q --bare --template= -b main origin.git
  git clone -q origin.git clone && cd clone
  git config user.name ci
  git config user.email ci@example.com
  cp ../../policy/store.yaml .
  cotalctl apply store.yaml --yes
  cotalctl state init git:origin --recipient "$tmp/ci.pub"
  git add .cotal store.yaml
  git commit -qm 'Add the policy'
  sed -i 's/bob]/bob, dave]/' store.yaml
  git commit -qam 'Add dave'
  cotalctl apply store.yaml --yes --offline
  git revert --no-edit HEAD
  cotalctl apply store.yaml --yes --offline --out ../creds
  git commit -q --amend -m 'Remove dave'
  git push -q origin HEAD:main
  cd ..
  rm -rf clone
}

# An auth callout whose logins file has a revoked name.
make_callout() {
  cp ../portal/* .
  cotalctl apply portal.yaml --yes
  cotalctl callout provision logins.yaml --yes
  start "$url" cotalctl broker run --listen 127.0.0.1:-1
  start '"msg":"ready"' cotalctl callout serve logins.yaml
  cotalctl login revoke web.bob || cotalctl login revoke web.bob # a name without a connection must be given twice
  stop
}

# A configuration that has only passwords, so the login of apply gets one too.
make_conf() {
  { cat ../policy/nats.conf; printf 'pid_file: "%s/nats.pid"\n' "$PWD"; } >nats.conf
  cp ../policy/adopted.yaml store.yaml
  start 'client connections on 127\.0\.0\.1:[0-9]+' nats-server -c nats.conf
  cotalctl apply store.yaml --yes --conf nats.conf --server "nats://${found##* }"
  stop
  rm -f nats.pid
}

# A bounded space that admits other machines. A post waits for bob, and cid has a gap.
make_plane() {
  local large
  large=$(printf '%0100000d' 0)
  cotalctl provision space main --max-bytes 16MiB
  start 'is ready' cotalctl up --broker 127.0.0.1:-1 --exchange 127.0.0.1:24280 --public 127.0.0.1:24223
  cotalctl principal activate ann --set allowPublish=team,bulk,ops --invite ann.invite -o ann.creds
  cotalctl principal activate bob --channel team --invite bob.invite
  cotalctl principal activate cid --channel bulk -o "$tmp/cid.creds"
  cotalctl principal activate eve --channel ops --invite eve.invite
  cotalctl say --creds ann.creds team hello
  for _ in {1..125}; do cotalctl say --creds ann.creds bulk "$large"; done
  sleep 10 # the services store the gap and their cursor
  cotalctl status -o json
  stop
}

# A space whose server was full, so that the retirement of eve waits in plane/deferred.json.
make_full() {
  local size
  start 'is ready' cotalctl up --broker 127.0.0.1:24222
  cotalctl principal activate ann --channel team -o "$tmp/ann.creds" --secret-out ann.secret
  cotalctl principal activate eve --channel team --secret-out eve.secret
  stop
  cotalctl broker config --listen 127.0.0.1:24222 | sed 's/^jetstream: {/&\n  max_file_store: 1MB/' >"$tmp/full.conf"
  start 'Server is ready' nats-server -c "$tmp/full.conf"
  start . cotalctl plane evictor --server nats://127.0.0.1:24222
  start '^http://127' cotalctl plane serve --exchange 127.0.0.1:24280 --server nats://127.0.0.1:24222
  for size in 100000 10000 1000 1; do
    while cotalctl say --creds "$tmp/ann.creds" %nobody "$(printf "%0${size}d" 0)"; do :; done
  done
  cotalctl principal retire eve || [ $? -eq 1 ]
  stop
  grep -q retirement .cotal/spaces/main/plane/deferred.json
  cotalctl broker forget 127.0.0.1:24222
}

# A CBQS provider with its reserve, a lane and a group.
make_cbqs() {
  start 'writer of space' cotalctl cbqs serve --listen 127.0.0.1:-1 --broker 127.0.0.1:-1
  cotalctl cbqs stream create
  cotalctl cbqs grant --verbs all
  cotalctl cbqs lane create
  cotalctl cbqs group create
  for _ in {1..8}; do cotalctl cbqs append "$(printf '%0100000d' 0)"; done # the reserve grows with the log
  stop
}

# Agents with names that later releases keep for the plane and the services.
make_names() {
  local actor
  start 'is ready' cotalctl up --broker 127.0.0.1:24222
  for actor in ann plane service_delivery; do
    cotalctl principal activate "local.$actor" --channel team --secret-out "$actor.secret"
  done
  stop
}

make_more() {
  local url='nats://127\.0\.0\.1:[0-9]+' name
  servers=()
  make_shipped
  for name in baseline space own agent guest sites team callout conf plane full cbqs names; do
    mkdir "$home/$name" && cd "$home/$name"
    "make_$name"
    cd "$home"
    pack "$name" "$name"
  done
}
