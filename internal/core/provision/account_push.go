package provision

import (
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
)

const (
	claimsUpdate = "$SYS.REQ.CLAIMS.UPDATE"
	oneUpdate    = "$SYS.REQ.ACCOUNT.%s.CLAIMS.UPDATE" // takes only that account's JWT
	claimsLookup = "$SYS.REQ.ACCOUNT.%s.CLAIMS.LOOKUP"

	lookupRetry = 50 * time.Millisecond
)

// Push sends an account JWT to the servers with the given ids, or to any one server if there are none. nc must be a system-account
// connection that may publish the claims update and lookup. Servers acknowledge before they apply the JWT, so Push also waits until lookups
// return it, up to the connect timeout.
//
// A server with a cache resolver answers no lookups and applies before it acknowledges. But it skips an account that it has not loaded
// since it started, and would later load the old JWT from its cache. Push then calls load and sends the JWT again.
func Push(ctx context.Context, nc *nats.Conn, accountJWT string, servers []string, load func(context.Context) error) error {
	claims, err := jwt.DecodeAccountClaims(accountJWT)
	if err != nil {
		return fmt.Errorf("account JWT: %w", err)
	}
	if err := effect.Before(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, nc.Opts.Timeout)
	defer cancel()
	caches, skipped, err := sendJWT(ctx, nc, claimsUpdate, claims.Subject, accountJWT, servers)
	if err == nil && skipped > 0 {
		if err = load(ctx); err == nil {
			caches, skipped, err = sendJWT(ctx, nc, claimsUpdate, claims.Subject, accountJWT, servers)
		}
	}
	if err == nil && len(servers) > 0 && skipped >= len(servers) {
		err = ErrNotCached
	}
	if err != nil {
		return fmt.Errorf("push account %s: %w", claims.Subject, err)
	}
	return awaitJWT(ctx, nc, claims, accountJWT, max(1, len(servers))-caches)
}

// PushToRunning sends an account's JWT to however many servers run, and waits until all that answer a lookup return it. nc may have the
// permission for all accounts, or for this one only.
func PushToRunning(ctx context.Context, nc *nats.Conn, account, accountJWT string) error {
	if err := effect.Before(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, nc.Opts.Timeout)
	defer cancel()
	_, _, err := sendJWT(ctx, nc, fmt.Sprintf(oneUpdate, account), account, accountJWT, nil)
	if _, denied := errors.AsType[*DeniedError](err); denied {
		_, _, err = sendJWT(ctx, nc, claimsUpdate, account, accountJWT, nil)
	}
	if err != nil {
		return fmt.Errorf("push account %s: %w", account, err)
	}
	for {
		held, err := LookupAccount(ctx, nc, account, 0)
		if err != nil || slices.Equal(held, []string{accountJWT}) {
			return err
		}
	}
}

// ErrNotCached means that every server skipped a push, even after it was asked to load the account. No user of the account can connect.
var ErrNotCached = errors.New("every server has a resolver of type cache, which does not accept new accounts")

// sendJWT sends the JWT to the servers. It counts those with a cache resolver, and those that skipped the update.
func sendJWT(ctx context.Context, nc *nats.Conn, subject, account, accountJWT string, servers []string) (caches, skipped int, err error) {
	missing := slices.Clone(servers)
	err = broadcast(ctx, nc, subject, []byte(accountJWT), func(msg *nats.Msg) (bool, error) {
		id, said, err := parseUpdate(msg.Data, account)
		missing = slices.DeleteFunc(missing, func(s string) bool { return s == id })
		if strings.Contains(said, "cache") { // "jwt updated cache", "jwt update cache skipped"
			caches++
		}
		if strings.Contains(said, "skipped") {
			skipped++
		}
		return len(missing) == 0, err
	})
	return caches, skipped, nameSilent(err, missing)
}

// awaitJWT repeats a lookup until the given number of servers return accountJWT.
func awaitJWT(ctx context.Context, nc *nats.Conn, claims *jwt.AccountClaims, accountJWT string, servers int) error {
	for servers > 0 {
		same, left := 0, servers
		err := broadcast(ctx, nc, fmt.Sprintf(claimsLookup, claims.Subject), nil, func(msg *nats.Msg) (bool, error) {
			if got, err := jwt.DecodeAccountClaims(string(msg.Data)); err == nil && got.IssuedAt > claims.IssuedAt {
				return false, fmt.Errorf("a server has a newer JWT: its iat is %d, and that of the pushed JWT is %d", got.IssuedAt, claims.IssuedAt)
			}
			if string(msg.Data) == accountJWT {
				same++
			}
			left--
			return left == 0, nil
		})
		if err == nil && same == servers {
			return nil
		}
		if err == nil {
			err = retry.Sleep(ctx, lookupRetry)
		}
		if err != nil {
			return fmt.Errorf("look up account %s: %d of %d servers hold the pushed JWT: %w", claims.Subject, same, servers, err)
		}
	}
	return nil
}

func nameSilent(err error, missing []string) error {
	if err == nil || len(missing) == 0 || !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	return fmt.Errorf("server %s did not answer: %w", strings.Join(missing, ", "), err)
}

// parseUpdate reads a server's answer to a claims update: the server's id, and what it says of the update.
func parseUpdate(reply []byte, account string) (server, said string, err error) {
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
		said = r.Data.Message
	}
	return r.Server.ID, said, err
}
