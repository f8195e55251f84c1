package aepd

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/yamledit"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/identity"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// TokenPrefix starts every generated token, so that people and secret scanners recognize a leaked one.
const TokenPrefix = "aep_"

// tokenIssuer is the issuer of the logins that are added here.
const tokenIssuer = "tokens"

// NewLogin describes a static token and its own rule, to be added to a logins file. Its strings must fit the contract's grammars.
type NewLogin struct {
	Name    string
	Profile string // emitter, consumer or controller
	Capture aep.Capture
	Parties []string // the parties that the login may see and command; empty means all
	Verbs   []string // the commands that a controller may send
	Emits   bool     // a controller also emits
}

// FirstLogins returns the logins that a new logins file starts with.
func FirstLogins() []NewLogin {
	return []NewLogin{
		{Name: "agent", Profile: "emitter", Capture: aep.Redacted},
		{Name: "admin", Profile: "controller", Capture: aep.Full, Verbs: []string{"any"}, Emits: true},
	}
}

// EmptyLogins is the text of a logins file for a space, before its first login.
func EmptyLogins(space string) []byte {
	return fmt.Appendf(nil, `# Who may use cotalctl aep serve. A saved change applies within a second. See: cotalctl explain aep/serve#logins
logins: %s
space: %s
signs: [main, ledger]                   # for aep serve --keys
connection: {connId: "{connect.user}"}  # for native clients, if callout serve runs on this file too

issuers:
  %s:  # only the hash of a token is here; cotalctl aep login add makes both
    bearers:

rules:  # the first match wins; without a match the token is refused
`, Contract, scalar(space), tokenIssuer)
}

// RuleID is the id of the login's own rule.
func (l NewLogin) RuleID() string { return "login-" + l.Name }

// AddTo adds the login to the text of a logins file. It returns the new text and the login's new token.
func (l NewLogin) AddTo(text []byte) (_ []byte, token string, err error) {
	token = TokenPrefix + rand.Text()
	bearer := fmt.Sprintf(`{name: %s, sha256: "%x"}`, scalar(l.Name), sha256.Sum256([]byte(token)))
	rule := fmt.Sprintf(`{id: %s, issuer: %s, when: {sub: %s}, profile: %s, params: {%s}}`,
		l.RuleID(), tokenIssuer, condition(l.Name), l.Profile, l.params())
	if text, err = yamledit.Append(text, []string{"issuers", tokenIssuer, "bearers"}, bearer); err == nil {
		text, err = yamledit.Append(text, []string{"rules"}, rule)
	}
	return text, token, err
}

// scalar quotes a name that YAML could read as a number, a boolean or null.
func scalar(name string) string {
	if name[0] <= '9' || slices.Contains([]string{"true", "false", "null", "yes", "no", "on", "off", "y", "n"}, name) {
		return strconv.Quote(name)
	}
	return name
}

func condition(name string) string {
	if name == "present" || name == "absent" { // these names are also keywords of a condition
		return "{equals: " + name + "}"
	}
	return scalar(name)
}

func (l NewLogin) params() string {
	params := []string{"party: " + scalar(l.Name)}
	if l.Profile == "emitter" || l.Emits {
		params = append(params, fmt.Sprintf("emits: [{capture: %s}]", l.Capture))
	}
	sees, may := fmt.Sprintf("capture: %s, history: true", l.Capture), fmt.Sprintf("verbs: [%s]", strings.Join(l.Verbs, ", "))
	var views, commands []string
	for n, party := range l.Parties {
		views = append(views, fmt.Sprintf("{name: v%d, party: %s, %s}", n+1, scalar(party), sees))
		commands = append(commands, fmt.Sprintf("{party: %s, %s}", scalar(party), may))
	}
	if len(l.Parties) == 0 {
		views, commands = []string{"{" + sees + "}"}, []string{"{" + may + "}"}
	}
	if l.Profile != "emitter" {
		params = append(params, "views: ["+strings.Join(views, ", ")+"]")
	}
	if l.Profile == "controller" {
		params = append(params, "commands: ["+strings.Join(commands, ", ")+"]")
	}
	return strings.Join(params, ", ")
}

// RemoveLogin removes the named login's tokens and its own rule from the text of a logins file. rules must be parsed from that text.
func RemoveLogin(text []byte, rules *login.Rules, name string) (_ []byte, err error) {
	own := func(r *login.Rule) bool { return r.ID == NewLogin{Name: name}.RuleID() && r.Kind == identity.Bearers }
	if n := slices.IndexFunc(rules.List, own); n >= 0 {
		if text, err = yamledit.Remove(text, []string{"rules"}, n); err != nil {
			return nil, err
		}
	}
	for _, issuer := range rules.Issuers {
		for n, b := range slices.Backward(issuer.Bearers) {
			if b.Name != name {
				continue
			}
			if text, err = yamledit.Remove(text, []string{"issuers", issuer.Name, "bearers"}, n); err != nil {
				return nil, err
			}
		}
	}
	return text, nil
}
