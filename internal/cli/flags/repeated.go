package flags

import (
	"fmt"
	"io"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/connect"
)

// WarnRepeated warns if a single-valued flag, or a key of --set, is given twice with different values. The last value is used.
func WarnRepeated(w io.Writer, path []*kong.Path) {
	last := map[string]string{}
	for i, p := range path {
		if p.Flag == nil || p.Flag.IsBool() || p.Flag.IsCumulative() && p.Flag.Name != "set" {
			continue
		}
		name, value := "--"+p.Flag.Name, typedValue(p.Flag, path[i-1].Remainder(), p.Remainder())
		if key, rest, ok := strings.Cut(value, "="); ok && name == "--set" {
			name, value = name+" "+key, rest
		}
		if earlier, again := last[name]; again && earlier != value {
			text := fmt.Sprintf("%s is given twice, as %q and as %q; the last one is used", name, shown(name, earlier), shown(name, value))
			fmt.Fprintf(w, "cotalctl: warning: %s\n", textfmt.Escape(problem.Redact(text)))
		}
		last[name] = value
	}
}

// typedValue returns the value that was typed for a flag. before and after are the unparsed arguments before and after kong read the flag.
func typedValue(flag *kong.Flag, before, after []string) string {
	words := before[:max(0, len(before)-len(after))]
	if len(words) == 0 {
		return ""
	}
	word, separator := words[len(words)-1], "="
	if len(words) > 1 {
		return word
	} else if !strings.HasPrefix(word, "--") {
		separator = string(flag.Short)
	}
	_, value, _ := strings.Cut(word, separator)
	return value
}

// shown hides the secrets in the value of a flag.
func shown(name, value string) string {
	switch name {
	case "--token":
		return "[redacted]"
	case "--server":
		return connect.Redacted(value)
	}
	return value
}
