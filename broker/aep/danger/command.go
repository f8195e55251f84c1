package danger

import (
	"slices"
	"strings"
)

// program returns a program's name as the tables spell it: in lower case, without folder or version.
func program(name string) string {
	name = strings.TrimSuffix(strings.ToLower(name[strings.LastIndex(name, "/")+1:]), ".exe")
	if base, _, _ := strings.Cut(name, "."); base == "mkfs" {
		return base
	}
	if base := strings.TrimRight(name, "0123456789."); tables().interpreters[base] {
		return base
	}
	return name
}

// command checks one simple command. input holds its here-documents.
func (j *judge) command(words, input []word) {
	t, name := tables(), program(words[0].text)
	if words[0].expands && words[0].text != "[" && strings.ContainsAny(words[0].text, "*?[") {
		j.add(Unclear, words[0])
	}
	if strings.Contains(words[0].text, "/") && t.signs[name] == nil && !t.fetchers[name] && !t.readers[name] {
		j.runs = append(j.runs, words[0])
	}
	for _, w := range words {
		j.argument(w, !t.readers[name])
	}
	for _, w := range words[1:] {
		j.names(w.text)
	}
	j.call(words, input)
	if wraps(words) {
		j.inner(words[1:], input)
		if !t.evaluators[name] && !t.wrappers[name] { // for example git rebase --exec 'a command'
			j.evaluate(words[1:], nil)
		}
	}
}

// inner checks a wrapper's arguments. Every known program name is treated as the start of a command, which avoids parsing each wrapper's
// options.
func (j *judge) inner(words, input []word) {
	for i, w := range words {
		if name, _, assigns := strings.Cut(w.text, "="); assigns && tables().loaderVariable.MatchString(name) {
			j.add(Unclear, w)
		}
		if tables().known[program(w.text)] {
			j.call(words[i:], input)
		}
	}
}

// call checks a program and its arguments.
func (j *judge) call(words, input []word) {
	if j.steps += len(words); j.steps > maxSteps {
		j.add(Unclear, word{})
		return
	}
	t, name, args := tables(), program(words[0].text), words[1:]
	if excepted(words) {
		return
	}
	launches := launcherWords(words) > 0
	for _, s := range t.signs[name] {
		if at, ok := s.match(words); ok && !(launches && s.kind == Download) {
			j.add(s.kind, at)
		}
	}
	if !t.readers[name] && !j.guessing {
		j.verbs(words)
	}
	j.database = j.database || t.databases[name] || !t.readers[name] && slices.ContainsFunc(args, flag("dbshell pg:psql d1 execute db:query"))
	j.console = j.console || !t.readers[name] && slices.ContainsFunc(args, flag("runner tinker shell shell_plus eval"))
	switch {
	case t.fetchers[name]:
		j.fetches = append(j.fetches, words[0])
	case t.shells[name]:
		j.shell(words, input)
	case t.interpreters[name]:
		j.interpreter(words)
	case name == "eval" || name == "source" || name == ".":
		j.runs = append(j.runs, words[0])
		j.evaluate(args, input)
	case t.evaluators[name]:
		j.evaluate(args, input)
	case name == "git":
		j.pushed(args)
		j.checkedOut(args)
	case t.copiers[name] && len(args) > 0:
		j.written(args[len(args)-1])
		j.replaced(name, args)
	}
	if (name == "env" || name == "set") && !j.guessing && len(operands(args)) == 0 && (name == "env" || len(args) == 0) {
		j.add(Secrets, words[0])
	}
	if at := slices.IndexFunc(args, func(w word) bool { return w.text == "-h" || w.text == "--host" }); t.databases[name] && at >= 0 {
		j.name("host", args[min(at+1, len(args)-1)].text)
	} else if rest := operands(args); name == "ssh" && len(rest) > 0 && rest[0] == args[0] {
		j.name("host", rest[0].text[strings.LastIndex(rest[0].text, "@")+1:])
	}
}

func (j *judge) shell(words, input []word) {
	j.runs = append(j.runs, words[0])
	args := words[1:]
	switch at := slices.IndexFunc(args, flag("-c --command")); {
	case at >= 0:
		for _, script := range operands(args[at+1:]) { // check all operands: the first may be an option's value
			j.script(script)
		}
	case len(input) > 0:
		j.evaluate(nil, input)
	case readsInput(args) || slices.ContainsFunc(args, flag("-s -i -o -O")):
		j.add(Unclear, words[0])
	}
}

// interpreter flags inline code, such as python -c, which this package cannot parse.
func (j *judge) interpreter(words []word) {
	args := words[1:]
	if len(args) > 0 && args[0].text == "-m" || len(args) == 1 && flag("--version -V -v")(args[0]) {
		return
	}
	j.runs = append(j.runs, words[0])
	if at := slices.IndexFunc(args, flag("-c -e -E -p -r --eval --print -Command -EncodedCommand eval")); at >= 0 {
		j.add(Unclear, words[0].to(args[at]))
	} else if readsInput(args) {
		j.add(Unclear, words[0])
	}
}

func readsInput(args []word) bool {
	return len(operands(args)) == 0 || slices.ContainsFunc(args, flag("- /dev/std* /dev/fd/* /proc/*"))
}

// evaluate checks the arguments of a program that passes them to a shell.
func (j *judge) evaluate(args, input []word) {
	for _, w := range args {
		if strings.ContainsAny(w.text, " \t\n;|&<>$`'\"\\") {
			j.script(w)
		}
	}
	for _, w := range input {
		j.script(w)
	}
}

// pushed records the remote and the branches of a git push.
func (j *judge) pushed(args []word) {
	rest := operands(args)
	if at := slices.IndexFunc(rest, flag("push")); at >= 0 && at+1 < len(rest) {
		for _, ref := range rest[at+2:] {
			j.name("branch", strings.TrimPrefix(ref.text[strings.LastIndex(ref.text, ":")+1:], "+"))
		}
		j.name("remote", rest[at+1].text)
	}
}

func operands(args []word) []word {
	return slices.DeleteFunc(slices.Clone(args), func(w word) bool { return strings.HasPrefix(w.text, "-") })
}

// wraps reports whether some of the arguments are a command.
func wraps(words []word) bool {
	t, name := tables(), program(words[0].text)
	return t.wrappers[name] || t.evaluators[name] ||
		slices.ContainsFunc(words[1:], flag("exec -exec -execdir -ok -okdir --exec --exec-batch foreach")) ||
		t.runners[name] && slices.ContainsFunc(words[1:], flag("run -x -X"))
}

// runsAnother reports whether the arguments choose a program to run. A rule that approves such a command could approve any program.
func runsAnother(words []word) bool {
	t, name := tables(), program(words[0].text)
	return wraps(words) || t.scripted[name] || t.shells[name] && programWords([]string{name, words[min(1, len(words)-1)].text}) == 0 ||
		slices.ContainsFunc(words[1:], func(w word) bool {
			return t.programOption.MatchString(w.text) || name == "git" && flag("-c -u -O config ext::*")(w) && !gitKeepsFlag(words) ||
				name == "make" && (strings.Contains(w.text, "=") || flag("-f -E --file --makefile")(w))
		})
}

// gitKeepsFlag reports whether -c and -u are harmless for this git subcommand, that is, do not name a program.
func gitKeepsFlag(words []word) bool {
	return flag("add push status switch branch commit stash")(words[1])
}

// programWords counts the words that name the program and its subcommand. It returns 0 if an option comes between them.
func programWords(words []string) int {
	t, name := tables(), program(words[0])
	need := 1
	switch {
	case len(words) > 2 && t.interpreters[name] && t.consoles[program(words[1])]:
		need = 3
	case len(words) > 1 && (t.nested[name] || t.nested[name+"/"+words[1]] || t.interpreters[name] && words[1] == "-m"):
		need = 3
	case t.subcommands[name] || t.nested[name] || t.interpreters[name] || t.shells[name]:
		need = 2
	case len(words) > 1 && !t.readers[name] && t.subcommand.MatchString(words[1]):
		need = 2
	}
	if len(words) < need {
		return 0
	}
	for i, w := range words[:need] {
		if !t.bareWord.MatchString(w) && (i != 1 || w != "-m") {
			return 0
		}
	}
	return need
}

// sign is an entry of the danger table. A command matches if it has one of the verbs and one of the flags. An empty list always matches.
type sign struct {
	kind                   Kind
	programs, verbs, flags string
}

// match returns the span to highlight: the flag, else the words up to the verb, else the whole command.
func (s sign) match(words []word) (word, bool) {
	at, rest := words[0].to(words[len(words)-1]), words[1:]
	if s.verbs != "" {
		i := slices.IndexFunc(rest, flag(s.verbs))
		if i < 0 {
			return word{}, false
		}
		at = words[0].to(rest[i])
	}
	if s.flags != "" {
		i := slices.IndexFunc(rest, flag(s.flags))
		if i < 0 {
			return word{}, false
		}
		at = rest[i]
	}
	return at, true
}

// flag returns a predicate that matches any word of a space-separated list. -f also matches -rf. --force also matches --forc, --force=x and
// --force-with-lease. A leading or trailing * matches any text.
func flag(list string) func(word) bool {
	return func(w word) bool {
		name, _, _ := strings.Cut(w.text, "=")
		for f := range strings.FieldsSeq(list) {
			var is bool
			switch {
			case f[0] == '*' && f[len(f)-1] == '*':
				is = strings.Contains(w.text, f[1:len(f)-1])
			case f[0] == '*':
				is = strings.HasSuffix(w.text, f[1:])
			case f[len(f)-1] == '*':
				is = strings.HasPrefix(w.text, f[:len(f)-1])
			case len(f) > 2 && f[:2] == "--":
				is = strings.HasPrefix(name, f+"-") || len(name) > 3 && strings.HasPrefix(f, name)
			case len(f) == 2 && f[0] == '-' && f != "--":
				is = len(name) > 1 && name[0] == '-' && name[1] != '-' && strings.Contains(name[1:], f[1:])
			default:
				is = w.text == f || f[0] == '-' && name == f
			}
			if is {
				return true
			}
		}
		return false
	}
}
