package evidence

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/calls"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/nats/census"
	"github.com/cotalctl/cotalctl/internal/nats/natsconf"
	"github.com/cotalctl/cotalctl/internal/nats/natserr"
	"github.com/cotalctl/cotalctl/internal/nats/sysapi"
	"github.com/cotalctl/cotalctl/internal/nats/whoami"
	"github.com/cotalctl/cotalctl/internal/tool/input"
)

// Server is a running server, as one login sees it.
type Server struct {
	Refusal    string // the server's error if it has refused the login
	Failure    error  // why there is no connection otherwise
	Me         whoami.Login
	Unreported error // why the server has not described the login
	Foreign    bool  // the login is not that of the user in question
	Client     Options

	ctx     context.Context
	nc      *nats.Conn // nil without a connection
	wait    time.Duration
	address *url.URL          // the first of the URLs
	signs   bool              // the login is a JWT or an nkey
	names   []string          // of the client certificate; see certificateNames
	peers   []string          // the names of the servers of this cluster that have answered listClients
	heard   int               // the servers of all clusters that have answered it
	cert    *x509.Certificate // the client's, or nil
	hasCA   bool              // a certificate authority was given
	took    time.Duration     // until the server refused the login
	nkey    string            // the public key of a login without a JWT
	port    func() *port
	facts   func() facts
	clients func() ([]client, bool)
}

// facts are the doctor's. Both fields are nil if it could not ask.
type facts struct {
	*doctor.Health
	report *doctor.Report
}

// Login says how to reach a server.
type Login struct {
	Servers connect.Servers
	Signs   bool          // the options have a JWT or an nkey
	Secret  *url.Userinfo // the password or token that the options have, or nil
	Inboxes []string      // prefixes to try first
	Streams []string      // streams to ask about even if the login may not list them
	Client  Options
}

// Options are the settings of a client that its context of the nats command has. Each may be "".
type Options struct{ API, Inbox string }

// Complete adds those settings to a call that states none. s may be nil.
func (s *Server) Complete(call calls.Call) calls.Call {
	if s != nil {
		call.API = cmp.Or(call.API, s.Client.API)
		call.Inbox = cmp.Or(call.Inbox, s.Client.Inbox)
	}
	return call
}

var loginError = lazy.Regexp(`(?i)authorization violation|authentication (expired|revoked)|maximum [a-z ]+ exceeded`)

// Connect logs in, and asks the server about the login. Everything else is asked when a test needs it.
func Connect(ctx context.Context, l Login) *Server {
	s := &Server{ctx: ctx, wait: l.Servers.Timeout, address: l.address(), signs: l.Signs, names: certificateNames(l.Servers.TLS.Cert)}
	s.facts, s.clients = sync.OnceValue(func() facts { return s.gather(l.Streams) }), sync.OnceValues(s.listClients)
	s.nkey = l.nkey()
	s.cert = firstCertificate(l.Servers.TLS.Cert)
	s.hasCA = l.Servers.TLS.CA != ""
	s.port = sync.OnceValue(func() *port { return s.greet(l.Servers) })
	began := time.Now()
	nc, err := connect.To(ctx, l.Servers.URLs, l.Servers.Within(nats.NoReconnect(), connect.Quiet())...)
	if err != nil {
		s.took = time.Since(began)
		if s.Refusal = loginError().FindString(err.Error()); s.Refusal == "" {
			s.Failure = err
		}
		return s
	}
	s.nc = nc
	connect.ChooseInbox(ctx, nc, l.Inboxes...)
	limited, cancel := context.WithTimeout(ctx, s.wait)
	defer cancel()
	s.Me, s.Unreported = whoami.Claimed(nc).Ask(limited, nc)
	return s
}

// Close closes the connection. s may be nil.
func (s *Server) Close() {
	if s.connected() {
		s.nc.Close()
	}
}

func (s *Server) connected() bool { return s != nil && s.nc != nil }

// address returns the first URL, with the login.
func (l Login) address() *url.URL {
	first, _, _ := strings.Cut(l.Servers.URLs, ",")
	if !strings.Contains(first, "://") {
		first = "nats://" + first
	}
	u, err := url.Parse(strings.TrimSpace(first))
	if err != nil {
		return &url.URL{}
	}
	u.User = cmp.Or(u.User, l.Secret)
	return u
}

// nkey returns the public key of a login that has no JWT, or "".
func (l Login) nkey() string {
	var o nats.Options
	for _, set := range l.Servers.Options {
		_ = set(&o) // connecting reports the error
	}
	return o.Nkey
}

// Name returns the user's name, or "". A login without a password is a token.
func (l Login) Name() string {
	name, _ := nameAndSecret(l.address())
	return name
}

func nameAndSecret(u *url.URL) (name, secret string) {
	if password, ok := u.User.Password(); ok {
		return u.User.Username(), password
	}
	return "", u.User.Username()
}

// UserIn returns the user of the files who has this login, or nil.
func (l Login) UserIn(files *input.Input) *input.User {
	if files.Estate == nil {
		return nil
	}
	s := &Server{address: l.address()}
	home := s.configuration(files.Estate.Servers)
	name, secret := nameAndSecret(s.address)
	certified := certificateNames(l.Servers.TLS.Cert)
	var found []*input.User
	for _, u := range files.Users {
		if u.Server == nil || u.Login.ID == nil || home != nil && u.Server != home {
			continue
		}
		if l := u.Server.Listener(cmp.Or(s.listenerIn(u.Server), "client")); l != nil && l.MapsUsers {
			if slices.ContainsFunc(certified, func(name string) bool { return sameName(u.Login.ID.Text(), name) }) {
				found = append(found, u)
			}
			continue
		}
		if key := l.nkey(); key != "" {
			if u.Login.ID.Text() == key {
				found = append(found, u)
			}
			continue
		}
		byDefault := u.Server.Conf.Root.Get("no_auth_user").Text()
		if id := u.Login.ID; id.Name == "token" && name == "" && secret != "" || id.Name == "user" && id.Text() == cmp.Or(name, secret, byDefault) {
			found = append(found, u)
		}
	}
	if len(found) != 1 {
		return nil
	}
	return found[0]
}

// configuration returns the only configuration that has the port of the server's URL, or nil.
func (s *Server) configuration(servers []*inventory.Server) *inventory.Server {
	if s == nil {
		return nil
	}
	found := slices.DeleteFunc(slices.Clone(servers), func(c *inventory.Server) bool { return s.listenerIn(c) == "" })
	if len(found) != 1 {
		return nil
	}
	return found[0]
}

// listenerIn returns the kind of a configuration's listener that has the port of the server's URL, or "".
func (s *Server) listenerIn(c *inventory.Server) string {
	root, port := c.Conf.Root, cmp.Or(s.address.Port(), "4222")
	if cmp.Or(portOf(root.Get("listen"), root.Get("port")), "4222") == port {
		return "client"
	}
	if portOf(root.Get("http"), root.Get("http_port"), root.Get("https_port")) == port {
		return "monitoring"
	}
	for _, l := range c.Listeners {
		if l.Kind != "client" && portOf(l.Block.Get("listen"), l.Block.Get("port")) == port {
			return l.Kind
		}
	}
	return ""
}

// portOf returns the port in the first of some settings that is there, or "".
func portOf(settings ...*natsconf.Node) string {
	n := cmp.Or(settings...)
	if n == nil || n.Value == nil {
		return ""
	}
	text := fmt.Sprint(n.Value)
	return text[strings.LastIndexByte(text, ':')+1:]
}

// gather asks what doctor --contract none asks.
func (s *Server) gather(streams []string) facts {
	if s.nc == nil {
		return facts{}
	}
	snapshot, err := doctor.Gather(s.ctx, s.nc, doctor.Options{Timeout: min(s.wait, doctor.DefaultTimeout),
		Health: &doctor.HealthOptions{Survey: true, Streams: streams}})
	if err != nil {
		return facts{}
	}
	return facts{snapshot.Health, doctor.Judge(snapshot, doctor.Floors{}, doctor.Expect{NoContract: true})}
}

// health returns the doctor's facts, or nil.
func (s *Server) health() *doctor.Health {
	if !s.connected() {
		return nil
	}
	return s.facts().Health
}

// own returns the server as an ordinary login sees it, or nil.
func (s *Server) own() *doctor.Login {
	if h := s.health(); h != nil {
		return h.Login
	}
	return nil
}

// Release returns the version of the server, or "" without a connection.
func (s *Server) Release() string { return s.nc.ConnectedServerVersion() }

// System reports whether the servers answer the login as one of the system account.
func (s *Server) System() bool { return s.health() != nil && s.own() == nil }

// Unasked says why nothing could be asked, or returns "". s may be nil.
func (s *Server) Unasked() string {
	switch {
	case s == nil || s.connected():
		return ""
	case s.Refusal != "":
		return "the server was not asked, because it refuses the login that was given here"
	}
	return "the server was not asked: " + natserr.Of(s.Failure).What
}

// apiAnswer is what the tests read of an answer of JetStream.
type apiAnswer struct {
	Error struct {
		Code int `json:"err_code"`
	}
	Streams []string
	Config  struct{ Mirror, Sources any }
	State   struct{ Messages uint64 }
}

// askAPI sends a request to some JetStream. body may be nil.
func (s *Server) askAPI(subject string, body map[string]string) (answer apiAnswer, err error) {
	var request []byte
	if body != nil {
		request, _ = json.Marshal(body) // strings always encode
	}
	ctx, cancel := context.WithTimeout(s.ctx, min(s.wait, doctor.DefaultTimeout))
	defer cancel()
	data, err := s.Me.Request(ctx, s.nc, subject, request)
	if err == nil {
		err = json.Unmarshal(data, &answer)
	}
	return answer, err
}

// client is a connection, as CONNZ describes it.
type client struct {
	census.Connection
	far bool // its server is outside the cluster of this connection
}

// greetingWait limits the wait for a greeting.
const greetingWait = 2 * time.Second

// moreAnswers is how long the servers of a cluster get to answer after the first.
const moreAnswers = 200 * time.Millisecond

// listClients returns the connections of the login's account, or of all accounts for a system user. ok is false if some may be missing.
func (s *Server) listClients() (all []client, ok bool) {
	ctx, cancel := context.WithTimeout(s.ctx, s.wait)
	defer cancel()
	request := census.OwnConnections
	if s.System() {
		request = census.AllConnections
	}
	if !s.Me.Allows(request) {
		return nil, false
	}
	servers, whole := s.answering(ctx, request)
	if len(servers) == 0 {
		return nil, false
	}
	own := s.nc.ConnectedClusterName()
	s.heard = len(servers)
	for _, at := range servers {
		if at.Cluster == own {
			s.peers = append(s.peers, at.Name)
		}
	}
	asked := census.Audience{Conn: s.nc, Servers: census.Names(servers), Wait: s.wait}
	listed, err := asked.Connections(ctx, request, map[string]any{"subscriptions": true, "auth": true})
	for _, c := range listed {
		all = append(all, client{c, c.Server != s.nc.ConnectedServerId() && (own == "" || c.Cluster != own)})
	}
	return all, whole && err == nil
}

// answering returns the servers that answer this login. Only a system user can tell that one is silent.
func (s *Server) answering(ctx context.Context, request string) (servers []*census.Server, whole bool) {
	ctx, cancel := context.WithTimeout(ctx, doctor.DefaultTimeout)
	defer cancel()
	if s.System() && s.Me.Allows(sysapi.Ping+"ROUTEZ") {
		if c, err := census.Take(ctx, s.nc, min(s.wait, doctor.DefaultTimeout)/2, time.Now); err == nil {
			return c.Servers, !c.TimedOut
		}
	}
	answers, err := census.Audience{Conn: s.nc, Wait: moreAnswers}.Ask(ctx, request, map[string]any{"limit": 1})
	for id, a := range answers {
		servers = append(servers, &census.Server{ID: id, Name: a.Server.Name, Cluster: a.Server.Cluster})
	}
	return servers, err == nil
}
