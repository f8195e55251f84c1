//go:build integration

package fitness

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
)

// clientPatience is how long the clients of a broken space try.
const clientPatience = 3 * time.Second

// brokenClient does what a program of one profile would do.
type brokenClient func(ctx context.Context) error

// use returns an error unless every client of the world works.
func (s *brokenSpace) use() error {
	clients := []brokenClient{s.useStores, s.useRoutes}
	if s.hasPolicy() {
		clients = append(clients, s.useOrders)
	}
	if s.worker {
		clients = append(clients, s.useWorker)
	}
	if s.websocket {
		clients = append(clients, s.onAnyServer(s.useWebSocket))
	}
	if s.mqtt {
		clients = append(clients, s.onAnyServer(s.useMQTT))
	}
	if s.callout {
		clients = append(clients, s.useCallout)
	}
	if s.kind == inPlane {
		clients = append(clients, s.usePlane, s.useServices, s.useAgent)
	}
	return s.try(clients...)
}

// useStreams is use with only the clients that write and read.
func (s *brokenSpace) useStreams() error { return s.try(s.useStores) }

func (s *brokenSpace) try(clients ...brokenClient) error {
	s.sent++
	within := clientPatience
	if s.kind == inPlane { // its clients start several programs
		within *= 2
	}
	ctx, cancel := context.WithTimeout(s.t.Context(), within)
	defer cancel()
	return together(ctx, clients)
}

// together runs clients at once, and returns the first error.
func together(ctx context.Context, clients []brokenClient) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var first error
	var once sync.Once
	var running sync.WaitGroup
	for _, client := range clients {
		running.Go(func() {
			if err := client(ctx); err != nil {
				once.Do(func() { first = err })
				cancel()
			}
		})
	}
	running.Wait()
	return first
}

// onAnyServer makes a client that is content with one server. It tries them one by one.
func (s *brokenSpace) onAnyServer(client func(context.Context, *brokenMachine) error) brokenClient {
	return func(ctx context.Context) error {
		var failures []error
		for _, i := range s.listed {
			err := client(ctx, s.machines[i])
			if err == nil {
				return nil
			}
			failures = append(failures, err)
		}
		return errors.Join(failures...)
	}
}

func (s *brokenSpace) dial(ctx context.Context, url string, login ...nats.Option) (*nats.Conn, error) {
	options := []nats.Option{nats.NoReconnect(), nats.IgnoreDiscoveredServers(), nats.Timeout(nats.DefaultTimeout), connect.Quiet()}
	if s.tls {
		options = append(options, nats.RootCAs(s.path("ca.pem")))
	}
	nc, err := connect.To(ctx, url, append(options, login...)...)
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", url, err)
	}
	return nc, nil
}

// listedUser logs in with the file that apply has written last for the user of a profile.
func (s *brokenSpace) listedUser(profile string) nats.Option {
	return func(o *nats.Options) error {
		o.InboxPrefix = "_INBOX_" + profile
		if s.kind != inConf {
			return nats.UserCredentials(s.path("creds", profile+".one.creds"))(o)
		}
		login, err := nats.NkeyOptionFromSeed(s.path("creds", profile+".one.nk"))
		if err != nil {
			return err
		}
		return login(o)
	}
}

// admin is a login with all permissions in an account. Clients and harms use it, but no remedy.
func (s *brokenSpace) admin(account int) nats.Option {
	if s.hasPolicy() {
		return s.listedUser("root")
	}
	return s.users[account].Option()
}

func (s *brokenSpace) jetStream(login nats.Option) jetstream.JetStream {
	nc := natstest.Must(s.dial(rig.Bounded(s.t), s.urls(), login, nats.Timeout(rig.Patience)))(s.t)
	s.t.Cleanup(nc.Close)
	return natstest.Must(natstest.JetStream(nc))(s.t)
}

func (s *brokenSpace) listStreams() {
	for account := range max(1, len(s.users)) {
		var configs []jetstream.StreamConfig
		js := s.jetStream(s.admin(account))
		natstest.Await(s.t, func() string { // a server that is just loading the account says that it has no JetStream
			configs = nil
			list := js.ListStreams(s.t.Context())
			for info := range list.Info() {
				configs = append(configs, info.Config)
			}
			return strings.TrimPrefix(fmt.Sprint(list.Err()), "<nil>")
		})
		js.Conn().Close()
		s.streams = append(s.streams, configs)
	}
}

// takesAnyMessage is false for a stream whose messages the plane or the services would read as their own records.
func (s *brokenSpace) takesAnyMessage(config jetstream.StreamConfig) bool {
	return s.kind != inPlane || config.Name == "CHAT_main"
}

func subjectIn(config jetstream.StreamConfig, token string) string {
	return strings.NewReplacer("*", token, ">", token).Replace(config.Subjects[0])
}

// useStores connects to each account, writes to each of its streams and buckets, and reads the message back.
func (s *brokenSpace) useStores(ctx context.Context) error {
	var clients []brokenClient
	for account := range s.streams {
		nc, err := s.dial(ctx, s.urls(), s.admin(account))
		if err != nil {
			return err
		}
		defer nc.Close()
		for _, config := range slice.Filter(s.streams[account], s.takesAnyMessage) {
			clients = append(clients, func(ctx context.Context) error {
				_, err := writeAndRead(ctx, nc, config, fmt.Sprint("n", s.sent))
				return err
			})
		}
	}
	return together(ctx, clients)
}

// keptMessage is a message that a stream has acknowledged.
type keptMessage struct {
	account  int
	stream   string
	sequence uint64
	data     []byte
}

func publishAndWait(ctx context.Context, nc *nats.Conn, subject string, data []byte) (sequence uint64, err error) {
	js, err := jetstream.New(nc)
	if err != nil {
		return 0, err
	}
	ack, err := js.Publish(ctx, subject, data)
	if err != nil {
		return 0, fmt.Errorf("write to %s: %w", subject, err)
	}
	return ack.Sequence, nil
}

func writeAndRead(ctx context.Context, nc *nats.Conn, config jetstream.StreamConfig, token string) (m keptMessage, err error) {
	m = keptMessage{stream: config.Name, data: bytes.Repeat([]byte(token), 500)}
	m.sequence, err = publishAndWait(ctx, nc, subjectIn(config, token), m.data)
	if err != nil || config.Retention == jetstream.InterestPolicy { // no consumer waits for the message, so it is not kept
		return m, err
	}
	return m, m.read(ctx, nc)
}

func (m keptMessage) read(ctx context.Context, nc *nats.Conn) error {
	answer, err := nc.RequestWithContext(ctx, "$JS.API.STREAM.MSG.GET."+m.stream, fmt.Appendf(nil, `{"seq":%d}`, m.sequence))
	if err != nil {
		return fmt.Errorf("read from %s: %w", m.stream, err)
	}
	var read struct{ Message struct{ Data []byte } }
	if json.Unmarshal(answer.Data, &read) != nil || !bytes.Equal(read.Message.Data, m.data) {
		return fmt.Errorf("read from %s: %.200s", m.stream, answer.Data)
	}
	return nil
}

// keep stores a message in each stream that will hold it for longer than the test runs.
func (s *brokenSpace) keep() {
	for account := range s.streams {
		nc := s.jetStream(s.admin(account)).Conn()
		for _, config := range slice.Filter(s.streams[account], s.takesAnyMessage) {
			expires := config.MaxAge > 0 && config.MaxAge < time.Hour
			replaced := subjectIn(config, "kept") == config.Subjects[0]
			onDisk := config.Storage == jetstream.FileStorage && config.Retention != jetstream.InterestPolicy
			if expires || replaced || !onDisk {
				continue
			}
			m := natstest.Must(writeAndRead(rig.Bounded(s.t), nc, config, "kept"))(s.t)
			m.account = account
			s.kept = append(s.kept, m)
		}
		nc.Close()
	}
}

// destroyed notes that a harm itself has removed the messages of a stream.
func (s *brokenSpace) destroyed(stream string) {
	s.kept = slices.DeleteFunc(s.kept, func(m keptMessage) bool { return m.stream == stream })
}

// readKept is a client that reads the messages from before the harm.
func (s *brokenSpace) readKept(ctx context.Context) error {
	var clients []brokenClient
	for account := range s.streams {
		nc, err := s.dial(ctx, s.urls(), s.admin(account))
		if err != nil {
			return err
		}
		defer nc.Close()
		for _, m := range s.kept {
			if m.account == account {
				clients = append(clients, func(ctx context.Context) error { return m.read(ctx, nc) })
			}
		}
	}
	return together(ctx, clients)
}

// useRoutes connects to each server that the operator has not given up, and sends a message between each pair.
func (s *brokenSpace) useRoutes(ctx context.Context) error {
	login, prefix := s.admin(0), "pair."
	if s.hasPolicy() {
		login, prefix = s.listedUser("orders"), "carts."
	}
	var conns []*nats.Conn
	for i, m := range s.machines {
		if m.lost && !slices.Contains(s.listed, i) {
			continue
		}
		nc, err := s.dial(ctx, s.url(i), login)
		if err != nil {
			return err
		}
		defer nc.Close()
		conns = append(conns, nc)
	}
	var clients []brokenClient
	for _, from := range conns {
		for _, to := range conns {
			clients = append(clients, func(ctx context.Context) error { return sendBetween(ctx, from, to, prefix+rand.Text()) })
		}
	}
	return together(ctx, clients)
}

// sendBetween repeats its message, because the subscription takes a moment to reach another server.
func sendBetween(ctx context.Context, from, to *nats.Conn, subject string) error {
	arrived := make(chan *nats.Msg, 64)
	if _, err := to.ChanSubscribe(subject, arrived); err != nil {
		return err
	}
	for again := time.Tick(20 * time.Millisecond); ; {
		if err := from.Publish(subject, nil); err != nil {
			return err
		}
		select {
		case <-arrived:
			return nil
		case <-ctx.Done():
			return fmt.Errorf("no message from %s to %s", from.ConnectedServerName(), to.ConnectedServerName())
		case <-again:
		}
	}
}

func (s *brokenSpace) useOrders(ctx context.Context) error {
	nc, err := s.dial(ctx, s.urls(), s.listedUser("orders"))
	if err != nil {
		return err
	}
	defer nc.Close()
	_, err = publishAndWait(ctx, nc, "orders.new", nil)
	return err
}

// useWorker uses all lines of its profile on one connection.
func (s *brokenSpace) useWorker(ctx context.Context) error {
	nc, err := s.dial(ctx, s.urls(), s.listedUser("worker"))
	if err != nil {
		return err
	}
	defer nc.Close()
	return runCalls(ctx, nc, callSubscribe(longSubject), callStore("jobs.new", 1), callConsume("JOBS", "worker", "jobs.new"))
}

func (s *brokenSpace) useWebSocket(ctx context.Context, m *brokenMachine) error {
	scheme := map[bool]string{false: "ws://", true: "wss://"}[s.tls]
	nc, err := s.dial(ctx, scheme+m.websocket, s.listedUser("web"))
	if err != nil {
		return err
	}
	defer nc.Close()
	_, err = publishAndWait(ctx, nc, "$KV.sessions.cart", []byte("socks"))
	return err
}

// useMQTT logs in, subscribes, and waits for a message of its own.
func (s *brokenSpace) useMQTT(ctx context.Context, m *brokenMachine) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", m.mqtt)
	if err != nil {
		return fmt.Errorf("MQTT: %w", err)
	}
	defer conn.Close()
	plain := conn
	defer context.AfterFunc(ctx, func() { plain.Close() })()
	if s.tls {
		trusted := x509.NewCertPool()
		trusted.AppendCertsFromPEM([]byte(s.read("ca.pem")))
		conn = tls.Client(conn, &tls.Config{RootCAs: trusted, ServerName: "127.0.0.1"})
	}
	const connectPacket, subscribePacket, publishPacket, version, userPasswordClean = 0x10, 0x82, 0x30, 4, 0xc2
	packet := func(kind byte, parts ...[]byte) []byte {
		body := slices.Concat(parts...)
		return append(binary.AppendUvarint([]byte{kind}, uint64(len(body))), body...)
	}
	topic := rig.LoginField("sensors/" + rand.Text())
	login := slices.Concat(rig.LoginField(""), rig.LoginField("sensor.one"), rig.LoginField(s.mqttPassword()))
	for _, step := range []struct{ send, want []byte }{
		{packet(connectPacket, rig.LoginField("MQTT"), []byte{version, userPasswordClean, 0, 0}, login), []byte{0x20, 2, 0, 0}},
		{packet(subscribePacket, []byte{0, 1}, topic, []byte{0}), []byte{0x90, 3, 0, 1, 0}},
		{packet(publishPacket, topic, []byte("21")), packet(publishPacket, topic, []byte("21"))},
	} {
		got := make([]byte, len(step.want))
		_, unsent := conn.Write(step.send)
		_, unread := io.ReadFull(conn, got)
		if err := cmp.Or(unsent, unread); err != nil {
			return fmt.Errorf("MQTT: %w", err)
		}
		if !bytes.Equal(got, step.want) {
			return fmt.Errorf("MQTT: got %x, want %x", got, step.want)
		}
	}
	return nil
}

func (s *brokenSpace) mqttPassword() string {
	if s.kind == inConf {
		return strings.TrimSpace(s.read("creds/sensor.one.password"))
	}
	return strings.Split(s.read("creds/sensor.one.creds"), "\n")[1]
}

// useCallout logs in several times, because the instances share the logins, and one of them may be stuck.
func (s *brokenSpace) useCallout(ctx context.Context) error {
	const logins = 10
	login := []nats.Option{nats.Token(guestToken)}
	if s.kind != inConf {
		login = append(login, nats.UserCredentials(s.path("callout", "sentinel.creds")))
	}
	for range logins {
		nc, err := s.dial(ctx, s.urls(), login...)
		if err != nil {
			return fmt.Errorf("callout: %w", err)
		}
		err = sendBetween(ctx, nc, nc, "guests.hello")
		nc.Close()
		if err != nil {
			return fmt.Errorf("callout: %w", err)
		}
	}
	return nil
}

// usePlane exchanges a secret for a login token, and logs in with that.
func (s *brokenSpace) usePlane(ctx context.Context) error {
	err := s.cotalctl(ctx, "principal token alice.secret -o alice.token --sentinel-out sentinel.creds --plane http://"+s.exchange)
	if err != nil {
		return err
	}
	_, login := api.Bearer{Token: strings.TrimSpace(s.read("alice.token")), Sentinel: s.read("sentinel.creds")}.Login()
	nc, err := s.dial(ctx, s.urls(), login...)
	if err != nil {
		return fmt.Errorf("login token: %w", err)
	}
	nc.Close()
	return nil
}

// useServices activates a principal, which then asks for a peer. Only the services can tell that there is none.
func (s *brokenSpace) useServices(ctx context.Context) error {
	if err := s.cotalctl(ctx, "principal activate bob -o bob.creds"); err != nil {
		return err
	}
	err := s.cotalctl(ctx, "say --creds bob.creds @nobody hello --timeout "+clientPatience.String()+s.connection())
	if err != nil && strings.Contains(err.Error(), "the space has no peer nobody") {
		return nil
	}
	return cmp.Or(err, errors.New("a message to nobody was accepted"))
}

// useAgent sends messages to the absent agent carol, who then starts and must get them. No client activates her again, which would
// restore her durables.
func (s *brokenSpace) useAgent(ctx context.Context) error {
	token := rand.Text()
	for _, to := range s.saidTo {
		if err := s.cotalctl(ctx, "say --creds dave.creds "+to+" "+token+s.connection()); err != nil {
			return err
		}
	}
	job := s.launch(ctx, "cotalctl", strings.Fields("agent --creds carol.creds --no-replay"+s.connection()))
	defer func() {
		if job.Process != nil {
			_ = job.Process.Signal(os.Interrupt) // it may have ended
		}
		<-job.ended
		s.heard += job.out.String()
	}()
	for again := time.Tick(10 * time.Millisecond); ; {
		text := job.all.String()
		if strings.Count(text, token) >= len(s.saidTo) {
			return nil
		}
		if strings.Contains(text, "consumer not found") {
			return errors.New(text)
		}
		select {
		case <-job.ended:
			return fmt.Errorf("the agent has ended without its messages:\n%s", text)
		case <-again:
		}
	}
}

// readUnread checks that the agent has by now got the message that waited for her before the harm.
func (s *brokenSpace) readUnread(context.Context) error {
	if !strings.Contains(s.heard, s.unread) {
		return fmt.Errorf("carol has not got %q", s.unread)
	}
	return nil
}
