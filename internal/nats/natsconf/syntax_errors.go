package natsconf

import (
	"cmp"
	"errors"
	"fmt"
	"sort"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/problem"
)

const (
	endOfText  = "the end of the text"
	hintClose  = "close every { [ and quote"
	maxLocated = 1 << 20 // size limit of a text in which the column of an error is searched
)

var (
	errorLine     = lazy.Regexp(`on line (\d+)|:(\d+):\d+\)$`)
	lexerReason   = lazy.Regexp(`(?s)^Parse error on line \d+: '(.+?)\.?'$`)
	lexerRune     = lazy.Regexp(`(?s)(got|character|separator) '(\\n|..?)'`)
	errorVariable = lazy.Regexp(`^variable reference for '([^']*)'`)
)

// syntaxError rewrites a parser error. The parser quotes the text, which may be a password, so the result keeps at most one punctuation
// character of the quote.
func (u *unit) syntaxError(text string, err error) *problem.Problem {
	at, said := problem.Pos{File: u.path}, err.Error()
	if m := errorLine().FindStringSubmatch(said); m != nil {
		line, _ := strconv.Atoi(cmp.Or(m[1:]...))
		at.Line, at.Col = line-1, 1 // subtract the prelude's line
	}
	p := problemAt(at, "the server cannot parse it", "")
	switch m := lexerReason().FindStringSubmatch(said); {
	case errors.Is(err, errTooMuch):
		return problemAt(at, fmt.Sprintf("%s; the limit is %d bytes", said, maxParsed), "")
	case errorVariable().MatchString(said):
		return badVariable(at, text, errorVariable().FindStringSubmatch(said)[1])
	case strings.Contains(said, "EOF") && !strings.Contains(said, "comment or EOF"):
		p.What, p.Hint = p.What+": the text ends inside a block, list or quote", hintClose
		return p
	case m != nil:
		reason := lexerRune().ReplaceAllStringFunc(m[1], hideRune)
		p.What += ": " + strings.ToLower(reason[:1]) + reason[1:]
	case errors.Is(err, errUnbalanced):
		p.What += ": " + said
	case strings.HasPrefix(said, "config is invalid"):
		p.What += ": a key has no value"
	case strings.HasPrefix(said, "integer"), strings.HasPrefix(said, "float"):
		p.What += ": a number does not fit in 64 bits"
	}
	if strings.Contains(p.What, endOfText) {
		p.Hint = hintClose
	}
	if len(text) <= maxLocated { // find the column: the error is at the end of the shortest prefix that fails in the same way
		n := sort.Search(len(text), func(n int) bool {
			_, err := u.parse(text[:n])
			return err != nil && err.Error() == said
		})
		p.Pos = Position(u.path, text, max(0, n-1))
	}
	return p
}

// hideRune keeps a character that the lexer quotes only if it is punctuation. The lexer shows the end of the text as NUL.
func hideRune(shown string) string {
	word, quoted, _ := strings.Cut(shown, " ")
	switch r, _ := utf8.DecodeRuneInString(quoted[1:]); {
	case r == 0:
		return word + " " + endOfText
	case unicode.IsPunct(r) || unicode.IsSymbol(r):
		return shown
	case word == "character":
		return word
	}
	return word + " another one"
}

// badVariable returns the error for a variable that the file does not define and that is not a valid environment variable name.
func badVariable(at problem.Pos, text, name string) *problem.Problem {
	if lines := strings.Split(text, "\n"); at.Line > 0 && at.Line <= len(lines) {
		at.Col = max(1, 1+strings.Index(lines[at.Line-1], "$"+name))
	}
	if inner, braces := strings.CutPrefix(name, "{"); braces {
		if inner, _, _ = strings.Cut(inner, ":"); !usualVariable().MatchString("$" + inner) {
			inner = "NAME"
		}
		return problemAt(at, "the server does not accept a variable in braces, ${"+inner+"}",
			"write $"+inner+", without braces and without quotes")
	}
	return problemAt(at, "a variable is set neither earlier in the file nor in the environment",
		"quote text that is not a variable, such as a bcrypt hash or a subject that starts with $")
}
