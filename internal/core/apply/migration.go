package apply

import (
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Adoptions parses the arguments of --adopt-login. It maps each named user of the policy to an existing login.
func Adoptions(c *contract.Contract, args []string) (map[string]string, error) {
	out, taken := map[string]string{}, map[string]bool{}
	for _, arg := range args {
		id, name := arg, arg
		if i := strings.LastIndexByte(arg, '='); i >= 0 { // split at the last "=": a certificate's name contains "=" too
			id, name = arg[:i], arg[i+1:]
		}
		var users []string
		for _, u := range c.Users {
			if u.Name == name || u.Name == u.Profile+"."+name {
				users = append(users, u.Name)
			}
		}
		if len(users) != 1 || id == "" {
			return nil, exit.Usage(fmt.Errorf("--adopt-login %s matches %s of the policy, but must match exactly one", arg, textfmt.Count(len(users), "user")),
				"list it under users, and write --adopt-login LOGIN=PROFILE.NAME")
		}
		if out[users[0]] != "" || taken[id] {
			return nil, exit.Usage(fmt.Errorf("--adopt-login %s repeats a login or a user", arg), "each user has one login")
		}
		out[users[0]], taken[id] = id, true
	}
	return out, nil
}

// AdoptionNotes says what a program that was written without the profile may lose under it.
func AdoptionNotes(c *contract.Contract, p *contract.Profile) (notes []string) {
	var asks, serves, answersShared bool
	for row := range c.RowsOf(p.Name) {
		if row.Deny || row.Builtin {
			continue
		}
		to := row.Op.Subject.Source
		answersShared = answersShared || row.Op.Kind == contract.OpPublish && (to == subject.Inbox+".>" || to == ">")
		serves = serves || row.Short == "serve"
		asks = asks || !slices.Contains([]string{"serve", "subscribe", "publish", "admin"}, row.Short) || row.Short == "publish" && len(c.Resources) > 0
	}
	if asks && p.Inbox.Source != subject.Inbox {
		notes = append(notes, "its requests time out unless the program sets the inbox prefix "+p.Inbox.Source+", or the profile has inbox: shared")
	}
	if serves && !answersShared {
		notes = append(notes, "no longer answers users outside the policy, unless serve has askers: "+subject.Inbox)
	}
	return notes
}

// Outsider is a user of one of the policy's accounts that the policy does not cover.
type Outsider struct {
	Name         string `json:"name"`
	Account      string `json:"account"`
	Unrestricted bool   `json:"unrestricted"` // it may publish to any subject, or subscribe to any, apart from single denies
}

// AddOutsider records a user outside the policy, with the permissions that the server gives it.
func (p *Plan) AddOutsider(name, account string, perms jwt.Permissions) {
	open := func(list jwt.Permission) bool {
		return (len(list.Allow) == 0 || list.Allow.Contains(">")) && !list.Deny.Contains(">")
	}
	onlyAnswers := perms.Resp != nil && len(perms.Pub.Allow) == 0
	p.Outside = append(p.Outside, Outsider{name, account, open(perms.Pub) && !onlyAnswers || open(perms.Sub)})
}

// outside returns the line that says how far a migration has come. A target that has no other users gets none.
func (p *Plan) outside() []string {
	if p.Outside == nil {
		return nil
	}
	var open []string
	for _, o := range p.Outside {
		if o.Unrestricted {
			open = append(open, o.Name)
		}
	}
	line := "outside the policy and unrestricted: " + textfmt.Some(open, 10)
	if open == nil {
		line = "outside the policy and unrestricted: nobody"
	}
	if n := len(p.Outside) - len(open); n > 0 {
		line += "; with other permissions: " + textfmt.Count(n, "user")
	}
	return []string{textfmt.Clean(line)}
}
