package space

import (
	"bytes"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// Only the gate's checks refuse, and other failures are printed. A skipped check is not a pass. The gate names only checks that exist.
func TestGateJudges(t *testing.T) {
	t.Parallel()
	known := map[string]bool{}
	for _, c := range doctor.Checks() {
		known[c.ID] = true
	}
	for _, id := range GateChecks {
		if !known[id] {
			t.Errorf("%s is no check of the doctor", id)
		}
	}
	n1 := "n1"
	row := func(id string, s doctor.Status) doctor.Result {
		return doctor.Result{ID: id, Title: "title", Status: s, Server: &n1, Got: "this", Want: "that", Hint: "do it"}
	}
	for name, tc := range map[string]struct {
		checks []doctor.Result
		code   int
		text   string
	}{
		"all passed": {[]doctor.Result{row("D001", doctor.Pass), row("D004", doctor.Pass)}, exit.CodeClean, ""},
		"a floor": {[]doctor.Result{row("D001", doctor.Pass), row("D004", doctor.Fail)}, exit.CodeFindings,
			"cotalctl: FAIL D004 title on n1: this (expected: that)\n"},
		"a skip": {[]doctor.Result{row("D001", doctor.Pass), row("D004", doctor.Skip)}, exit.CodeFailed, "cotalctl: SKIP D004"},
		"both":   {[]doctor.Result{row("D001", doctor.Skip), row("D004", doctor.Fail)}, exit.CodeFindings, "cotalctl: SKIP D001"},
		"something else": {[]doctor.Result{row("D001", doctor.Pass), row("D999", doctor.Fail), row("D998", doctor.Skip)}, exit.CodeClean,
			"cotalctl: warning: these checks failed too, but do not stop the command\ncotalctl: FAIL D999"},
		"no fan-out": {[]doctor.Result{row("D004", doctor.Pass)}, exit.CodeFailed, ""},
		"nothing":    {nil, exit.CodeFailed, ""},
	} {
		var errs bytes.Buffer
		env := &Env{Context: t.Context(), Notes: &errs}
		err := env.refuseUnfit(&doctor.Report{Schema: doctor.ReportSchema, Checks: tc.checks})
		code := exit.CodeClean
		if err != nil {
			code = codeOf(t, err)
		}
		if code != tc.code || !strings.Contains(errs.String(), tc.text) || tc.text == "" && errs.Len() > 0 {
			t.Errorf("%s: got exit %d, %v, %q, want %d, %q", name, code, err, errs.String(), tc.code, tc.text)
		}
	}
}

// Logged URLs have no user information or keys, and are limited in length.
func TestLoggedURLs(t *testing.T) {
	t.Parallel()
	for in, want := range map[string]string{
		"nats://u:secret@a:4222,tls://b:4222": "nats://a:4222,tls://b:4222",
		"u:secret@a:4222":                     "a:4222",
		"a:4222":                              "a:4222",
		"nats://u:p@ss@a":                     "nats://a",
		"ws://a/eyJhbGciOiJub25lIn0.e30.x":    "ws://a/[key material]",
	} {
		if got := LoggedURLs(in); got != want {
			t.Errorf("%s: got %s, want %s", in, got, want)
		}
	}
	if got := LoggedURLs(strings.Repeat("nats://ü:4222,", 500)); len(got) > maxLoggedURLs {
		t.Errorf("got %d bytes, want at most %d", len(got), maxLoggedURLs)
	}
}

// After the doctor has run, connections to servers that it did not examine are refused.
func TestOnlyLookedAt(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t)
	nc := s.Connect(t, s.User(t, jwt.Permissions{}))
	for _, tt := range []struct {
		name string
		fit  []string
		code int
	}{
		{"nobody was asked", nil, exit.CodeClean},
		{"one of those", []string{"other", nc.ConnectedServerId()}, exit.CodeClean},
		{"another", []string{"other"}, exit.CodeFailed},
		{"none was fit", []string{}, exit.CodeFailed},
	} {
		err := (&Dialer{fitIDs: tt.fit}).checkExamined(nc)
		if code := exit.CodeClean; err != nil {
			code = codeOf(t, err)
			if code != tt.code {
				t.Errorf("%s: got %v, want exit %d", tt.name, err, tt.code)
			}
		} else if tt.code != code {
			t.Errorf("%s: got no error, want exit %d", tt.name, tt.code)
		}
	}
}

// A server logs an error for each handshake that the client refuses.
func TestGatherTrustsTheConnectionsCA(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	natstest.OK(t, natstest.WriteCertificate(dir, "127.0.0.1", "localhost"))
	cert := filepath.Join(dir, "cert.pem")
	secure := func(o *server.Options) {
		o.TLSConfig = natstest.Must(server.GenTLSConfig(&server.TLSConfigOpts{CertFile: cert, KeyFile: filepath.Join(dir, "key.pem")}))(t)
		o.TLSTimeout = 60
	}
	s := natstest.Start(t, secure)
	urls := s.URL() + "," + strings.Replace(s.URL(), "127.0.0.1", "localhost", 1)
	nc := natstest.Must(natstest.Dial(urls, s.System.User(t, jwt.Permissions{}).Option(), nats.RootCAs(cert),
		nats.DontRandomize(), nats.Timeout(time.Minute)))(t)
	defer nc.Close()
	named := natstest.Must(Gather(t.Context(), nc, doctor.Options{Timeout: time.Minute}))(t).Named
	if len(named) != 2 || named[0].Error+named[1].Error != "" {
		t.Errorf("got %+v, want two addresses without an error", named)
	}
}
