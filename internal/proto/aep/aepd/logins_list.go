package aepd

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/identity"
)

// Listed describes a static token and its permissions, for cotalctl aep login list.
type Listed struct {
	Name     string   `json:"name"`
	Issuer   string   `json:"issuer"`
	Rule     string   `json:"rule,omitempty"`
	Profile  string   `json:"profile,omitempty"`
	Refused  string   `json:"refused,omitempty"` // why the login is refused, if it gets no profile
	Emits    []string `json:"emits,omitempty"`
	Sees     []string `json:"sees,omitempty"`
	Commands []string `json:"commands,omitempty"`
}

// ListLogins returns the static tokens' logins, sorted by name. It does not check the KV entries that rules require.
func ListLogins(rules *login.Rules, now time.Time) []Listed {
	list := []Listed{}
	for _, issuer := range rules.Issuers {
		for _, b := range issuer.Bearers {
			l := Listed{Name: b.Name, Issuer: issuer.Name}
			g, err := DryRun(rules, b.Identity(issuer.Name), now)
			if refusal, ok := errors.AsType[*identity.Refusal](err); ok {
				l.Refused = refusal.Reason
			} else {
				l.Rule, l.Profile = g.Rule.ID, g.Profile.Name
				l.Emits, l.Sees, l.Commands = inWords(g.Params["emits"]), inWords(g.Params["views"]), inWords(g.Params["commands"])
			}
			list = append(list, l)
		}
	}
	slices.SortStableFunc(list, func(a, b Listed) int { return cmp.Compare(a.Name, b.Name) })
	return list
}

// HasParty reports whether the rules assign this party to any static token.
func HasParty(rules *login.Rules, party string, now time.Time) bool {
	return slices.ContainsFunc(rules.Issuers, func(issuer identity.Issuer) bool {
		return slices.ContainsFunc(issuer.Bearers, func(b identity.Bearer) bool {
			g, err := DryRun(rules, b.Identity(issuer.Name), now)
			return err == nil && g.Params["party"] == party
		})
	})
}

// DryRun returns the permissions that an instance would grant to an identity.
func DryRun(rules *login.Rules, who identity.Identity, now time.Time) (*login.Grant, error) {
	return rules.Decide(&who, connection(compile.PlaceholderKey), now)
}

// inWords describes each record of a parameter, as in "redacted party=laptop".
func inWords(param any) (texts []string) {
	records, _ := param.([]any)
	for _, item := range records {
		record, _ := item.(map[string]any)
		text, _ := record["capture"].(string)
		if verbs, ok := record["verbs"]; ok {
			text = strings.ReplaceAll(strings.Trim(fmt.Sprint(verbs), "[]"), " ", ",")
		}
		text = cmp.Or(text, "metadata")
		for _, key := range []string{"party", "session", "types"} {
			if value, ok := record[key]; ok {
				text += fmt.Sprintf(" %s=%v", key, value)
			}
		}
		texts = append(texts, text)
	}
	return texts
}
