//go:build integration && unix

package processes

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/testspace"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	commandEndpoint = "com.acme.index"
	actionEndpoint  = "com.acme.ci"
)

// cotalSpace starts the processes of Cotal.
type cotalSpace struct {
	*cluster
	peerURL     string
	exchange    string // the address of the plane, which a restart keeps
	authTimeout string // the flag for an evictor
}

func newCotalSpace(t *testing.T, s setup) *cotalSpace {
	space := testspace.New(t, testspace.Options{Name: "main", Contract: "cotal-v0.5", Servers: s.servers, Processes: true})
	c := &cotalSpace{cluster: newCluster(t, space.Dir, space.Processes), exchange: freeAddress(t)}
	c.needsEveryServer = true
	c.peerURL = c.servers[s.peerServer].URL()
	c.Exchange = "http://" + c.exchange
	if s.authTimeout != 0 {
		c.authTimeout = " --auth-timeout " + s.authTimeout.String()
	}
	return c
}

// startCotal runs each part in a process of its own. The endpoint that runs the actions keeps its server, so that they test only
// the services.
func startCotal(t *testing.T, s setup) *cluster {
	c := newCotalSpace(t, s)
	c.startPlane()
	services := c.startServices()
	if s.standby {
		standby := c.spawn("services serve --server " + c.bystander)
		c.Await(`"msg":"waiting"`, standby.Output)
	}
	endpoint := c.add(onEndpoint)
	endpoint.output = c.serve(commandEndpoint, "look", endpoint.balancer.url).Output
	c.serve(actionEndpoint, "--action build", c.bystander)
	ann := c.peer("--channel team --call " + commandEndpoint + " --call " + actionEndpoint)
	services.jobs = c.jobsOfServices(ann)
	endpoint.jobs = []*job{c.calls(c.find(ann, commandEndpoint))}
	c.startAgents(ann)
	return c.cluster
}

// startHost runs the evictor, the plane and the services in one process.
func startHost(t *testing.T, s setup) *cluster {
	c := newCotalSpace(t, s)
	c.Run("cotalctl plane enable main")
	c.Exchange += "/spaces/main"
	p := c.add(onHost)
	c.launch(p, "plane serve --all --exchange "+c.exchange+c.authTimeout, `"msg":"serving"`)
	c.serve(actionEndpoint, "--action build", c.bystander)
	ann := c.peer("--call " + actionEndpoint)
	p.jobs = append(c.jobsOfPlane(), c.jobsOfServices(ann)...)
	return c.cluster
}

// startPlane also starts an evictor. An eviction needs every server, so its only job is to report that it is connected.
func (c *cotalSpace) startPlane() {
	p := c.add(onPlane)
	probes := freeAddress(c.T)
	p.probes["evictor"] = probes
	evictor := c.spawn("plane evictor --server " + p.balancer.url + " --metrics " + probes + c.authTimeout)
	c.Await(`"msg":"ready"`, evictor.Output)
	c.launch(p, "plane serve --exchange "+c.exchange, `^http://`)
	probe := func(ctx context.Context, _ string) error {
		err := askHTTP(ctx, http.MethodGet, "http://"+probes+"/readyz", http.Header{}, "")
		if err != nil && strings.Contains(err.Error(), "it is connected, but") { // an eviction needs every server
			return nil
		}
		return err
	}
	p.jobs = append(c.jobsOfPlane(), &job{name: "probes of the evictor", do: probe})
}

func (c *cotalSpace) startServices() *process {
	p := c.add(onServices)
	c.launch(p, "services serve", `"msg":"working"`)
	return p
}

// recorder is a program for serve --lines. It writes each request to a file before it answers.
const recorder = `while read -r line; do
  echo "$line" >> requests
  id=${line#*\"id\":}
  echo "{\"id\": ${id%%,*}, \"result\": {}}"
done`

// serve registers and starts an endpoint.
func (c *cotalSpace) serve(name, commands, url string) rig.ShellJob {
	c.Run("cotalctl endpoint add " + name + " " + commands + " -o " + name + ".creds")
	started := c.spawn("serve --lines --timeout 1m --creds " + name + ".creds --server " + url + " -- sh -c '" + recorder + "'")
	c.Await("serves", started.Output)
	return started
}

func (c *cotalSpace) find(caller *cotal.Conn, name string) (endpoint *cotal.Endpoint) {
	c.eventually(func(ctx context.Context) (err error) {
		endpoint, err = caller.Endpoint(ctx, name)
		return err
	})
	return endpoint
}

// peer activates and connects the test's own principal.
func (c *cotalSpace) peer(grants string) *cotal.Conn {
	c.Run("cotalctl principal activate ann -o ann.creds " + grants)
	file := cotal.CredentialsFile(filepath.Join(c.Work, "ann.creds"))
	conn := natstest.Must(cotal.Connect(c.peerURL, file, cotal.NATS(nats.Timeout(natstest.Patience))))(c.T)
	c.Cleanup(conn.Close)
	return conn
}

func (c *cotalSpace) executed() []string { return strings.Split(c.Read("requests"), "\n") }

func (c *cotalSpace) calls(endpoint *cotal.Endpoint) *job {
	call := func(ctx context.Context, id string) error {
		return withOutcome(endpoint.Call(ctx, "look", map[string]string{"at": id}, nil))
	}
	return &job{name: "calls", do: call, effects: c.executed}
}

func (c *cotalSpace) actions(endpoint *cotal.Endpoint) *job {
	submit := func(ctx context.Context, id string) error {
		submitted, err := endpoint.Submit(ctx, "build", map[string]string{"at": id})
		if err != nil {
			return withOutcome(err)
		}
		defer submitted.Close()
		return submitted.Result(ctx, nil)
	}
	return &job{name: "actions", do: submit, effects: c.executed}
}

func (c *cotalSpace) jobsOfServices(caller *cotal.Conn) []*job {
	read := func(ctx context.Context, _ string) error {
		_, err := caller.Read(ctx, ep.Query{Of: ep.OfPeers})
		return err
	}
	return []*job{{name: "reads", do: read}, c.actions(c.find(caller, actionEndpoint))}
}

func (c *cotalSpace) jobsOfPlane() []*job {
	c.Run("cotalctl principal activate carol --secret-out carol.secret")
	holder := natstest.Must(api.Holder(c.Exchange, c.Read("carol.secret"), nil))(c.T)
	bearer := natstest.Must(api.Exchange.Call(c.Context(), holder, api.Login{}))(c.T)
	_, login := bearer.Login()
	return []*job{c.tokens(holder), c.logins(login...)}
}

// tokens asks for login tokens. The ledger must have the credential of each, or it could not be revoked.
func (c *cotalSpace) tokens(holder *api.Client) *job {
	credentials := map[string]string{} // by the id of the request
	ask := func(ctx context.Context, id string) error {
		bearer, err := api.Exchange.Call(ctx, holder, api.Login{})
		if err == nil {
			credentials[id] = bearer.CredentialID
		}
		return err
	}
	ledger := c.messagesOf("KV_cotal_auth_main")
	recorded := func() (ids []string) {
		entries := strings.Join(ledger(), "\n")
		for id, credential := range credentials {
			if credential != "" && strings.Contains(entries, credential) {
				ids = append(ids, id)
			}
		}
		return ids
	}
	return &job{name: "tokens", do: ask, effects: recorded}
}

// withOutcome marks an error of Cotal that says that the request was not executed.
func withOutcome(err error) error {
	if failure, ok := errors.AsType[*cotal.Error](err); ok && failure.Outcome == ep.NotExecuted {
		return fmt.Errorf("%w: %v", errNotExecuted, err)
	}
	return err
}
