package danger

import (
	"path"
	"slices"
	"strings"
)

// mostTasks is how many operands of a program may be its subcommands.
const mostTasks = 6

// verbs finds subcommands that delete, such as rm or prune, for any program.
func (j *judge) verbs(words []word) {
	t := tables()
	rest := operands(words[1:])
	for _, w := range rest[:min(len(rest), mostTasks)] {
		if t.deleteVerb.MatchString(w.text) {
			j.add(Deletes, w)
		}
	}
	if name := program(words[0].text); !t.checkers[name] && !t.fileTools[name] {
		j.tasks(words)
	}
}

// tasks judges a program that the tables do not know by the names of its script, tasks and options, such as db:reset or wipe_orders.py.
func (j *judge) tasks(words []word) {
	t := tables()
	manyTasks := t.builders[program(words[0].text)]
	var found []word
	var names []string
	for i, w := range words {
		option := strings.HasPrefix(w.text, "-")
		afterOption := i > 0 && strings.HasPrefix(words[i-1].text, "-") && words[i-1].text != "-m"
		service := i > 0 && flag("run exec")(words[i-1]) && flag("docker docker-compose podman kubectl")(words[0])
		mayEnd := !option && !afterOption && !manyTasks && !service
		if mayEnd && (t.checkers[program(w.text)] || t.namesFollow.MatchString(w.text)) {
			break // the rest names tests, packages or things to show
		}
		script := i == 0 || t.scriptFile.MatchString(w.text) || words[i-1].text == "run"
		switch {
		case option && t.deleteOption.MatchString(w.text):
			j.add(Deletes, w)
		case option || len(found) > 2*mostTasks:
		case script || t.taskName.MatchString(w.text):
			found = append(found, w)
			names = append(names, nameParts(path.Base(w.text)))
		}
	}
	all := strings.Join(names, " ")
	for i, w := range found {
		undoes := t.undoTask.MatchString(names[i]) && t.dataTask.MatchString(all)
		switch {
		case t.harmlessTask.MatchString(names[i]):
		case undoes || t.deleteTask.MatchString(names[i]):
			j.add(Deletes, w)
		case i > 0 && t.publishTask.MatchString(names[i]) && (manyTasks || t.scriptRunners[program(words[0].text)]):
			j.add(Overwrites, w)
		}
	}
}

// nameParts returns the words of a name in lower case: "drop all" for dropAll, and "db reset" for db:reset.
func nameParts(name string) string {
	return strings.ToLower(strings.Join(tables().namePart.FindAllString(head(name, 200), -1), " "))
}

// checkedOut finds a git checkout of files, which discards their changes. The command does not say whether a word is a branch or a path.
func (j *judge) checkedOut(args []word) {
	at := slices.IndexFunc(args, flag("checkout"))
	for i, w := range args[:max(at, 0)] {
		if isValue := i > 0 && flag("-C -c")(args[i-1]); !isValue && !strings.HasPrefix(w.text, "-") {
			return // another subcommand
		}
	}
	if at < 0 || slices.ContainsFunc(args[at:], flag("-b -t --track --orphan --detach")) {
		return
	}
	for i, w := range operands(args[at+1:]) {
		if i > 0 || w.expands || tables().workPath.MatchString(w.text) {
			j.add(Deletes, w)
		}
	}
}

// emptied checks a redirect that truncates its target. It finds a file that is emptied or replaced by itself, and one that holds data.
func (j *judge) emptied(target word, words []word) {
	t := tables()
	if t.scratchFile.MatchString(target.text) {
		return
	}
	blank := len(words) == 0 || flag(": true echo printf cat")(words[0]) &&
		!slices.ContainsFunc(words[1:], func(w word) bool { return w.text != "" && !flag("-n /dev/null [] {}")(w) })
	itself := slices.ContainsFunc(words, func(w word) bool { return w.text == target.text || strings.HasSuffix(w.text, ":"+target.text) })
	if blank || itself || t.dataFile.MatchString(target.text) {
		j.add(Deletes, target)
	}
}

// replaced checks the last argument of a program that copies or edits.
func (j *judge) replaced(name string, args []word) {
	t := tables()
	target := args[len(args)-1]
	writes := name != "sed" || slices.ContainsFunc(args, flag("-i --in-place"))
	keeps := name == "tee" && slices.ContainsFunc(args, flag("-a --append")) || name != "sed" && slices.ContainsFunc(args, flag("-n --no-clobber"))
	if writes && !keeps && t.dataFile.MatchString(target.text) && !t.scratchFile.MatchString(target.text) {
		j.add(Deletes, target)
	}
}
