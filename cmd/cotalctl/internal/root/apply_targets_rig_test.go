//go:build integration

package root

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/core/apply/conf"
	"github.com/cotalctl/cotalctl/internal/core/apply/nsc"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/core/space/embedded"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

var applyTargets = []string{"dir", "nsc", "conf"}

// deployment is a target of apply with its server. An nsc store and a configuration have the accounts APP, ACME and PLAIN, and PLAIN has no
// JetStream. Every policy must list the admin root.r, who stands for other programs and looks at the server.
type deployment struct {
	testing.TB
	kind, dir string
	into      target.Target
	flags     []string
	url       string    // "" while the server is stopped
	mqtt      string    // the address of the MQTT listener, if there is one
	reloader  io.Writer // reloads the server when apply asks for that
	stop      func()
	logins    map[string]nats.Option // each user keeps the first credential that it got
	inboxes   map[string]string
}

// deploy makes a target in dir. The server of a space directory starts after the first apply, which makes that directory.
func deploy(t testing.TB, kind, dir string) *deployment {
	d := &deployment{TB: t, kind: kind, dir: dir, reloader: io.Discard, logins: map[string]nats.Option{}, inboxes: map[string]string{}}
	config := fmt.Sprintf("listen: \"127.0.0.1:-1\"\njetstream {store_dir: %q}\n", d.path("js"))
	switch kind {
	case "dir":
		d.into, d.flags = space.Target{Dir: d.path("D"), Fit: &space.FitRequest{Command: "apply"}}, []string{"--dir", d.path("D")}
		return d
	case "nsc":
		store := nsc.Target{Dir: d.path("stores/test"), Keys: d.path("keys"), Account: "APP"}
		d.into, d.flags = store, []string{"--nsc", "APP", "--nsc-store", store.Dir, "--nsc-keys", store.Keys}
		config += d.writeStore()
	case "conf":
		d.into = conf.Target{Path: d.path("nats.conf"), Account: "APP", Wait: patience}
		d.flags = []string{"--conf", d.path("nats.conf"), "--account", "APP"}
		config += "accounts {\n  APP {jetstream: enabled, users: [{user: app, password: pw}]}\n  ACME {jetstream: enabled}\n  PLAIN {}\n}\n"
	}
	natstest.OK(t, os.WriteFile(d.path("nats.conf"), []byte(config), 0o600))
	d.start()
	return d
}

// writeStore writes an nsc store, and returns the configuration of a server that can be restarted on it.
func (d *deployment) writeStore() string {
	s := natstest.Start(d, natstest.FullResolver(d))
	defer s.Shutdown()
	plain := s.NewAccount(d, "PLAIN", func(c *jwt.AccountClaims) { c.Limits.JetStreamLimits = jwt.JetStreamLimits{} })
	preload := ""
	for _, a := range []*natstest.Account{s.System, s.Account, s.NewAccount(d, "ACME"), plain} {
		preload += fmt.Sprintf("%s: %q\n", a.PublicKey(), a.JWT(d))
	}
	s.WriteNscStore(d, d.dir)
	return fmt.Sprintf("operator: %q\nsystem_account: %s\nresolver {type: full, dir: %q}\nresolver_preload {\n%s}\n",
		d.path("stores/test/test.jwt"), s.System.PublicKey(), d.path("resolver"), preload)
}

func (d *deployment) path(name string) string { return filepath.Join(d.dir, name) }

func (d *deployment) start() {
	if d.kind != "dir" {
		s := natstest.StartConfigured(d, d.path("nats.conf"))
		d.url, d.reloader, d.stop = s.ClientURL(), natstest.Reloader(d, s), func() { s.Shutdown(); s.WaitForShutdown() }
		return
	}
	dir := natstest.Must(keydir.Open(d.path("D")))(d)
	config := keydir.ServerOptions{Port: -1, MQTT: d.mqtt}
	s := natstest.Must(embedded.Start(bounded(d), embedded.Options{Dir: dir, Config: config, Announce: true}))(d)
	d.url, d.stop = s.ClientURL(), func() { natstest.OK(d, s.Shutdown()) }
	d.Cleanup(d.halt)
}

// halt stops the server, if it runs.
func (d *deployment) halt() {
	if d.url != "" {
		d.url = ""
		d.stop()
	}
}

// apply runs the command in this process, so that a server on a plain configuration can be reloaded when the command asks for it.
func (d *deployment) apply(file string, flags ...string) (code int, stdout, stderr string) {
	args := slices.Concat([]string{"apply", d.path(file), "--out", d.path("creds"), "--timeout", patience.String()}, d.flags, flags)
	if d.kind != "dir" && !slices.Contains(flags, "--offline") {
		args = append(args, "--server", d.url)
	}
	var out, errs bytes.Buffer
	code = Run(args, strings.NewReader(""), &out, io.MultiWriter(&errs, d.reloader))
	if code == 0 && d.stop == nil {
		d.start()
	}
	return code, out.String(), errs.String()
}

// handOut gives a user its present credential, and the inbox prefix to use with it. "" is the prefix of a profile without parameters.
func (d *deployment) handOut(user, inbox string) {
	profile, _, _ := strings.Cut(user, ".")
	d.inboxes[user] = cmp.Or(inbox, "_INBOX_"+profile)
	suffix := map[bool]string{true: ".nk", false: ".creds"}[d.kind == "conf"]
	text := natstest.Must(os.ReadFile(d.path("creds/" + user + suffix)))(d)
	key := natstest.Must(nkeys.ParseDecoratedNKey(text))(d)
	if d.logins[user] = nats.Nkey(natstest.Must(key.PublicKey())(d), key.Sign); d.kind != "conf" {
		d.logins[user] = nats.UserJWT(func() (string, error) { return nkeys.ParseDecoratedJWT(text) }, key.Sign)
	}
}

// as connects as a user, does one of the things below, and returns the result as text.
//
//	publish SUBJECT
//	request SUBJECT [BODY]                the answer
//	store SUBJECT…                        publish to a stream, and wait for each acknowledgement
//	durable STREAM NAME FILTERS [FIELDS]  create or update a consumer; FILTERS has commas, FIELDS are more settings in JSON
//	watch BUCKET NAME KEYS                create a watcher that delivers to the user's inbox
//	hear NAME                             the subject of the next message of that watcher
//	pull STREAM NAME [ack]                the subjects of all waiting messages
//	state STREAM                          the number of messages, then each consumer as NAME=FILTERS
func (d *deployment) as(user, verb string, args ...string) (string, error) {
	if d.logins[user] == nil {
		d.handOut(user, "")
	}
	inbox := d.inboxes[user]
	nc, err := nats.Connect(d.url, d.logins[user], nats.CustomInboxPrefix(inbox), connect.Quiet(), nats.NoReconnect(), nats.Timeout(patience))
	if err != nil {
		return "", err
	}
	defer nc.Close()
	c := actingUser{nc}
	switch verb {
	case "publish":
		return "", cmp.Or(nc.Publish(args[0], nil), c.refusal())
	case "request":
		return c.request(args[0], strings.Join(args[1:], ""))
	case "store":
		for _, subject := range args {
			if _, err := c.request(subject, ""); err != nil {
				return "", err
			}
		}
		return "", nil
	case "durable":
		fields := fmt.Sprintf(`"durable_name":%q,"ack_policy":"explicit"`, args[1])
		return c.create(args[0], args[1], args[2], strings.Join(append([]string{fields}, args[3:]...), ","))
	case "watch":
		return c.create("KV_"+args[0], args[1], "$KV."+args[0]+"."+args[2],
			fmt.Sprintf(`"deliver_subject":"%s.%s","ack_policy":"none","inactive_threshold":%d`, inbox, args[1], 100*patience))
	case "hear":
		m, err := natstest.Must(nc.SubscribeSync(inbox + "." + args[0]))(d).NextMsg(patience)
		return cmp.Or(m, &nats.Msg{}).Subject, err
	case "pull":
		return c.pull(args[0]+"."+args[1], len(args) > 2)
	case "state":
		return c.state(args[0])
	}
	d.Fatalf("unknown verb %q", verb)
	return "", nil
}

// actingUser is a connection that learns of a missing permission at once, and not by a timeout.
type actingUser struct{ *nats.Conn }

func (c actingUser) refusal() error { return cmp.Or(c.FlushTimeout(patience), c.LastError()) }

func (c actingUser) send(subject, body string) (*nats.Subscription, error) {
	sub, err := c.SubscribeSync(c.NewInbox())
	if err != nil {
		return nil, err
	}
	return sub, cmp.Or(c.PublishRequest(subject, sub.Subject, []byte(body)), c.refusal())
}

func (c actingUser) request(subject, body string) (string, error) {
	sub, err := c.send(subject, body)
	if err != nil {
		return "", err
	}
	m, err := sub.NextMsg(patience)
	if err != nil {
		return "", err
	} else if bytes.Contains(m.Data, []byte(`"error":`)) {
		return "", errors.New(string(m.Data))
	}
	return string(m.Data), nil
}

func (c actingUser) create(stream, name, filter, fields string) (string, error) {
	subject := "$JS.API.CONSUMER.CREATE." + stream + "." + name
	if strings.Contains(filter, ",") {
		list, _ := json.Marshal(strings.Split(filter, ","))
		fields += `,"filter_subjects":` + string(list)
	} else if filter != "" {
		subject, fields = subject+"."+filter, fields+fmt.Sprintf(`,"filter_subject":%q`, filter)
	}
	return c.request(subject, fmt.Sprintf(`{"stream_name":%q,"config":{"name":%q,%s}}`, stream, name, fields))
}

func (c actingUser) pull(consumer string, ack bool) (string, error) {
	got, err := c.next(consumer, ack, `{"batch":100,"no_wait":true}`)
	if got != "" || err != nil {
		return got, err
	}
	// The server answers that from a counter, which can lag behind a confirmed publish. With an expiry it reads the stream.
	return c.next(consumer, ack, `{"batch":100,"no_wait":true,"expires":250000000}`)
}

func (c actingUser) next(consumer string, ack bool, request string) (string, error) {
	sub, err := c.send("$JS.API.CONSUMER.MSG.NEXT."+consumer, request)
	var subjects []string
	for err == nil {
		var m *nats.Msg
		if m, err = sub.NextMsg(patience); err != nil || m.Header.Get("Status") != "" {
			break
		}
		if subjects = append(subjects, m.Subject); ack {
			err = m.AckSync(nats.AckWait(patience))
		}
	}
	return strings.Join(subjects, " "), err
}

func (c actingUser) state(stream string) (string, error) {
	var info nats.StreamInfo
	var list struct{ Consumers []nats.ConsumerInfo }
	for api, into := range map[string]any{"STREAM.INFO.": &info, "CONSUMER.LIST.": &list} {
		text, err := c.request("$JS.API."+api+stream, "")
		if err = cmp.Or(err, json.Unmarshal([]byte(text), into)); err != nil {
			return "", err
		}
	}
	var consumers []string
	for _, one := range list.Consumers {
		consumers = append(consumers, one.Name+"="+one.Config.FilterSubject+strings.Join(one.Config.FilterSubjects, ","))
	}
	slices.Sort(consumers)
	return strings.Join(append([]string{fmt.Sprint(info.State.Msgs)}, consumers...), " "), nil
}
