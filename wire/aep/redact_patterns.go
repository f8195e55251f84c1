package aep

import (
	"regexp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
)

// pattern finds one kind of text to redact. Each has its own expression, because a combined alternation would rescan the text and not run
// in linear time. A pattern replaces its last group, or else its whole match.
type pattern struct {
	clues      []string // lower-case substrings; the expression runs only on text that contains one, which is far cheaper
	expression func() *regexp.Regexp
	accept     func(before, found, after string) bool // nil accepts all
}

func find(text string, patterns ...pattern) (spans []span) {
	folded := strings.ToLower(text)
	for _, p := range patterns {
		if !slices.ContainsFunc(p.clues, func(clue string) bool { return strings.Contains(folded, clue) }) {
			continue
		}
		for _, match := range p.expression().FindAllStringSubmatchIndex(text, -1) {
			s := span{match[len(match)-2], match[len(match)-1]}
			if p.accept == nil || p.accept(text[:s.start], text[s.start:s.end], text[s.end:]) {
				spans = append(spans, s)
			}
		}
	}
	return spans
}

const (
	secretName = `(?i:password|passwd|secret|api[_-]?key|token|(?:secret|private)[_-]?(?:access[_-]?)?key)`
	blank      = `[\s\v\p{Z}]`
	assignment = `(?:[ \t]*(?::=|=>|[!=]?==?)|(?::[ \t]*&?|[ \t]+)(?i:str|string)[ \t]*=)[ \t]*`
	credential = "([^\\s\"'`$;&|<>(),\\\\]+)" // a credential ends at a shell delimiter or a quote
)

var (
	secretClues = []string{"passw", "secret", "key", "token"}
	secretNames = pattern{clues: secretClues, expression: lazy.Regexp(secretName + `$`)}

	secretPatterns = []pattern{
		// The minimum that the protocol requires, apart from PEM blocks.
		{[]string{"akia"}, lazy.Regexp(`AKIA[0-9A-Z]{16}`), nil},
		{[]string{"bearer"}, lazy.Regexp(`(?i:bearer)` + blank + `+` + credential), isBearerToken},
		{secretClues, lazy.Regexp(secretName + blank + `*[=:]` + blank + `*(\S+)`), nil},
		{[]string{"eyj"}, lazy.Regexp(`eyJ[\w=-]*\.[\w=-]+\.[\w=-]*`), nil},
		// Additional patterns: quoted values with spaces, embedded JSON, headers, passwords in URLs, tokens with a well-known prefix, and
		// NATS seeds.
		{secretClues, lazy.Regexp(secretName + `["']?` + blank + `*[=:]` + blank + `*("[^"\n;&|]*"|'[^'\n;&|]*')`), hasBlank},
		{secretClues, lazy.Regexp(secretName + `\\?["']\s*[=:]\s*\\?["']([^\s"']*[^\s"'\\])`), nil},
		// In source code, the protocol's rule takes only the rest of an operator such as :=, a type, or the sign of a patch's next line.
		assigned(`"`), assigned(`'`), assigned("`"),
		{secretClues, lazy.Regexp(secretName + `[ \t]*[=:][ \t]*\r?\n[+-][ \t]+(\S+)`), nil},
		// In configuration: a block of YAML, an element of XML, a constant of PHP, and two usual names of variables.
		{secretClues, lazy.Regexp(secretName + `:[ \t]*[|>][+-]?\r?\n[+-]?[ \t]+(\S[^\r\n]*)`), nil},
		{secretClues, lazy.Regexp(`<[\w:.-]*` + secretName + `>([^<\r\n]+)</`), nil},
		{[]string{"define("}, lazy.Regexp(`define\( *["']\w*` + secretName + `["'], *["']([^"'\n]+)["']`), nil},
		{[]string{"_pass=", "key_base="}, lazy.Regexp(`(?:_PASS|SECRET_KEY_BASE)=(\S+)`), nil},
		{[]string{"authorization"}, lazy.Regexp(`(?i:authorization["']?\s*[=:]\s*["']?(?:bearer|basic|token)) +` + credential), nil},
		{[]string{"://"}, lazy.Regexp(`://[^\s/:@"']*:([^\s/@"']+)@`), nil},
		{[]string{"gh", "github_pat_", "sk-", "xox"}, lazy.Regexp(`\b(?:gh[pousr]_|github_pat_|sk-|xox[abprs]-)[\w-]{20,}`), hasDigit},
		{[]string{"su", "sa", "so"}, lazy.Regexp(`S[UAO][A-Z2-7]{56}\b`), standsAlone},
	}

	homePatterns = []pattern{
		{[]string{"/home/", "/users/"}, lazy.Regexp(`/(?:home|Users)/[\pL\pN_]+(?:[.-][\pL\pN_]+)*`), isHome},
		{[]string{`\users\`}, lazy.Regexp(`\b[A-Za-z]:\\{1,2}Users\\{1,2}[\pL\pN_]+(?:[.-][\pL\pN_]+)*`), nil},
	}

	piiPatterns = []pattern{
		{[]string{"@"}, lazy.Regexp(`[\pL\pN_][\pL\pN._%+-]*@(?:[\pL\pN-]+\.)+\pL{2,}`), isEmail},
		{[]string{"+"}, lazy.Regexp(`\+[1-9](?:[ .()-]{0,2}\d){7,14}`), isInternational},
		{strings.Split(digits, ""), lazy.Regexp(`(?:1[ .-])?(?:\(\d{3}\) ?|\d{3}[ .-])\d{3}[ .-]\d{4}|0[1-9]\d{1,3}[ -]\d{3,4}[ -]\d{3,4}`), standsAlone},
	}

	sshCommand = lazy.Regexp(`\b(?:ssh|sftp|mosh)(?: +-\S+(?: +[^\s-]\S*)?)* +$`)
	notPhone   = lazy.Regexp(`^\+(?:\d{4}-\d\d-\d\d(?:$| )|\d+\.\d{1,8}$|\d{1,3}(?:\.\d{1,3}){3}$)`) // a date, a decimal, an IP address
)

// assigned matches a quoted value in source code. A value with white space ends at a shell separator, or it could hide the next command.
func assigned(quote string) pattern {
	value := "([^$\\s" + quote + "][^\\s" + quote + "]*|[^$\\n;&|" + quote + "][^\\n;&|" + quote + "]*)"
	return pattern{clues: secretClues, expression: lazy.Regexp(secretName + `["']?\]?` + assignment + quote + value + quote)}
}

func hasBlank(_, found, _ string) bool { return strings.Contains(found, " ") }

func isSecretName(name string) bool { return find(name, secretNames) != nil }

func (r Redactor) findSecrets(text string) []span {
	spans := append(findPEM(text), find(text, secretPatterns...)...)
	for _, secret := range r.Secrets {
		spans = append(spans, occurrences(text, secret)...)
	}
	return spans
}

func (r Redactor) findHomes(text string) (spans []span) {
	if len(r.Homes) == 0 {
		return find(text, homePatterns...)
	}
	for _, home := range r.Homes {
		for _, s := range occurrences(text, strings.TrimRight(home, `/\`)) {
			if isHome(text[:s.start], "", text[s.end:]) {
				spans = append(spans, s)
			}
		}
	}
	return spans
}

func findPII(text string) []span { return find(text, piiPatterns...) }

func occurrences(text, part string) (spans []span) {
	for done := 0; part != ""; {
		i := strings.Index(text[done:], part)
		if i < 0 {
			break
		}
		spans = append(spans, span{done + i, done + i + len(part)})
		done += i + len(part)
	}
	return spans
}

var (
	pemMarker = lazy.Regexp(`-----(BEGIN|END) [A-Z0-9 ]+-----`)
	pemLines  = lazy.Regexp(`^(?:(?:\s|\\[rn])+-?[A-Za-z0-9+/=]{16,})+`)
)

// findPEM finds blocks from BEGIN to END. For a truncated block it matches only the lines of base64, not the rest of the text.
func findPEM(text string) (spans []span) {
	if !strings.Contains(text, "-----BEGIN ") {
		return nil
	}
	open := false
	for _, marker := range pemMarker().FindAllStringSubmatchIndex(text, -1) {
		begins := text[marker[2]] == 'B'
		if begins {
			spans = append(spans, span{marker[0], marker[1] + len(pemLines().FindString(text[marker[1]:]))})
		} else if open {
			spans[len(spans)-1].end = marker[1]
		}
		open = begins
	}
	return spans
}

func hasDigit(_, found, _ string) bool { return strings.ContainsAny(found, digits) }

// isBearerToken accepts any word after "Bearer". After lower-case "bearer", which may be prose, it requires a long word or a digit.
func isBearerToken(before, found, _ string) bool {
	return !strings.HasSuffix(strings.TrimRight(before, " "), "bearer") || len(found) >= 20 || hasDigit("", found, "")
}

var nameBytes = newAlphabet(letters + digits + "_")

// continues reports whether after extends the preceding name or number. A full stop that ends a sentence does not.
func continues(after string) bool {
	return after != "" && (nameBytes[after[0]] || len(after) > 1 && (after[0] == '.' || after[0] == '-') && nameBytes[after[1]])
}

func standsAlone(before, _, after string) bool {
	n := len(before)
	return !continues(after) && (n == 0 || !continues(before[n-1:]) && (n == 1 || !continues(before[n-1:]+before[n-2:n-1])))
}

// isHome rejects a match in the middle of another path. A match after a flag (-I/home/user) or a backslash escape is accepted.
func isHome(before, _, after string) bool {
	n := len(before)
	inPath := n > 0 && (nameBytes[before[n-1]] || before[n-1] == '.') && (n == 1 || before[n-2] != '-' && before[n-2] != '\\')
	return !inPath && !continues(after)
}

// isEmail rejects matches that name a host or a file: git@host, ssh://user@host, ssh user@host, user@host:/path, icon@2x.png.
func isEmail(before, found, after string) bool {
	path, _, _ := strings.Cut(after[:min(len(after), 64)], " ")
	return !strings.HasPrefix(found, "git@") && !strings.Contains(found, "@2x.") && !strings.HasSuffix(before, "://") &&
		!(strings.HasPrefix(path, ":") && strings.ContainsAny(path, "/~")) && !sshCommand().MatchString(before[max(0, len(before)-128):])
}

func isInternational(before, found, _ string) bool {
	return (before == "" || !digitBytes[before[len(before)-1]]) && !notPhone().MatchString(found)
}
