package estates_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go/jetstream"
	"gopkg.in/yaml.v3"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

const (
	loopback = "127.0.0.1"
	patience = natstest.Patience
)

// start runs a server on the row's configuration and returns the server's reason if it refuses.
func (e *estate) start() (err error) {
	private, _ := e.setting("env")
	shared, _ := e.setting("shared-env")
	for i, pair := range append(private, shared...) {
		name, value, _ := strings.Cut(pair, "=")
		e.t.Setenv(name, value)
		if i < len(private) {
			defer os.Unsetenv(name)
		}
	}
	if e.opts, err = server.ProcessConfigFile(e.configFile()); err != nil {
		return err
	}
	if _, ok := e.setting("-js"); ok {
		e.opts.JetStream = true
	}
	e.confine()
	if account, ok := e.setting("peer"); ok {
		e.addPeer(account[0])
	}
	if e.server, err = e.run(e.opts); err != nil {
		return err
	}
	if _, ok := e.setting("streams"); ok {
		e.addStreams()
	}
	return nil
}

func (e *estate) configFile() string {
	text, ok := e.files["configmap.yaml"]
	if !ok {
		return filepath.Join(e.dir, "server.conf")
	}
	var configMap struct{ Data map[string]string }
	e.check(yaml.Unmarshal([]byte(text), &configMap))
	path := filepath.Join(e.scratch, "nats.conf")
	e.check(os.WriteFile(path, []byte(configMap.Data["nats.conf"]), 0o600))
	return path
}

// confine moves every listener to a free loopback port, drops outgoing routes and gateways, and points leaf remotes at a hub of the test.
func (e *estate) confine() {
	o := e.opts
	o.HTTPPort, o.HTTPSPort, o.StoreDir, o.Routes, o.Gateway.Gateways = 0, 0, e.scratch, nil, nil
	for host, port := range map[*string]*int{
		&o.Cluster.Host: &o.Cluster.Port, &o.Gateway.Host: &o.Gateway.Port, &o.LeafNode.Host: &o.LeafNode.Port,
		&o.MQTT.Host: &o.MQTT.Port, &o.Websocket.Host: &o.Websocket.Port,
	} {
		if *port != 0 {
			*host, *port = loopback, -1
		}
	}
	for _, remote := range o.LeafNode.Remotes {
		hub := &server.Options{LeafNode: server.LeafNodeOpts{Host: loopback, Port: -1, Username: "shop", Password: password}}
		e.hub = must.Get(e.run(hub))
		for _, u := range remote.URLs {
			u.Host = address(hub.LeafNode.Port)
		}
	}
}

func address(port int) string { return fmt.Sprint(loopback, ":", port) }

func (e *estate) run(o *server.Options) (*server.Server, error) {
	o.Host, o.Port, o.NoSigs = loopback, -1, true
	s, err := server.NewServer(o)
	if err != nil {
		return nil, err
	}
	fatal := make(fatalLog, 8)
	s.SetLogger(fatal, false, false)
	e.t.Cleanup(func() { s.Shutdown(); s.WaitForShutdown() })
	s.Start()
	if len(fatal) > 0 {
		return nil, <-fatal
	}
	if !s.ReadyForConnections(patience) {
		e.check(errors.New("the server neither starts nor says why"))
	}
	return s, nil
}

// fatalLog is a server.Logger that keeps only the reasons why a server gives up.
type fatalLog chan error

func (l fatalLog) Fatalf(format string, args ...any) { l <- fmt.Errorf(format, args...) }
func (fatalLog) Errorf(string, ...any)               {}
func (fatalLog) Warnf(string, ...any)                {}
func (fatalLog) Noticef(string, ...any)              {}
func (fatalLog) Debugf(string, ...any)               {}
func (fatalLog) Tracef(string, ...any)               {}

func (e *estate) addPeer(account string) {
	if len(e.jwts) > 0 {
		e.mintUser("peer", claims{Account: account})
		return
	}
	user := &server.User{Username: "peer", Password: password}
	for _, a := range e.opts.Accounts {
		if a.Name == account {
			user.Account = a
		}
	}
	e.opts.Users = append(e.opts.Users, user)
}

func (e *estate) addStreams() {
	c := must.Get(e.connect("peer"))
	js := must.Get(natstest.JetStream(c.Conn))
	memory := jetstream.MemoryStorage
	stream := must.Get(js.CreateStream(c.ctx, jetstream.StreamConfig{Name: "ORDERS", Subjects: []string{"orders.>"}, Storage: memory}))
	must.Get(stream.CreateConsumer(c.ctx, jetstream.ConsumerConfig{Durable: "worker"}))
	for range 3 {
		must.Get(js.Publish(c.ctx, "orders.new", []byte("order")))
	}
	bucket := must.Get(js.CreateKeyValue(c.ctx, jetstream.KeyValueConfig{Bucket: "flags", Storage: memory}))
	must.Get(bucket.PutString(c.ctx, "color", "red"))
}
