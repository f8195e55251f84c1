package accounts

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// ErrUntrusted is the cause of a refusal to push. A resolver stores a JWT without checking who has signed it. Its server then refuses all
// users of the account, at the latest after its next start.
var ErrUntrusted = errors.New("a push would lock out all users of the account")

// CheckTrusts fails unless every server trusts a key to sign accounts. If a server does not report its trusted keys, the key must have signed
// one of the account's JWTs that were last read from the servers.
func (l *Link) CheckTrusts(account, key string) error {
	var members []*census.Server
	if l.Census != nil {
		members = l.Census.Members()
	}
	reporting := slice.Filter(members, func(s *census.Server) bool { return len(s.Operators) > 0 }) // servers that report their trusted keys
	refusing := slice.Filter(reporting, func(s *census.Server) bool { return !slices.Contains(s.Keys(), key) })
	if len(refusing) > 0 {
		names := strings.Join(sorted.Set(sorted.Values(census.Names(refusing))), ", ")
		return fmt.Errorf("server %s does not trust the key %s, so %w", names, key, ErrUntrusted)
	}
	allReport := len(reporting) > 0 && len(reporting) == len(members)
	signers := l.signers[account]
	signedByOthers := len(signers) > 0 && !slices.Contains(signers, key)
	if signedByOthers && !allReport {
		return fmt.Errorf("the servers have the account under another key than %s, and do not show whom they trust; if not that key, %w",
			key, ErrUntrusted)
	}
	return nil
}

// Distrusts reports whether a server is known not to trust the key that has signed a JWT.
func (l *Link) Distrusts(token string) bool {
	return token != "" && l.CheckTrusts("", issuerOf(token)) != nil // no account, so only the reported keys count
}

func (l *Link) recordSigners(account string, tokens []string) {
	if l.signers == nil {
		l.signers = map[string][]string{}
	}
	l.signers[account] = slices.DeleteFunc(slice.Map(tokens, issuerOf), func(key string) bool { return key == "" })
}

func issuerOf(token string) string {
	var claims jwt.ClaimsData
	_ = keydir.Payload(token, &claims) // no server trusts the key ""
	return claims.Issuer
}
