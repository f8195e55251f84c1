package space

import (
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// Request says which space to work on, and where.
type Request struct {
	Dir  string
	Name string // "" means the directory's only space
	record.Choice
	Settings map[string]string // values for the contract's settings, by name
	Replicas int               // 0 means the recorded number, or 1
	Limits   keydir.Limits     // zero fields default to the record, then to the contract
	Shares   *bool             // whether the plane stops one sender from filling a stream; nil keeps the setting, which is on in a new space
	Server   string            // URLs; "": the broker that runs on the directory, or else an embedded one
	Timeout  time.Duration     // longest wait for a server
	Options  []nats.Option     // added to every connection
	Creds    string            // system credential for pushing account JWTs; "" means the directory's credential
	PlanOnly bool              // nothing may change, not even the directory
	Offline  bool              // change only the directory, although it has external servers
	Fit      *FitRequest       // if set, the doctor runs first
	CutFrom  string            // the old contract, if the space is switching to another one (a cutover)
	Unread   bool              // continue even if the contract fails to load
	Patient  bool              // wait for a cluster that is forming, whatever the purpose
	Shared   bool              // the directory is a shared state, so the path of its contract may be that of another machine
	Detached bool              // the run must leave the shared state as it is: it only pushes, and stores a pending revocation
	Away     bool              // continue even if the space is migrating: moved, being moved or being restored

	// Deprecated: the [Purpose] decides this.
	Streams, Restart bool

	// AskPlane may refuse to provision or remove a principal, in a space that has a plane.
	AskPlane func(values map[string]any) error

	operator          *Operator     // see [Under]
	stated            census.Stated // the servers that the user expects, see [On]; Fit takes precedence
	forget, ownLogins []string      // the servers to drop from the records, and the leaf nodes that have logins of their own
}

// On returns a request for a space of dir, on these servers.
func On(servers connect.Servers, dir, name string) Request {
	return Request{Dir: dir, Name: name, Server: servers.URLs, Offline: servers.Offline, Timeout: servers.Timeout, Options: servers.Options,
		stated: census.Stated{Servers: servers.Expected, Clusters: servers.Clusters, Recalled: servers.Recalled}}
}

// OnAllServers drops what a request says about the number of servers, so that no missing server is excused.
func OnAllServers(req Request) Request {
	req.stated = census.Stated{}
	req.Fit = nil
	return req
}

// OfTarget converts the request that apply gives to its targets.
func OfTarget(dir string, req target.Request) (*Env, Request) {
	env := &Env{Context: req.Context, Now: req.Now, Rand: req.Rand, Notes: req.Notes, Wrote: req.Wrote}
	return env, Request{Dir: dir, Server: req.Server, Offline: req.Offline, Creds: req.Creds, Options: req.Options, Timeout: req.Timeout,
		PlanOnly: req.PlanOnly, stated: census.Stated{Servers: req.Servers, Recalled: req.Recalled}, forget: req.Forget,
		ownLogins: req.OwnLogins, Shared: req.Shared}
}

// Under returns a request that provisions under an external operator. A nil o means the operator that the directory already has.
func Under(o *Operator, req Request) Request {
	req.operator = o
	return req
}

// StatedServers returns the number of servers that the user stated, or 0.
func (r Request) StatedServers() int {
	if r.Fit == nil {
		return 0
	}
	return r.Fit.Servers
}
