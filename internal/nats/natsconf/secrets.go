package natsconf

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/problem"
)

var (
	secretKeys = strings.Fields("pass password token key prev_key seed nkey_seed encryption_password srk_password")
	urlSecret  = lazy.Regexp(`://(?:[^\s/@:]*:)?([^\s/]+)@`)
	// usualVariable matches the variable names that are safe to show. Any other name may really be an unquoted password that starts with $.
	usualVariable = lazy.Regexp(`^\$[A-Z][A-Z0-9_]*$`)
)

// Secrets returns the password, token or key that the value is, or those in its URLs.
func (n *Node) Secrets() (out []string) {
	switch {
	case n.Text() == "" || n.Unset && usualVariable().MatchString(n.Text()):
		return nil
	case slices.Contains(secretKeys, n.Name) || n.Name == "nkey" && n.Parent.Name == "remotes":
		out = append(out, n.Text())
	}
	for _, m := range urlSecret().FindAllStringSubmatch(n.Text(), -1) {
		out = append(out, m[1])
	}
	return out
}

// Hide replaces the configuration's secrets in a text, and any seed or JWT.
func (c *Config) Hide(text string) string { return problem.Redact(c.hider.Replace(text)) }

// newHider returns a replacer that masks the configuration's secrets. It skips a secret that is short, all lower-case letters, or also the
// name of a user or account. Masking such a word in names and subjects would make them unreadable and reveal the secret.
func newHider(root *Node) *strings.Replacer {
	var secrets, pairs []string
	names := map[string]bool{}
	for n := range root.All() {
		secrets = append(secrets, n.Secrets()...)
		switch n.Name {
		case "user":
			names[n.Text()] = true
		case "accounts/":
			names[n.Key] = true
		}
	}
	slices.SortFunc(secrets, func(a, b string) int { return cmp.Or(len(b)-len(a), cmp.Compare(a, b)) })
	for _, s := range slices.Compact(secrets) {
		if len(s) >= 6 && !names[s] && strings.ContainsFunc(s, func(r rune) bool { return r < 'a' || r > 'z' }) {
			pairs = append(pairs, s, "[secret]")
		}
	}
	return strings.NewReplacer(pairs...)
}
