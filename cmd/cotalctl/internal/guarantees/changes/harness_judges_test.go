//go:build integration && unix

package changes

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// stockConfig is the start of a configuration that cotalctl has not written.
func (s *site) stockConfig() string {
	return fmt.Sprintf("listen: -1\nserver_name: n1\nmax_control_line: 65536\njetstream: {store_dir: %q}\n", s.file("../server"))
}

func (s *site) start() { s.server = natstest.StartConfigured(s, s.file(serverConfig)) }

func (s *site) stop() {
	s.server.Shutdown()
	s.server.WaitForShutdown()
	s.server = nil
}

// withoutJetStream runs the server without its stores for a while.
func (s *site) withoutJetStream(meanwhile func()) {
	restart := func(from, to string) {
		s.stop()
		s.write(serverConfig, strings.Replace(s.read(serverConfig), from, to, 1))
		s.start()
	}
	const with, without = "jetstream: {", "jetstream: {enabled: false, "
	restart(with, without)
	meanwhile()
	restart(without, with)
}

// restartWithMemoryResolver moves the server's accounts into its configuration, where the last of two equal keys counts.
func (s *site) restartWithMemoryResolver() {
	s.stop()
	preload := ""
	for _, file := range natstest.Must(filepath.Glob(s.file("../server/resolver/*.jwt")))(s) {
		account := strings.TrimSuffix(filepath.Base(file), ".jwt")
		preload += fmt.Sprintf("%s: %q\n", account, natstest.Must(os.ReadFile(file))(s))
	}
	s.write(serverConfig, s.read(serverConfig)+"\nresolver: MEMORY\nresolver_preload: {\n"+preload+"}\n")
	s.start()
}

// stores returns the server's own view of the streams of all accounts.
func (s *site) stores() map[string]server.StreamDetail {
	all := natstest.Must(s.server.Jsz(&server.JSzOptions{Accounts: true, Streams: true, Consumer: true, Config: true}))(s)
	streams := map[string]server.StreamDetail{}
	for _, account := range all.AccountDetails {
		for _, stream := range account.Streams {
			streams[stream.Name] = stream
		}
	}
	return streams
}

// holdings has the settings of each stream and consumer, and the numbers of their messages.
func (s *site) holdings() map[string]string {
	all := map[string]string{}
	for name, stream := range s.stores() {
		all[name] = fmt.Sprintf("%d %s", stream.State.Msgs, natstest.Must(json.Marshal(stream.Config))(s))
		for _, c := range stream.Consumer {
			all[name+"/"+c.Name] = fmt.Sprintf("%d %s", c.Delivered.Consumer, natstest.Must(json.Marshal(c.Config))(s))
		}
	}
	return all
}

// editStream changes ORDERS behind the team's back.
func (s *site) editStream(edit func(*nats.StreamConfig)) {
	js := s.path.stranger(s)
	config := natstest.Must(js.StreamInfo("ORDERS"))(s).Config
	edit(&config)
	natstest.Must(js.UpdateStream(&config))(s)
}

// addConsumer makes another program's durable on ORDERS.
func (s *site) addConsumer(name, filter string) {
	config := &nats.ConsumerConfig{Durable: name, FilterSubject: filter, AckPolicy: nats.AckExplicitPolicy}
	natstest.Must(s.path.stranger(s).AddConsumer("ORDERS", config))(s)
}

// trace gets the server's notices, and each protocol line of its new clients. The server waits for it before it acts on a line.
type trace func(line string)

func (f trace) Tracef(format string, args ...any)  { f(fmt.Sprintf(format, args...)) }
func (f trace) Noticef(format string, args ...any) { f(fmt.Sprintf(format, args...)) }
func (trace) Warnf(string, ...any)                 {}
func (trace) Fatalf(string, ...any)                {}
func (trace) Errorf(string, ...any)                {}
func (trace) Debugf(string, ...any)                {}

// holder is a client with a credential, which it keeps whatever becomes of the file.
type holder struct {
	*site
	options []nats.Option
}

// login returns a client with the credential that a user gets now. The name is PROFILE.USER, or only the profile for ann.
func (s *site) login(name string) holder {
	s.Helper()
	profile, user, _ := strings.Cut(name, ".")
	return s.holderOf(profile, s.path.issue(s, profile, cmp.Or(user, "ann")))
}

func (s *site) holderOf(profile, file string) holder {
	s.Helper()
	h := holder{s, []nats.Option{nats.CustomInboxPrefix("_INBOX_" + profile), nats.NoReconnect(), connect.Quiet()}}
	if file != "" {
		h.options = append(h.options, rig.LoginOf(s, file))
	}
	return h
}

func (h holder) connect() rig.ActingUser {
	h.Helper()
	nc := natstest.Must(natstest.Dial(h.url(), h.options...))(h)
	h.Cleanup(nc.Close)
	return rig.ActingUser{Conn: nc}
}

// may reports whether the server admits the client, and then a publish.
func (h holder) may(subject string) bool {
	h.Helper()
	nc, err := natstest.Dial(h.url(), h.options...)
	if errors.Is(err, nats.ErrAuthorization) {
		return false
	}
	natstest.OK(h, err)
	defer nc.Close()
	return publishes(nc, subject)
}

func publishes(nc *nats.Conn, subject string) bool {
	return nc.Publish(subject, nil) == nil && nc.FlushTimeout(natstest.Patience) == nil && nc.LastError() == nil
}

// control is may for a positive control.
func (h holder) control(subject string) holder {
	h.Helper()
	if !h.may(subject) {
		h.Fatalf("the control may not publish %s", subject)
	}
	return h
}

// store publishes to a stream, and waits for each acknowledgement.
func (h holder) store(subjects ...string) {
	h.Helper()
	c := h.connect()
	defer c.Close()
	for _, subject := range subjects {
		natstest.Must(c.Conn.Request(subject, make([]byte, 100), natstest.Patience))(h)
	}
}

// takes returns the subjects of the messages that the client gets from a consumer, given as STREAM.NAME. It acknowledges them.
func (h holder) takes(consumer string) string {
	h.Helper()
	c := h.connect()
	defer c.Close()
	subjects, err := c.Pull(consumer, true)
	if !errors.Is(err, nats.ErrPermissionViolation) && !errors.Is(err, nats.ErrNoResponders) {
		natstest.OK(h, err)
	}
	return subjects
}
