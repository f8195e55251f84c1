package accounts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/nats/census"
	"github.com/cotalctl/cotalctl/internal/nats/sysapi"
)

const pingAccount = sysapi.Ping + "ACCOUNTZ"

// lookupQuiet is how long to wait for more answers after the first one. Not every server answers a lookup.
const lookupQuiet = 250 * time.Millisecond

// Versions are the JWTs of one account on the servers. "" stands for a server that has no JWT of the account.
type Versions struct {
	Stored   []string          // from full resolvers, whose answers do not name their server
	Enforced map[string]string // by server id; omits servers that have yet to load the account from their own resolver
	Silent   []string          // names of the servers that did not answer
}

// All returns the distinct JWTs, sorted.
func (v Versions) All() []string { return sorted.Set(v.Stored, sorted.Values(v.Enforced)) }

// Only reports whether every server has answered, and has no JWT but this one.
func (v Versions) Only(token string) bool {
	return len(v.Silent) == 0 && slices.Equal(v.All(), []string{token})
}

// Read asks the servers which JWTs of an account they store and enforce. It needs a full resolver or l.Doctor, and uses both if it can. It also
// remembers who has signed those JWTs, which [Link.CheckTrusts] needs before a push.
func (l *Link) Read(ctx context.Context, account string) (v Versions, err error) {
	if l.Local != nil {
		token, err := l.Local.LookupAccount(ctx, account)
		return Versions{Stored: []string{token}}, err
	}
	defer func() { l.recordSigners(account, v.All()) }()
	v.Stored, err = l.lookUp(ctx, account)
	lookupFailed := err != nil && !l.noFull // without a full resolver, no answer to a lookup is expected
	if lookupFailed || l.Doctor == nil {
		return v, err
	}
	loadFirst := l.mustLoad(v.Stored)
	v.Enforced, err = l.enforcedJWTs(ctx, account, loadFirst)
	_, denied := errors.AsType[*provision.DeniedError](err)
	if denied && !l.noFull { // a contract may not allow its doctor this request, so the stored JWTs must do
		return Versions{Stored: v.Stored}, nil
	}
	v.Silent = l.noteSilent(v.Enforced)
	if !loadFirst { // "" then means only that the server has not loaded the account yet; after a load, it means that the server cannot find it
		maps.DeleteFunc(v.Enforced, func(_, token string) bool { return token == "" })
	}
	return v, err
}

// mustLoad reports whether the servers must load an account before they are asked what they enforce. stored is the result of lookUp. A server
// with a cache resolver answers no lookup, and shows the JWT in its cache, which may be old, only after it has loaded the account.
func (l *Link) mustLoad(stored []string) bool {
	if l.noFull {
		return true
	}
	someHaveCache := len(stored) < len(l.Servers)
	return someHaveCache && slices.Max(stored) != "" // Max is "" if no full resolver has the account, and then no server can load it
}

// lookUp returns one JWT for each server with a full resolver. Only a lookup shows how many such servers there are, so lookUp keeps that number:
// the next lookup then ends as soon as that many have answered. If there is none, it closes the listener, for the reason given at [Link.Listen].
func (l *Link) lookUp(ctx context.Context, account string) (serverJWTs []string, err error) {
	err = l.gather(ctx, sysapi.Lookup(account), nil, lookupQuiet, func(body []byte) (bool, error) {
		serverJWTs = append(serverJWTs, string(body))
		return len(serverJWTs) == cmp.Or(l.full, len(l.Servers)), nil
	})
	l.full = max(l.full, len(serverJWTs))
	l.noFull = errors.Is(err, ErrNoResolver)
	if l.noFull && l.listener != nil {
		l.listener.Close()
		l.listener = nil
	}
	if err != nil {
		return nil, fmt.Errorf("look up account %s: %w", account, err)
	}
	return serverJWTs, nil
}

// enforcedJWTs returns the JWT that each server enforces, by server id: "" if the server has not loaded the account. With loadFirst, every
// server first tries to load it.
func (l *Link) enforcedJWTs(ctx context.Context, account string, loadFirst bool) (map[string]string, error) {
	if loadFirst {
		if err := l.load(ctx, account); err != nil {
			return nil, err
		}
	}
	answers, err := l.ask(ctx, pingAccount, map[string]any{"account": account}, l.wait())
	serverJWTs := map[string]string{}
	for id, answer := range answers {
		if !answer.Spared { // a spared server was not asked, because its answer would be too large
			serverJWTs[id] = answer.AccountJWT()
		} else if token, agreed := l.storedByAll(ctx, account); agreed {
			serverJWTs[id] = token
		}
	}
	return serverJWTs, err
}

// storedByAll returns an account's JWT if all servers have the same one in a full resolver. Such a server enforces what it stores, so this
// replaces an answer to ACCOUNTZ that would be too large for a leaf node connection.
func (l *Link) storedByAll(ctx context.Context, account string) (token string, agreed bool) {
	stored, err := l.lookUp(ctx, account)
	allAnswered := err == nil && len(stored) >= len(l.Servers)
	if !allAnswered || len(sorted.Set(stored)) != 1 {
		return "", false
	}
	return stored[0], true
}

// fetchTime is how long a server may search its peers for an account.
const fetchTime = 2 * time.Second

// load makes every server load an account from its resolver, as the account's next client would. Listing its connections has that effect.
func (l *Link) load(ctx context.Context, account string) error {
	_, err := l.ask(ctx, census.AllConnections, map[string]any{"acc": account, "limit": 1}, fetchTime+l.wait())
	return err
}

func (l *Link) ask(ctx context.Context, subject string, options map[string]any, wait time.Duration) (map[string]census.Answer, error) {
	answers, err := l.audience(wait).Ask(ctx, subject, options)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", subject, explainRequest(subject, err))
	}
	return answers, nil
}

func (l *Link) allAnswered(answered map[string]string) bool {
	for id := range l.Servers {
		if _, has := answered[id]; !has {
			return false
		}
	}
	return true
}

// Enforced returns the JWT that each server applies to the account's next client, by server id: "" if it does not know the account.
func (l *Link) Enforced(ctx context.Context, account string) (map[string]string, error) {
	l.patience = l.Doctor.Opts.Timeout // give slow servers the whole timeout, and not the short first wait
	const loadFirst = true
	serverJWTs, err := l.enforcedJWTs(ctx, account, loadFirst)
	l.recordSigners(account, sorted.Values(serverJWTs))
	return serverJWTs, err
}

// ReadAll returns the distinct JWTs that the servers have for some accounts, by public key. nc must be usable as [Link.Doctor].
func ReadAll(ctx context.Context, nc *nats.Conn, now func() time.Time, keys []string) (map[string][]string, error) {
	link := &Link{Doctor: nc}
	if err := link.Count(ctx, min(nc.Opts.Timeout, fetchTime), now); err != nil {
		return nil, err
	}
	all := map[string][]string{}
	for _, key := range keys {
		versions, err := link.Read(ctx, key)
		if err != nil {
			return nil, err
		}
		all[key] = versions.All()
	}
	return all, nil
}
