// Package overview gathers what cotalctl status shows of a space: operator.go as its operator, and principal.go with one credential.
// text.go prints it, and processes.go tells the doctor.
package overview

import (
	"cmp"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire"
)

// Schema identifies the JSON form of a [Status].
const Schema = "cotalctl/status/v1"

// The states of a [Part].
const (
	Up      = "up"
	Down    = "down"
	Absent  = "absent"  // the space has no plane, and so no services
	Unknown = "unknown" // the reader cannot tell
)

// Status is a space at one moment, as far as the reader may see it.
type Status struct {
	Schema string    `json:"schema"`
	Space  string    `json:"space"`
	As     string    `json:"as"` // "operator", or a principal
	At     time.Time `json:"at"`

	Plane      Part        `json:"plane"`
	Services   Part        `json:"services"`
	Principals []Principal `json:"principals"`
	Unread     []Unread    `json:"unread"`
	Tasks      []Tasks     `json:"tasks"`
	Instances  []Instance  `json:"instances"`
	Actions    []Action    `json:"actions"`
	Pools      []Pool      `json:"pools"`
	Handles    []Handle    `json:"handles"`
	Expiries   []Expiry    `json:"expiries"`       // the soonest first
	Room       *api.Room   `json:"room,omitempty"` // only the plane knows it, and tells the operator

	Hidden []string `json:"hidden"` // what the reader has no right to see
	Faults []string `json:"faults"` // what could not be read
}

// Part is the health of a process.
type Part struct {
	State  string `json:"state"`
	Detail string `json:"detail,omitempty"`
}

// Principal is an agent or a person. Only its name, spawner, pending operation and a role from the ledger are authenticated.
type Principal struct {
	Principal string              `json:"principal"`
	Status    wire.PresenceStatus `json:"status"`
	Role      string              `json:"role,omitempty"`
	Activity  string              `json:"activity,omitempty"`
	Spawner   string              `json:"spawner,omitempty"`
	Pending   string              `json:"pending,omitempty"` // the kind of an unfinished operation
}

// Unread is what waits for a principal, and what it has missed. A principal with neither is not listed.
type Unread struct {
	Principal string `json:"principal"`
	Direct    uint64 `json:"direct"`
	Posts     uint64 `json:"posts"`
	Missed    uint64 `json:"missed"` // posts of which it gets only a notice
}

// Tasks are the unacknowledged tasks of a role that has any.
type Tasks struct {
	Role    string `json:"role"`
	Waiting uint64 `json:"waiting"`
}

// Instance is an instance of an endpoint, with the state that it has last reported.
type Instance struct {
	Endpoint string `json:"endpoint"`
	Name     string `json:"name"`
	ID       string `json:"instanceId"`
	State    string `json:"state"`
}

// Action is a goal without a result.
type Action struct {
	Endpoint string `json:"endpoint"`
	Command  string `json:"command,omitempty"`
	Caller   string `json:"caller"`
	GoalID   string `json:"goalId"`
	State    string `json:"state"`
}

// Pool is the depth of a work pool.
type Pool struct {
	Endpoint string `json:"endpoint"`
	Name     string `json:"name"`
	Waiting  uint64 `json:"waiting"`
	Leased   int    `json:"leased"`
}

// Handle is a registered handle that has not expired.
type Handle struct {
	Name   string `json:"name"` // KEY.ID
	Holder string `json:"holder"`
	State  string `json:"state"`
	Parent string `json:"parent,omitempty"` // the name of the handle that it was made from
	Uses   int    `json:"uses"`             // redemptions that are still valid
}

// Expiry says when something ends.
type Expiry struct {
	What string    `json:"what"`
	At   time.Time `json:"at"`
}

func newStatus(space, as string, now time.Time) *Status {
	return &Status{Schema: Schema, Space: space, As: as, At: now.UTC().Truncate(time.Second), Plane: Part{State: Unknown},
		Services: Part{State: Unknown}, Principals: []Principal{}, Unread: []Unread{}, Tasks: []Tasks{},
		Instances: []Instance{}, Actions: []Action{}, Pools: []Pool{},
		Handles: []Handle{}, Expiries: []Expiry{}, Hidden: []string{}, Faults: []string{}}
}

// Healthy reports whether nothing is down, and no operation is unfinished.
func (s *Status) Healthy() bool {
	return s.Plane.State != Down && s.Services.State != Down && !slices.ContainsFunc(s.Principals, func(p Principal) bool { return p.Pending != "" })
}

// read notes the failure of one part, so that the others are still shown.
func (s *Status) read(what string, err error) {
	if err != nil {
		s.Faults = append(s.Faults, what+": "+err.Error())
	}
}

func (s *Status) sorted() *Status {
	slices.SortFunc(s.Principals, func(a, b Principal) int { return cmp.Compare(a.Principal, b.Principal) })
	s.Unread = slices.DeleteFunc(s.Unread, func(u Unread) bool { return u.Direct+u.Posts+u.Missed == 0 })
	s.Tasks = slices.DeleteFunc(s.Tasks, func(t Tasks) bool { return t.Waiting == 0 })
	slices.SortFunc(s.Unread, func(a, b Unread) int { return cmp.Compare(a.Principal, b.Principal) })
	slices.SortFunc(s.Tasks, func(a, b Tasks) int { return cmp.Compare(a.Role, b.Role) })
	slices.SortFunc(s.Instances, func(a, b Instance) int {
		return cmp.Or(cmp.Compare(a.Endpoint, b.Endpoint), cmp.Compare(a.Name, b.Name))
	})
	slices.SortFunc(s.Actions, func(a, b Action) int {
		return cmp.Or(cmp.Compare(a.Endpoint, b.Endpoint), cmp.Compare(a.Caller, b.Caller), cmp.Compare(a.GoalID, b.GoalID))
	})
	slices.SortFunc(s.Handles, func(a, b Handle) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortFunc(s.Expiries, func(a, b Expiry) int { return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.What, b.What)) })
	return s
}

func present(p wire.Presence) Principal {
	return Principal{Principal: p.Card.ID, Status: p.Status, Role: p.Card.Role, Activity: p.Activity}
}
