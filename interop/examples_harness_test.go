package interop

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

var examples = map[string]struct {
	test      func(*testing.T, *example)
	listeners []string
}{
	"shop.yaml":            {test: testShop},
	"tenants.yaml":         {test: testTenants},
	"work-queue.yaml":      {test: testWorkQueue},
	"micro-services.yaml":  {test: testMicroServices},
	"device-settings.yaml": {test: testDeviceSettings},
	"browser.yaml":         {testBrowser, []string{"--websocket"}},
	"mqtt-devices.yaml":    {testMQTTDevices, []string{"--mqtt"}},
	"leaf-node.yaml":       {testLeafNode, []string{"--leafnodes"}},
}

var commentedCommand = regexp.MustCompile(`(?m)^#   cotalctl ((?:apply|mint) .*)$`)

// testExamples runs the commands in the first lines of each example, starts a broker and lets the example's clients work.
func testExamples(t *testing.T, built programs) {
	files, index := must(filepath.Glob("../examples/*.yaml"))(t), must(os.ReadFile("../examples/README.md"))(t)
	equal(t, "example files", len(files), len(examples))
	for _, file := range files {
		name := filepath.Base(file)
		t.Run(name, func(t *testing.T) {
			text := string(must(os.ReadFile(file))(t))
			if examples[name].test == nil || !strings.Contains(string(index), "("+name+")") || !strings.Contains(text, "\ntests:") {
				t.Fatal("an example needs a test here, a row in examples/README.md and tests: of its own")
			}
			e := &example{product: newProduct(t, built), built: built}
			check(t, os.WriteFile(filepath.Join(e.home, name), []byte(text), 0o600))
			for _, m := range commentedCommand.FindAllStringSubmatch(text, -1) {
				e.must(t, strings.Fields(strings.Replace(m[1], "apply", "apply --yes", 1))...)
			}
			e.urls, _ = e.brokerWith(t, examples[name].listeners...)
			examples[name].test(t, e)
		})
	}
}

// example is an applied policy whose broker runs.
type example struct {
	*product
	built programs
	urls  []string // the NATS listener, then the example's extra listener
}

// client is a nats.go connection with a minted credential.
type client struct {
	*nats.Conn
	js   jetstream.JetStream
	errs chan error // errors from the server
}

var printedInbox = regexp.MustCompile(`nats\.CustomInboxPrefix\("([^"]+)"\)`)

func (e *example) connect(t *testing.T, profile string, set ...string) *client {
	t.Helper()
	return e.connectTo(t, e.urls[0], profile, set...)
}

// connectTo mints PROFILE.creds and connects with the inbox prefix that mint prints.
func (e *example) connectTo(t *testing.T, url, profile string, set ...string) *client {
	t.Helper()
	args := []string{"mint", profile, "-o", profile + ".creds"}
	for _, s := range set {
		args = append(args, "--set", s)
	}
	said := e.must(t, args...)
	inbox := printedInbox.FindStringSubmatch(said)
	if inbox == nil {
		t.Fatalf("cotalctl mint, got %q, want the inbox option for Go", said)
	}
	return dial(t, url, nats.UserCredentials(filepath.Join(e.home, profile+".creds")), nats.CustomInboxPrefix(inbox[1]))
}

func dial(t *testing.T, url string, opts ...nats.Option) *client {
	t.Helper()
	c := &client{errs: make(chan error, 16)}
	c.Conn = must(nats.Connect(url, append(opts, nats.NoReconnect(), nats.Timeout(patience),
		nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) { c.errs <- err }))...))(t)
	t.Cleanup(c.Close)
	c.js = must(jetstream.New(c.Conn))(t)
	return c
}

// refusesStandard checks that a credential for another connection type does not work as an ordinary client.
func (e *example) refusesStandard(t *testing.T, creds string) {
	t.Helper()
	nc, err := nats.Connect(e.urls[0], nats.UserCredentials(filepath.Join(e.home, creds)), nats.Timeout(patience))
	defer nc.Close()
	if !errors.Is(err, nats.ErrAuthorization) {
		t.Errorf("%s on the standard port: got %v, want %v", creds, err, nats.ErrAuthorization)
	}
}

// nats runs the nats command with nothing but a context that mint wrote.
func (e *example) nats(t *testing.T, file, args string, code int, want string) {
	t.Helper()
	if text := string(must(os.ReadFile(filepath.Join(e.home, file)))(t)); !strings.Contains(text, e.urls[0]) {
		t.Fatalf("%s, got %s, want the URL %s", file, text, e.urls[0])
	}
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, e.built.nats, strings.Fields("--context "+file+" "+args)...)
	cmd.Dir, cmd.Env = e.home, []string{"HOME=" + e.home, "XDG_CONFIG_HOME=" + e.home}
	if r := finish(t, cmd); r.code != code || !strings.Contains(r.stdout+r.stderr, want) {
		t.Errorf("nats %s, got %+v, want exit %d and %q", args, r, code, want)
	}
}

// listen subscribes and returns the messages as "subject data".
func (c *client) listen(t *testing.T, subject string) <-chan string {
	t.Helper()
	got := make(chan string, 1024)
	must(c.Subscribe(subject, func(m *nats.Msg) { got <- m.Subject + " " + string(m.Data) }))(t)
	check(t, c.Flush())
	return got
}

// serve answers each request with "ok", or with the error of work.
func (c *client) serve(t *testing.T, subject string, work func(*nats.Msg) error) {
	t.Helper()
	must(c.Subscribe(subject, func(m *nats.Msg) {
		answer := "ok"
		if err := work(m); err != nil {
			answer = err.Error()
		}
		_ = m.Respond([]byte(answer))
	}))(t)
	check(t, c.Flush())
}

func (c *client) ask(t *testing.T, subject, data string) string {
	t.Helper()
	return string(must(c.Request(subject, []byte(data), patience))(t).Data)
}

// refused runs a call until the server reports a permission violation that contains want.
func (c *client) refused(t *testing.T, want string, call func(context.Context)) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go call(ctx)
	if err := receive(t, c.errs); !errors.Is(err, nats.ErrPermissionViolation) || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want a permission violation for %s", err, want)
	}
}

func (c *client) cannotPublish(t *testing.T, subjects ...string) {
	t.Helper()
	for _, s := range subjects {
		c.refused(t, `Publish to "`+s, func(context.Context) { _ = c.Publish(s, nil) })
	}
}

func (c *client) cannotSubscribe(t *testing.T, subjects ...string) {
	t.Helper()
	for _, s := range subjects {
		c.refused(t, `Subscription to "`+s, func(context.Context) { _, _ = c.SubscribeSync(s) })
	}
}

func receive[T any](t *testing.T, ch <-chan T) (v T) {
	t.Helper()
	select {
	case v = <-ch:
	case <-time.After(patience):
		t.Fatalf("nothing received in %v", patience)
	}
	return v
}

func must[T any](v T, err error) func(testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		check(t, err)
		return v
	}
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func equal[T comparable](t testing.TB, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}
