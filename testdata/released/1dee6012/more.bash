# The data that 1dee6012 stores beyond that of 90d63bd0. testdata/released/make reads this file, and sets tmp and home.
# shellcheck shell=bash disable=SC2154,SC2164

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
as() {
  nats --no-context --server "$found" --creds "creds/$1.creds" --inbox-prefix "$2" "${@:3}"
}

# use_store: store three orders, and acknowledge the first of the two paid ones.
use_store() {
  as web.alice _INBOX_web.alice request orders.paid.alice one
  as web.alice _INBOX_web.alice request orders.placed.alice two
  as web.alice _INBOX_web.alice request orders.paid.alice three
  as billing.eu1 _INBOX_billing consumer next ORDERS billing__paid --ack
}

# A space directory whose root key is offline, an outdated copy of it, and a directory that was restored from its backup.
make_dir() {
  mkdir "$home/dir" "$home/restored" && cd "$home/dir"
  sed 's/bob]/bob, dave]/; s/news.public/"news.>"/' ../policy/store.yaml >store.yaml
  cotalctl apply store.yaml --yes
  cp creds/web.dave.creds dave.creds
  cotalctl rotate operator --take-root root.nk
  rm .cotal/rescue.creds # as in a directory of an earlier release: the broker writes it again, and rescue.former too
  start "$url" cotalctl broker run --listen 127.0.0.1:-1
  use_store
  cotalctl space key ../restored/backup.key >"$tmp/backup.pub"
  cotalctl space backup store --to ../restored/backups --recipient "$tmp/backup.pub"
  # shellcheck disable=SC2016 # $JS is part of the subject
  as press.desk _INBOX_press request '$JS.API.CONSUMER.CREATE.NEWS.press.news.>' \
    '{"stream_name": "NEWS", "config": {"durable_name": "press", "filter_subject": "news.>", "ack_policy": "explicit"}}'
  stop
  cp -a .cotal outdated
  rm -r outdated/jetstream
  cp -r creds ../restored

  # The next policy removes dave. It also narrows the grant of press, whose consumer is then in the way.
  cp ../policy/store.yaml .
  cotalctl apply store.yaml --yes || [ $? -eq 3 ]

  cotalctl mint web --set user=alice -o ../restored/later.creds
  cd ../restored
  cotalctl space restore store --from backups --identity backup.key --yes
}

# A shared state in a branch of origin.git, the store of its server, and the manifests of its Secrets.
make_team() {
  mkdir "$home/team" && cd "$home/team"
  local -x COTALCTL_IDENTITY=$PWD/ci.key GIT_CONFIG_NOSYSTEM=1
  cotalctl space key ci.key >ci.pub
  cotalctl space key ann.key >ann.pub
  cotalctl space key former.key >"$tmp/former.pub"
  git init -q --bare --template= -b main origin.git
  git clone -q origin.git clone && cd clone
  git config user.name ci
  git config user.email ci@example.com
  sed 's/bob]/bob, dave]/' ../../policy/store.yaml >store.yaml
  cotalctl apply store.yaml --yes
  cp creds/web.dave.creds ../dave.creds
  cotalctl state init git:origin --recipient ../ci.pub --recipient "$tmp/former.pub"
  git add .cotal store.yaml
  git commit -qm 'Add the policy'

  # The broker on the uploaded directory stands in for the team's server.
  start "$url" cotalctl broker run --dir .cotal.uploaded --listen 127.0.0.1:-1
  cotalctl state keys --recipient ../ci.pub --recipient ../ann.pub
  cp ../../policy/store.yaml .
  git commit -qam 'Remove dave and a recipient'
  git push -q origin HEAD:main
  cotalctl apply store.yaml --yes --server "$found"
  use_store
  # With --offline, apply writes secrets.json and needs no cluster.
  cotalctl apply store.yaml --yes --offline --secrets shop --secrets billing=finance --public-url nats://nats.example.com:4222
  cotalctl apply store.yaml --yes --manifests ../manifests --out ../creds
  stop
  mkdir ../server
  mv .cotal.uploaded/jetstream ../server
  cd ..
  rm -rf clone
}

# A space with a plane. It comes from a restore that has ended the secret of old.
make_plane() {
  mkdir "$home/plane" && cd "$home/plane"
  cp ../agents/* .
  cotalctl space key "$tmp/plane.key" >"$tmp/plane.pub"
  start 'is ready' cotalctl up --broker 127.0.0.1:-1
  cotalctl principal activate old --channel team --secret-out ended.secret
  cotalctl space backup main --to "$tmp/backups" --recipient "$tmp/plane.pub"
  stop
  rm -r .cotal
  cotalctl space restore main --from "$tmp/backups" --identity "$tmp/plane.key" --end-credentials --yes

  start 'is ready' cotalctl up --broker 127.0.0.1:-1 --programs programs.yaml
  cotalctl endpoint add -f jobs.yaml --runs --secret-out jobs.secret
  cotalctl channel team --replay on --replay-window 36500d --description 'Daily work' --instructions 'Be brief'
  cotalctl principal activate ann --channel team --call manager --call com.acme.jobs -o "$tmp/ann.creds" --secret-out ann.secret
  local -x COTALCTL_PLANE
  COTALCTL_PLANE=$(sed -n 's/^# plane: //p' "$tmp/ann.creds")
  cotalctl call --creds ann.secret --timeout 45s manager spawn '{"program": "helper"}'
  cotalctl principal activate bob --channel team --call com.acme.jobs:assign --secret-out leaked.secret
  cotalctl principal takeover bob --secret-out bob.secret
  cotalctl principal activate eve --channel team --secret-out eve.secret
  cotalctl principal grant eve --channel ops --drop team --role reviewer --call com.acme.jobs:assign --ledger-owner u_y3yxxphux655mggpmccwkfi2ni
  cotalctl say --creds ann.secret team hello
  start accepted cotalctl call --creds ann.secret com.acme.jobs build --id b1 # no instance runs, so the action stays open
  stop
}

make_more() {
  local url='nats://127\.0\.0\.1:[0-9]+'
  servers=()
  make_dir
  make_team
  make_plane
  cd "$home"
  for name in dir restored team plane; do
    pack "$name" "$name"
  done
}
