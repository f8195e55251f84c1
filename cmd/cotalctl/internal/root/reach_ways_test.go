//go:build integration && unix

package root_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/applycmd"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/spaceservers"
)

// way is how a machine reaches three servers.
type way struct {
	config func(i int) string // added to a server's configuration
	// open returns the flags of the connection, and the address of each server for --address.
	open      func(servers []*natstest.Server) (flags, addresses []string)
	client    []nats.Option // for the test's own connections
	unreached bool          // the doctor cannot confirm every server
}

func TestWaysToThreeServers(t *testing.T) {
	t.Parallel()
	own := func(servers []*natstest.Server) []string {
		return slice.Map(servers, func(s *natstest.Server) string { return s.Addr().String() })
	}
	for name, of := range map[string]func(t *testing.T) way{
		"direct": func(*testing.T) way {
			return way{config: func(int) string { return "" }, open: func(servers []*natstest.Server) (_, _ []string) {
				return []string{"--server", strings.Join(own(servers), ",")}, own(servers)
			}}
		},
		"balancer": func(t *testing.T) way {
			closed := natstest.FreePorts(t, 3)
			return way{unreached: true, config: func(i int) string { return fmt.Sprintf("client_advertise: '127.0.0.1:%d'", closed[i]) },
				open: func(servers []*natstest.Server) (_, _ []string) {
					return []string{"--server", roundRobin(t, own(servers))}, own(servers)
				}}
		},
		"websocket": func(t *testing.T) way {
			ports := natstest.FreePorts(t, 6)
			urls := slice.Map(ports[:3], func(port int) string { return fmt.Sprintf("ws://127.0.0.1:%d", port) })
			return way{unreached: true, config: func(i int) string {
				return fmt.Sprintf("client_advertise: '127.0.0.1:%d'\nwebsocket {listen: '127.0.0.1:%d', no_tls: true}", ports[3+i], ports[i])
			}, open: func([]*natstest.Server) (_, _ []string) { return []string{"--server", urls[0]}, urls }}
		},
		"mutual TLS": func(t *testing.T) way {
			dir := t.TempDir()
			natstest.OK(t, natstest.WriteCertificate(dir, "127.0.0.1"))
			cert, key, context := filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem"), filepath.Join(dir, "prod.json")
			return way{client: []nats.Option{nats.RootCAs(cert), nats.ClientCert(cert, key)}, config: func(int) string {
				return fmt.Sprintf("tls {cert_file: %q, key_file: %q, ca_file: %[1]q, verify: true, timeout: 30}", cert, key)
			}, open: func(servers []*natstest.Server) (_, _ []string) {
				settings := map[string]string{"url": "tls://" + own(servers)[0], "ca": cert, "cert": cert, "key": key}
				natstest.OK(t, os.WriteFile(context, natstest.Must(json.Marshal(settings))(t), 0o600))
				return []string{"--context", context}, own(servers)
			}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			of(t).run(t)
		})
	}
}

func (w way) run(t *testing.T) {
	s := rig.NewLoginSite(t)
	s.CLI(0, "provision", "space", "main", "--offline")
	plan := spaceservers.Plan(t, natstest.Must(keydir.Open(s.Dir))(t), 3)
	config := plan.Config
	plan.Users = func() []natstest.Creds { return nil } // they would connect without the way's settings
	plan.Config = func(at natstest.Place, store string) string {
		return config(at, store) + "\n" + w.config(int(at.Name[1]-'1')) + "\n"
	}
	cluster := natstest.StartServers(t, plan)
	flags, addresses := w.open(cluster.Embedded)
	on := func(want int, args ...string) string {
		t.Helper()
		return s.CLI(want, append(args, flags...)...)
	}
	file := func(name string) string { return filepath.Join(s.Work, name) }
	admitted := func(creds string, want int) {
		t.Helper()
		got := 0
		for _, at := range cluster.Embedded {
			nc, err := natstest.Dial(at.URL(), append(slices.Clip(w.client), nats.UserCredentials(file(creds)), nats.IgnoreDiscoveredServers())...)
			if err == nil {
				nc.Close()
				got++
			}
		}
		if got != want {
			t.Errorf("%s is admitted by %d servers, want %d", creds, got, want)
		}
	}

	on(0, "provision", "space", "main", "--replicas", "3")
	for _, name := range []string{"revoked.creds", "stolen.creds"} {
		on(0, "mint", "observer", "-o", file(name))
		admitted(name, 3)
	}
	if report := on(0, "doctor"); strings.Contains(report, "the identity of") != w.unreached {
		t.Errorf("a server is not confirmed: want %t:\n%s", w.unreached, report)
	}
	on(0, "doctor", "--active", "--save", file("snapshot.json"))
	s.CLI(0, "doctor", "--from", file("snapshot.json"))
	on(0, "mint", "schedule-probe", "-o", file("active.creds"))
	stated := []string{"doctor", "--active-creds", file("active.creds")}
	for i, address := range addresses {
		stated = append(stated, "--address", fmt.Sprintf("n%d=%s", i+1, address))
	}
	if report := on(0, append(stated, "-v")...); strings.Contains(report, "not confirmed") {
		t.Errorf("with every address, a server is not confirmed:\n%s", report)
	}
	shell := &rig.PlaneShell{LoginSite: s}
	watch := shell.Start("cotalctl doctor --watch --dir D " + strings.Join(flags, " "))
	shell.Await(`\bFIT\b`, watch.Output)
	s.OK(watch.Process.Signal(os.Interrupt))
	shell.Ends(watch, 0, "")

	on(0, "revoke", file("revoked.creds"))
	admitted("revoked.creds", 0)
	if out := on(1, "doctor", "--creds", file("revoked.creds")); !strings.Contains(strings.ToLower(out), "authorization") {
		t.Errorf("want the refusal of the server that was reached:\n%s", out)
	}
	admitted("stolen.creds", 3)
	on(0, "rotate", "signing-key")
	on(0, "rotate", "signing-key", "--remove-old", "--abandon")
	on(0, "mint", "observer", "-o", file("new.creds"))
	admitted("stolen.creds", 0)
	admitted("new.creds", 3)

	policy := s.Policy("policy: shop\nprofiles:\n  web:\n    publish: [orders.new]\n")
	on(0, "apply", policy, "--yes", "--out", file("creds"))
	on(0, "doctor", "--space", "shop", "--contract", policy, "--servers", "3", "--remember")

	// The control, with the remembered connection: a server that is gone is missed, although the others no longer know of it.
	cluster.Stop(2)
	if report := s.CLI(3, "doctor", "--space", "main", "--timeout", "1s"); !regexp.MustCompile(`FAIL +D001`).MatchString(report) {
		t.Errorf("without n3, want D001 to fail:\n%s", report)
	}
	// Only a number that is stated now vouches for the server that is missing.
	remembered := filepath.Join(s.Dir, "connection.json")
	s.OK(os.WriteFile(remembered, bytes.Replace(natstest.Must(os.ReadFile(remembered))(t), []byte(`"servers": 3`), []byte(`"servers": 2`), 1), 0o600))
	s.CLI(3, "revoke", file("new.creds"), "--space", "main", "--timeout", "2s")
	s.CLI(0, "revoke", file("new.creds"), "--space", "main", "--timeout", "2s", "--servers", "2")
}

// roundRobin returns the address of a proxy that gives each connection to the next server that accepts it.
func roundRobin(t *testing.T, addresses []string) string {
	listener := natstest.Must(net.Listen("tcp", "127.0.0.1:0"))(t)
	t.Cleanup(func() { listener.Close() })
	relay := func(to, from net.Conn) {
		_, _ = io.Copy(to, from)
		to.Close()
	}
	go func() {
		for next := 0; ; {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			var upstream net.Conn
			for tries := 0; upstream == nil && tries < len(addresses); tries++ {
				upstream, _ = net.Dial("tcp", addresses[next%len(addresses)])
				next++
			}
			if upstream == nil {
				client.Close()
				continue
			}
			go relay(client, upstream)
			go relay(upstream, client)
		}
	}()
	return listener.Addr().String()
}

func TestConfigurationBehindABalancer(t *testing.T) {
	t.Parallel()
	s := rig.NewLoginSite(t)
	places := natstest.Places(t, 3)
	closed := natstest.FreePorts(t, 3)
	file := func(name string) string { return filepath.Join(s.Work, name) }
	s.OK(os.WriteFile(file("users.conf"), []byte("accounts {\n  APP {\n    users: [\n      {user: old, password: secret}\n    ]\n  }\n}\n"), 0o600))
	var servers []*server.Server
	for i, at := range places {
		text := fmt.Sprintf("server_name: %s\nlisten: %s\nclient_advertise: '127.0.0.1:%d'\ninclude users.conf\n%s\n", at.Name, at.Address(), closed[i], at.Links())
		s.OK(os.WriteFile(file(at.Name+".conf"), []byte(text), 0o600))
		servers = append(servers, natstest.StartConfigured(t, file(at.Name+".conf")))
	}
	natstest.AwaitReady(t, natstest.Nodes(servers...))
	policy := s.Policy("policy: shop\nprofiles:\n  web: {publish: 'chat.{user}'}\nusers:\n  web: [alice]\n")
	balancer := roundRobin(t, slice.Map(places, natstest.Place.Address))
	var later time.Duration
	var forgotten []string
	apply := func(want int, url, pattern string) {
		t.Helper()
		a := rig.TestApp(rig.Bounded(t))
		c := &applycmd.ApplyCmd{File: policy, Out: file("creds"), Yes: true, ServerFlags: rig.ServerFlags(url)}
		var out bytes.Buffer
		a.Stdout, a.Stderr, a.Now, c.Conf = &out, &out, func() time.Time { return time.Now().Add(later) }, file("n1.conf")
		a.Files = &source.Files{}
		c.ForgetServer = forgotten
		if got := a.Report(c.Run(a)); got != want || !strings.Contains(out.String(), pattern) {
			t.Fatalf("exit %d, want %d and %q:\n%s", got, want, pattern, &out)
		}
	}
	key := func() string { return string(natstest.Must(os.ReadFile(file("creds/web.alice.nk")))(t)) }

	apply(3, balancer, "applied on 0 of 3")
	s.OK(errors.Join(servers[0].Reload(), servers[1].Reload()))
	apply(3, balancer, "not on n3")
	s.OK(servers[2].Reload())
	apply(0, balancer, "applied on 3 of 3")

	// Through a port forward the others cannot be confirmed, so a working key is not replaced.
	first, forward := key(), places[0].Address()
	apply(0, forward, "applied on 3 of 3") // the balancer is remembered
	forgotten = []string{balancer}
	apply(3, forward, "have not answered: n2, n3")
	later = 25 * 24 * time.Hour // of the key's 30
	apply(3, forward, "not on n1")
	s.OK(servers[0].Reload())
	apply(3, forward, "renewed credentials are not written")
	if key() != first {
		t.Fatal("the key was replaced by one that two servers refuse")
	}
	s.OK(errors.Join(servers[1].Reload(), servers[2].Reload()))
	apply(0, balancer, "applied on 3 of 3")
	if key() == first {
		t.Error("the key was not renewed")
	}
}
