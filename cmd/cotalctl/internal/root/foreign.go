package root

import (
	"slices"
	"strings"
)

// sameWord maps the words of nsc, nats, Terraform, kubectl and git to those of [phrases]. A plural counts as its singular.
var sameWord = map[string]string{
	"create": "add", "new": "add", "generate": "add", "gen": "add", "make": "add", "issue": "add",
	"ls": "list", "get": "list", "describe": "list", "show": "list", "info": "list", "inspect": "list", "view": "list",
	"rm": "delete", "del": "delete", "remove": "delete", "destroy": "delete", "disable": "delete", "revoke": "delete",
	"update": "edit", "set": "edit", "patch": "edit", "grant": "edit", "allow": "edit", "deny": "edit",
	"lint": "validate", "check": "validate", "verify": "validate", "vet": "validate", "fmt": "validate",
	"deploy": "push", "sync": "push", "install": "push", "preview": "plan", "dry-run": "plan",
	"down": "stop", "kill": "stop", "start": "run", "serve": "run",
	"ping": "health", "healthcheck": "health", "diagnose": "health", "cluster-info": "health",
	"reissue": "renew", "refresh": "renew", "undo": "rollback", "revert": "rollback", "adopt": "import", "pull": "import",
	"cred": "credential", "jwt": "credential", "token": "credential", "role": "profile", "perm": "permission",
	"space": "account", "namespace": "account", "workspace": "account", "broker": "server", "cluster": "server",
	"kv": "stream", "bucket": "stream", "consumer": "stream", "nkey": "key", "conf": "config", "contract": "policy", "policies": "policy",
	"pub": "publish", "sub": "publish", "subscribe": "publish", "request": "publish", "req": "publish",
	"manual": "doc", "setup": "bootstrap", "scan": "review", "compare": "drift", "ctx": "context", "env": "context", "whoami": "context",
}

const (
	toMint        = "cotalctl mint PROFILE -o FILE.creds makes a user and its credential; add --set user=NAME if the profile has that parameter"
	toApply       = "write it into the policy file, and run cotalctl apply policy.yaml"
	toUsers       = "cotalctl users lists the users, and cotalctl explain FILE.creds describes one"
	toRevoke      = "cotalctl revoke NAME revokes a user; cotalctl users lists the names"
	toRenew       = "cotalctl mint PROFILE makes a new credential, and cotalctl apply policy.yaml --renew NAME that of a listed user"
	toStop        = "press Ctrl-C where cotalctl broker run runs, or send it SIGTERM"
	toRevocations = "cotalctl log lists the revocations among the changes"
	toUnrevoke    = "a revoked credential stays revoked; " + toRenew
	toAccept      = "--write-baseline FILE accepts today's findings for later runs with --baseline FILE; see cotalctl explain audit"
	toCreate      = "cotalctl apply policy.yaml makes the operator, accounts and keys of a policy, and cotalctl provision space NAME those of a contract"
	toPlan        = "cotalctl apply policy.yaml --plan shows what would change"
	toDestroy     = "no command removes a space; cotalctl revoke '*' locks its users out, and deleting .cotal after the broker has stopped ends a trial"
	toDoctor      = "cotalctl doctor checks the running servers"
)

// phrases says what to type for words that another tool takes. The words may come in any order, and the first row that fits is used.
var phrases = []struct{ words, hint string }{
	{"can-i", "cotalctl who-can publish SUBJECT lists who may; also subscribe, read and write"},
	{"plan", toPlan + "; to keep that, add -o json > FILE"},
	{"list revocation", toRevocations},
	{"backup restore", "cotalctl space restore --from LOCATION --identity KEY brings a backup back"},
	{"unrevoke", toUnrevoke},
	{"revocation", toRevoke},
	{"deprovision user", toRevoke},
	{"add user", toMint},
	{"add credential", toMint},
	{"delete user", toRevoke},
	{"delete credential", toRevoke},
	{"validate credential", "cotalctl audit FILE.creds checks a credential"},
	{"validate config", "cotalctl audit nats.conf checks a server configuration"},
	{"validate server", toDoctor},
	{"validate", "cotalctl matrix check policy.yaml checks a policy, and cotalctl audit policy.yaml finds its risky permissions"},
	{"add policy", "cotalctl init policy.yaml writes a policy to start from"},
	{"add config", "cotalctl broker config prints the configuration for nats-server"},
	{"add account", toCreate},
	{"add operator", toCreate},
	{"add key", toCreate},
	{"add stream", toApply},
	{"add profile", toApply},
	{"add import", toApply},
	{"add export", toApply},
	{"delete stream", "take it out of the policy, and run cotalctl apply policy.yaml --delete NAME"},
	{"delete account", toDestroy},
	{"delete policy", toDestroy},
	{"deprovision account", toDestroy},
	{"destroy", toDestroy},
	{"delete profile", "take it out of the policy, and run cotalctl apply policy.yaml"},
	{"provision user", toMint},
	{"provision policy", toCreate},
	{"rotate user", toRenew},
	{"rotate credential", toRenew},
	{"list state", toUsers + "; cotalctl matrix show lists the profiles"},
	{"edit", toApply},
	{"renew key", "cotalctl rotate signing-key replaces a space's key, and cotalctl rotate operator the operator's"},
	{"renew", toRenew},
	{"rollback", "cotalctl apply --previous returns to the policy before the last change"},
	{"list user", toUsers},
	{"list credential", toUsers},
	{"list account", "cotalctl without arguments names the spaces of this folder, and cotalctl matrix show lists what one allows"},
	{"list server", toDoctor},
	{"list stream", "the policy file declares the streams, and cotalctl doctor -v checks them; cotalctl who-can read STREAM lists the readers"},
	{"list policy", "cotalctl matrix show --policy policy.yaml lists what each profile may do"},
	{"profile", "cotalctl matrix show lists what each profile may do, and cotalctl compile PROFILE its permissions"},
	{"permission", "cotalctl compile PROFILE lists a profile's permissions, and cotalctl explain FILE.creds those of a credential"},
	{"config", "cotalctl broker config prints the configuration for nats-server"},
	{"context", "cotalctl without arguments describes this folder; --dir, --space and --context choose what a command works on"},
	{"status server", toDoctor},
	{"stop server", toStop},
	{"stop", toStop},
	{"run", "cotalctl broker run starts the built-in nats-server"},
	{"push", "cotalctl apply policy.yaml --server URL updates the servers"},
	{"import", "cotalctl init policy.yaml --from PATH describes a server configuration or an nsc store"},
	{"health", toDoctor},
	{"list", toUsers + "; cotalctl matrix show lists the profiles"},
	{"add", toMint},
	{"delete", toRevoke + ", and cotalctl apply policy.yaml --delete NAME deletes a stream"},
	{"user", toUsers + "; cotalctl mint PROFILE makes one"},
	{"credential", toMint},
	{"decode", "cotalctl explain FILE.creds describes a credential"},
	{"server", "cotalctl broker run starts the built-in nats-server, and " + toDoctor},
	{"test", "cotalctl probe policy.yaml tries the permissions on a real broker"},
	{"review", "cotalctl audit PATH finds risky permissions"},
	{"drift", "cotalctl apply policy.yaml --plan compares a policy with what is applied, and cotalctl diff OLD NEW two versions"},
	{"publish", "the nats command sends and receives, with the context that mint writes; cotalctl who-can publish SUBJECT lists who may"},
	{"bootstrap", "cotalctl init policy.yaml writes a policy to start from"},
	{"doc", "cotalctl explain lists the pages of the manual"},
}

// forPhrase returns the hint of the first phrase that words contain, or "". It skips phrases of fewer than least words.
func forPhrase(words []string, least int) string {
	for _, phrase := range phrases {
		wanted := strings.Fields(phrase.words)
		lacks := slices.ContainsFunc(wanted, func(want string) bool {
			return !slices.ContainsFunc(words, func(word string) bool { return means(word, want) })
		})
		if !lacks && len(wanted) >= least {
			return phrase.hint
		}
	}
	return ""
}

func means(word, want string) bool {
	word = strings.ToLower(word)
	singular := strings.TrimSuffix(word, "s")
	return slices.Contains([]string{word, singular, sameWord[word], sameWord[singular]}, want)
}

// flagHints answers a command and a flag that has no equal here.
var flagHints = map[string]string{
	"apply target":  "apply always takes the whole policy, and changes only what differs; --plan shows that first",
	"apply n":       "the policy's own name is that of its space; --env NAME chooses an environment, and --plan changes nothing",
	"apply space":   "the policy's own name is that of its space, so leave that out",
	"apply destroy": toDestroy,
	"apply prune":   "--delete NAME deletes a stream or bucket that the policy no longer has",
	"audit ignore":  toAccept,
	"audit skip":    toAccept,
	"audit exclude": toAccept,
	"audit strict":  "use cotalctl audit with --fail-on warning",
	"init force":    "init overwrites nothing: remove the file first, or name another",
	"mint all":      "list the users in the policy, and cotalctl apply policy.yaml writes all their credentials",
	"revoke all":    "cotalctl revoke '*' revokes all users",
	"revoke set":    "name the user with its profile, as in cotalctl revoke web.alice; cotalctl users lists the names",
	"revoke undo":   toUnrevoke,
	"run d":         "the broker stays in the foreground: end the line with &",
	"run detach":    "the broker stays in the foreground: end the line with &",
	"run js":        "JetStream is always on, so leave that out",
	"users revoked": toRevocations,
}

// sameFlag maps the flags of other tools to ours. The first one that a command has is meant.
var sameFlag = map[string]string{
	"dry-run": "plan", "dryrun": "plan", "check": "plan", "diff": "plan", "preview": "plan", "what-if": "plan",
	"auto-approve": "yes", "approve": "yes", "confirm": "yes", "no-confirm": "yes", "non-interactive": "yes", "force": "yes",
	"s": "server", "u": "server", "url": "server", "nats": "server", "nats-url": "server", "server-url": "server",
	"host": "listen,server", "addr": "listen,server", "address": "listen,server", "port": "listen,broker,server", "p": "listen,policy",
	"format": "output", "out": "output", "output": "out", "output-file": "out", "outfile": "out", "creds": "out",
	"f": "policy", "file": "policy,out", "filename": "policy,out", "config": "conf,from,policy", "c": "conf,policy", "conf": "from",
	"n": "space", "namespace": "space", "account": "space", "a": "account,space", "workspace": "env,space", "environment": "env",
	"expiry": "ttl", "expires": "ttl,expires-within", "expire": "ttl", "duration": "ttl", "lifetime": "ttl", "expires-in": "ttl,expires-within",
	"var": "set", "param": "set", "tag": "set", "var-file": "params", "values": "params",
	"chdir": "dir", "directory": "dir", "data-dir": "dir", "store": "dir", "d": "dir", "debug": "verbose", "role": "profile",
	"credentials": "creds", "ca": "tlsca", "cacert": "tlsca", "cert": "tlscert", "tls-ca": "tlsca", "w": "watch", "follow": "watch", "tail": "last",
}
