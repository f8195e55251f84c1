package danger

import (
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// plain says how far a rule or a group may approve the request's top-level script.
func (j *judge) plain(file *syntax.File) {
	j.Alone = "Not one plain command"
	s := source{word: word{text: j.text}}
	if file == nil || !s.literal(file) {
		return
	}
	j.Exact = true
	if len(file.Stmts) > 1 {
		return
	}
	call := s.core(file.Stmts[0])
	if call == nil {
		return
	}
	t := tables()
	words := s.words(call)
	at := s.place(call)
	j.Words, j.Core, j.Alone = texts(words), j.text, ""
	if whole := file.Stmts[0]; whole.Cmd != call || len(whole.Redirs) > 0 {
		j.Core = j.text[:at.end]
	}
	j.launcher = launcherWords(words)
	if runsAnother(words[j.launcher:]) {
		j.Alone = "Runs another program"
	}
	tool := j.Words[j.launcher:]
	j.Targets = t.builders[program(tool[0])]
	if n := programWords(tool); n > 0 {
		j.Program = j.launcher + n
		j.Widens = j.Targets || widens(tool[:n])
	}
}

// literal reports whether a script is only commands of literal words, in lists and pipes. Its text then says all that it does.
func (s source) literal(file *syntax.File) bool {
	literal, words := len(file.Stmts) > 0, 0
	syntax.Walk(file, func(n syntax.Node) bool {
		switch n := n.(type) {
		case nil, *syntax.File, *syntax.BinaryCmd, *syntax.CallExpr, *syntax.Lit:
		case *syntax.Assign:
			literal = literal && n.Index == nil && n.Array == nil
		case *syntax.Stmt:
			literal = literal && !n.Negated && !n.Background && !n.Coprocess
		case *syntax.Redirect:
			literal = literal && s.quiet(n)
			return false
		case *syntax.Word:
			w := s.read(n)
			words++
			literal = literal && !w.computed && !w.expands && words <= maxWords
			return false
		default:
			literal = false
		}
		return literal
	})
	return literal
}

// quiet reports whether a redirect only joins or discards output. A shell without &> would run the words after it as a command.
func (s source) quiet(r *syntax.Redirect) bool {
	at := s.place(r)
	return r.Hdoc == nil && tables().quietRedirect.MatchString(s.text[at.start:at.end])
}

// core returns the one command of a statement, without the filters that only shorten its output. It returns nil for any other statement.
func (s source) core(stmt *syntax.Stmt) *syntax.CallExpr {
	switch cmd := stmt.Cmd.(type) {
	case *syntax.CallExpr:
		if len(cmd.Assigns) == 0 && len(cmd.Args) > 0 {
			return cmd
		}
	case *syntax.BinaryCmd:
		filter, simple := cmd.Y.Cmd.(*syntax.CallExpr)
		if cmd.Op != syntax.Pipe || !simple || len(filter.Assigns) > 0 {
			return nil
		}
		if tables().filter.MatchString(strings.Join(texts(s.words(filter)), "\x00")) {
			return s.core(cmd.X)
		}
	}
	return nil
}

// widens reports whether a program and its subcommand are known to destroy nothing, whatever files or names follow.
func widens(name []string) bool {
	t := tables()
	first := program(name[0])
	last := name[len(name)-1]
	module := len(name) == 3 && name[1] == "-m" && t.checkers[last]
	switch {
	case t.readers[first] || t.checkers[first] || module:
		return true
	case len(name) == 1:
		return false
	case first == "git":
		return t.gitReads.MatchString(strings.Join(name[1:], " "))
	}
	known := t.subcommands[first] || t.nested[first] || t.taskTools[first] || len(name) == 3 && t.consoles[program(name[1])]
	script := name[1] == "run" && !t.scriptRunners[first] // as in go run
	return known && !script && t.routineTask.MatchString(last)
}

// Extends reports whether a rule for the first n of Words may approve the others. It must name the tool behind a launcher such as npx. And a
// further word must not force, overwrite or confirm anything, or be another target. After git checkout, any word could be a path.
func (v *Verdict) Extends(n int) bool {
	if n < len(v.Words) && slices.Equal(v.Words[:n], []string{"git", "checkout"}) {
		return false
	}
	return n > v.launcher && !slices.ContainsFunc(v.Words[n:], func(word string) bool {
		target := v.Targets && (!strings.HasPrefix(word, "-") || word == "--")
		return target || tables().forcingWord.MatchString(word)
	})
}
