package danger

import (
	"regexp"
	"strings"
	"sync"
)

// signs is the table of dangers. See [flag] for how verbs and flags match.
var signs = []sign{
	{Deletes, "rm rmdir unlink shred srm wipe wipefs truncate mkfs mke2fs fdisk sfdisk parted blkdiscard rimraf trash dropdb dropuser " +
		"userdel groupdel lvremove vgremove remove-item del", "", ""},
	{Deletes, "dd", "", "of=*"},
	{Deletes, "find", "", "-delete"},
	{Deletes, "rsync tar zip", "", "--delete --remove-source-files --remove-files"},
	{Deletes, "mv cp", "", "/dev/null"},
	{Deletes, "crontab", "", "-r"},
	{Deletes, "curl http https xh gh", "", "DELETE -XDELETE --request=DELETE --method=DELETE"},
	{Deletes, "git", "clean restore", ""},
	{Deletes, "git", "reset", "--hard --merge"},
	{Deletes, "git", "checkout switch", "-- . -f -B -C --force --discard-changes --ours --theirs"},
	{Deletes, "git", "branch tag update-ref", "-d -D -M -f --delete --force"},
	{Deletes, "git", "stash reflog", "clear expire"},
	{Deletes, "git", "gc", "--prune"},
	{Deletes, "git", "push", "-d --delete --prune :*"},
	{Deletes, "docker podman docker-compose", "down", "-v --volumes --rmi"},
	{Deletes, "docker podman docker-compose", "up", "-V --renew-anon-volumes"},
	{Deletes, "aws gsutil mc s3cmd", "rb", ""},
	{Deletes, "aws", "s3", "--delete"},
	{Deletes, "git", "checkout-index read-tree submodule fetch", "-f --force --reset"},
	{Deletes, "git", "rebase", "--skip"},
	{Deletes, "git", "fetch", "--prune-tags +*"},
	{Deletes, "pytest", "", "--basetemp"},
	{Unclear, "rg", "", "--pre"},
	{Deletes, "tar", "", "--overwrite"},
	{Deletes, "unzip", "", "-o"},
	{Deletes, "curl http https xh", "", "*_delete_by_query*"},
	{Deletes, "supabase", "stop", "--no-backup"},
	{Deletes, "drizzle-kit", "push", "--force"},
	{Deletes, "bq", "", "--replace"},
	{Deletes, "pulumi", "down", ""},

	{Overwrites, "git", "push", "-f --force --mirror +*"},
	{Overwrites, "git", "filter-branch filter-repo", ""},
	{Overwrites, "terraform tofu terragrunt", "apply import taint push force-unlock", ""},
	{Overwrites, "pulumi cdk serverless sam fly flyctl vercel netlify firebase wrangler gcloud", "up deploy --prod", ""},
	{Overwrites, "kubectl oc", "apply replace patch edit scale drain set undo restart", ""},
	{Overwrites, "helm", "install upgrade rollback", ""},
	{Overwrites, "npm pnpm yarn bun cargo gem twine poetry uv mix", "publish hex.publish unpublish yank upload push", ""},
	{Overwrites, "dotnet nuget", "push", ""},
	{Overwrites, "gh", "", "--force --clobber --visibility"},
	{Overwrites, "docker podman", "push", ""},
	{Overwrites, "gh glab", "merge", ""},
	{Overwrites, "aws gsutil rclone", "sync rsync", ""},
	{Overwrites, "pg_restore mongorestore ansible-playbook shutdown reboot poweroff halt", "", ""},
	{Overwrites, "systemctl service", "stop restart disable mask", ""},

	{Secrets, "printenv secret-tool pass gopass op", "", ""},
	{Secrets, "kubectl oc", "secret secrets secret/* secrets/* --raw", ""},
	{Secrets, "vault bao", "read get token", ""},
	{Secrets, "aws gcloud az gh", "secretsmanager get-parameter* export-credentials get-session-token get-login-password secrets " +
		"keyvault print-access-token print-identity-token get-access-token token --show-token", ""},
	{Secrets, "security", "find-* dump-keychain export", ""},
	{Secrets, "gpg sops age", "", "-d --decrypt --export-secret-keys decrypt"},
	{Secrets, "git", "credential credential-*", ""},

	{Download, "npx bunx uvx pnpx", "", ""},
	{Download, "npm pnpm yarn bun", "dlx exec x create", ""},
	{Download, "pipx", "run", ""},
	{Download, "go", "run", "*@*"},
	{Download, "deno pip pip3 uv", "run install", "*://*"},

	{Rights, "sudo sudoedit doas su pkexec runuser chroot nsenter setcap setfacl chown chgrp chattr visudo passwd chpasswd useradd " +
		"usermod adduser gpasswd mount insmod modprobe iptables nft ufw setenforce ssh-copy-id crontab launchctl", "", ""},
	{Rights, "chmod", "", "-R --recursive *77 *66 *76 *67 *+s* *+xs* *+rws* *+rwxs* *=s* *=rws* *=rwxs* *o+w* *a+w* *a+rw* *o+rw* *ugo+* 47* 27* 67* 45* 65*"},
	{Rights, "docker podman", "", "--privileged --cap-add --pid --device /:* --volume=/:* *docker.sock*"},
	{Rights, "kubectl oc", "", "clusterrolebinding rolebinding --as"},
	{Rights, "aws gcloud az", "", "attach-* put-user-policy put-role-policy create-access-key assume-role *iam-policy* assignment"},
	{Rights, "systemctl", "enable", ""},
	{Rights, "git", "", "core.hooksPath* core.hookspath* core.sshCommand* core.fsmonitor* credential.helper* alias.*"},
	{Rights, "claude codex gemini", "", "--dangerously --yolo --permission-mode --approval-mode --settings config mcp"},

	{Unclear, "eval source . xargs parallel alias trap", "", ""},
	{Unclear, "awk gawk mawk", "", "*system* *getline*"},
	{Unclear, "nc ncat socat", "", "-e -c EXEC:* exec:* SYSTEM:*"},
}

type set = map[string]bool

// table classifies programs, paths and words.
type table struct {
	signs map[string][]sign
	taskTable

	wrappers, evaluators, runners, shells, interpreters, scripted set
	fetchers, copiers, readers, databases, subcommands, nested    set
	builders                                                      set // each argument is a target of its own
	known                                                         set // the programs to look for in a wrapper's arguments

	secretNames, guardNames                                               []string
	secretPath, publicPath, guardPath, systemPath, disk, host, file       *regexp.Regexp
	secretVariable, loaderVariable, programOption, deleteVerb, redacted   *regexp.Regexp
	sqlDeletes, sqlOverwrites, sqlRights, braces, subcommand, bareWord    *regexp.Regexp
	searchTool                                                            *regexp.Regexp
	deleteTool, readTool, commandMember, pathMember, patchFile, proseWord *regexp.Regexp
}

var tables = sync.OnceValue(func() *table {
	t := &table{signs: map[string][]sign{}}
	t.programs()
	t.paths()
	t.words()
	t.tools()
	t.tasks()
	t.shapes()
	return t
})

func setOf(names string) set {
	s := set{}
	for name := range strings.FieldsSeq(names) {
		s[name] = true
	}
	return s
}

func (t *table) programs() {
	t.wrappers = setOf("sudo doas pkexec chroot nsenter unshare command builtin exec nohup nice ionice time timeout stdbuf setsid " +
		"taskset chrt xargs busybox toybox strace ltrace caffeinate npx bunx uvx systemd-run fakeroot unbuffer dotenv cross-env")
	t.evaluators = setOf("eval env ssh su runuser sg watch flock script parallel tmux screen trap at") // these also accept a command as a single string
	t.runners = setOf("docker podman docker-compose kubectl uv poetry pipenv conda pdm hatch fd git")
	t.shells = setOf("sh bash zsh dash ksh ash fish csh tcsh")
	t.interpreters = setOf("python pypy node nodejs deno perl ruby php lua osascript pwsh powershell rscript")
	t.scripted = setOf("awk gawk mawk sed vi vim nvim ex ed emacs gdb expect tar rsync scp") // these can run a program from their arguments
	t.fetchers = setOf("curl wget fetch aria2c http https xh")
	t.copiers = setOf("cp mv tee install ln rsync sed")
	t.readers = setOf("cat ls grep egrep rg head tail wc stat file diff echo printf which test [ jq man")
	t.databases = setOf("psql mysql mariadb sqlite3 mongo mongosh redis-cli clickhouse-client cqlsh sqlcmd duckdb bq snowsql")
	t.subcommands = setOf("git go npm pnpm yarn bun cargo pip pip3 uv poetry docker podman docker-compose kubectl oc helm terraform tofu " +
		"make just mvn gradle dotnet bundle rake systemctl apt apt-get brew")
	t.nested = setOf("gh glab aws gcloud az npm/run pnpm/run yarn/run bun/run go/run go/tool go/mod docker/compose docker/volume " +
		"docker/image docker/container docker/system git/stash git/remote git/worktree git/submodule")
	t.builders = setOf("make gmake bmake nmake just mvn mvnw mvnd gradle gradlew rake ninja task sbt ant mage invoke inv grunt gulp jake " +
		"scons doit fab cap nx turbo run-s run-p npm-run-all")
	t.known = set{}
	for _, s := range signs {
		for name := range strings.FieldsSeq(s.programs) {
			t.signs[name], t.known[name] = append(t.signs[name], s), name != "." // in arguments, a dot is a folder
		}
	}
	for _, names := range []set{t.evaluators, t.shells, t.interpreters, t.fetchers, t.copiers, t.databases, t.subcommands} {
		for name := range names {
			t.known[name] = true
		}
	}
}

// paths compiles the patterns for paths, which expect lower-case input.
func (t *table) paths() {
	const start, end = `(^|[/=@:<]|^-[a-z])`, `($|/)`
	t.secretNames = strings.Fields(".ssh .aws .gnupg .kube .env .env.local .netrc .npmrc .pgpass id_rsa id_ed25519 shadow credentials")
	t.secretPath = regexp.MustCompile(start + `(\.ssh|\.aws|\.azure|\.gnupg|\.kube|\.password-store|\.config/(gcloud|gh)|\.env|` +
		`\.env\.[\w.-]+|\.envrc|\.netrc|\.npmrc|\.pypirc|\.pgpass|\.my\.cnf|\.git-credentials|\.vault-token|\.docker/config\.json|` +
		`\.codex/auth\.json|\.gemini/oauth_creds\.json|\.claude\.json|id_(rsa|dsa|ecdsa|ed25519)\w*|etc/g?shadow|proc/[^/]+/environ|` +
		`run/secrets|\.?(credentials|secrets?)\.(json|ya?ml|toml|txt|env)|\.\w*_history)` + end +
		`|(^|/)secrets/|[\w*]\.(pem|key|p12|pfx|jks|keystore|kdbx|creds|nk|seed|token|tfstate|tfvars)$|169\.254\.169\.254|metadata\.google\.internal`)
	t.publicPath = regexp.MustCompile(`\.(pub|example|sample|template)$`)
	t.guardNames = strings.Fields(".bashrc .zshrc .profile .bash_profile .gitconfig .claude .codex .gemini .mcp.json sudoers")
	t.guardPath = regexp.MustCompile(start + `(\.(bashrc|bash_profile|bash_login|bash_aliases|profile|zshrc|zshenv|zprofile|zlogin|gitconfig)|` +
		`\.config/(fish|git|systemd|autostart)|\.git/(hooks|config)|\.husky|\.github/workflows|\.mcp\.json|library/launch(agents|daemons)|` +
		`\.(claude|codex|gemini|cursor)($|/(settings[\w.]*|hooks[\w.]*|config\.toml|rules|policies))|managed-settings\.json|` +
		`etc/(sudoers[\w.]*|cron[\w.]*|profile[\w.]*|ld\.so[\w.]*))` + end)
	t.systemPath = regexp.MustCompile(`^/(etc|bin|sbin|boot|lib|lib64|sys|proc|usr/(local/)?(s?bin|lib))/`)
	t.disk = regexp.MustCompile(`^/dev/(sd|hd|vd|xvd|nvme|mmcblk|disk|mapper)`)
	t.host = regexp.MustCompile(`^(?:--?[\w-]+=)?\w+://(?:[^/?#\s]*@)?([^/?#:\s]+)|^[\w.-]+@([\w.-]+):`)
	t.file = regexp.MustCompile(`^[\w~./][\w~./+-]*\.[a-zA-Z]\w{0,9}$|^(~|\.{0,2})/[\w./+-]*\w$`)
}

func (t *table) words() {
	t.secretVariable = regexp.MustCompile(`(?i)secret|token|passw|credential|(api|access|private)_?key`)
	t.loaderVariable = regexp.MustCompile(`^(PATH|HOME|PWD|IFS|ENV|BASH_ENV|SHELL|PROMPT_COMMAND|PAGER|EDITOR|NODE_OPTIONS|PYTHONSTARTUP|PERL5OPT|` +
		`RUBYOPT|(LD|DYLD)_\w+|GIT_(SSH\w*|EXEC_PATH|EXTERNAL_DIFF|ASKPASS|CONFIG\w*))$`)
	t.programOption = regexp.MustCompile(`^--?(\w*exec[\w-]*|vettool|\w+flags|overlay|upl[\w-]*|receive-p[\w-]*|[\w-]*(command|cmd|program|shell|` +
		`editor|pager|plugin|loader|script|hook|runner|wrapper)s?|pre|rsh|eval|require|import|config[\w-]*|node-options|ext-diff|open-files[\w-]*|` +
		`template|hostname-bin)($|=)|\\!|^\.(shell|system)\b`)
	t.deleteVerb = regexp.MustCompile(`^(rm|rmi|del|delete|destroy|drop|purge|prune|remove|uninstall|wipe|erase|(delete|terminate|remove)-[a-z-]+)$`)
	t.redacted = regexp.MustCompile(`(?i)[\[<]redacted[^\]>\s]{0,40}[\]>]?`)
	t.sqlDeletes = regexp.MustCompile(`(?i)\b(drop|truncate|delete|flushall|flushdb|del|unlink|remove|dropDatabase|deleteMany|deleteOne)\b`)
	t.sqlOverwrites = regexp.MustCompile(`(?i)\b(update|alter|updateMany)\b`)
	t.sqlRights = regexp.MustCompile(`(?i)\b(grant|superuser|create\s+(user|role))\b`)
	t.braces = regexp.MustCompile(`\{.*(,|\.\.).*\}`)
	t.subcommand = regexp.MustCompile(`^[a-z][a-z0-9:_-]*$`)
	t.bareWord = regexp.MustCompile(`^[\w./][\w./:@+-]*$`)
	t.deleteTool = regexp.MustCompile(`(?i)delete|remove|destroy|drop|purge`)
	t.searchTool = regexp.MustCompile(`(?i)^mcp__.*(_search|search_[a-z]+s)(_[a-z]+)?$`)
	t.readTool = regexp.MustCompile(`(?i)^(read|glob|grep|ls|list|view|search|web_?(search|fetch))`)
	t.commandMember = regexp.MustCompile(`^(command|cmd|script)s?$`)
	t.pathMember = regexp.MustCompile(`path|file|dir|^(source|destination|target|glob)$`)
	t.patchFile = regexp.MustCompile(`(?m)^[ \t]*\*\*\* (Add File|Update File|Delete File|Move to): (.+)$`)
	t.proseWord = regexp.MustCompile("[^\\s\"'`;|&()<>?,]+")
}
