package doctorinput

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// Rounds runs the doctor once or repeatedly over one connection, and reconnects if the connection is lost.
type Rounds struct {
	Env      *space.Env
	Request  Request
	Dial     func(context.Context) (*nats.Conn, error)
	Renew    func()                             // renews the credential of Dial if it is due
	Progress func(done, known int, what string) // may be nil
	Gathered func()                             // called after the last Progress of an attempt; may be nil
	Plane    PlaneCheck                         // nil: the report names the plane's services as not checked
	Watch    bool                               // each round reads the directory again, and does not wait for the cluster to settle

	*Case            // judges what Gather returns
	Conn  *nats.Conn // the connection of the last round

	jwts           []string         // the directory's JWTs that Case was made from
	issuerFindings []issuer.Finding // the problems that othersBehind has found in the callout instances of all brokers
	began          time.Time        // start of the first round; zero after it
}

// OfSpace returns the rounds for a space of a directory, with the directory's own credential. name may be "" for the only space.
func OfSpace(env *space.Env, dir, name string, servers connect.Servers) (*Rounds, error) {
	_, _, err := record.Open(dir, name)
	if err != nil {
		return nil, err
	}
	r := Request{Dir: dir, Ours: true, Servers: servers.Expected, Clusters: servers.Clusters, Timeout: servers.Timeout}
	place := record.Place{Dir: dir, Named: true, Space: name}
	if r.Contract, r.Topology, r.Space, err = (record.Choice{}).LoadFor(place, record.MustExist); err != nil {
		return nil, err
	}
	r.Basis = r.BasisOf("")
	login := Login{Env: env, Dir: dir, Servers: servers}
	dial := func(ctx context.Context) (*nats.Conn, error) {
		nc, err := login.Dial(ctx, r.Contract)
		if err == nil {
			connect.ChooseInbox(ctx, nc, "")
		}
		return nc, err
	}
	return &Rounds{Env: env, Request: r, Renew: func() { login.Renew(r.Contract) }, Dial: dial}, nil
}

// Open reads the directory. The first round's timeout starts afterwards, so that a large policy does not use up the time for the servers.
func (r *Rounds) Open() error {
	err := r.refresh()
	r.began = r.Env.Now()
	return err
}

// refresh renews the credential if it is due, and reads the directory again if its accounts have changed.
func (r *Rounds) refresh() error {
	r.Renew()
	var jwts []string
	if d, _ := record.OpenIfMade(r.Request.Dir); d != nil { // New reports errors
		jwts, _ = d.JWTs()
	}
	if r.Case != nil && slices.Equal(jwts, r.jwts) {
		return nil
	}
	next, err := New(r.Env, r.Request)
	if err == nil {
		r.Case, r.jwts = next, jwts
	}
	return err
}

// Gather takes a snapshot, and connects first if it must. With Watch it reads the directory again; otherwise it waits for a cluster to settle.
func (r *Rounds) Gather(ctx context.Context) (snapshot *doctor.Snapshot, err error) {
	if r.Watch {
		if err := r.refresh(); err != nil {
			return nil, err
		}
	}
	if r.Conn == nil || !r.Conn.IsConnected() {
		r.Close()
		if r.Conn, err = r.Dial(r.Env.Context); err != nil {
			return nil, err
		}
	}
	opts, err := r.Options(r.Conn)
	if err != nil {
		return nil, err
	}
	opts.Progress = r.Progress
	if !r.began.IsZero() { // in the first round, the timeout includes the time spent connecting
		opts.Timeout = max(opts.Timeout/2, opts.Timeout-r.Env.Now().Sub(r.began))
		r.began = time.Time{}
	}
	gather := func(opts doctor.Options) (*doctor.Snapshot, error) {
		if r.Gathered != nil {
			defer r.Gathered()
		}
		return doctor.Gather(ctx, r.Conn, opts)
	}
	if r.Watch {
		snapshot, err = gather(opts)
	} else {
		snapshot, err = space.GatherSettled(ctx, r.Conn, opts, gather, func(*doctor.Snapshot) bool { return false })
	}
	if err != nil {
		return nil, connect.Explained("gather", err)
	}
	return snapshot, nil
}

// Round gathers the facts and judges them once. servers describes the servers that Dial connects to. planPolicy, which may be nil, compares a policy
// file with the servers. The snapshot is returned even if judging fails.
func (r *Rounds) Round(ctx context.Context, servers connect.Servers, planPolicy func(connect.Servers) Applied,
) (*doctor.Report, *doctor.Snapshot, error) {
	snapshot, err := r.Gather(ctx)
	if err != nil {
		return nil, nil, err
	}
	servers.URLs = connect.Redacted(cmp.Or(servers.URLs, r.Conn.ConnectedUrl()))
	servers.Options = []nats.Option{connect.Like(r.Conn)}
	if servers.Expected == 0 { // the plan uses its own login, and may find fewer servers than the doctor
		servers.Expected = len(slice.Filter(snapshot.Varz.Answers, func(a doctor.Answer[doctor.Varz]) bool {
			return a.Server.Cluster != "" && a.Server.Cluster == snapshot.Connected.Cluster
		}))
		servers.Recalled = true
	}
	var applied Applied
	if planPolicy != nil {
		applied = planPolicy(servers)
	}
	callout := r.ownCallout()
	if applied.Plan != nil {
		callout = cmp.Or(callout, applied.Plan.Callout)
		if snapshot, err = r.withAccounts(ctx, snapshot, applied.Plan.Accounts); err != nil {
			return nil, nil, err
		}
	}
	expect := r.expect
	if r.hasPlane && r.Plane == nil {
		expect.Unasked = []string{"the services of the plane"}
	}
	if applied.Enforcement == nil {
		applied.Enforcement = r.othersBehind(servers, snapshot)
	}
	if len(snapshot.Varz.Answers) > 0 && r.Conn.IsConnected() {
		expect.Services = r.services(ctx, servers, snapshot, callout, applied.Plan != nil && len(applied.Plan.Accounts) > 0)
		r.addIssuers(ctx, snapshot, callout, &applied, &expect)
	} else if callout != "" {
		expect.Unasked = append(expect.Unasked, "whether the callout runs")
	}
	expect.Remedies.NATS = " --server " + show.Word(connect.Redacted(r.Conn.ConnectedUrl())) + expect.Remedies.NATS
	report, err := r.judge(snapshot, applied, expect)
	if err == nil {
		r.addConditions(ctx, report)
	}
	return report, snapshot, err
}

// Close closes the connection.
func (r *Rounds) Close() {
	if r.Conn != nil {
		r.Conn.Close()
		r.Conn = nil
	}
}

// withAccounts returns a snapshot that has a policy's accounts. If s lacks an account, it makes the servers load the account and gathers again.
func (r *Rounds) withAccounts(ctx context.Context, s *doctor.Snapshot, accounts []apply.Served) (*doctor.Snapshot, error) {
	missed := slice.Filter(accounts, func(a apply.Served) bool { return s.Health.Misses(a.Key) })
	if len(missed) == 0 || len(s.Varz.Answers) == 0 {
		return s, nil
	}
	for _, a := range missed {
		_, _ = r.audience(s).Connections(ctx, census.AllConnections, map[string]any{"acc": a.Key}) // the report names one that is still missing
	}
	return r.Gather(ctx)
}

// linksToOtherBrokers reports whether some server has a leaf node connection, or is configured to connect to a hub or another cluster.
func linksToOtherBrokers(s *doctor.Snapshot) bool {
	hasLeaves := func(a doctor.Answer[doctor.Leafz]) bool { return a.Data != nil && len(a.Data.Leafs) > 0 }
	dials := func(a doctor.Answer[doctor.Varz]) bool {
		return a.Data != nil && len(a.Data.LeafAccounts)+len(a.Data.GatewayURLs) > 0
	}
	return slices.ContainsFunc(s.Leafz.Answers, hasLeaves) || slices.ContainsFunc(s.Varz.Answers, dials)
}

// othersBehind returns how the directory's other brokers differ from the directory, or nil if they do not. It also sets r.issuerFindings.
func (r *Rounds) othersBehind(servers connect.Servers, s *doctor.Snapshot) *doctor.Enforcement {
	if !r.InDirectory() || r.space == nil {
		return nil
	}
	result := &doctor.Enforcement{Policy: r.Request.Contract.Name, Hint: "bring them up to date: " + r.expect.Remedies.Provision}
	behind, issuers, err := space.OthersBehind(r.Env, space.On(servers, r.Request.Dir, r.Request.Space), linksToOtherBrokers(s))
	r.issuerFindings = issuers
	for _, text := range behind {
		result.Differences = append(result.Differences, doctor.Difference{Object: "another broker", Text: text})
	}
	switch {
	case result.Differences != nil: // a known difference matters more than err
	case errors.Is(err, space.ErrPinned): // a server has the account, but refuses its users
		result.Differences = []doctor.Difference{{Object: "accounts", Text: err.Error()}}
		result.Hint = exit.Advice(err)
	case err != nil:
		result.Unknown = problem.Redact(err.Error())
		result.Hint = exit.Advice(err)
	default:
		return nil
	}
	return result
}
