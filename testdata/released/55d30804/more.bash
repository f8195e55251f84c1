# The data that 55d30804 stores beyond that of 11778fe8. testdata/released/make reads this file, and sets out, tmp and home.
# It needs git, jq and openssl, and the ports 24222 to 24227 and 24280 of loopback.
# shellcheck shell=bash disable=SC2154,SC2164,SC2016 # $JS is part of a subject

# This gives start, stop and build_more, which builds nsc, nats-server and cotalctl-ahead.
# shellcheck source=/dev/null
source "$out/../90d63bd0/more.bash"

at=nats://127.0.0.1:24222
nsc=(nsc --config-dir "$tmp/nsc-config" --data-dir stores --keystore-dir keys)
store=(--nsc-store stores --nsc-keys keys)

# serve FILE...: run a stock server on each configuration.
serve() {
  local file
  for file; do start 'Server is ready' nats-server -c "$file"; done
}

# operator ACCOUNT...: make an nsc store in this folder.
operator() {
  local account
  rm -rf "$tmp/nsc-config"
  "${nsc[@]}" add operator ACME --sys --generate-signing-key
  for account; do "${nsc[@]}" add account "$account"; done
}

# resolver FOLDER: print the part of a configuration that trusts that store.
resolver() {
  "${nsc[@]}" generate config --nats-resolver | sed "s|'./jwt'|'$PWD/$1'|"
}

# single: print the rest of the configuration of one server with JetStream.
single() {
  printf 'listen: "127.0.0.1:24222"\nserver_name: n1\nmax_control_line: 65536\njetstream {store_dir: "%s/store"}\n' "$PWD"
}

# The Cotal contracts that shipped, as a user exports them, and the digests of their fixtures.
make_shipped() {
  local name
  for name in v0.3 v0.5; do
    cotalctl matrix export "$name" --contract "cotal-$name"
    cotalctl fixtures update "$tmp/$name" --contract "./$name"
    cp "$tmp/$name/SHA256SUMS" "$name.sums"
  done
}

# A contract with one more owner than home/shop, and the line that accepts it.
make_accepted() {
  cp -r ../shop .
  sed -i 's/^    read: \[reader\]/    read: [reader, writer]/' shop/resources.yaml
  echo '- {id: ALARM-ECHO, profile: writer, subscribe: "{P}.alarm.>"}' >>shop/rows.yaml
  cotalctl audit --contract shop --base ../shop --accept 'writers show the alarms too'
}

# A space that has gone from the built-in contract to a successor with one more profile.
make_copy() {
  cotalctl provision space main
  cotalctl mint record-writer --set kind=goal -o writer.creds
  cotalctl mint inspector --account authority -o inspector.creds
  cotalctl matrix export house
  sed -i 's/^contract: cotal-v0.5/succeeds: [cotal-v0.5]\ncontract: house-v1/' house/contract.yaml
  echo 'guest: {account: space, trust: single-purpose, lifetime: 36500d}' >house/profiles/guest.yaml
  cotalctl provision space main --contract house
  cotalctl mint guest -o guest.creds
  rm -r house
}

# two_versions SUFFIX FLAG...: apply home/policy and use it. Then rename a profile, and remove a user, a consumer's line and an account.
two_versions() {
  local suffix=$1 login=--creds nats=(nats --no-context --server "$at")
  shift
  if [ "$suffix" = nk ]; then login=--nkey; fi
  cotalctl apply store.yaml --env prod --yes "$@"
  "${nats[@]}" "$login" "creds/web.alice.$suffix" --inbox-prefix _INBOX_web.alice request legacy.alice one
  "${nats[@]}" "$login" "creds/web.bob.$suffix" --inbox-prefix _INBOX_web.bob request legacy.bob two
  "${nats[@]}" "$login" "creds/clerk.carl.$suffix" --inbox-prefix _INBOX_clerk request returns.1 shoe
  "${nats[@]}" "$login" "creds/billing.eu.$suffix" --inbox-prefix _INBOX_billing consumer next ORDERS billing --ack
  cp "creds/web.bob.$suffix" "creds/billing.eu.$suffix" .
  date -u +%FT%TZ >first.time
  sleep 2 # a time in whole seconds means the end of that second
  rm teams/outlet.yaml
  sed -i 's/, OUTLET//' store.yaml
  sed -i 's/^  billing:$/  invoicing:\n    was: billing/; s/^  billing: /  invoicing: /; s/, bob//' teams/orders.yaml
  cotalctl apply store.yaml --yes --force --delete SCRAP "$@"
}

make_dir() {
  cp -r ../policy/* .
  cotalctl apply store.yaml --env prod --yes
  start "$at" cotalctl broker run --listen 127.0.0.1:24222
  two_versions creds
  cotalctl mint web --set-id user=dan@example.com -o dan.creds --no-context
  cotalctl mint web --set user=eve -o eve.creds --no-context
  cotalctl revoke eve.creds
  stop
}

make_nsc() {
  local account
  cp -r ../policy/* .
  operator STORE OUTLET
  for account in STORE OUTLET; do "${nsc[@]}" edit account "$account" --js-disk-storage -1 --js-mem-storage -1; done
  { resolver jwt; single; } >nats.conf
  serve nats.conf
  "${nsc[@]}" push -A -u "$at"
  two_versions creds --nsc STORE "${store[@]}" --server "$at"
  stop
}

make_conf() {
  local account
  cp -r ../policy/* .
  single >nats.conf
  printf 'pid_file: "%s/nats.pid"\naccounts {\n' "$PWD" >>nats.conf
  for account in STORE OUTLET; do
    printf '  %s {\n    jetstream: enabled\n    users: [{nkey: %s}]\n  }\n' "$account" "$(new_user "$tmp/$account.nk")" >>nats.conf
  done
  echo '}' >>nats.conf
  serve nats.conf
  two_versions nk --conf nats.conf --server "$at"
  stop
  rm -f nats.pid
}

# new_user FILE: write the seed of a new user, and print its public key.
new_user() {
  nats auth nkey gen user --output "$1" >&2
  nats auth nkey show "$1"
}

# A shared state with a policy of several files. bob was revoked while another run had the lease.
make_team() {
  local -x COTALCTL_IDENTITY=$PWD/ci.key GIT_CONFIG_NOSYSTEM=1
  cotalctl space key ci.key >"$tmp/ci.pub"
  git init -q --bare --template= -b main origin.git
  git clone -q origin.git clone && cd clone
  git config user.name ci
  git config user.email ci@example.com
  cp -r ../../policy/* .
  cotalctl state init git:origin --recipient "$tmp/ci.pub"
  git add .
  git commit -qm 'Add the policy'
  git push -q origin HEAD:main
  cotalctl apply store.yaml --env staging --yes --offline --out ../creds
  start '^held' cotalctl state run -- sh -c 'echo held; until [ -e "$0" ]; do sleep 0.1; done' "$PWD/free"
  cotalctl revoke web.bob --offline
  touch free
  wait "${servers[0]}"
  servers=()
  cotalctl state run -- grep -rq '"log"' dir/spaces/store/denials
  cd ..
  rm -rf clone
}

# An account in which * has replaced the revocation of eve.
make_covered() {
  local n
  sed '/^users:/,$d' ../chat.yaml >chat.yaml
  cotalctl apply chat.yaml --yes
  cotalctl mint web --set user=ann -o ann.creds --no-context
  cotalctl mint web --set user=eve -o eve.creds --no-context
  cotalctl revoke eve.creds
  for n in {1..16}; do cotalctl revoke "$(new_user "$tmp/user$n.nk")"; done # fewer would stay in the JWT
  sleep 2
  cotalctl revoke '*'
  test -s .cotal/spaces/chat/account.jwt.covered
}

# A space under an operator that has replaced its signing key, and has then added another.
make_guest() {
  local key
  operator
  "${nsc[@]}" edit operator --account-jwt-server-url "$at"
  { resolver jwt; single; } >nats.conf
  serve nats.conf
  sed '/^users:/,$d' ../chat.yaml >chat.yaml
  cotalctl provision space chat --contract chat.yaml --operator ACME "${store[@]}" --server "$at"
  for key in ann bob eve; do cotalctl mint web --set "user=$key" -o "$key.creds" --no-context; done
  for key in second third; do
    stop
    nats auth nkey gen operator --output "$tmp/$key.nk"
    "${nsc[@]}" edit operator --sk "$(nats auth nkey show "$tmp/$key.nk")"
    { resolver jwt; single; } >nats.conf
    serve nats.conf
    if [ "$key" = second ]; then cotalctl provision space chat --operator-key "$tmp/second.nk" --creds keys/creds/ACME/SYS/sys.creds; fi
  done
  cotalctl provision space chat

  # Only the server and the store have this revocation, under the third key.
  "${nsc[@]}" pull -A
  key=$(sed -n '/^SU/p' eve.creds >"$tmp/eve.nk" && nats auth nkey show "$tmp/eve.nk")
  "${nsc[@]}" revocations add-user -a chat -u "$key" -K "$tmp/third.nk"
  "${nsc[@]}" push -a chat -u "$at"
  stop
}

# member N: print the settings of server nN, one of two in a cluster without JetStream.
member() {
  printf 'server_name: n%s\nlisten: "127.0.0.1:%s"\nmax_control_line: 65536\n' "$1" $((24221 + $1))
  printf 'cluster {name: hub, no_advertise: true, listen: "127.0.0.1:%s", routes: ["nats://127.0.0.1:24224"]}\n' $((24223 + $1))
  printf 'leafnodes {listen: "127.0.0.1:%s"}\n' $((24225 + $1))
}

# meet LOGIN FLAG...: start that cluster and the leaf node kiosk, and let apply see them. It cannot ask kiosk.
meet() {
  local login=$1
  shift
  serve n1.conf
  start 'Route connection created' nats-server -c n2.conf
  printf 'server_name: kiosk\nlisten: "127.0.0.1:-1"\n' >"$tmp/kiosk.conf"
  printf 'authorization {users: [{nkey: %s}]}\n' "$(new_user "$tmp/${PWD##*/}.nk")" >>"$tmp/kiosk.conf"
  printf 'leafnodes {remotes: [{url: "nats://127.0.0.1:24226", %s}]}\n' "$login" >>"$tmp/kiosk.conf"
  cotalctl apply chat.yaml --yes --server "$at,nats://127.0.0.1:24223" --servers 2 --own-logins 'edge-*' "$@"
  start 'Leafnode connection created' nats-server -c "$tmp/kiosk.conf"
  sed -i 's/, cid//' chat.yaml
  cotalctl apply chat.yaml --yes --server "$at,nats://127.0.0.1:24223" "$@" || [ $? -eq 3 ]
  stop
  rm -f n2.conf ./*.pid
}

# A space directory, an nsc store and a configuration that remember their servers.
make_sites() {
  local n
  for n in dir nsc conf; do mkdir "$n" && cp ../chat.yaml "$n"; done
  cd dir
  cotalctl apply chat.yaml --yes --offline
  for n in 1 2; do
    member "$n" >"n$n.conf"
    cotalctl broker config --listen "127.0.0.1:$((24221 + n))" --store "$PWD/n$n" | sed -n '/^jetstream/q; /^operator/,$p' >>"n$n.conf"
  done
  meet 'credentials: "creds/link.kiosk.creds"'

  cd ../nsc
  operator CHAT
  for n in 1 2; do { member "$n"; resolver "n$n"; } >"n$n.conf"; done
  meet 'credentials: "creds/link.kiosk.creds"' --nsc CHAT "${store[@]}"

  cd ../conf
  printf 'accounts {\n  CHAT {\n    users: [{nkey: %s}]\n  }\n}\n' "$(new_user "$tmp/chat.nk")" >users.conf
  for n in 1 2; do { member "$n"; printf 'pid_file: "%s"\ninclude users.conf\n' "$PWD/n$n.pid"; } >"n$n.conf"; done
  cotalctl apply chat.yaml --yes --conf n1.conf --offline
  echo 'accounts: [talk]' >>chat.yaml # the record keeps the former name
  cotalctl apply chat.yaml --yes --conf n1.conf --offline
  meet "nkey: $(grep ^SU creds/link.kiosk.nk)" --conf n1.conf --wait 1s
}

# Snapshots of a server with TLS, a WebSocket listener, a leaf node and a named client.
make_snapshot() {
  local tls=(--tlsca "$tmp/cert.pem")
  openssl req -x509 -newkey ed25519 -nodes -days 90 -subj /CN=n1 -addext subjectAltName=IP:127.0.0.1 \
    -keyout "$tmp/key.pem" -out "$tmp/cert.pem"
  cp ../chat.yaml .
  cotalctl apply chat.yaml --yes --offline
  cotalctl broker config --name n1 --listen 127.0.0.1:24222 --store "$PWD/store" >n1.conf
  printf 'tls {cert_file: "%s", key_file: "%s"}\n' "$tmp/cert.pem" "$tmp/key.pem" >>n1.conf
  printf 'websocket {listen: "127.0.0.1:24223", no_tls: true}\nleafnodes {listen: "127.0.0.1:24226"}\n' >>n1.conf
  printf 'server_name: kiosk\nlisten: "127.0.0.1:-1"\n' >kiosk.conf
  printf 'leafnodes {remotes: [{url: "nats://127.0.0.1:24226", credentials: "creds/link.kiosk.creds"}]}\n' >>kiosk.conf
  serve n1.conf
  start 'Leafnode connection created' nats-server -c kiosk.conf
  start Subscribing nats --no-context --server "$at" "${tls[@]}" --creds creds/web.alice.creds --connection-name till sub _INBOX_web.alice.x
  cotalctl broker forget kiosk --own-logins
  cotalctl doctor --server "$at" "${tls[@]}" --save snapshot.json
  cotalctl doctor --server "$at,nats://localhost:24222" "${tls[@]}" --save rejected.json || [ $? -eq 3 ] # the certificate lacks that name
  stop
  rm -r .cotal chat.yaml creds store ./*.conf
}

# Users of an nsc store with every term of a JWT, and the policy that describes them.
make_found() {
  operator APP
  "${nsc[@]}" add user clerk --allow-pub desk --start 2120-01-01 --expiry 100y --bearer
  "${nsc[@]}" edit user clerk --time 08:00:00-17:00:00 --locale UTC --payload 512 --subs 4
  cotalctl init found.yaml --from stores/ACME
}

# A configuration in which app has a ceiling and lamp has lost topics. No server has loaded that change.
make_ceiling() {
  cp ../logins/* .
  sed -i "s/APP_KEY/$(new_user app.nk)/" nats.conf tight.yaml
  cotalctl apply tight.yaml --conf nats.conf --yes --offline --adopt-login lamp=lamp.lamp
  cotalctl compile app --contract tight.yaml -o json >app.json
}

# The first of two runs of learn.
make_learn() {
  cotalctl learn --yes --profile app ../red.log
}

# A space with shares on a small server, so that its plane has a reserve. The flood of bot has cost it posts, and cid has a gap.
make_plane() {
  cotalctl provision space main --max-bytes 16MiB
  start 'is ready' cotalctl up --broker 127.0.0.1:24222
  cotalctl principal activate ann --set allowPublish=team -o "$tmp/ann.creds" --secret-out ann.secret
  cotalctl principal activate bot --set allowPublish=team -o "$tmp/bot.creds"
  cotalctl principal activate cid --channel team --secret-out cid.secret
  cotalctl say --creds "$tmp/ann.creds" team decision
  printf '{"channel": "team", "text": "%0900000d"}\n' {1..20} | cotalctl agent --creds "$tmp/bot.creds" --lines --no-replay >/dev/null
  until cotalctl status -o json | jq -e '.room.dropped[0] and .unread[0].missed > 0'; do sleep 2; done
  sleep 10 # the services store the gap and their cursor
  stop
  cotalctl broker config --listen 127.0.0.1:24222 | sed 's/^jetstream: {/&\n  max_file_store: 128MB/' >"$tmp/small.conf"
  serve "$tmp/small.conf"
  start . cotalctl plane evictor --server "$at"
  start '^http://127' cotalctl plane serve --exchange 127.0.0.1:24280 --server "$at"
  until grep -rqs --include='*.blk' wfj.cotalctl-reserve .cotal; do sleep 1; done
  sleep 5 # it completes the reserve
  stop
  cotalctl broker forget 127.0.0.1:24222
}

# A CBQS group that has given up the records 1, 2 and 4. Record 2 waits again.
make_cbqs() {
  start 'writer of space' cotalctl-ahead cbqs serve --listen 127.0.0.1:-1 --broker 127.0.0.1:-1
  cotalctl cbqs stream create
  cotalctl cbqs grant --verbs all
  cotalctl cbqs append bad
  stop
  start 'writer of space' cotalctl cbqs serve --listen 127.0.0.1:-1 --broker 127.0.0.1:-1
  cotalctl cbqs group create --max-attempts 1
  cotalctl cbqs append bad good bad good
  cotalctl cbqs consume --group 1 --count 5 -- grep -q good || [ $? -eq 3 ]
  cotalctl cbqs group redeliver 1 2
  stop
}

make_more() {
  local -x COTALCTL_ACTOR=deploy
  local name
  servers=()
  for name in shipped accepted copy dir nsc conf team covered guest sites snapshot found ceiling learn plane cbqs; do
    mkdir "$home/$name" && cd "$home/$name"
    "make_$name"
    cd "$home"
    pack "$name" "$name"
  done
}
