# A program for the tests of cotalctl learn. Its arguments are the nats command and a credential.
set -e
command=$1 creds=$2
export HOME="${creds%/*}" XDG_CONFIG_HOME="${creds%/*}"
nats() { "$command" --no-context --server "${NATS_URL:?}" --creds "$creds" --timeout 1m "$@" & wait $!; }
trap 'kill $!; exit 1' TERM

nats pub "deploy.$(date +%F).done" ok
nats request prices.get ""
nats kv put sessions release v2
nats kv get sessions release
nats stream info ORDERS
