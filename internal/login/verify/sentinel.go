package verify

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/core/mint"
)

const (
	noSentinels      = "configuration mode has none"
	hintSentinel     = "use the sentinel that cotalctl callout provision writes"
	hintSentinelFile = "name the credential that clients connect with: --sentinel FILE"

	// clientFields is the number of bytes reserved in CONNECT for the client's name, its user, and the JSON keys of user and token.
	clientFields = 128
)

// lacksSentinel records that a check needs the sentinel and does not have it.
func (s *facts) lacksSentinel(r *Result) bool {
	lacks := s.Keys.OperatorMode() && s.Sentinel == ""
	if lacks {
		r.unknown(hintSentinelFile, "this needs the sentinel, which is not beside the keys")
	}
	return lacks
}

func (s *facts) checkSentinel(_ context.Context, r *Result) string {
	if !s.Keys.OperatorMode() {
		return r.skip(noSentinels)
	}
	if !s.lacksSentinel(r) {
		s.judgeSentinel(r, "the sentinel", s.Sentinel)
	}
	return "it denies everything and does not expire"
}

func (s *facts) checkDefaultSentinel(_ context.Context, r *Result) string {
	if !s.Keys.OperatorMode() {
		return r.skip(noSentinels)
	}
	if len(s.Configs) == 0 {
		return r.skip("not checked; if the servers set default_sentinel, give --conf FILE")
	}
	summary := "none is set"
	for _, c := range s.configs.read(r) {
		if n := c.Root.Get("default_sentinel"); n != nil {
			s.judgeSentinel(r, n.At.String()+": default_sentinel", n.Text())
			summary = "it denies everything and does not expire"
		}
	}
	return summary
}

func (s *facts) judgeSentinel(r *Result, what, token string) {
	u, err := jwt.DecodeUserClaims(token)
	if err != nil {
		r.fail(hintSentinel, "%s is not a user JWT", what)
		return
	}
	if u.Expires != 0 {
		r.fail(hintSentinel, "%s expires at %s, which closes the connections made through it", what, date(u.Expires))
	}
	for _, a := range s.accounts[s.Keys.Callout.Account].read(r) {
		limits := u.UserPermissionLimits
		if scope, ok := a.SigningKeys[u.Issuer].(*jwt.UserScope); ok {
			limits = scope.Template
		}
		if !limits.Pub.Deny.Contains(">") || !limits.Sub.Deny.Contains(">") || limits.Resp != nil {
			r.fail(hintSentinel, "%s does not deny everything: if the callout is switched off, every client gets its permissions", what)
		}
		switch {
		case !a.DidSign(u):
			r.fail(hintSentinel, "%s is not signed by a key of account %s", what, a.Name)
		case a.IsClaimRevoked(u):
			r.fail(hintSentinel, "%s is revoked", what)
		case a.Authorization.AuthUsers.Contains(u.Subject):
			r.fail(hintSentinel, "%s is in auth_users, so its logins skip the callout", what)
		case limits.BearerToken && a.Limits.DisallowBearer:
			r.fail(hintSetup, "%s is a bearer token, which account %s disallows", what, a.Name)
		case a.Expires != 0:
			r.fail("sign the account without an expiry", "%s stops working at %s, when account %s expires", what, date(a.Expires), a.Name)
		}
	}
}

func date(unix int64) string { return time.Unix(unix, 0).UTC().Format(time.RFC3339) }

func (s *facts) checkControlLine(_ context.Context, r *Result) string {
	r.add(s.absent...)
	s.lacksSentinel(r)
	token := max(s.TokenBytes, len(s.Token))
	rest := mint.ConnectBytes(len(s.Sentinel), "") + clientFields
	var rooms []int
	for _, v := range s.servers {
		limit, setting := v.MaxControlLine, "max_control_line"
		if v.MaxConnectLine > 0 {
			limit, setting = v.MaxConnectLine, "max_connect_line"
		}
		if limit-rest < token {
			r.fail(fmt.Sprintf("set %s to at least %d, or state your longest token with --token-bytes N", setting, rest+token),
				"server %s: %s %d leaves %d bytes for a token, but %d are needed", v.name, setting, limit, max(0, limit-rest), token)
		}
		rooms = append(rooms, limit-rest)
	}
	return fmt.Sprintf("tokens of up to %d bytes fit", slices.Min(rooms))
}
