package crossaccount

import (
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/calls"
)

// imports returns the calling account's imports of one kind from the target account.
func (s sharing) imports(kind jwt.ExportType) []inventory.Import {
	if s.from == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(s.from.Imports), func(in inventory.Import) bool { return in.Kind != kind || in.From != s.to.ID() })
}

// export returns the export that covers a subject, or nil. Like the server, it prefers an exact one.
func (s sharing) export(kind jwt.ExportType, far subject.Pattern) (found *inventory.Export) {
	if s.to == nil {
		return nil
	}
	for _, e := range s.to.Exports {
		if e.Kind == kind && (e.Subject == far || found == nil && subject.Covers(e.Subject, far)) {
			found = &e
		}
	}
	return found
}

func (s sharing) judgeExport(part *Part, kind jwt.ExportType, f flow, e *inventory.Export) {
	part.State = Missing
	if e == nil {
		for _, narrow := range s.to.Exports {
			if s.Nsc && narrow.Kind == kind && subject.Covers(f.far, narrow.Subject) {
				part.Change = fmt.Sprintf("Delete the export %s first: %s takes its place.", narrow.Subject, f.far)
			}
		}
		return
	}
	var changes []string
	if tokens := f.far.Tokens(); e.PerAccount && !slices.Contains(tokens, s.from.ID()) {
		changes = append(changes, "remove account_token_position")
	} else if e.JWT == nil && !e.Public && !e.PerAccount && !slices.Contains(e.Accounts, s.from.ID()) {
		changes = append(changes, "add "+calls.Quote(s.from.ID())+" to accounts")
	}
	if f.many && kind == jwt.Service && !e.ManyReplies {
		changes = append(changes, "set response_type: stream, or a pull gets only one reply")
	}
	if part.State = stateOf(changes == nil); changes != nil {
		part.Config, part.Nsc, part.Change = "", nil, fmt.Sprintf("In the export %s, %s.", e.Subject, strings.Join(changes, " and "))
	}
}

func (s sharing) judgeImport(part *Part, kind jwt.ExportType, f flow) {
	part.State = Missing
	for _, in := range s.imports(kind) {
		covers := subject.Covers(in.Subject, f.far)
		switch {
		case covers && localName(in, f.far) == f.near && s.authorized(in):
			part.State, part.Change = There, ""
			return
		case covers && localName(in, f.far) == f.near:
			part.Change = fmt.Sprintf("Delete the import %s first: no export or valid activation token covers it.", in.Subject)
		case covers:
			s.note(fmt.Sprintf("%s imports %s already, under the name %s.", s.plan.From, f.far, localName(in, f.far)))
		case subject.Overlaps(in.Local, f.near):
			part.Change = fmt.Sprintf("Delete or rename the import %s first: it overlaps %s.", in.Local, f.near)
		}
	}
}

// authorized reports whether a server activates an import of an account JWT. A configuration with a bad import does not load at all.
func (s sharing) authorized(in inventory.Import) bool {
	if in.JWT == nil {
		return true
	}
	e := s.export(in.Kind, in.Subject)
	if e == nil || !e.JWT.TokenReq {
		return e != nil
	}
	act, err := jwt.DecodeActivationClaims(in.JWT.Token)
	return err == nil && act.Subject == s.from.ID() && s.to.JWT.DidSign(act) && !e.JWT.IsClaimRevoked(act) &&
		(act.Expires == 0 || act.Expires > s.Now.Unix())
}

// localName returns the importer's name for a subject that the import covers.
func localName(in inventory.Import, far subject.Pattern) subject.Pattern {
	var values []string
	tokens, local := far.Tokens(), in.Local.Tokens()
	for i, t := range in.Subject.Tokens() {
		if t == "*" {
			values = append(values, tokens[i])
		} else if t == ">" {
			values = append(values, strings.Join(tokens[i:], "."))
		}
	}
	for i, t := range local {
		if (t == "*" || t == ">") && len(values) > 0 {
			local[i], values = values[0], values[1:]
		}
	}
	return subject.Pattern(strings.Join(local, "."))
}
