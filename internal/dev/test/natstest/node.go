package natstest

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
)

// Node is a running server, as [AwaitReady] sees it. It is a [Server], a [Process] of StartFleet or StartServers, or the [Place] of another
// child process that listens on its monitoring port. [Nodes] converts other servers of this process.
type Node interface {
	status() (*status, error)
	logIn(Creds) (*nats.Conn, error)
}

// status has the monitoring pages of one server.
type status struct {
	varz     *server.Varz
	routez   *server.Routez
	gatewayz *server.Gatewayz
	leafz    *server.Leafz
	jsz      *server.JSInfo
	healthz  *server.HealthStatus
	// withStatistics names the peers whose statistics the JetStream leader has. No monitoring page has that, so it is nil for a child.
	withStatistics []string
}

// Nodes returns servers of this process as nodes.
func Nodes(servers ...*server.Server) (nodes []Node) {
	for _, s := range servers {
		nodes = append(nodes, &Server{Server: s})
	}
	return nodes
}

func (s *Server) status() (*status, error) {
	st := &status{healthz: s.Healthz(nil)}
	if s.JetStreamIsClustered() { // JetStreamClusterPeers panics on a single server
		st.withStatistics = append([]string{}, s.JetStreamClusterPeers()...)
	}
	var errs [5]error
	st.varz, errs[0] = s.Varz(nil)
	st.routez, errs[1] = s.Routez(nil)
	st.gatewayz, errs[2] = s.Gatewayz(nil)
	st.leafz, errs[3] = s.Leafz(nil)
	st.jsz, errs[4] = s.Jsz(&server.JSzOptions{Consumer: true})
	return st, errors.Join(errs[:]...)
}

// logIn uses no socket, so that it needs no certificate for a server with TLS.
func (s *Server) logIn(c Creds) (*nats.Conn, error) {
	return Dial("nats://"+s.Addr().String(), c.Option(), nats.InProcessServer(s.Server), nats.NoReconnect(), nats.IgnoreDiscoveredServers())
}

func (p *Process) status() (*status, error)          { return p.place.status() }
func (p *Process) logIn(c Creds) (*nats.Conn, error) { return p.place.logIn(c) }

// Jsz returns the streams and consumers of a server of StartFleet or StartServers.
func (p *Process) Jsz() (*server.JSInfo, error) {
	jsz := new(server.JSInfo)
	return jsz, p.place.page("jsz?consumers=true", jsz)
}

func (p Place) status() (*status, error) {
	st := new(status)
	return st, errors.Join(p.page("healthz", &st.healthz), p.page("varz", &st.varz), p.page("routez", &st.routez),
		p.page("gatewayz", &st.gatewayz), p.page("leafz", &st.leafz), p.page("jsz?consumers=true", &st.jsz))
}

func (p Place) page(name string, into any) error {
	client := http.Client{Timeout: Patience}
	reply, err := client.Get("http://" + p.machine().address(p.Monitor) + "/" + name)
	if err == nil {
		defer reply.Body.Close()
		err = json.NewDecoder(reply.Body).Decode(into)
	}
	if err != nil {
		return fmt.Errorf("%s of %s: %w", name, p.Name, err)
	}
	return nil
}

func (p Place) logIn(c Creds) (*nats.Conn, error) {
	return Dial(p.URL(), c.Option(), nats.NoReconnect(), nats.IgnoreDiscoveredServers())
}
