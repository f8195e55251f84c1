package doctorinput

import (
	"cmp"
	"context"
	"io"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply/calloutsetup"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/keydir/calloutkeys"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// Seen answers questions about the examined accounts. Both functions also return true if the answer is unknown.
type Seen struct {
	Connected func(match func(name string) bool) bool // some connection has a name that match accepts
	Consumer  func(name string) bool                  // some stream has that consumer
}

// PlaneCheck checks a space's authority plane and its services. It appends flags to the commands in its hints.
type PlaneCheck func(ctx context.Context, handle *servicehandle.Resident, seen Seen, flags string) []doctor.Service

// seen builds a [Seen] from a snapshot. Before it calls a consumer missing, it asks the servers again: the consumer may be newer than s.
func (r *Rounds) seen(ctx context.Context, s *doctor.Snapshot) Seen {
	first := sync.OnceValue(func() map[string]bool { return consumersIn(s) })
	again := sync.OnceValue(func() map[string]bool {
		later, err := r.Gather(ctx)
		if err != nil {
			return nil
		}
		return consumersIn(later)
	})
	return Seen{Connected: connectedIn(s), Consumer: func(name string) bool {
		return first() == nil || first()[name] || again() == nil || again()[name]
	}}
}

// consumersIn returns the names of the consumers in a snapshot, or nil if a server has not listed its consumers.
func consumersIn(s *doctor.Snapshot) map[string]bool {
	if !doctor.Judge(s, doctor.Floors{}, doctor.Expect{NoContract: true}).Complete {
		return nil
	}
	names := map[string]bool{}
	for _, account := range s.Accounts {
		if len(account.Consumers.Answers) < len(s.Varz.Answers) {
			return nil
		}
		for _, a := range account.Consumers.Answers {
			if a.Data == nil || a.Data.Disabled {
				return nil
			}
			for _, stream := range a.Data.Streams {
				for _, c := range stream.Consumers {
					names[c.Name] = true
				}
			}
		}
	}
	return names
}

// connectedIn returns the function for [Seen.Connected], which searches the connections of a snapshot.
func connectedIn(s *doctor.Snapshot) func(func(string) bool) bool {
	return func(match func(string) bool) bool {
		for _, account := range s.Accounts {
			for _, page := range account.Connz {
				if len(page.Answers) < len(s.Varz.Answers) {
					return true
				}
				for _, a := range page.Answers {
					named := func(c doctor.Connection) bool { return match(c.Name) }
					if a.Data == nil || slices.ContainsFunc(a.Data.Connections, named) {
						return true
					}
				}
			}
		}
		return false
	}
}

// services checks the processes that clients depend on, except the callout in account (see [Rounds.addIssuers]); account may be "". If accountsKnown
// is set, the policy's accounts are known, and services skips the callouts of other accounts.
func (r *Rounds) services(ctx context.Context, servers connect.Servers, s *doctor.Snapshot, account string, accountsKnown bool) []doctor.Service {
	states := slices.Concat(r.plane(ctx, servers, s), r.principals(r.seen(ctx, s)), r.lostGrants())
	if !accountsKnown {
		states = append(states, r.otherCallouts(ctx, s, account)...)
	}
	if account == "" {
		return states
	}
	return append(states, r.sentinel(s, account)...)
}

// plane returns the state of the space's plane, if it has ever had one.
func (r *Rounds) plane(ctx context.Context, servers connect.Servers, s *doctor.Snapshot) []doctor.Service {
	if !r.hasPlane || r.Plane == nil {
		return nil
	}
	seen := r.seen(ctx, s)
	ctx, cancel := context.WithTimeout(ctx, r.wait())
	defer cancel()
	servers.Timeout = r.wait()
	quiet := *r.Env
	quiet.Notes = io.Discard // the doctor has already printed the directory's warnings
	handle, err := servicehandle.Open(&quiet, space.On(servers, r.Request.Dir, r.Request.Space))
	if err != nil {
		return []doctor.Service{{Name: "plane", Status: doctor.Skip, Got: problem.Redact(err.Error()), Hint: exit.Advice(err)}}
	}
	return r.Plane(ctx, handle, seen, r.expect.Remedies.Reach)
}

func (r *Rounds) wait() time.Duration { return cmp.Or(r.Request.Timeout, doctor.DefaultTimeout) }

// audience returns the servers that have answered the doctor.
func (r *Rounds) audience(s *doctor.Snapshot) census.Audience {
	a := census.Audience{Conn: r.Conn, Servers: map[string]string{}, Wait: r.wait()}
	for _, answer := range s.Varz.Answers {
		a.Servers[answer.Server.ID] = answer.Server.Name
	}
	return a
}

// ownCallout returns the account of the callout that the space has, or "".
func (c *Case) ownCallout() string {
	for _, a := range c.options.Accounts {
		if a.Name == keydir.CalloutAccount {
			return a.Key
		}
	}
	return ""
}

// sentinel checks the credential that clients send beside their token, if the callout's account has revocations. It reads the sentinel's file,
// because no record has its key. A plane's sentinel is in the directory, where D045 checks it.
func (r *Rounds) sentinel(s *doctor.Snapshot, account string) []doctor.Service {
	revoked := revocationsIn(s, account)
	if len(revoked) == 0 || r.hasPlane {
		return nil
	}
	const renew = "run cotalctl callout provision again, as it was set up, and give all clients the new " + calloutkeys.SentinelFile
	path := filepath.Join("callout", calloutkeys.SentinelFile) // where callout provision writes it by default
	file, err := record.ReadCredsFile(path, path)
	switch {
	case err != nil || file.Parsed == nil || file.Parsed.Claims.IssuerAccount != account:
		return []doctor.Service{{Name: "sentinel", Status: doctor.Pass, Got: "not checked: the callout's account has revocations, and " + path +
			" is not here", Hint: "if they include the sentinel, each login is refused: cotalctl callout verify tries it"}}
	case revoked.IsRevoked(file.Parsed.Claims.Subject, time.Unix(file.Parsed.Claims.IssuedAt, 0)):
		return []doctor.Service{{Name: "sentinel", Status: doctor.Fail, Got: path + " is revoked, so each login with it is refused", Hint: renew}}
	}
	return nil
}

// revocationsIn returns the union of an account's revocations on all servers.
func revocationsIn(s *doctor.Snapshot, account string) jwt.RevocationList {
	rounds := slices.Clone(cmp.Or(s.Health, &doctor.Health{}).Loaded)
	for i := range s.Accounts {
		rounds = append(rounds, &s.Accounts[i].Accountz)
	}
	revoked := jwt.RevocationList{}
	for _, round := range rounds {
		for _, a := range round.Answers {
			if a.Data == nil || a.Data.Key != account {
				continue
			}
			for user, at := range a.Data.Revoked {
				revoked.Revoke(user, at)
			}
		}
	}
	return revoked
}

// otherCallouts checks that a service listens in each loaded account whose JWT has a callout, other than the account skip.
func (r *Rounds) otherCallouts(ctx context.Context, s *doctor.Snapshot, skip string) (states []doctor.Service) {
	names := map[string]string{}
	for _, round := range cmp.Or(s.Health, &doctor.Health{}).Loaded {
		for _, a := range round.Answers {
			if a.Data != nil && a.Data.Claims != nil && a.Data.Claims.Settings["callout"] != "" && a.Data.Key != skip {
				names[a.Data.Key] = a.Data.Claims.Name
			}
		}
	}
	for _, key := range sorted.Keys(names) {
		state := doctor.Service{Name: "callout of account " + names[key], Status: doctor.Pass, Got: "a service listens"}
		filter := map[string]any{"acc": key, "filter_subject": calloutsetup.Requests, "subscriptions_detail": true}
		listening, err := r.audience(s).Connections(ctx, census.AllConnections, filter)
		switch {
		case slices.ContainsFunc(listening, issuer.TakesLogins): // the check passes, even if the list is incomplete
		case err != nil:
			state = skippedService(state.Name, err)
		default:
			state.Status, state.Got = doctor.Fail, "no service listens, so each login through it is refused"
			state.Hint = "start the service that answers " + calloutsetup.Requests + " in that account"
		}
		states = append(states, state)
	}
	return states
}

func skippedService(name string, err error) doctor.Service {
	return doctor.Service{Name: name, Status: doctor.Skip, Got: problem.Redact(err.Error()), Hint: "run again, with a login that may ask for CONNZ"}
}
