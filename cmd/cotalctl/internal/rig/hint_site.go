//go:build integration

package rig

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// HintedPolicy is the first policy of a HintSite.
const HintedPolicy = `policy: shop
streams: {ORDERS: {subjects: orders.>}}
profiles:
  root: {admin: true}
  web: {publish: "chat.{user}"}
users: {root: [r], web: [ann, bob]}
`

// HintSite is a deployment of HintedPolicy with one stored order. A test causes one fault after another, and follows each hint.
type HintSite struct {
	*Deployment
	output string // of the last command
}

// NewHintSite makes a target of one of the ApplyTargets. It calls t.Parallel.
func NewHintSite(t *testing.T, kind string) *HintSite {
	t.Parallel()
	s := &HintSite{Deployment: Deploy(t, kind, t.TempDir())}
	s.Write("shop.yaml", HintedPolicy)
	s.Applies(0)
	s.Root("store", "orders.1")
	s.Works("ann")
	return s
}

func (s *HintSite) Write(name, text string) string {
	natstest.OK(s, os.WriteFile(s.Path(name), []byte(text), 0o600))
	return s.Path(name)
}

func (s *HintSite) Edit(name, pattern, with string) {
	s.Helper()
	ReplaceInFile(s, s.Path(name), pattern, with)
}

// Run runs cotalctl, and checks the exit code. The server is reloaded when the command asks for that.
func (s *HintSite) Run(code int, args ...string) {
	s.Helper()
	var out bytes.Buffer
	got := root.Run(args, strings.NewReader(""), &out, io.MultiWriter(&out, s.Reloader))
	s.ended(got, code, out.String())
}

func (s *HintSite) ended(got, want int, output string) {
	s.Helper()
	s.output = output
	if got != want {
		s.Fatalf("got exit %d, want %d\n%s", got, want, output)
	}
}

// Applies applies shop.yaml to the site's target and server.
func (s *HintSite) Applies(code int, flags ...string) {
	s.Helper()
	got, out, errs := s.Apply("shop.yaml", append(flags, "--yes")...)
	s.ended(got, code, out+errs)
}

// AppliesTo applies shop.yaml to the site's server, with other flags for the target.
func (s *HintSite) AppliesTo(code int, flags ...string) {
	s.Helper()
	s.Run(code, slices.Concat([]string{"apply", s.Path("shop.yaml"), "--yes", "--out", s.Path("creds"), "--server", s.URL}, flags)...)
}

// Hint returns the words of the pattern's groups in the last output, and then the values that the reader has to supply.
func (s *HintSite) Hint(pattern string, values ...string) []string {
	s.Helper()
	var words []string
	for word := range strings.FieldsSeq(strings.Join(PrintedValues(s, s.output, pattern), " ")) {
		words = append(words, strings.Trim(word, "'"))
	}
	return append(words, values...)
}

// Root acts as the administrator, with its present credential.
func (s *HintSite) Root(verb string, args ...string) string {
	s.Helper()
	s.HandOut("root.r", "")
	return natstest.Must(s.As("root.r", verb, args...))(s)
}

// Works checks a user of the profile web with its present credential.
func (s *HintSite) Works(name string) {
	s.Helper()
	s.HandOut("web."+name, "")
	s.WorksWith(name, s.Logins["web."+name])
}

// WorksWith checks that a login may publish only to its own subject, and that the order is still stored.
func (s *HintSite) WorksWith(name string, login nats.Option) {
	s.Helper()
	user := "web." + name
	s.Logins[user] = login
	s.Inboxes[user] = "_INBOX_" + user
	natstest.Must(s.As(user, "publish", "chat."+name))(s)
	s.Refuses("Permissions Violation", user, "publish", "chat.other")
	s.Root("request", "$JS.API.STREAM.MSG.GET.ORDERS", `{"seq":1}`)
}

// Refuses checks that the server refuses a user who has the credential that it last worked with.
func (s *HintSite) Refuses(reason, user, verb string, args ...string) {
	s.Helper()
	if _, err := s.As(user, verb, args...); err == nil || !strings.Contains(err.Error(), reason) {
		s.Fatalf("%s: got %v, want %s", user, err, reason)
	}
}

func (s *HintSite) LockedOut(name string) {
	s.Helper()
	s.Refuses("Authorization Violation", "web."+name, "publish", "chat."+name)
}

// ListOwnKey lists the user web.eve with a key that she holds herself, and applies that.
func (s *HintSite) ListOwnKey() (key nkeys.KeyPair, public string) {
	key = natstest.Must(nkeys.CreateUser())(s)
	public = natstest.Must(key.PublicKey())(s)
	s.Edit("shop.yaml", `web: \[.*\]`, "web: {ann: {}, bob: {}, eve: {key: "+public+"}}")
	s.Applies(0)
	return key, public
}

// SeedOf returns the file with the seed for a JWT of the store.
func (s *HintSite) SeedOf(file string) string {
	token := natstest.Must(os.ReadFile(s.Path("stores/test/" + file)))(s)
	public := natstest.Must(jwt.Decode(natstest.Must(jwt.ParseDecoratedJWT(token))(s)))(s).Claims().Subject
	return s.Path(filepath.Join("keys", "keys", public[:1], public[1:3], public+".nk"))
}
