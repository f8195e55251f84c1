package hooks

import (
	"cmp"
	"slices"
	"strings"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/cotalctl/cotalctl/broker/aep/internal/change"
	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// hiding says what the placeholders of a request hide, from the least to the worst.
type hiding int

const (
	nothing    hiding = iota
	values            // each is one value, such as a password
	shortCode         // a few characters of code in a text that does not run now; a person may approve them unseen
	anyCode           // the request can only be denied
	unreadable        // the input cannot be redacted
)

// maxUnseen is the most bytes of code that one placeholder may hide in a file or a message.
const maxUnseen = 100

const (
	plainValue = `[\pL\pN_@+=:/.,%-]*`
	pemBreak   = `["'+, \t]*(?:[\r\n]|\\[rn])(?:\s|\\[rn]|["'+,-])*` // a line has one word, so it cannot be a command with arguments
)

var (
	// plain matches a value that a shell passes on as one word.
	plain = lazy.Regexp(`^` + plainValue + `("` + plainValue + `"|'` + plainValue + `')?$`)
	phone = lazy.Regexp(`^[0-9+. ()-]+$`)
	// literal matches a value in a source file, with the punctuation after it.
	literal = lazy.Regexp("^[\"'`]?" + plainValue + "[\"'`]?[,;)}\\]]*$")
	pem     = lazy.Regexp(`-----BEGIN [A-Z0-9 ]+-----(?:` + pemBreak + `[\w+/=]{16,})*(?:` + pemBreak + `[\w+/=]+)?(?:` + pemBreak +
		`-----END [A-Z0-9 ]+-----|$)`)
	// startsProgram matches the shell syntax by which a few characters can run any program.
	startsProgram = lazy.Regexp("[$<]\\(|`.*`|\n|\\|[\\w/]*sh\\b|\\$\\{?IFS")
)

// isHome reports whether a replacement is only a home directory. The agent can choose the path from which the home is guessed.
func isHome(r aep.Replacement) bool {
	return r.With == "~" && !strings.ContainsAny(r.Text, ";&|<>$`\n")
}

// inCode judges a replacement in a text that a program runs.
func inCode(r aep.Replacement) hiding {
	switch {
	case isHome(r):
		return nothing
	case phone().MatchString(r.Text) && !strings.ContainsAny(r.Text, "()"), plain().MatchString(r.Text) && !strings.Contains(r.Text, ".."):
		return values
	}
	return anyCode
}

// inText judges a replacement in the text of a file or a message. The protocol's rule for token=… matches much ordinary source code, so
// a few characters of code may stay unseen there.
func inText(r aep.Replacement) hiding {
	switch rest := pem().ReplaceAllString(r.Text, ""); {
	case isHome(r):
		return nothing
	case phone().MatchString(rest) || literal().MatchString(rest):
		return values
	case len(rest) <= maxUnseen && !startsProgram().MatchString(rest):
		return shortCode
	}
	return anyCode
}

// showInput redacts the JSON input of a tool other than a shell.
func showInput(r aep.Redactor, tool string, input jsontext.Value) (prompt string, hidden hiding) {
	input = slices.Clone(input)
	if input.Format(jsontext.AllowInvalidUTF8(true), jsontext.PreserveRawStrings(false)) != nil {
		return "{}", unreadable
	}
	redacted, err := r.JSON(input)
	value := jsontext.Value(redacted)
	if cmp.Or(err, value.Indent(jsontext.WithIndent("  "))) != nil {
		return "{}", unreadable
	}
	prompt = string(value)
	files := showsFiles(change.Read(tool, string(input)), change.Read(tool, prompt))
	before, after := jsontext.NewDecoder(strings.NewReader(string(input))), jsontext.NewDecoder(strings.NewReader(prompt))
	for {
		was, err := before.ReadToken()
		if err != nil {
			return prompt, hidden
		}
		is, err := after.ReadToken()
		if err != nil || was.Kind() != is.Kind() && is.Kind() != '"' {
			return prompt, anyCode
		}
		original, shown := was.String(), is.String()
		if original == shown {
			continue
		}
		judge := inCode
		if files && before.StackDepth() == 1 && change.IsText(tool, before.StackPointer().LastToken()) {
			judge = inText
		}
		explained, replaced := r.Explain(original)
		if explained != shown { // the value was redacted because of its name
			replaced = []aep.Replacement{{Text: original, With: shown}}
		}
		for _, one := range replaced {
			hidden = max(hidden, judge(one))
		}
	}
}

// showsFiles reports whether a redacted change still names the files of its original. In a patch, the names are part of the text.
func showsFiles(original, shown *change.Change) bool {
	return original != nil && shown != nil && slices.EqualFunc(original.Files, shown.Files, func(a, b change.File) bool {
		return (a.To == "") == (b.To == "") && !strings.Contains(b.Path+b.To, aep.SecretPlaceholder)
	})
}
