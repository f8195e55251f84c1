package grantee

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// rowsOf maps each permission entry of a compiled set to the rows that grant it.
func rowsOf(set *compile.PermissionSet) map[subject.Grant][]string {
	rows := make(map[subject.Grant][]string, len(set.Pub.Allow)+len(set.Sub.Allow))
	for i, list := range [][]compile.Entry{set.Pub.Allow, set.Pub.Deny, set.Sub.Allow, set.Sub.Deny} {
		for _, e := range list {
			rows[subject.Grant{Entry: subject.Entry{Pattern: subject.Pattern(e.Pattern), Queue: e.Queue}, Dir: subject.Dirs[i/2], Deny: i%2 == 1}] = e.Rows
		}
	}
	return rows
}

// Dir converts a direction to the compiler's type.
func Dir(d subject.Dir) compile.Dir { return compile.Dir(d.String()) }

// WasRead reports whether the grantee comes from a file and claims a profile, so that its entries are compared with that profile's rows.
func (h *Grantee) WasRead() bool {
	return h.Profile != nil && !h.Unknown && (h.Source == JWT || h.Source == SetFile)
}

// Join finds the rows that grant each entry of a grantee read from a file, and sets h.Rows. It does not trust row names in the file.
func (h *Grantee) Join() {
	if h.Contract != nil && h.Source == SetFile {
		h.Rows = nil
	}
	if !h.WasRead() {
		return
	}
	if expected, err := h.Expected(); err == nil { // A013 reports the error
		h.Rows = make(map[subject.Grant][]string, h.Len())
		for g := range h.Written() {
			h.Rows[g] = expected.Rows(Dir(g.Dir), g.Deny, g.Entry)
		}
	}
}

// Expected returns what the grantee's profile compiles to, as far as its parameters are known.
func (h *Grantee) Expected() (_ *compile.OpenSet, err error) {
	switch {
	case h.open != nil:
	case h.Scope != nil:
		h.open, err = compile.ExactSet(h.Scope, h.Account)
	case !h.Contract.IsSpace(h.Space):
		err = errors.New("no space is stated: not compared with what the profile compiles to")
	default:
		if h.open, err = h.Contract.Eval.Open(h.Profile, h.Space, h.stated()); err != nil {
			// SARIF identifies the finding by the problem that it quotes, so keep the released order, in which "v2:" precedes "v:".
			first := slices.MinFunc(problem.From(err), func(a, b *problem.Problem) int {
				return cmp.Or(a.Pos.Compare(b.Pos), cmp.Compare(a.About+":", b.About+":"))
			})
			err = fmt.Errorf("the stated identity does not fit the profile: %w", first)
		}
	}
	return h.open, err
}

// stated returns the parameters from the grantee's tags, and the nonce from its inbox.
func (h *Grantee) stated() map[string]string {
	values := map[string]string{}
	for _, param := range h.Profile.Params {
		switch value, ok := h.tags[param.Name]; {
		case param.Type.Kind == contract.TypeList: // one tag is not the whole list
		case ok:
			values[param.Name] = value
		case param.Default == contract.DefaultUserKey && h.Nonce() != "":
			values[param.Name] = h.Nonce()
		}
	}
	return values
}
