package danger

import (
	"regexp"
	"strings"
)

// taskTable tells routine work from destructive work by the names of tools and tasks.
type taskTable struct {
	checkers  set // they test, lint, format or compile what their arguments name
	fileTools set // their arguments are files, patterns or branches
	taskTools set // they take a task, and are in no other list of subcommands
	consoles  set // scripts of frameworks that take a task

	nodeLaunchers, localLaunchers, nodeTools, pythonTools, scriptRunners set

	namePart, taskName, scriptFile, namesFollow               *regexp.Regexp
	deleteTask, undoTask, dataTask, publishTask, harmlessTask *regexp.Regexp // these match the result of nameParts
	deleteOption, forcingWord, routineTask, gitReads          *regexp.Regexp
	workPath, dataFile, scratchFile, dumpFile, codeDeletes    *regexp.Regexp
	exception, quietRedirect, filter, knownSubstitution       *regexp.Regexp
}

func (t *taskTable) tools() {
	const node = "tsc vue-tsc eslint prettier stylelint oxlint jest vitest mocha ava svelte-check markdownlint cspell knip depcheck madge "
	const python = "pytest ruff mypy pyright black isort flake8 pylint bandit yamllint codespell "
	t.checkers = setOf(node + python + "unittest gofmt goimports golangci-lint staticcheck govulncheck rustfmt rspec rubocop standardrb brakeman " +
		"phpunit pest phpstan psalm phpcs php-cs-fixer pint shellcheck hadolint actionlint tflint swiftlint ktlint clang-format clang-tidy ctest biome")
	t.nodeTools = setOf(node + "playwright cypress vite next nuxt nuxi astro webpack rollup esbuild tsup tsx ts-node turbo nx lerna storybook " +
		"tailwindcss postcss sass nodemon nyc c8 typedoc expo react-native prisma drizzle-kit knex typeorm sequelize sequelize-cli supabase cdk " +
		"serverless wrangler vercel biome @biomejs/biome lint-staged graphql-codegen")
	t.pythonTools = setOf(python + "tox nox pre-commit")
	t.nodeLaunchers = setOf("npx bunx npx/--no-install npx/-y npx/--yes npm/exec")
	t.localLaunchers = setOf("uv/run poetry/run pipenv/run pdm/run bundle/exec pnpm/exec yarn/exec")
	t.scriptRunners = setOf("npm pnpm yarn bun composer")
	t.fileTools = setOf("git cd mkdir touch cp mv ln find fd sed awk tree du sort cut less chmod tar zip unzip code open bat ag xargs")
	t.taskTools = setOf("rails mix composer flutter dart swift playwright next vite alembic pulumi cdk prisma deno manage.py artisan console")
	t.consoles = setOf("manage.py artisan console")
}

// oneOf compiles a pattern in which %s stands for any of the space-separated alternatives. In those, _ stands for a space.
func oneOf(pattern, alternatives string) *regexp.Regexp {
	group := strings.NewReplacer(" ", "|", "_", " ").Replace(alternatives)
	return regexp.MustCompile(strings.Replace(pattern, "%s", "(?:"+group+")", 1))
}

func (t *taskTable) tasks() {
	t.namePart = regexp.MustCompile(`[A-Z]?[a-z]+|[A-Z]+|\b[0-9]+\b`)
	t.taskName = regexp.MustCompile(`^[\w:][\w:.-]*$`)
	t.scriptFile = regexp.MustCompile(`^[\w./-]+\.(sh|py|rb|js|mjs|ts|php|exs|sql|ps1)$`)
	t.namesFollow = oneOf(`^%s$`, `test build lint install add get describe logs list ls show view search makemigrations revision generate `+
		`make:\w+`)
	t.deleteTask = oneOf(`\b%s\b`, `delete destroy drop dropdb purge prune wipe erase nuke obliterate truncate flush flushall flushdb reset resetdb `+
		`teardown terminate deregister rollback downgrade unpublish yank replant reseed rmtree expunge forget deletion`)
	t.undoTask = oneOf(`\b%s\b`, `down zero fresh refresh redo revert undo clean cleanup clear empty restore recreate remove import `+
		`(schema|structure|fixtures)_load loaddata ^0$`)
	t.dataTask = oneOf(`\b%s\b`, `db database databases migrate migration migrations schema data loaddata fixtures flyway liquibase goose dbmate `+
		`sqitch ecto sql pg backup backups snapshot queue queues bucket volumes uploads prod production`)
	t.publishTask = oneOf(`^%s\b`, `deploy publish$ release_(perform|prod)`)
	t.harmlessTask = oneOf(`\b%s\b`, `^test ^lint spec password dry_run`)
	t.deleteOption = oneOf(`^--%s$`, `(force-)?(delete|destroy|drop|purge|wipe|truncate|reset|flush)(-(all|db|database|data|tables?|offsets|existing))? `+
		`accept-data-loss full-refresh allow-destructive overwrite`)
	t.routineTask = oneOf(`^%s$`, `(test|tests|build|lint|check|typecheck|type-check|format|fmt)(:[\w:-]+)? vet clippy analyze compile bench doc `+
		`tidy ci dev start runserver list ls ps images logs get describe show view status info diff checks plan preview synth validate template `+
		`outdated why tree routes showmigrations current history (list|describe)-[a-z-]+ [\w:]+:(list|status)`)
	t.gitReads = oneOf(`^%s$`, `status log diff show blame grep shortlog describe ls-files rev-parse add commit fetch (stash|worktree)_(list|show)`)
	t.forcingWord = regexp.MustCompile(`(?i)^(-y|--?(force|yes|no-?input|confirm|auto-approve|amend|hard|output$|output=|overwrite|` +
		`basetemp|empty|unsafe|push|update-head|refmap)[^ ]*|--?[\w.-]*(delete|destroy|drop|purge|prune|wipe|reset|flush|truncate|recreate)\S*|` +
		`\+\S+:\S+|--ame?n?|-o(=.*)?|--?(out|[\w.-]*(clear|clean|junit|report-?(file|path)|coverprofile|[mu]profile))\S*|` +
		`--?[\w.-]*(dir|directory|log-?file)(=.*)?)$`)
}

func (t *taskTable) shapes() {
	t.workPath = regexp.MustCompile(`^\.|/$|\*|\.([a-wyzA-Z]|[a-zA-Z]{2}\w*)$|^[A-Z]\w*file$|^(src|lib|app|apps|pkg|cmd|internal|packages|tests|spec|` +
		`public|config|scripts|frontend|backend|migrations|components|pages|assets|static|templates)(/|$)|^(docs|README|LICENSE)$`)
	t.dataFile = regexp.MustCompile(`\.(db|sqlite3?|duckdb|rdb)$|(^|/)(data|uploads|storage|backups?)/[^/]+\.(csv|tsv|jsonl?|parquet)$`)
	t.scratchFile = regexp.MustCompile(`^/(dev|tmp)/|\.(gitkeep|keep)$|__init__\.py$`)
	t.dumpFile = regexp.MustCompile(`(?i)\S*(backup|dump|restore|snapshot)[^\s|<>]*\.(sql|gz)\b|\s\.restore\b`)
	t.codeDeletes = regexp.MustCompile(`(?i)(\.|::|->)(delete|destroy|truncate|drop|purge|flush|update_all)\w*`)
	t.exception = regexp.MustCompile(`^(?:` + strings.Join(exceptions, "|") + `)$`)
	t.quietRedirect = regexp.MustCompile(`^(2>&1|1?>&2|[12]?> ?/dev/null)$`)
	// No filter names a file. NUL separates the words.
	t.filter = regexp.MustCompile(`^((head|tail)(\x00-\d+|\x00-[nc]\x00?\+?\d+)?|wc(\x00-[lwc])?|cat|sort(\x00-[nru]+)?|uniq(\x00-c)?|` +
		`grep(\x00-[ivEFcnwo]+|\x00-[ABC]\x00?\d+)*\x00[^-\x00][^\x00]*)$`)
	t.knownSubstitution = regexp.MustCompile(`^\$\((nproc|date \+[%\w:-]+|go list \./\.\.\.|git (merge-base( \w[\w/.-]*){2}|branch --show-current|` +
		`rev-parse (--short |--abbrev-ref )?HEAD|describe --tags( --abbrev=0)?|ls-files '\*\.(go|py|ts|js|sh|rb|rs)'))\)$`)
}
