# The data that 1.1.0 stores beyond that of 1.0.0. testdata/released/make reads this file, and sets out, tmp and home.
# It needs git and jq, and the ports 24222 and 24280 of loopback.
# shellcheck shell=bash disable=SC2154,SC2164,SC2016 # $JS is part of a subject

# This gives start, stop, serve, operator, resolver, single, new_user and make_shipped.
# shellcheck source=/dev/null
source "$out/../55d30804/more.bash"

build_more() {
  (cd interop && go build -o "$tmp/nsc" github.com/nats-io/nsc/v2 && go build -o "$tmp/nats-server" github.com/nats-io/nats-server/v2)
}

# exits N COMMAND...: run a command that must have the exit code N.
exits() {
  local code=0
  "${@:2}" || code=$?
  test "$code" -eq "$1"
}

# has FILE FILTER: fail unless the stored JSON has what the data is made for.
has() {
  jq -e "$2" "$1" >/dev/null || { echo "make: $1 lacks $2" >&2; return 1; }
}

# ask FILE INBOX SUBJECT BODY: send a request that must succeed.
ask() {
  local login=--creds
  if [[ $1 == *.nk ]]; then login=--nkey; fi
  nats --no-context --server "$at" "$login" "$1" --inbox-prefix "$2" request --raw "$3" "$4" | jq -e '.error == null'
}

# backup SPACE: make a key and a backup.
backup() {
  cotalctl space key backup.key >"$tmp/backup.pub"
  cotalctl space backup "$1" --to backups --recipient "$tmp/backup.pub"
}

# configure ACCOUNT...: write nats.conf with these accounts, and serve it.
configure() {
  local account
  single >nats.conf
  printf 'pid_file: "%s/nats.pid"\naccounts {\n' "$PWD" >>nats.conf
  for account; do
    printf '  %s {\n    jetstream: enabled\n    users: [{nkey: %s}]\n  }\n' "$account" "$(new_user "$tmp/$account.nk")" >>nats.conf
  done
  echo '}' >>nats.conf
  serve nats.conf
}

# repository: make this folder a git repository.
repository() {
  git init -q --template= -b main
  git config user.name ci
  git config user.email ci@example.com
}

# version TAG FILE...: commit the files under a tag, a second after the previous commit.
version() {
  sleep 1
  git add "${@:2}"
  git commit -qm "Version $1"
  git tag "$1"
}

# A copy of a built-in contract that has withdrawn two grants. The doctor needs one of them.
make_withdrawn() {
  cotalctl matrix export house --contract cotal-v0.3
  sed -i '/^- {id: DM-SEND,/d; s/VARZ, JSZ,/VARZ,/' house/rows-subjects.yaml
  cat >house/rows-withdrawn.yaml <<-'END'
	- {withdrawn: [DM-SEND], profile: agent, reason: agents talk in channels}
	- {withdrawn: [DOCTOR-PING], profile: doctor, breaks: [doctor], reason: we watch JetStream elsewhere}
	END
  cotalctl audit --contract house
}

# A space with the second commit of the contract shop, and a callout.
make_own() {
  repository
  cp -r ../shop ../logins.yaml .
  version one shop
  cotalctl provision space main --contract shop
  sed -i s/30d/60d/ shop/resources.yaml
  version two shop
  cotalctl provision space main --contract shop
  cotalctl callout provision logins.yaml --yes
  has .cotal/spaces/main/callout-logins.json '.given and .keys and .signer'
  has .cotal/spaces/main/deployment.json .commit.behind
}

# A callout that has revoked the entry of alice and the name of bob since its backup.
make_callout() {
  local name
  cp ../portal/* .
  cotalctl apply portal.yaml --yes
  cotalctl callout provision logins.yaml --yes
  start "$at" cotalctl broker run --listen 127.0.0.1:24222
  cotalctl mint login-writer -o "$tmp/writer.creds" --no-context
  for name in alice carol; do ask "$tmp/writer.creds" _INBOX_login-writer "\$KV.logins.user.$name" '{"state": "active"}'; done
  backup portal
  start '"msg":"ready"' cotalctl callout serve logins.yaml
  cotalctl login revoke web.alice
  cotalctl login revoke guest.bob || cotalctl login revoke guest.bob # a name without a connection must be given twice
  stop
  has .cotal/spaces/portal/callout-logins.json .revoked
  has .cotal/spaces/portal/lockouts.jsonl '.key == "user.alice"'
}

# A policy that has got a line for an existing consumer, and has left an account in which a client has a push consumer.
make_consumers() {
  cp ../store.yaml .
  configure MAIN OUTLET
  cotalctl apply store.yaml --conf nats.conf --server "$at" --yes
  ask creds/ops.olga.nk _INBOX_ops '$JS.API.CONSUMER.DURABLE.CREATE.ORDERS.audit' \
    '{"stream_name": "ORDERS", "config": {"durable_name": "audit", "ack_policy": "explicit"}}'
  ask creds/billing.eu.nk _INBOX_billing '$JS.API.CONSUMER.DURABLE.CREATE.ORDERS.billing' \
    '{"stream_name": "ORDERS", "config": {"durable_name": "billing", "ack_policy": "explicit"}}'
  ask creds/keeper.kim.nk _INBOX_keeper '$JS.API.STREAM.CREATE.RETURNS' '{"name": "RETURNS", "subjects": ["returns.>"]}'
  ask creds/keeper.kim.nk _INBOX_keeper '$JS.API.CONSUMER.DURABLE.CREATE.RETURNS.desk' \
    '{"stream_name": "RETURNS", "config": {"durable_name": "desk", "ack_policy": "explicit", "deliver_subject": "_INBOX_keeper.desk"}}'
  sleep 2
  sed -i '/# outlet$/d; s/, outlet\]/]/; s/^users:/  audit: {consume: {stream: ORDERS}}\n&/' store.yaml
  cotalctl apply store.yaml --conf nats.conf --server "$at" --yes --force
  stop
  rm -f nats.pid
  has cotalctl/store/consumers.json '.older and .away[0].until and .away[0].account'
}

# history FLAG...: commit four versions of a policy, each with one user less. Apply three, and go back to the second.
history() {
  local user
  cp ../../chat.yaml .
  version one chat.yaml
  cotalctl apply chat.yaml --yes --offline "$@"
  for user in two:eve three:cid four:bob; do
    sed -i "s/, ${user#*:}//" chat.yaml
    version "${user%:*}" chat.yaml
    if [ -e ../origin.git ]; then git push -q origin HEAD:main; fi
    if [ "$user" != three:cid ]; then cotalctl apply chat.yaml --yes --offline "$@"; fi
  done
  git checkout -q two
  cotalctl apply chat.yaml --yes --offline --replace "$@"
}

# That history in a space directory that delivers to the folder job. In another, eve was removed without a commit.
make_deployment() {
  mkdir clone && cd clone
  repository
  history --out job
  has .cotal/spaces/chat/deployment.json '.commit.left.behind and .undone and .folders'

  mkdir ../hotfix && cd ../hotfix
  repository
  cp ../../chat.yaml .
  version one chat.yaml
  cotalctl apply chat.yaml --yes --offline
  sed -i 's/, eve//' chat.yaml
  cotalctl apply chat.yaml --yes --offline
  git checkout -q chat.yaml
  has .cotal/spaces/chat/deployment.json '.commit.departed and .leavers'
}

# That history in a shared state.
make_team() {
  local -x COTALCTL_IDENTITY=$PWD/ci.key
  cotalctl space key ci.key >"$tmp/ci.pub"
  git init -q --bare --template= -b main origin.git
  mkdir clone && cd clone
  repository
  git remote add origin "$home/team/origin.git"
  cotalctl state init git:origin --recipient "$tmp/ci.pub"
  git add .cotal
  history
  git push -q --tags origin
  cd ..
  rm -rf clone
}

# Two copies of an nsc store. The one in new has replaced a run of the one in old, and its profile guest has lost the parameter room.
# The account OFFICE has a change that waits for the operator's signature.
make_nsc() {
  local flags=(--nsc CHAT "${store[@]}" --server "$at" --yes)
  mkdir old && cd old
  sed '/^streams:/,+1d; s/^users:/  guest: {publish: "rooms.{room}"}\n&/' ../../chat.yaml >chat.yaml
  operator CHAT OFFICE
  cd ..
  (cd old && { resolver ../jwt; single; } | sed '/^jetstream/d; s|old/\.\./||') >nats.conf
  serve nats.conf
  cd old
  "${nsc[@]}" push -A -u "$at"
  cotalctl apply chat.yaml "${flags[@]}"
  cp -a . ../new
  sed -i 's/, eve//' chat.yaml
  cotalctl apply chat.yaml "${flags[@]}"
  cd ../new
  sed -i 's/, eve//; s/rooms.{room}/lobby/' chat.yaml
  exits 3 cotalctl apply chat.yaml "${flags[@]}" --replace # it cannot know all credentials of eve
  has stores/ACME/cotalctl/CHAT/chat/record.json '.former_tags and .revision.number > 0 and .gaps'

  printf 'policy: office\nprofiles:\n  desk: {expires: 36500d, publish: memo}\nusers:\n  desk: [dan]\n' >office.yaml
  cotalctl apply office.yaml --nsc OFFICE "${store[@]}" --server "$at" --yes
  sed -i 's/publish: memo/publish: [memo, mail]/' office.yaml
  cp "keys/keys/O/"*"/$("${nsc[@]}" describe operator --field sub | tr -d \").nk" operator.nk
  mv keys/keys/O "$tmp/operator-keys"
  exits 3 cotalctl apply office.yaml --nsc OFFICE "${store[@]}" --server "$at" --yes
  mv "$tmp/operator-keys" keys/keys/O
  grep -q '"revision"' stores/ACME/cotalctl/OFFICE/office/change.json
  stop
}

# A configuration in three ages. After first, ann got a new login in the folder mine, but not in job. After second, a stream has changed.
make_conf() {
  local flags=(--conf nats.conf --server "$at" --yes)
  mkdir now && cd now
  { cat ../../chat.yaml; printf 'environments:\n  staging: {}\n  prod: {}\n'; } >chat.yaml
  configure CHAT
  cotalctl apply chat.yaml --env prod "${flags[@]}" --out job
  mkdir ../first ../second
  cp -a chat.yaml nats.conf cotalctl ../first
  cotalctl apply chat.yaml "${flags[@]}" --out mine --renew web.ann
  sed -i 's/max_msgs: 100/max_msgs: 200/' chat.yaml
  cotalctl apply chat.yaml "${flags[@]}" --out mine
  cp -a chat.yaml nats.conf cotalctl ../second
  sed -i 's/max_msgs: 200/max_msgs: 300/' chat.yaml
  cotalctl apply chat.yaml "${flags[@]}" --out mine
  stop
  rm -f nats.pid
  has cotalctl/chat/logins.json '.spent and .run'
  test -s job/.cotalctl-chat.environment
}

# A policy that has ended its Secrets since its backup. In place of kubectl, a script answers for a cluster that has no Secret.
make_secrets() {
  mkdir "$tmp/cluster"
  cat >"$tmp/cluster/kubectl" <<-'END'
	#!/bin/sh
	case $* in
	*'config view'*) echo '{"current-context": "ci", "clusters": [{"cluster": {"server": "none"}}], "users": [{"user": {}}]}' ;;
	*) echo '{"kind": "SecretList", "items": []}' ;;
	esac
	END
  chmod +x "$tmp/cluster/kubectl"
  sed '/^streams:/,+1d' ../chat.yaml >chat.yaml
  cotalctl apply chat.yaml --yes --offline --secrets shop --public-url nats://nats.example.com:4222
  backup chat
  PATH=$tmp/cluster:$PATH KUBECONFIG=$tmp/cluster/none cotalctl apply chat.yaml --yes --secrets none
  has .cotal/spaces/chat/secrets.json '.owner == ""'
}

# A backup, and a copy of its directory in which a restore with --end-credentials has stopped at a message that is too large.
make_restore() {
  cp ../chat.yaml .
  cotalctl apply chat.yaml --yes
  start "$at" cotalctl broker run --listen 127.0.0.1:24222
  for text in one two three "$(printf %020000d 0)"; do ask creds/web.ann.creds _INBOX_web.ann chat.ann "$text"; done
  backup chat
  stop
  rm -r .cotal/jetstream
  cp -a .cotal "$tmp/copy" && rm -r .cotal && cp -a "$tmp/copy" .cotal
  cotalctl broker config --listen 127.0.0.1:24222 --store "$tmp/small" | sed '/^max_payload/d; $a max_payload: 16384' >"$tmp/small.conf"
  serve "$tmp/small.conf"
  exits 1 cotalctl space restore chat --from backups --identity backup.key --server "$at" --end-credentials --yes \
    --skip-doctor 'a drill on a small server'
  stop
  cotalctl broker forget "$at"
  has .cotal/spaces/chat/restoring.json '.partial and .end_credentials'
}

# A copy of a directory that has a later policy than its backup. That policy still lists eve, whom the backup has removed.
make_joined() {
  sed '/^streams:/,+1d' ../chat.yaml >chat.yaml
  cotalctl apply chat.yaml --yes
  cp -a .cotal "$tmp/earlier"
  sed 's/, eve//' chat.yaml >leaver.yaml
  cotalctl apply leaver.yaml --yes
  backup chat
  rm -r .cotal && mv "$tmp/earlier" .cotal
  sleep 1
  sed -i 's/"chat.{user}"/["chat.{user}", news]/' chat.yaml
  cotalctl apply chat.yaml --yes
  cotalctl space restore chat --from backups --identity backup.key --yes
  has .cotal/spaces/chat/users.json '.users["web.eve"].removed'
  rm -r leaver.yaml backups backup.key
}

# A plane that has retired eve and revoked the handle acme.gone since its backup. After a restore it has deferred both, and was stopped.
make_plane() {
  local -x COTALCTL_PLANE=http://127.0.0.1:24280
  start 'is ready' cotalctl up --broker 127.0.0.1:24222 --exchange 127.0.0.1:24280
  cotalctl endpoint add -f ../dice.yaml
  cotalctl principal activate ann --secret-out ann.secret
  cotalctl principal activate eve --secret-out eve.secret
  echo '{"keyId": "acme", "owner": "com.acme", "roles": ["handles"], "validTo": 4954000000000,
    "scope": {"handles": [{"endpoint": "com.acme.>", "commands": [{"name": "roll"}]}]}}' >"$tmp/terms.json"
  cotalctl signer new "$tmp/terms.json" --key acme.nk | cotalctl signer add -
  cotalctl principal show ann -o json | jq '.principals[0] | {id: "gone", space: "main", issuer: {keyId: "acme"}, sturdy: false, epoch: 1,
    holder: {id: .principal, lifecycleUid}, grants: [{endpoint: "com.acme.dice", commands: [{name: "roll"}]}]}' >draft.json
  backup main
  cotalctl handle sign draft.json --key acme.nk >"$tmp/gone.json"
  cotalctl principal token ann.secret -o "$tmp/ann.token"
  cotalctl handle redeem "$tmp/gone.json" --bearer "$tmp/ann.token" -o "$tmp/gone.token"
  cotalctl principal retire eve
  cotalctl handle revoke acme.gone
  stop
  rm -r .cotal/jetstream
  cotalctl space restore main --from backups --identity backup.key --yes
  start 'is ready' cotalctl up --broker 127.0.0.1:24222 --exchange 127.0.0.1:24280
  stop # the retirement comes first, and waits some seconds for logins that are under way
  has .cotal/spaces/main/plane/deferred.json 'any(.operations[]; .handle)'
}

# A snapshot of a server with tags and ping settings.
make_snapshot() {
  cp ../chat.yaml .
  cotalctl apply chat.yaml --yes --offline
  cotalctl broker config --name n1 --listen 127.0.0.1:24222 --store "$PWD/store" |
    sed '/^ping_/d; $a server_tags: [ssd]\nping_interval: "1m"\nping_max: 3' >n1.conf
  serve n1.conf
  cotalctl apply chat.yaml --yes --server "$at"
  cotalctl doctor --server "$at" --save snapshot.json
  stop
  has snapshot.json 'any(..; .tags? == ["ssd"] and .ping_max? == 3)'
  rm -r .cotal chat.yaml creds store n1.conf
}

# The first of two runs of learn, in which a program has asked for the settings of a push consumer.
make_learn() {
  single | sed "s|$PWD|$tmp|" >"$tmp/learn.conf"
  serve "$tmp/learn.conf"
  nats --no-context --server "$at" request '$JS.API.STREAM.CREATE.JOBS' '{"name": "JOBS", "subjects": ["jobs.>"]}'
  nats --no-context --server "$at" request '$JS.API.CONSUMER.DURABLE.CREATE.JOBS.work' \
    '{"stream_name": "JOBS", "config": {"durable_name": "work", "ack_policy": "explicit", "deliver_subject": "push.work"}}'
  cotalctl learn --yes --profile app --server "$at" -- nats --no-context request '$JS.API.CONSUMER.INFO.JOBS.work' ''
  stop
  grep -q '"deliver"' policy.runs
}

make_more() {
  local -x COTALCTL_ACTOR=deploy GIT_CONFIG_NOSYSTEM=1
  local name
  servers=()
  for name in shipped withdrawn own callout consumers deployment team nsc conf secrets restore joined plane snapshot learn; do
    mkdir "$home/$name" && cd "$home/$name"
    "make_$name"
    cd "$home"
    pack "$name" "$name"
  done
}
