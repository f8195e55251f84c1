package conf

import (
	"errors"
	"slices"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/nats/greeting"
	"github.com/cotalctl/cotalctl/internal/nats/natserr"
)

// behindBalancer logs in at the only reachable address again and again, because a load balancer may lead to another server each time. It
// returns first if no other server appears.
func (r *rollout) behindBalancer(first server) []server {
	accounts := r.loginAccounts()
	found := map[string]server{}
	loaded := map[string]int{} // by server: the accounts that have the record's digest
	refused := false
	for _, account := range accounts {
		asked := map[string]bool{}
		for idle := 0; idle < greeting.BalancerTries; idle++ {
			conn, err := r.dial(first.url, account)
			if other := unlessRefusal(err); other != nil {
				return append(sorted.Values(found), unnamedBehind(first.url, other))
			} else if err != nil {
				refused = true
				continue
			}
			nc := conn.NATS()
			if id := nc.ConnectedServerId(); !asked[id] {
				asked[id], idle = true, -1
				if r.granted(nc, account, r.proofSubject(r.rec.Digest)) {
					loaded[id]++
				}
				s := server{url: first.url, admits: true, holds: loaded[id] == len(accounts), shared: true, leaves: found[id].leaves,
					unlisted: found[id].unlisted, joined: found[id].joined}
				r.describe(&s, nc, account)
				found[id] = s
			}
			conn.Close()
		}
	}
	for idle := 0; refused && idle < greeting.BalancerTries; idle++ { // a refusal does not say which server it came from
		s := r.readName(server{url: first.url, shared: true})
		if _, known := found[s.id]; !known && s.id != "" {
			found[s.id], idle = s, -1
		}
	}
	if refused && !slices.ContainsFunc(sorted.Values(found), func(s server) bool { return !s.holds }) {
		found[""] = unnamedBehind(first.url, nil)
	}
	if len(found) < 2 {
		return []server{first}
	}
	return sorted.Values(found)
}

// greetsAsAnother reports whether the address of a server that has refused the login leads to other servers too. It reads only their INFO,
// because a server logs each refused login. It searches once in a run, because a server with TLS also logs each missing handshake.
func (r *rollout) greetsAsAnother(first server) bool {
	if first.id == "" || r.behind > 0 {
		return false
	}
	r.behind = 1
	for range greeting.BalancerTries {
		if id := r.readName(server{url: first.url}).id; id != first.id {
			return id != ""
		}
	}
	return false
}

// unnamedBehind stands for a server behind a load balancer that was not identified, and so is not known to have the digest.
func unnamedBehind(url string, err error) server {
	return server{url: url, name: "a server behind " + url, shared: true, err: err}
}

// unlessRefusal returns nil if a server has refused apply's own login, as one does that has not loaded the policy. Such a server
// sends the unknown login to its auth callout if it has one, so a login without a verdict counts as refused too.
func unlessRefusal(err error) error {
	if errors.Is(err, nats.ErrAuthorization) || errors.Is(err, nats.ErrNkeysNotSupported) || natserr.SlowLogin(err) {
		return nil
	}
	return err
}

// atLeastAsMany adds a server without the digest for each one that an earlier search has found and this one has missed. Otherwise one unlucky
// search would end the wait for a server that lags.
func (r *rollout) atLeastAsMany(found []server) []server {
	for len(found) < r.behind {
		found = append(found, unnamedBehind(found[0].url, nil))
	}
	r.behind = len(found)
	return found
}
