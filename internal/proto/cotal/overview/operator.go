package overview

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/admission"
	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/broker/services/lease"
	"github.com/cotalctl/cotalctl/broker/services/registration"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Operator reads a space with the keys of its directory. A later Read fetches only the records that have changed.
type Operator struct {
	space ep.Space
	plane *api.Client // nil if the space has none
	conns []*nats.Conn

	roster         *store.Mirror[duty.Peer]
	goals, handles *store.Mirror[[]byte]
	records        store.Store
	lease, pools   *nats.Conn
	messages       *nats.Conn
	gaps           *store.Mirror[duty.Gap]
}

// Open logs in with profiles that the space's services have too. It never writes.
func Open(ctx context.Context, r *servicehandle.Resident, plane *api.Client) (o *Operator, err error) {
	o = &Operator{space: ep.Space(r.Name), plane: plane}
	dial := func(profile, account string, values map[string]any) (nc *nats.Conn) {
		if err == nil {
			nc, err = look(ctx, r, profile, account, values)
			o.conns = append(o.conns, nc)
		}
		return nc
	}
	o.roster = duty.Roster(dial("read-mediator", duty.InSpace, map[string]any{"endpoint": ep.Delivery}), o.space)
	o.records = store.Bucket(dial("mapping-reader", duty.InAuthority, map[string]any{}), o.space.Bucket("records"))
	o.lease = dial("supervisor", duty.InAuthority, map[string]any{})
	o.pools = dial("inspector", duty.InAuthority, map[string]any{})
	o.messages = dial("inspector", duty.InSpace, map[string]any{})
	o.gaps = duty.Gaps(dial("membership-rw", duty.InAuthority, map[string]any{}), o.space)
	raw := func(e store.Entry) ([]byte, bool) { return e.Data, true }
	o.goals = &store.Mirror[[]byte]{Store: o.records, Pattern: "goalidx.>", Parse: raw}
	o.handles = &store.Mirror[[]byte]{Store: o.records, Pattern: "handle.>", Parse: raw}
	if err != nil {
		o.Close()
	}
	return o, err
}

// look connects to read. Such a connection serves nothing. It has a principal of its own, so that it is in the way of no takeover of the
// services.
func look(ctx context.Context, r *servicehandle.Resident, profile, account string, values map[string]any) (*nats.Conn, error) {
	nobody := strings.Repeat("0", 26)
	own := map[string]any{"owner": wire.OpenOwner, "actor": "status", "uid": nobody, "instance": nobody, "epoch": "1"}
	if len(r.Topology.Accounts) == 1 {
		account = ""
	}
	for _, p := range cmp.Or(r.Contract.Profiles[profile], &contract.Profile{}).Params { // Dial reports a missing profile
		if own[p.Name] != nil {
			values[p.Name] = own[p.Name]
		}
	}
	return r.Dial(ctx, servicehandle.Duty{Profile: profile, Account: account, Values: values})
}

// Close closes the connections.
func (o *Operator) Close() {
	for _, nc := range o.conns {
		nc.Close()
	}
}

// Read returns the status. Each part may take the time of wait.
func (o *Operator) Read(ctx context.Context, now time.Time, wait time.Duration) *Status {
	s := newStatus(string(o.space), "operator", now)
	within := func(what string, read func(context.Context) error) {
		ctx, cancel := context.WithTimeout(ctx, wait)
		defer cancel()
		s.read(what, read(ctx))
	}
	var ledger []api.Principal
	if o.plane == nil {
		s.Plane.State, s.Services.State = Absent, Absent
	} else {
		within("the ledger", func(ctx context.Context) (err error) {
			if ledger, err = api.Show.Call(ctx, o.plane, api.Who{}); errors.Is(err, api.ErrNoPlane) {
				s.Plane = Part{Down, "without it, endpoints, pools and credentials are not shown"}
				return nil
			} else if err == nil {
				s.Plane.State = Up
				err = o.endpoints(ctx, s)
			}
			return err
		})
		within("the services", func(ctx context.Context) error {
			holder, err := lease.Holder(ctx, o.lease, o.space)
			if holder != "" {
				s.Services = Part{Up, "held by " + strconv.Quote(holder)}
			} else if err == nil {
				s.Services.State = Down
			}
			return err
		})
	}
	if s.Plane.State == Up {
		within("who uses the room", func(ctx context.Context) error {
			room, err := api.ShowRoom.Call(ctx, o.plane, api.Done{})
			if errors.Is(err, api.Status(http.StatusNotFound)) { // the plane is of an earlier release
				return nil
			} else if err == nil {
				s.Room = &room
			}
			return err
		})
	}
	within("who is online", func(ctx context.Context) error { return o.principals(ctx, s, ledger) })
	within("the unread messages", func(ctx context.Context) error { return o.unread(ctx, s) })
	within("the actions", func(ctx context.Context) error { return o.actions(ctx, s) })
	within("the handles", func(ctx context.Context) error { return o.registeredHandles(ctx, s, ledger) })
	return s.sorted()
}

func (o *Operator) principals(ctx context.Context, s *Status, ledger []api.Principal) error {
	online, err := o.roster.Rows(ctx)
	for _, known := range ledger {
		peer, there := online[known.Principal]
		delete(online, known.Principal)
		if known.State == "retired" || (known.Principal == registration.Services.Dot() || known.Principal == registration.Hosts.Dot()) && known.Pending == "" {
			continue
		}
		var last time.Time // a principal can log in until its last file expires
		for _, c := range known.Credentials {
			if c.Static && c.State == "active" && c.Expires.After(last) {
				last = c.Expires
			}
		}
		if last.After(s.At) {
			s.Expiries = append(s.Expiries, Expiry{"credential of " + cmp.Or(known.Endpoint, wire.ShortID(known.Principal)), last})
		}
		p := Principal{Principal: known.Principal, Status: wire.StatusOffline}
		if there {
			p = present(peer.Presence)
		}
		if role, _ := known.Params["role"].(string); role != "" { // the granted role gets the tasks, whatever the card says
			p.Role = role
		}
		p.Spawner, p.Pending = known.Spawner.ID, known.Pending
		if known.Endpoint == "" || known.Pending != "" {
			s.Principals = append(s.Principals, p)
		}
	}
	for _, peer := range online { // the ledger is not known, or mint has made them
		s.Principals = append(s.Principals, present(peer.Presence))
	}
	return err
}

func (o *Operator) endpoints(ctx context.Context, s *Status) error {
	all, err := api.ShowEndpoints.Call(ctx, o.plane, api.InstanceName{})
	for _, e := range all {
		if e.Endpoint == ep.Delivery || e.Endpoint == ep.Manager { // the services
			continue
		}
		for _, i := range e.Instances {
			s.Instances = append(s.Instances, Instance{e.Endpoint, i.Name, i.ID, cmp.Or(i.State, notStarted)})
		}
		var pools []string
		for _, c := range e.Commands {
			if c.Pool != "" && len(e.Instances) > 0 {
				pools = append(pools, c.Pool)
			}
		}
		for _, pool := range slices.Compact(slices.Sorted(slices.Values(pools))) {
			info, err := admission.PoolDurable(o.pools, o.space, e.Endpoint, pool).Info(ctx)
			if err != nil {
				return err
			}
			s.Pools = append(s.Pools, Pool{e.Endpoint, pool, info.NumPending, info.NumAckPending})
		}
	}
	return err
}

const notStarted = "not started"

func (o *Operator) actions(ctx context.Context, s *Status) error {
	open, err := o.goals.Rows(ctx)
	for key, data := range open {
		var goal ep.OpenGoal
		if ep.Unmarshal(data, &goal) != nil {
			continue
		}
		status := ep.GoalStatus{State: ep.GoalAccepted}
		if _, err := duty.Read(ctx, o.records, "goal"+strings.TrimPrefix(key, "goalidx")+".status", &status); err != nil {
			return err
		} else if !status.State.Terminal() {
			s.Actions = append(s.Actions, Action{ep.Name(strings.Split(key, ".")[1]), goal.Command, goal.Caller.ID, goal.GoalID, string(status.State)})
		}
	}
	return err
}

func (o *Operator) registeredHandles(ctx context.Context, s *Status, ledger []api.Principal) error {
	rows, err := o.handles.Rows(ctx)
	uses := map[string]int{}
	for _, p := range ledger {
		for _, c := range p.Credentials {
			for _, source := range c.Sources {
				if c.State == "active" && c.Expires.After(s.At) {
					uses[source]++
				}
			}
		}
	}
	byDigest := map[string]*wire.Handle{}
	for key, data := range rows {
		if h, err := wire.ParseHandle(data); err == nil && strings.HasSuffix(key, ".spec") && h.Expires > s.At.UnixMilli() {
			byDigest[h.Digest] = h
		}
	}
	nameOf := func(h *wire.Handle) string { return h.Issuer + "." + h.ID }
	stateOf := func(h *wire.Handle) string {
		var status struct {
			State string `json:"state"`
		}
		_ = ep.Unmarshal(rows["handle."+nameOf(h)+".status"], &status) // a missing status is no proof that it is active
		return cmp.Or(status.State, Unknown)
	}
	for _, h := range byDigest {
		one := Handle{Name: nameOf(h), Holder: h.Holder.Dot(), State: stateOf(h), Uses: uses["handle."+nameOf(h)]}
		for parent := byDigest[h.ParentDigest]; parent != nil; parent = byDigest[parent.ParentDigest] {
			if one.Parent = cmp.Or(one.Parent, nameOf(parent)); stateOf(parent) != "active" {
				one.State = stateOf(parent)
			}
		}
		if s.Handles = append(s.Handles, one); one.State == "active" {
			s.Expiries = append(s.Expiries, Expiry{"handle " + one.Name, time.UnixMilli(h.Expires).UTC()})
		}
	}
	return err
}
