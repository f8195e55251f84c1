package space

import (
	"errors"
	"slices"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// share adds an account's exports and imports from the contract's cross-account rows. Exports are private, so an import needs the
// exporter's activation token. An import from an account that does not exist yet is left for the next pass.
func (u *AccountUpdate) share(account string, claims *jwt.AccountClaims) error {
	for _, x := range u.PartsOf(account).exportImports {
		if account == x.From {
			addExport(claims, x)
		}
		if account == x.To {
			if err := u.addImport(claims, x); err != nil {
				return err
			}
		}
	}
	return nil
}

// renewImports adds the imports that an account has from the space's other accounts, with tokens from their current signing keys.
func (u *AccountUpdate) renewImports(account string, claims *jwt.AccountClaims) error {
	if u.names == nil {
		u.names = map[string]string{}
		for _, name := range u.Topology.Accounts {
			acc, err := u.Account(name)
			if err != nil {
				return err
			}
			u.names[acc.Public] = name
		}
	}
	had, err := u.Account(account)
	if err != nil {
		return err
	}
	for _, i := range had.Claims.Imports {
		from, ours := u.names[i.Account]
		if !ours || i.LocalSubject != "" { // only another program renames an import
			continue
		}
		if err := u.addImport(claims, jwtplan.Passage{Row: i.Name, From: from, Subject: i.Subject, Kind: i.Type}); err != nil {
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

func (s *Space) addImport(claims *jwt.AccountClaims, x jwtplan.Passage) error {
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
	token, err := s.Dir.Activation(s.Name, id, claims.Subject, x.Subject, x.Kind, s.Env.Now())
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
