package space

import (
	"errors"
	"slices"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// addExportImports adds an account's exports and imports, which come from the contract's cross-account rows. A [jwtplan.Passage] is
// one subject that the account From exports and the account To imports.
func (b *SpecBuilder) addExportImports(account string, all []jwtplan.Passage, claims *jwt.AccountClaims) error {
	for _, x := range all {
		if account == x.From {
			addExport(claims, x)
		}
		if account == x.To {
			if err := b.addImport(claims, x); err != nil {
				return err
			}
		}
	}
	return nil
}

// renewImports replaces the activation tokens of an account's imports from the space's other accounts, if the edit rotates a signing key.
func (b *SpecBuilder) renewImports(account string, claims *jwt.AccountClaims) error {
	if len(b.edit.Rotations) == 0 {
		return nil
	}
	names, err := b.accountName()
	if err != nil {
		return err
	}
	stored, err := b.space.Account(account)
	if err != nil {
		return err
	}
	for _, i := range stored.Claims.Imports {
		from, ours := names[i.Account]
		if !ours || i.LocalSubject != "" { // only another program renames an import
			continue
		}
		if err := b.addImport(claims, jwtplan.Passage{Row: i.Name, From: from, Subject: i.Subject, Kind: i.Type}); err != nil {
			return err
		}
	}
	return nil
}

func addExport(claims *jwt.AccountClaims, x jwtplan.Passage) {
	if !slices.ContainsFunc(claims.Exports, func(e *jwt.Export) bool { return e.Subject == x.Subject && e.Type == x.Kind }) {
		claims.Exports.Add(&jwt.Export{Name: x.Row, Subject: x.Subject, Type: x.Kind, TokenReq: true})
	}
}

// addImport adds an import with the exporter's activation token, because exports are private. If either account does not exist yet,
// the import is left for the second pass of [AccountPlan.Write].
func (b *SpecBuilder) addImport(claims *jwt.AccountClaims, x jwtplan.Passage) error {
	s := b.space
	if s.Dir == nil || claims.Subject == "" {
		return nil
	}
	id := keydir.AccountID(s.Topology.Accounts, x.From)
	exporter, err := s.Dir.Account(s.Name, id)
	if errors.Is(err, keydir.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	token, err := s.Dir.Activation(s.Name, id, claims.Subject, x.Subject, x.Kind, b.env.Now())
	if err != nil {
		return err
	}
	claims.Imports.Add(&jwt.Import{Name: x.Row, Account: exporter.Public, Subject: x.Subject, Type: x.Kind, Token: token})
	return nil
}

// DeclaredClaims returns the claims that provisioning would give an account: the contract's exports and imports, and default permissions
// that deny everything.
func DeclaredClaims(all []jwtplan.Passage, accounts map[string]*keydir.Account, name string) *jwt.AccountClaims {
	out := jwt.NewAccountClaims(accounts[name].Public)
	none := jwt.Permission{Deny: jwt.StringList{">"}}
	out.DefaultPermissions = jwt.Permissions{Pub: none, Sub: none}
	for _, x := range all {
		if x.From == name {
			addExport(out, x)
		}
		if x.To == name {
			out.Imports.Add(&jwt.Import{Account: accounts[x.From].Public, Subject: x.Subject, Type: x.Kind, Token: "any"})
		}
	}
	return out
}
