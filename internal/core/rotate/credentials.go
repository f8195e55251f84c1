package rotate

import (
	"slices"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/minted"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// credentialClasses classifies an account's credentials before its old signing key is removed.
type credentialClasses struct {
	replaced   []keydir.Issued // signed by the old key; the user also has a credential from the new key
	unreplaced []keydir.Issued // signed by the old key; the user has no credential from the new key
	newCount   int             // the number of credentials signed by the new key
}

// classifyCredentials groups unexpired credentials by whether their user still has a credential after the old key is removed. It ignores revoked
// credentials, and credentials that their users fetch again when needed.
func classifyCredentials(c *contract.Contract, records []keydir.Issued, revoked jwt.RevocationList, r *keydir.Rotation) credentialClasses {
	var classes credentialClasses
	var fresh, old []keydir.Issued
	for _, i := range records {
		switch {
		case i.Fetched || jwtplan.IsRevoked(revoked, i): // its user needs no replacement
		case i.Issuer == r.New:
			fresh = append(fresh, i)
		case i.Issuer == r.Old:
			old = append(old, i)
		}
	}
	classes.newCount = len(fresh)
	renewed := minted.HoldersOf(c, fresh)
	for _, i := range old {
		if renewed.Replaced(i) {
			classes.replaced = append(classes.replaced, i)
		} else {
			classes.unreplaced = append(classes.unreplaced, i)
		}
	}
	return classes
}

// credentialsOf returns an account's unexpired credentials: the recorded credentials, the .creds files stored with the space and, if connected is
// set, the credentials of the users who are connected now.
func credentialsOf(s *space.Space, acc *keydir.Account, connected bool) ([]keydir.Issued, error) {
	now := s.Env.Now()
	records, err := s.Dir.Issued(s.Name, now)
	if err != nil {
		return nil, err
	}
	names, err := s.Dir.ListCreds(s.Name)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		path, err := s.Dir.Creds(s.Name, name)
		if err != nil {
			return nil, err
		}
		i, err := credential.Credential(path)
		if err != nil {
			return nil, err
		}
		if i.Expires >= now.Unix() {
			records = append(records, i)
		}
	}
	var live []keydir.Issued
	if connected {
		if live, err = space.ConnectedUsers(s, acc); err != nil {
			return nil, err
		}
	}
	for _, i := range live {
		if !slices.ContainsFunc(records, func(r keydir.Issued) bool { return r.User == i.User && r.Issuer == i.Issuer }) {
			records = append(records, i)
		}
	}
	return slices.DeleteFunc(records, func(i keydir.Issued) bool { return i.Account != acc.Public }), nil
}
