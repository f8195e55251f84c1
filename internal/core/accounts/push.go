package accounts

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/effect"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/nats/census"
	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
)

const (
	claimsUpdate = "$SYS.REQ.CLAIMS.UPDATE"
	oneUpdate    = "$SYS.REQ.ACCOUNT.%s.CLAIMS.UPDATE" // takes only that account's JWT
)

// ErrNotCached means that every server skipped a push, even after it was asked to load the account. No user of the account can connect.
var ErrNotCached = errors.New("every server has a resolver of type cache, which does not accept new accounts")

// ErrNotEnforced means that a server has answered, and keeps another JWT.
var ErrNotEnforced = errors.New("does not enforce the pushed JWT")

// readBackoff returns the pauses between reads of an account. Servers acknowledge a JWT before they apply it.
func readBackoff() *retry.Backoff { return retry.NewBackoff(2*time.Millisecond, 100*time.Millisecond) }

// Push sends a JWT that no directory stores, and waits up to the connect timeout until every server has it. See also [Writer.PushAndVerify].
func (l *Link) Push(ctx context.Context, token string) error {
	claims, err := jwt.DecodeAccountClaims(token)
	if err != nil {
		return fmt.Errorf("account JWT: %w", err)
	}
	if err := l.send(ctx, claims.Subject, token); err != nil {
		return err
	}
	if l.Local != nil { // for a broker in this process, send has verified the result
		return nil
	}
	resolversOnly := l.Doctor == nil // this link cannot ask what each server enforces
	end := time.Now().Add(l.Pusher.Opts.Timeout)
	for pause := readBackoff(); ; {
		v, err := l.Read(ctx, claims.Subject)
		if errors.Is(err, ErrNoResolver) && resolversOnly { // a cache applies a JWT before it acknowledges it
			return nil
		}
		if resolversOnly && len(v.Stored) < len(l.Servers) { // only its acknowledgement shows that a server is there
			v.Silent = slices.DeleteFunc(sorted.Keys(l.Servers), l.hasAcknowledged)
		}
		if err != nil || v.Only(token) {
			return err
		}
		if all := v.All(); len(all) == 1 { // the servers agree on another JWT
			if got, err := jwt.DecodeAccountClaims(all[0]); err == nil && got.IssuedAt > claims.IssuedAt {
				return fmt.Errorf("a server has a newer JWT: its iat is %d, and that of the pushed JWT is %d", got.IssuedAt, claims.IssuedAt)
			}
		}
		unacknowledged := resolversOnly && len(v.Silent) > 0 // reading again would not change that
		if time.Now().After(end) || unacknowledged {
			return l.errNotPushed(v, token)
		}
		if err := pause.Sleep(ctx); err != nil {
			return err
		}
	}
}

// hasAcknowledged reports whether a server has answered a push on this link.
func (l *Link) hasAcknowledged(id string) bool {
	_, answered := l.caches[id]
	return answered
}

// errNotPushed returns an error that says which servers do not have a JWT.
func (l *Link) errNotPushed(v Versions, token string) error {
	if len(v.Silent) > 0 {
		return fmt.Errorf("server %s did not answer", strings.Join(v.Silent, ", "))
	}
	var names []string
	for id, serverJWT := range v.Enforced {
		if serverJWT != token {
			names = append(names, cmp.Or(l.Servers[id], id))
		}
	}
	if len(names) > 0 {
		return fmt.Errorf("server %s %w", strings.Join(sorted.Set(names), ", "), ErrNotEnforced)
	}
	same := len(slice.Filter(v.Stored, func(serverJWT string) bool { return serverJWT == token }))
	return fmt.Errorf("%d of %d servers hold the pushed JWT", same, len(v.Stored))
}

// send is the only function that pushes an account JWT. Even if it succeeds, the caller must read back what the servers enforce.
//
// A server with a cache resolver skips an account that it has not loaded since it started, and would later load the old JWT from its cache.
// send then makes the servers load the account, and sends the JWT again.
func (l *Link) send(ctx context.Context, account, token string) error {
	if l.Local != nil {
		return l.store(ctx, account, token)
	}
	if err := l.CheckTrusts(account, issuerOf(token)); err != nil {
		return err
	}
	if limit := l.MaxPayload(); len(token) > limit { // a leaf node with a lower limit would close its connection
		return fmt.Errorf("push account %s: its JWT has %d bytes, and a server takes only %d: %w", account, len(token), limit, nats.ErrMaxPayload)
	}
	if err := effect.Before(ctx); err != nil { // saves a shared state before a server changes
		return err
	}
	skipped, err := l.publish(ctx, account, token)
	canLoad := l.Doctor != nil
	if err == nil && skipped > 0 && canLoad {
		if err = l.load(ctx, account); err == nil {
			skipped, err = l.publish(ctx, account, token)
		}
	}
	skippedByAll := len(l.Servers) > 0 && skipped >= len(l.Servers)
	if err == nil && skippedByAll {
		err = ErrNotCached
	}
	if err != nil {
		return fmt.Errorf("push account %s: %w", account, err)
	}
	l.recordDate(token)
	return nil
}

// recordDate remembers the latest issue time of the pushed JWTs, which can lie some seconds ahead. [Link.Close] waits until that time, because
// some releases of the server would refuse the next push as older. With other releases, nothing is recorded.
func (l *Link) recordDate(token string) {
	versions := []string{l.Pusher.ConnectedServerVersion()}
	if l.Census != nil {
		versions = slice.Map(l.Census.Members(), func(s *census.Server) string { return s.Version })
	}
	var claims jwt.ClaimsData
	if serverfacts.AcceptsOlderAccount.HoldsOnAll(versions) || keydir.Payload(token, &claims) != nil {
		return
	}
	if issued := time.Unix(claims.IssuedAt, 0); issued.After(l.latestDate) {
		l.latestDate = issued
	}
}

// store gives a JWT to the broker in this process, and verifies that the broker has kept it.
func (l *Link) store(ctx context.Context, account, token string) error {
	if err := l.Local.PushAccount(ctx, token); err != nil {
		return err
	}
	serverJWT, err := l.Local.LookupAccount(ctx, account)
	if err == nil && serverJWT != token {
		err = fmt.Errorf("the broker did not accept the JWT of account %s and keeps another one", account)
	}
	return err
}

// publish sends a claims update, notes in l.caches which servers have answered, and returns the number of servers that skipped the update.
func (l *Link) publish(ctx context.Context, account, token string) (skipped int, err error) {
	answers := map[string]string{}
	take := func(body []byte) (bool, error) {
		id, message, err := parseUpdate(body, account)
		answers[id] = message
		return l.allAnswered(answers), err
	}
	subjects := []string{claimsUpdate}
	if l.Rescue { // the credential may be allowed only one of these subjects
		subjects = []string{fmt.Sprintf(oneUpdate, account), claimsUpdate}
	}
	for _, subject := range subjects {
		err = l.gather(ctx, subject, []byte(token), l.wait(), take)
		if _, denied := errors.AsType[*provision.DeniedError](err); !denied {
			break
		}
	}
	if l.caches == nil {
		l.caches = map[string]bool{}
	}
	for id, message := range answers { // "jwt updated cache", "jwt update cache skipped"
		l.caches[id] = strings.Contains(message, "cache")
		if strings.Contains(message, "skipped") {
			skipped++
		}
	}
	return skipped, err
}

// parseUpdate returns the server's id and message from an answer to a claims update.
func parseUpdate(reply []byte, account string) (server, message string, err error) {
	var r struct {
		Server struct {
			ID string `json:"id"`
		} `json:"server"`
		Data *struct {
			Account string `json:"account"`
			Code    int    `json:"code"`
			Message string `json:"message"`
		} `json:"data"`
		Error *struct {
			Code        int    `json:"code"`
			Description string `json:"description"`
		} `json:"error"`
	}
	if err := json.Unmarshal(reply, &r); err != nil {
		return "", "", fmt.Errorf("answer: %w", err)
	}
	switch {
	case r.Error != nil:
		err = fmt.Errorf("server refused, code %d: %s", r.Error.Code, r.Error.Description)
	case r.Data == nil || r.Data.Code != 200:
		err = errors.New("the answer has neither code 200 nor an error")
	case r.Data.Account != account:
		err = fmt.Errorf("the answer is about account %s instead of %s", r.Data.Account, account)
	default:
		message = r.Data.Message
	}
	return r.Server.ID, message, err
}
