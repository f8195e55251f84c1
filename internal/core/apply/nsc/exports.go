package nsc

import (
	"slices"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// planExports adds the policy's exports and imports to a.part. Exports are private, so each import needs an activation token.
func (r *rollout) planExports(a *account) error {
	passages, err := jwtplan.Passages(r.Req.Policy, r.Topology, r.state.Policy)
	if err != nil {
		return err
	}
	for _, x := range passages {
		name := r.state.Policy + "/" + string(x.Subject)
		same := func(e *jwt.Export) bool { return e != nil && e.Name == name && e.Type == x.Kind }
		if x.From == a.role && !slices.ContainsFunc(a.part.Exports, same) {
			export := &jwt.Export{Name: name, Subject: x.Subject, Type: x.Kind, TokenReq: true}
			if i := slices.IndexFunc(a.stored.Exports, same); i >= 0 { // an importer that was revoked by hand stays revoked
				export.Revocations = a.stored.Exports[i].Revocations
			}
			if len(export.Revocations) > 0 {
				r.Plan().Warn(apply.Note, apply.KindAccount, a.name, "another program revoked an importer of "+string(x.Subject)+"; the revocation is kept")
			}
			a.part.Exports.Add(export)
		}
		if x.To == a.role {
			from := r.accountFor(x.From)
			in := &jwt.Import{Name: name, Account: from.stored.Subject, Subject: x.Subject, Type: x.Kind}
			if in.Token, err = r.activation(in, from, a); err != nil {
				return err
			}
			a.part.Imports.Add(in)
		}
	}
	return nil
}

// activation returns the activation token for an import, reusing a valid one. A new token gets the issue time of the importing account's
// JWT, so that every run produces the same token.
func (r *rollout) activation(in *jwt.Import, from, to *account) (string, error) {
	for _, had := range to.stored.Imports {
		if had == nil || had.Name != in.Name || had.Subject != in.Subject || had.Account != in.Account || had.Type != in.Type {
			continue
		}
		if c, err := jwt.DecodeActivationClaims(had.Token); err == nil && c.Expires == 0 && r.Accounts[in.Account].Trusts(c.Issuer) {
			return had.Token, nil
		}
	}
	public := r.plainKey(from.stored)
	if public == "" {
		r.missing = r.noPlainKey(from, "its exports")
		return "", nil
	}
	key, err := r.store.key(public)
	if err != nil {
		return "", err
	}
	defer key.Wipe()
	return keydir.SignActivation(key, in.Account, to.stored.Subject, in.Subject, in.Type, time.Unix(to.stored.IssuedAt, 0))
}
