//go:build integration

package advice

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// world is all that a fix can change: the server's files and the client's settings. Each fix gets a copy.
type world struct {
	conf        string // PERMISSIONS stands for the user's, and DIR for the directory of the files
	edge        string // the configuration of a leaf node, to which the client then connects; HUB stands for the hub's address
	permissions permissions
	secret      string // the environment variable SYS_PASSWORD
	trust       trust

	user, password     string
	inbox, api, domain string
	knowsCA, hasCert   bool
	websocket          bool
	name               string // the subject or stream that the program uses, where the fix is to correct it
	limit              int    // a limit of the stream or the subscription
	serviceWorks       bool
}

type permissions struct {
	Publish, Subscribe []string
	Responses          any `yaml:"allow_responses"`

	denyPublish, denySubscribe []string
}

func (p permissions) String() string {
	block := map[string]any{}
	for key, lists := range map[string][2][]string{"publish": {p.Publish, p.denyPublish}, "subscribe": {p.Subscribe, p.denySubscribe}} {
		if len(lists[1]) > 0 {
			block[key] = map[string][]string{"allow": lists[0], "deny": lists[1]}
		} else if len(lists[0]) > 0 {
			block[key] = lists[0]
		}
	}
	if p.Responses != nil {
		block["allow_responses"] = p.Responses
	}
	var b strings.Builder
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	must.OK(e.Encode(block))
	return strings.TrimSpace(b.String())
}

// trust has the keys and claims of a server with an operator.
type trust struct {
	operatorKey, accountKey, userKey nkeys.KeyPair
	signer                           nkeys.KeyPair // of the account
	account                          jwt.AccountClaims
	user                             jwt.UserClaims
	operatorJWT, userJWT             string
	newerOperatorJWT                 string // in a file beside the configuration
	notPushed                        bool
}

func public(key nkeys.KeyPair) string { return must.Get(key.PublicKey()) }

func (w *world) useOperator() {
	r := &w.trust
	r.operatorKey, r.accountKey, r.userKey = must.Get(nkeys.CreateOperator()), must.Get(nkeys.CreateAccount()), must.Get(nkeys.CreateUser())
	r.signer, r.account, r.user = r.operatorKey, *jwt.NewAccountClaims(public(r.accountKey)), *jwt.NewUserClaims(public(r.userKey))
	r.account.Name, r.user.Name, r.operatorJWT = "APP", "app", r.signOperator()
	r.issue()
	w.conf, w.user = `websocket {listen: "127.0.0.1:-1", no_tls: true}`, ""
}

func (r *trust) signOperator(signingKeys ...string) string {
	c := jwt.NewOperatorClaims(public(r.operatorKey))
	c.Name, c.SigningKeys = "demo", signingKeys
	return must.Get(c.Encode(r.operatorKey))
}

func (r *trust) issue() { r.userJWT = must.Get(r.user.Encode(r.accountKey)) }

func (r *trust) conf() string {
	system := jwt.NewAccountClaims(public(must.Get(nkeys.CreateAccount())))
	system.Name = "SYS"
	preload := fmt.Sprintf("%s: %q\n", system.Subject, must.Get(system.Encode(r.operatorKey)))
	if !r.notPushed {
		preload += fmt.Sprintf("%s: %q\n", r.account.Subject, must.Get(r.account.Encode(r.signer)))
	}
	return fmt.Sprintf("operator: %q\nsystem_account: %s\nresolver: MEMORY\nresolver_preload {\n%s}\n",
		r.operatorJWT, system.Subject, preload)
}

// files are the paths of a world's files.
type files struct {
	dir, creds string
	in         []string
}

// write saves the world's files. hub is the address that a leaf node connects to.
func (w *world) write(dir, hub string) files {
	f := files{dir: dir}
	save := func(name, text string) string {
		path := filepath.Join(dir, name)
		must.OK(os.WriteFile(path, []byte(text), 0o600))
		return path
	}
	fill := strings.NewReplacer("PERMISSIONS", w.permissions.String(), "DIR/", filepath.ToSlash(dir)+"/", "@HUB", "@"+hub).Replace
	conf := "listen: 127.0.0.1:-1\nserver_name: hub\n" + fill(w.conf) + "\n"
	if r := &w.trust; r.operatorKey != nil {
		conf += r.conf()
		f.creds = save("app.creds", fmt.Sprintf("-----BEGIN NATS USER JWT-----\n%s\n------END NATS USER JWT------\n\n%s",
			r.userJWT, must.Get(jwt.DecorateSeed(must.Get(r.userKey.Seed())))))
	}
	f.in = []string{save("nats.conf", conf)}
	if w.edge != "" {
		f.in = append(f.in, save("edge.conf", "listen: 127.0.0.1:-1\nserver_name: edge\n"+fill(w.edge)+"\n"))
	}
	if w.trust.newerOperatorJWT != "" {
		f.in = append(f.in, save("demo.jwt", w.trust.newerOperatorJWT))
	}
	if strings.Contains(w.conf, "cert.pem") {
		must.OK(natstest.WriteCertificate(dir, "127.0.0.1"))
	}
	if w.secret != "" {
		must.OK(os.Setenv("SYS_PASSWORD", w.secret)) // only one scene reads it
	}
	return f
}

// run is a started world.
type run struct {
	world
	files
	t        *testing.T
	ctx      context.Context
	hub, at  *server.Server // the client connects to at
	admin    *nats.Conn
	adminJS  jetstream.JetStream
	nc       *nats.Conn
	js       jetstream.JetStream
	reported chan error // the first error that the client reports outside a call
}

// replay starts the world and makes the call. It returns the call's error, or the first refusal that the server logs.
func (s scene) replay(t *testing.T, w world, patience time.Duration) error {
	r := &run{world: w, t: t, reported: make(chan error, 1), files: w.write(t.TempDir(), "")}
	if _, err := server.ProcessConfigFile(r.in[0]); err != nil {
		return err
	}
	r.hub = natstest.StartConfigured(t, r.in[0])
	r.at = r.hub
	log := natstest.Warnings(r.hub)
	if w.edge != "" {
		r.startEdge(log)
	}
	if s.prepare != nil {
		r.admin = natstest.Must(natstest.Dial(r.hub.ClientURL(), nats.UserInfo("admin", "admin"), nats.NoReconnect()))(t)
		defer r.admin.Close()
		r.adminJS, r.ctx = must.Get(natstest.JetStream(r.admin)), t.Context()
		s.prepare(r)
		natstest.OK(t, r.admin.Flush())
	}

	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	r.ctx = ctx
	done := make(chan error, 1)
	go func() { done <- r.call(s) }()
	for tick := time.Tick(5 * time.Millisecond); ; {
		select {
		case err := <-done:
			return errors.Join(err, refusal(log))
		case <-tick:
			if err := refusal(log); err != nil { // the client would wait for its timeout
				return err
			}
		}
	}
}

func refusal(log *natstest.Log) error {
	for line := range strings.Lines(log.String()) {
		if strings.Contains(line, "Violation") || strings.Contains(line, "authentication error") || strings.Contains(line, "exceeded") {
			return errors.New("the server logs: " + strings.TrimSpace(line))
		}
	}
	return nil
}

func (r *run) startEdge(log *natstest.Log) {
	r.write(r.dir, fmt.Sprint("127.0.0.1:", must.Get(r.hub.Varz(nil)).LeafNode.Port))
	r.at = natstest.StartConfigured(r.t, r.in[1])
	natstest.Await(r.t, func() string {
		if refusal(log) == nil && !must.Get(r.at.LookupAccount("SHOP")).SubscriptionInterest("$JS.hub.API.STREAM.INFO.ORDERS") {
			return "the hub's JetStream at the leaf node"
		}
		return ""
	})
}

func (r *run) call(s scene) (err error) {
	if s.instead != nil {
		return s.instead(r)
	}
	if r.nc, err = r.connect(); err != nil {
		return err
	}
	switch {
	case r.api != "":
		r.js = must.Get(jetstream.NewWithAPIPrefix(r.nc, r.api, jetstream.WithDefaultTimeout(natstest.Patience)))
	case r.domain != "":
		r.js = must.Get(jetstream.NewWithDomain(r.nc, r.domain, jetstream.WithDefaultTimeout(natstest.Patience)))
	default:
		r.js = must.Get(natstest.JetStream(r.nc))
	}
	if s.call != nil {
		err = s.call(r)
	}
	return errors.Join(err, r.nc.Flush(), r.nc.LastError())
}

// connect logs in as the user. The connection closes when the run's context ends.
func (r *run) connect() (*nats.Conn, error) {
	url, cert := r.at.ClientURL(), filepath.Join(r.dir, "cert.pem")
	opts := []nats.Option{nats.UserInfo(r.user, r.password), nats.NoReconnect(), nats.Timeout(generous),
		nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) {
			select {
			case r.reported <- err:
			default:
			}
		})}
	if r.creds != "" {
		opts = append(opts, nats.UserCredentials(r.creds))
	}
	if r.inbox != "" {
		opts = append(opts, nats.CustomInboxPrefix(r.inbox))
	}
	if r.knowsCA {
		opts = append(opts, nats.RootCAs(cert))
	}
	if r.hasCert {
		opts = append(opts, nats.ClientCert(cert, filepath.Join(r.dir, "key.pem")))
	}
	if r.websocket {
		url = r.at.WebsocketURL()
	}
	nc, err := natstest.Dial(url, opts...)
	if err == nil {
		context.AfterFunc(r.ctx, nc.Close)
	}
	return nc, err
}
