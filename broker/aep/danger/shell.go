package danger

import (
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// maxBrackets bounds how deep the parser descends.
const maxBrackets = 2000

// word is a shell word after unquoting, with its byte offsets in the request.
type word struct {
	text       string
	start, end int
	computed   bool // part of the word is known only at run time, and is missing from text
	expands    bool // contains a glob, or a substitution whose value is known
}

// to returns the span from w to the end of last.
func (w word) to(last word) word {
	return word{start: min(w.start, last.start), end: max(w.end, last.end)}
}

// source is a script, possibly nested in a word of another script.
type source struct {
	word
	offset int // offset of the script in the request; -1 if unquoting changed it, so that only the whole word can be highlighted
}

func (s source) place(n syntax.Node) word {
	from, to := int(n.Pos().Offset()), min(int(n.End().Offset()), len(s.text))
	if s.offset < 0 || from > to {
		return word{start: s.start, end: s.end}
	}
	return word{start: s.offset + from, end: s.offset + to}
}

// script checks every command in a script, at any depth. It returns nil if the script cannot be parsed.
func (j *judge) script(w word) *syntax.File {
	j.steps += len(w.text) / 8
	if j.depth >= maxDepth || j.steps > maxSteps || strings.Count(w.text, "(")+strings.Count(w.text, "{") > maxBrackets {
		j.add(Unclear, w)
		return nil
	}
	j.depth++
	defer func() { j.depth-- }()
	file, err := syntax.NewParser(syntax.KeepComments(true)).Parse(strings.NewReader(w.text), "")
	if err != nil {
		j.add(Unclear, word{})
		j.prose(w)
		return nil
	}
	s := j.source(w)
	syntax.Walk(file, func(n syntax.Node) bool {
		j.node(s, n)
		return true
	})
	return file
}

func (j *judge) source(w word) source {
	if at := strings.Index(j.text[w.start:w.end], w.text); at >= 0 {
		return source{w, w.start + at}
	}
	return source{w, -1}
}

func (j *judge) node(s source, n syntax.Node) {
	switch n := n.(type) {
	case *syntax.Stmt:
		j.statement(s, n)
	case *syntax.Word:
		if n.Lit() == "" && s.read(n).computed { // skip literals: braces expand in arguments, but not in here-documents
			j.add(Unclear, s.place(n))
		}
	case *syntax.ParamExp:
		if n.Param != nil && tables().secretVariable.MatchString(n.Param.Value) {
			j.add(Secrets, s.place(n))
		}
	case *syntax.Assign:
		if n.Name != nil && tables().loaderVariable.MatchString(n.Name.Value) {
			j.add(Unclear, s.place(n))
		}
	case *syntax.DeclClause:
		if !slices.ContainsFunc(n.Args, func(a *syntax.Assign) bool { return a.Name != nil }) { // without a name, export and declare print all variables
			j.add(Secrets, s.place(n))
		}
	case *syntax.FuncDecl: // a function can redefine any command
		j.add(Unclear, s.place(n))
	}
}

func (j *judge) statement(s source, stmt *syntax.Stmt) {
	var input []word
	for _, r := range stmt.Redirs {
		switch target := s.read(r.Word); {
		case r.Hdoc != nil:
			input = append(input, s.document(r.Hdoc))
		case r.Op == syntax.WordHdoc:
			input = append(input, target)
		case r.Op != syntax.Hdoc && r.Op != syntax.DashHdoc:
			j.argument(target, r.Op != syntax.RdrIn)
			if r.Op != syntax.RdrIn {
				j.written(target)
			}
		}
	}
	var words []word
	if call, ok := stmt.Cmd.(*syntax.CallExpr); ok && len(call.Args) > 0 {
		words = s.words(call)
		j.command(words, input)
	}
	for _, r := range stmt.Redirs[:min(len(stmt.Redirs), maxFindings)] {
		truncates := r.Op == syntax.RdrOut || r.Op == syntax.RdrClob
		if truncates && !j.guessing && input == nil && (words != nil || stmt.Cmd == nil) {
			j.emptied(s.read(r.Word), words)
		}
	}
}

// document returns the text of a here-document as it is written.
func (s source) document(body *syntax.Word) word {
	w := s.place(body)
	if w.text = body.Lit(); w.text == "" {
		w.text = s.read(body).text
	}
	return w
}

func (s source) words(call *syntax.CallExpr) []word {
	words := make([]word, len(call.Args))
	for i, arg := range call.Args {
		words[i] = s.read(arg)
	}
	return words
}

// read unquotes a word.
func (s source) read(n *syntax.Word) word {
	if n == nil || len(n.Parts) == 0 {
		return word{}
	}
	w := s.place(n)
	var text, bare strings.Builder // bare collects the unquoted parts
	var add func(parts []syntax.WordPart, quoted bool)
	add = func(parts []syntax.WordPart, quoted bool) {
		for _, part := range parts {
			switch part := part.(type) {
			case *syntax.Lit:
				text.WriteString(unescape(part.Value, quoted))
				if !quoted {
					bare.WriteString(part.Value)
				}
			case *syntax.SglQuoted:
				text.WriteString(part.Value)
				w.computed = w.computed || part.Dollar && strings.Contains(part.Value, `\`)
			case *syntax.DblQuoted:
				add(part.Parts, true)
			default:
				value, known := s.known(part)
				text.WriteString(value)
				w.expands, w.computed = true, w.computed || !known
			}
		}
	}
	add(n.Parts, false)
	w.text = text.String()
	w.expands = w.expands || strings.ContainsAny(bare.String(), "*?[")
	w.computed = w.computed || tables().braces.MatchString(bare.String())
	return w
}

// known returns the value of common, harmless substitutions such as $HOME.
func (s source) known(part syntax.WordPart) (string, bool) {
	at := source{word: word{text: s.text}}.place(part)
	switch s.text[at.start:at.end] {
	case "$HOME", "${HOME}":
		return "~", true
	case "$PWD", "${PWD}", "$(pwd)":
		return ".", true
	case "$?":
		return "0", true
	}
	if tables().knownSubstitution.MatchString(s.text[at.start:at.end]) {
		return "*", true // as unknown as a pattern
	}
	// $(cat <<'EOF' … EOF), as for the message of a commit
	if sub, ok := part.(*syntax.CmdSubst); ok && len(sub.Stmts) == 1 && len(sub.Stmts[0].Redirs) == 1 {
		call, _ := sub.Stmts[0].Cmd.(*syntax.CallExpr)
		if body := sub.Stmts[0].Redirs[0].Hdoc; call != nil && len(call.Args) == 1 && call.Args[0].Lit() == "cat" && body != nil {
			return strings.TrimRight(body.Lit(), "\n"), body.Lit() != ""
		}
	}
	return "", false
}

func unescape(text string, quoted bool) string {
	var b strings.Builder
	for i := 0; i < len(text); i++ {
		if text[i] == '\\' && i+1 < len(text) && (!quoted || strings.IndexByte("$`\"\\", text[i+1]) >= 0) {
			i++
		}
		b.WriteByte(text[i])
	}
	return b.String()
}
