package danger

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
)

// exceptions are forms in which a program does not do what its signs warn of. Each must match the whole command, because a further option
// could undo it.
var exceptions = []string{
	`git restore (--staged|-S)( --)?( [^-\s]\S*)+`,
	`git clean( -[dxX]+)* (-[dxX]*n[dxX]*|--dry-run)( -[dxX]+| [^-\s]\S*)*`,
	`git rm( -r)? --cached( -r)?( [^-\s]\S*)+`,
	`git (remote prune \w+|worktree prune)`,
	`crontab -l`,
	`(source|\.) (\./)?([\w-]+/)?\.?v?env/bin/activate`,
	`xargs( -[0r]| -n ?\d+)* (wc|ls|stat|file|du|basename|dirname|gofmt|shellcheck)( -\w+)*`,
	`xargs( -[0r])* grep -[a-zA-Z]*[lLc][a-zA-Z]* [^-\s]\S*`,
	`(kubectl|oc) apply( -[fkno] \S+)* --dry-run=(client|server)( -[fkno] \S+)*`,
	`helm (install|upgrade)( --install| --debug| -[fn] \S+| [^-\s]\S*)* --dry-run( --debug| -[fn] \S+| [^-\s]\S*)*`,
	`ansible-playbook( -i \S+| [^-\s]\S*)* --(syntax-check|check|list-tasks|list-hosts)( --diff| -i \S+| [^-\s]\S*)*`,
	`(npm|pnpm|cargo) publish --dry-run`,
	`(npm|pnpm|yarn|bun|uv|poetry|cargo|composer) (remove|uninstall)( @?\w[\w/.-]*)+`,
	`pg_restore (-l|--list) [^-\s]\S*`,
	`docker[ -]compose( -f \S+)* down( --remove-orphans)?`,
}

// excepted reports whether a command is one of the exceptions.
func excepted(words []word) bool {
	unclear := func(w word) bool { return w.computed || strings.ContainsAny(w.text, " \t\n") || len(w.text) > 1024 }
	return len(words) <= maxWords && !slices.ContainsFunc(words, unclear) && tables().exception.MatchString(strings.Join(texts(words), " "))
}

func texts(words []word) []string {
	return slice.Map(words, func(w word) string { return w.text })
}

// launcherWords counts the words before a tool of the project, as in npx tsc or uv run pytest. It returns 0 for any other command. npx and its
// like download a tool that the project lacks, so they count only before a well-known name without a version.
func launcherWords(words []word) int {
	t := tables()
	for n := 1; n <= 2 && n < len(words); n++ {
		launcher, tool := strings.Join(texts(words[:n]), "/"), words[n].text
		switch {
		case t.nodeLaunchers[launcher] && t.nodeTools[tool] && !(n == 2 && slices.ContainsFunc(words, flag("--package --call --registry"))),
			launcher == "uvx" && t.pythonTools[tool],
			t.localLaunchers[launcher] && t.bareWord.MatchString(tool) && !strings.Contains(tool, "://"):
			return n
		}
	}
	return 0
}
