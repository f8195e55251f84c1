package hooks

import (
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// maxBrackets bounds how deep the shell parser descends.
const maxBrackets = 2000

var (
	// asProgram matches a placeholder that could hide a program name: in a command's first word, or after a secret's name and a space.
	asProgram = lazy.Regexp(`(?i)((^|[;&|({\n])\s*\w*([^\s\w=]\S*)?|([=:]|Bearer)\s+)\[REDACTED:`)
	header    = lazy.Regexp(`(?i)Authorization: (Bearer |Basic |token )?\[REDACTED:secret\]`)

	takesMessage = lazy.Regexp(`^(git (commit|tag|merge|stash|notes)|gh (pr|issue|release))$`)
	messageFlag  = lazy.Regexp(`^(-[a-z]*m|--message|--title|--body|--notes)$`)
)

// span is a range of bytes in a command.
type span struct{ start, end int }

func spanOf(n syntax.Node) span { return span{int(n.Pos().Offset()), int(n.End().Offset())} }

func (s span) contains(inner span) bool { return s.start <= inner.start && inner.end <= s.end }

// message is a text that a command only stores, such as the message of a commit.
type message struct {
	text   span
	quoted span // with the quotes or the substitution around it
}

// outline has the parts of a command that decide what a placeholder can hide.
type outline struct {
	messages []message
	opened   map[int]int // where each quoted string begins, by where it ends
}

// showCommand redacts a shell command.
func showCommand(r aep.Redactor, command string) (prompt string, hidden hiding) {
	prompt, replaced := r.Explain(command)
	if len(replaced) == 0 || len(prompt) > MaxCommand {
		return prompt, nothing
	}
	spans := locate(command, prompt, replaced)
	if spans == nil {
		return prompt, anyCode
	}
	o, usable := outlineOf(command), false // usable: the command could expand a hidden text
	for i, s := range spans {
		// The protocol's rule takes a closing quote for a part of the secret. Without it, the rest of the command would look quoted.
		if start, closes := o.opened[s.end]; closes && start < s.start {
			spans[i].end--
			if replaced[i].Text = command[s.start : s.end-1]; replaced[i].Text == "" { // as in grep "token=" src
				replaced[i].With = ""
			}
		}
		hidden = max(hidden, o.judge(spans[i], replaced[i]))
		usable = usable || replaced[i].With == aep.SecretPlaceholder || replaced[i].With == aep.PIIPlaceholder && !o.inMessage(spans[i])
	}
	code := replace(o.blank(command), spans, replaced)
	expands := usable && strings.ContainsAny(code, "$`") // after token=reboot, $token runs the text that the placeholder hides
	if hidden > nothing && (expands || asProgram().MatchString(header().ReplaceAllString(code, ""))) {
		hidden = anyCode
	}
	return replace(command, spans, replaced), hidden
}

// judge judges a replacement by its place in the command.
func (o outline) judge(at span, r aep.Replacement) hiding {
	switch {
	case o.inMessage(at):
		return inText(r)
	case slices.ContainsFunc(o.messages, func(m message) bool { return m.quoted.contains(at) }):
		return anyCode // it hides where a here-document ends, so the commands after it would look like the message
	case r.With == "~" && (strings.ContainsAny(r.Text, `"'`) || strings.ContainsAny(r.Text, " \t") && !o.inQuotes(at)):
		return anyCode // the home is several words
	}
	return inCode(r)
}

func (o outline) inMessage(at span) bool {
	return slices.ContainsFunc(o.messages, func(m message) bool { return m.text.contains(at) })
}

func (o outline) inQuotes(at span) bool {
	for end, start := range o.opened {
		if (span{start, end}).contains(at) {
			return true
		}
	}
	return false
}

// locate returns where each replacement was in the original, or nil if that cannot be told.
func locate(original, redacted string, replaced []aep.Replacement) (spans []span) {
	i, j := 0, 0
	for _, r := range replaced {
		for !strings.HasPrefix(redacted[j:], r.With) || !strings.HasPrefix(original[i:], r.Text) {
			if i == len(original) || j == len(redacted) || original[i] != redacted[j] {
				return nil
			}
			i, j = i+1, j+1
		}
		spans = append(spans, span{i, i + len(r.Text)})
		i, j = i+len(r.Text), j+len(r.With)
	}
	if original[i:] != redacted[j:] {
		return nil
	}
	return spans
}

// blanked stands for a byte of a message.
const blanked = "\x00"

// replace puts the placeholders into a command, except where it is blanked.
func replace(command string, spans []span, replaced []aep.Replacement) string {
	var out strings.Builder
	done := 0
	for i, s := range spans {
		if strings.Trim(command[s.start:s.end], blanked) == "" && command[s.start:s.end] != replaced[i].Text {
			continue
		}
		out.WriteString(command[done:s.start])
		out.WriteString(replaced[i].With)
		done = s.end
	}
	return out.String() + command[done:]
}

// blank returns the command without its messages, at the same length.
func (o outline) blank(command string) string {
	text := []byte(command)
	for _, m := range o.messages {
		copy(text[m.quoted.start:], strings.Repeat(blanked, m.quoted.end-m.quoted.start))
	}
	return string(text)
}

// outlineOf parses a command. One that cannot be parsed, or that defines a function, has no messages.
func outlineOf(command string) (o outline) {
	if strings.Count(command, "(")+strings.Count(command, "{") > maxBrackets {
		return o
	}
	file, err := syntax.NewParser().Parse(strings.NewReader(command), "")
	if err != nil {
		return o
	}
	o.opened = map[int]int{}
	defines := false
	syntax.Walk(file, func(n syntax.Node) bool {
		switch n := n.(type) {
		case *syntax.SglQuoted, *syntax.DblQuoted:
			o.opened[spanOf(n).end] = spanOf(n).start
		case *syntax.FuncDecl:
			defines = true
		case *syntax.CallExpr:
			o.messages = append(o.messages, messagesOf(n.Args)...)
		}
		return true
	})
	if defines {
		o.messages = nil
	}
	if text, ok := document(file.Stmts); ok { // cat >file <<'EOF' writes a file, and nothing runs after it
		o.messages = append(o.messages, message{text, text})
	}
	return o
}

// messagesOf returns the messages in a call of git or gh.
func messagesOf(args []*syntax.Word) (list []message) {
	if len(args) < 2 || !takesMessage().MatchString(args[0].Lit()+" "+args[1].Lit()) {
		return nil
	}
	for i := 3; i < len(args); i++ {
		if text, ok := quotedText(args[i]); ok && messageFlag().MatchString(args[i-1].Lit()) {
			list = append(list, message{text, spanOf(args[i])})
		}
	}
	return list
}

// quotedText returns the text of a word in quotes in which nothing expands, or of "$(cat <<'EOF' …)".
func quotedText(w *syntax.Word) (text span, ok bool) {
	if len(w.Parts) != 1 {
		return span{}, false
	}
	inside := span{spanOf(w).start + 1, spanOf(w).end - 1}
	switch quoted := w.Parts[0].(type) {
	case *syntax.SglQuoted:
		return inside, !quoted.Dollar
	case *syntax.DblQuoted:
		if len(quoted.Parts) != 1 || quoted.Dollar {
			return span{}, false
		}
		if sub, ok := quoted.Parts[0].(*syntax.CmdSubst); ok && len(sub.Stmts) == 1 && len(sub.Stmts[0].Redirs) == 1 {
			return document(sub.Stmts)
		}
		_, ok = quoted.Parts[0].(*syntax.Lit)
		return inside, ok
	}
	return span{}, false
}

// document returns the here-document of a script that is only a call of cat, if nothing expands in it.
func document(script []*syntax.Stmt) (text span, ok bool) {
	if len(script) != 1 {
		return span{}, false
	}
	call, _ := script[0].Cmd.(*syntax.CallExpr)
	if call == nil || len(call.Assigns) > 0 || len(call.Args) != 1 || call.Args[0].Lit() != "cat" {
		return span{}, false
	}
	for _, r := range script[0].Redirs {
		switch {
		case r.Hdoc != nil && len(r.Hdoc.Parts) == 1 && r.Hdoc.Lit() != "" && !ok:
			start := spanOf(r.Hdoc).start
			text, ok = span{start, start + len(r.Hdoc.Lit())}, true
		case r.Hdoc != nil || r.Word.Lit() == "":
			return span{}, false
		}
	}
	return text, ok
}
