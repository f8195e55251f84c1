package access

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/rows"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// readName returns the name of the login that an argument stands for. As for cotalctl revoke, the argument is a name, or has the person's id
// in place of its encoding.
func (s *Session) readName(ctx context.Context, arg string, connected []Identity) (string, error) {
	var readings []string
	if slices.ContainsFunc(s.Rules.Granting(), func(r *login.Rule) bool { return r.Produces(arg) }) {
		readings = append(readings, arg)
	}
	for _, rule := range s.Rules.Granting() {
		if name := rule.NameOfID(arg); name != "" {
			readings = slice.AppendNew(readings, name)
		}
	}
	switch len(readings) {
	case 0:
		if s.isKnown(arg, connected) || slices.Contains(s.file.Revoked.Names, arg) {
			return arg, nil
		}
		return "", s.errNoRule(arg)
	case 1:
		return readings[0], nil
	}
	head := arg[:strings.LastIndexAny(arg, ".-")+1]
	id, decodes := subject.Decode(arg[len(head):])
	// Hardly any id looks like an encoded address. But user_42 may well be an id, and is also the encoding of userB.
	looksEncoded := !decodes || id == "" || strings.ContainsAny(id, "@.-_|:/")
	isName := looksEncoded || s.isKnown(arg, connected) || slices.Contains(s.Rules.Revoked, arg)
	if readings[0] == arg && isName && !s.isKnown(readings[1], connected) {
		return arg, nil
	}
	if readings[0] == arg && !s.lacksEntry(ctx, arg, connected) && s.lacksEntry(ctx, readings[1], connected) {
		return arg, nil
	}
	hint := "for the person with this id, write " + show.Word(readings[1])
	if decodes && id != "" {
		hint += "; for the other, write " + show.Word(head+id)
	}
	return "", exit.Usage(fmt.Errorf("%q is the name of one user and the id of another; nobody was revoked", arg), hint)
}

// lacksEntry reports whether a name is known to have none of the entries that its rules require, so that it cannot log in.
func (s *Session) lacksEntry(ctx context.Context, name string, connected []Identity) bool {
	refs, err := s.rowsOf(&Revocation{Name: name}, connected)
	if err != nil || len(refs) == 0 {
		return false
	}
	reader, err := s.connectReader(ctx)
	return err == nil && s.checkKnown(ctx, rows.New(reader), name, refs, connected) != nil
}

// isKnown reports whether a login has a name now, or a static bearer would get it.
func (s *Session) isKnown(name string, connected []Identity) bool {
	return hasLogin(connected, name) || s.bearers()[name] != nil
}

func hasLogin(connected []Identity, name string) bool {
	return slices.ContainsFunc(connected, func(h Identity) bool { return h.Name == name && h.Kind == kindLogin })
}

// nameBearers returns the static bearers by the name that they get, whether they are revoked or not.
func (s *Session) nameBearers() map[string][]issuer.Identity {
	names := map[string][]issuer.Identity{}
	for _, provider := range s.Rules.Issuers {
		for _, bearer := range provider.Bearers {
			who := bearer.Identity(provider.Name)
			rule, err := s.Rules.Match(&who)
			if err != nil {
				continue
			}
			if grant, err := s.Rules.Apply(rule, who.Claims, rule.SampleConnection()); err == nil {
				names[grant.Name] = append(names[grant.Name], login.BearerIdentity(provider.Name, bearer))
			}
		}
	}
	return names
}

func (s *Session) errNoRule(name string) error {
	hint := checkName + "; cotalctl revoke revokes a static user"
	profile, _, _ := strings.Cut(name, ".")
	isAddress := strings.Contains(name, "@") && s.Rules.Contract.Profiles[profile] == nil
	for _, rule := range s.Rules.Granting() {
		if full := rule.Profile.Name + "." + name; rule.Produces(full) || isAddress && rule.NameOfID(full) != "" {
			hint = "did you mean " + full + "? " + hint
			break
		}
	}
	return exit.Refused(fmt.Errorf("no rule produces the name %.200q", name), hint)
}
