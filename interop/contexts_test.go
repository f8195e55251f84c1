package interop

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// The passwords and tokens of the servers below. No output may contain them.
const (
	password = "pw-opensesame-1"
	token    = "tk-opensesame-2"
)

// contextHome is a home directory with contexts, which both programs use.
type contextHome struct {
	built programs
	dir   string
	env   []string
}

func (h *contextHome) path(name string) string { return filepath.Join(h.dir, name) }

func (h *contextHome) write(t *testing.T, name string, text []byte) string {
	t.Helper()
	path := h.path(name)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, text, 0o700); err != nil {
		t.Fatal(err)
	}
	return path
}

func (h *contextHome) save(t *testing.T, name string, fields map[string]any) {
	t.Helper()
	text, err := json.Marshal(fields)
	if err != nil {
		t.Fatal(err)
	}
	h.write(t, filepath.Join("config/nats/context", name+".json"), text)
}

func (h *contextHome) run(t *testing.T, env []string, program string, args ...string) result {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir, cmd.Env = h.dir, append(append([]string{}, h.env...), env...)
	return finish(t, cmd)
}

// doctor reports whether the doctor connected, and how many servers it heard.
func (h *contextHome) doctor(t *testing.T, env []string, args ...string) (connected bool, servers int, r result) {
	t.Helper()
	r = h.run(t, env, h.built.product, append([]string{"doctor", "-o", "json", "--timeout", "5s"}, args...)...)
	var report struct{ Servers []struct{ Name string } }
	return json.Unmarshal([]byte(r.stdout), &report) == nil, len(report.Servers), r
}

func inline(text []byte) string { return "data:;base64," + base64.StdEncoding.EncodeToString(text) }

// contextServers are real servers, one for each login method, with their users' credentials.
type contextServers struct {
	jwt, passwords, token, mapped, nsc string // URLs

	user, own, bearer natstest.Creds // system account users; own may subscribe only to its inbox
	nkey              []byte
}

func startContextServers(t *testing.T, h *contextHome) *contextServers {
	t.Helper()
	operator := natstest.Start(t)
	s := &contextServers{jwt: operator.URL(), user: operator.System.User(t, jwt.Permissions{})}
	s.own = operator.System.User(t, jwt.Permissions{}, func(u *jwt.UserClaims) { u.Sub.Allow.Add("_INBOX_" + u.Subject + ".>") })
	s.bearer = operator.System.User(t, jwt.Permissions{}, func(u *jwt.UserClaims) { u.BearerToken = true })
	pair, err := nkeys.CreateUser()
	if err != nil {
		t.Fatal(err)
	}
	public, _ := pair.PublicKey()
	s.nkey, _ = pair.Seed()
	const config = "listen: \"127.0.0.1:-1\"\nsystem_account: SYS\naccounts { SYS { users: [ %s ] } }\n"
	s.passwords = serve(t, h.built.server, fmt.Sprintf(config, fmt.Sprintf("{ user: ops, password: %q }, { nkey: %s }", password, public)))
	s.token = serve(t, h.built.server, fmt.Sprintf("listen: \"127.0.0.1:-1\"\nauthorization { token: %q }\n", token))
	if err := natstest.WriteCertificate(h.path("tls"), "localhost", "127.0.0.1"); err != nil {
		t.Fatal(err)
	}
	s.mapped = serve(t, h.built.server, fmt.Sprintf(config+"tls { cert_file: %q, key_file: %q, ca_file: %q, verify_and_map: true, handshake_first: true }\n",
		"{ user: localhost }", h.path("tls/cert.pem"), h.path("tls/key.pem"), h.path("tls/cert.pem")))
	s.nsc = h.nscStore(t)
	return s
}

// nscStore creates an operator with nsc and starts a server that trusts it.
func (h *contextHome) nscStore(t *testing.T) string {
	t.Helper()
	must := func(args ...string) string {
		t.Helper()
		r := h.run(t, nil, h.path("bin/nsc"), args...)
		if r.code != 0 {
			t.Fatalf("nsc %v, got exit %d and %q", args, r.code, r.stderr)
		}
		return r.stdout
	}
	must("add", "operator", "--sys", "--name", "acme")
	url := serve(t, h.built.server, must("generate", "config", "--mem-resolver")+"\nlisten: \"127.0.0.1:-1\"\n")
	must("edit", "operator", "--service-url", url)
	return url
}

// proxy starts a SOCKS5 server without authentication and counts its connections.
func proxy(t *testing.T) (url string, dialed *atomic.Int32) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	dialed = new(atomic.Int32)
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			dialed.Add(1)
			go relay(conn)
		}
	}()
	return "socks5://" + l.Addr().String(), dialed
}

// relay handles a request for an IPv4 address (RFC 1928).
func relay(conn net.Conn) {
	defer conn.Close()
	head := make([]byte, 2)
	if _, err := io.ReadFull(conn, head); err != nil {
		return
	}
	if _, err := io.ReadFull(conn, make([]byte, head[1])); err != nil {
		return
	}
	_, _ = conn.Write([]byte{5, 0})
	ask := make([]byte, 10)
	if _, err := io.ReadFull(conn, ask); err != nil || ask[3] != 1 || !net.IP(ask[4:8]).IsLoopback() {
		return
	}
	there, err := net.DialTCP("tcp", nil, &net.TCPAddr{IP: ask[4:8], Port: int(binary.BigEndian.Uint16(ask[8:]))})
	if err != nil {
		return
	}
	defer there.Close()
	_, _ = conn.Write([]byte{5, 0, 0, 1, 0, 0, 0, 0, 0, 0})
	go func() { _, _ = io.Copy(there, conn); there.Close() }()
	_, _ = io.Copy(conn, there)
}

// contextCase is a context and the expected result for both programs.
type contextCase struct {
	name    string
	url     string
	fields  map[string]any
	env     []string
	refused string // part of cotalctl's error; "" if both connect
}

func connecting(h *contextHome, s *contextServers, socks string) []contextCase {
	creds, err := jwt.FormatUserConfig(s.user.JWT, []byte(s.user.Seed))
	if err != nil {
		panic(err)
	}
	f := func(pairs ...any) map[string]any {
		out := map[string]any{}
		for i := 0; i < len(pairs); i += 2 {
			out[pairs[i].(string)] = pairs[i+1]
		}
		return out
	}
	cert, key := h.path("tls/cert.pem"), h.path("tls/key.pem")
	host := strings.Replace(s.mapped, "nats://127.0.0.1", "tls://localhost", 1)
	return []contextCase{
		{name: "creds-path", url: s.jwt, fields: f("creds", h.path("sys.creds"))},
		{name: "creds-home", url: s.jwt, fields: f("creds", "$DATA/sys.creds"), env: []string{"DATA=" + h.dir}},
		{name: "creds-file", url: s.jwt, fields: f("creds", "file://"+h.path("sys.creds"))},
		{name: "creds-env", url: s.jwt, fields: f("creds", "env://SYS_CREDS"), env: []string{"SYS_CREDS=" + string(creds)}},
		{name: "creds-data", url: s.jwt, fields: f("creds", inline(creds))},
		{name: "creds-op", url: s.jwt, fields: f("creds", "op://vault/nats/creds")},
		{name: "creds-nsc", url: s.nsc, fields: f("creds", "nsc://acme/SYS/sys")},
		{name: "nsc", fields: f("nsc", "nsc://acme/SYS/sys")}, // the URL comes from the operator JWT
		{name: "own-inbox", url: s.jwt, fields: f("user_jwt", s.own.JWT, "user_seed", s.own.Seed)},
		{name: "jwt-seed", url: s.jwt, fields: f("user_jwt", s.user.JWT, "user_seed", s.user.Seed)},
		{name: "jwt-seed-env", url: s.jwt, fields: f("user_jwt", "env://J", "user_seed", "env://S"), env: []string{"J=" + s.user.JWT, "S=" + s.user.Seed}},
		{name: "jwt-seed-file", url: s.jwt, fields: f("user_jwt", "file://"+h.path("sys.jwt"), "user_seed", "file://"+h.path("sys.nk"))},
		{name: "jwt-seed-data", url: s.jwt, fields: f("user_jwt", inline([]byte(s.user.JWT)), "user_seed", inline([]byte(s.user.Seed)))},
		{name: "bearer", url: s.jwt, fields: f("user_jwt", s.bearer.JWT)},
		{name: "nkey-path", url: s.passwords, fields: f("nkey", h.path("user.nk"))},
		{name: "nkey-data", url: s.passwords, fields: f("nkey", inline(s.nkey))},
		{name: "password", url: s.passwords, fields: f("user", "ops", "password", password)},
		{name: "password-env", url: s.passwords, fields: f("user", "ops", "password", "env://P"), env: []string{"P=" + password}},
		{name: "password-url", url: strings.Replace(s.passwords, "://", "://ops:"+password+"@", 1)},
		{name: "token", url: s.token, fields: f("token", token)},
		{name: "token-url", url: strings.Replace(s.token, "://", "://"+token+"@", 1)},
		{name: "certificate", url: s.mapped, fields: f("cert", cert, "key", "file://"+key, "ca", cert, "tls_first", true)},
		{name: "certificate-host", url: host, fields: f("cert", cert, "key", key, "ca", cert, "tls_first", true)},
		{name: "proxy", url: s.jwt, fields: f("creds", h.path("sys.creds"), "socks_proxy", socks)},
		{name: "inbox", url: s.jwt, fields: f("creds", h.path("sys.creds"), "inbox_prefix", "_MINE")},
		{name: "the rest", url: s.jwt, fields: f("creds", h.path("sys.creds"), "description", "d", "color_scheme", "blue", "jetstream_domain", "hub",
			"jetstream_api_prefix", "js.api", "jetstream_event_prefix", "js.event")},
	}
}

// refusing returns broken contexts, each with a secret that an error message could leak.
func refusing(h *contextHome, s *contextServers) []contextCase {
	f := func(name string, value any, more ...string) map[string]any {
		out := map[string]any{name: value}
		for i := 0; i < len(more); i += 2 {
			out[more[i]] = more[i+1]
		}
		return out
	}
	nowhere := "nats://ops:" + password + "@127.0.0.1:1"
	secret := inline([]byte(password))
	return []contextCase{
		{name: "no-file", url: s.jwt, fields: f("creds", h.path("none.creds"), "token", token), refused: "none.creds: no such file"},
		{name: "seed-as-path", url: s.jwt, fields: f("nkey", s.user.Seed), refused: "no such file"},
		{name: "jwt-as-path", url: s.jwt, fields: f("creds", s.user.JWT), refused: "context jwt-as-path: open "},
		{name: "data-as-path", url: s.jwt, fields: f("creds", strings.Replace(secret, "b3Bl", "\nb3Bl", 1)), refused: "open data:.redacted."},
		{name: "data-no-creds", url: s.jwt, fields: f("creds", secret), refused: "creds: "},
		{name: "bad-base64", url: s.jwt, fields: f("user_seed", "data:;base64,"+password+"!", "user_jwt", s.user.JWT), refused: "user_seed: illegal base64"},
		{name: "wrong-seed", url: s.jwt, fields: f("user_seed", string(s.nkey), "user_jwt", s.user.JWT), refused: "the broker refuses the credential"},
		{name: "no-seed", url: s.jwt, fields: f("user_seed", password, "user_jwt", s.user.JWT), refused: "seed"},
		{name: "bad-jwt", url: s.jwt, fields: f("user_jwt", s.user.JWT[:60], "user_seed", s.user.Seed), refused: "the broker refuses the credential"},
		{name: "scheme-in-password", url: s.passwords, fields: f("password", "env:"+password, "user", "ops"), refused: `password: env: variable "env:.redacted.`},
		{name: "quote-in-token", url: s.token, fields: f("token", `env:"`+password), refused: `variable "env:.redacted.`},
		{name: "file-in-password", url: s.passwords, fields: f("password", "file:"+password+" $x", "user", "ops"), refused: "file:.redacted."},
		{name: "no-variable", url: s.passwords, fields: f("password", "env://NONE", "user", "ops"), refused: `variable "NONE" is not set`},
		{name: "wrong-password", url: s.passwords, fields: f("password", token, "user", "ops"), refused: "the broker refuses the credential"},
		{name: "wrong-token", url: s.token, fields: f("token", password), refused: "the broker refuses the credential"},
		{name: "refused", url: nowhere, fields: f("token", token), refused: "no server is reachable"},
		{name: "no-url", url: nowhere + "x%", fields: f("token", token), refused: "this is not a URL"},
		{name: "op-fails", url: s.passwords, fields: f("password", "op://vault/none/x", "user", "ops"), refused: "op read failed"},
		{name: "nsc-unknown", url: s.nsc, fields: f("creds", "nsc://acme/SYS/nobody"), refused: "nobody"},
		{name: "no-nsc", url: s.nsc, fields: f("creds", "nsc://acme/SYS/sys"), env: []string{"PATH=" + h.path("tls")}, refused: "nsc.*not found"},
		{name: "ca-data", url: s.mapped, fields: f("ca", secret), refused: `ca: scheme "data" not supported`},
		{name: "unknown-authority", url: s.mapped, fields: f("tls_first", true), refused: "TLS certificate is not trusted"},
		{name: "proxy-scheme", url: s.jwt, fields: f("socks_proxy", "ftp://u:"+password+"@127.0.0.1:1"), refused: "unknown scheme"},
	}
}

// testContexts checks that the doctor connects with every context that the nats command connects with. Otherwise it must say why, without
// leaking a secret.
func testContexts(t *testing.T, built programs) {
	h := &contextHome{built: built, dir: t.TempDir()}
	h.env = []string{"HOME=" + h.dir, "XDG_CONFIG_HOME=" + h.path("config"), "XDG_DATA_HOME=" + h.path("data"), "NO_COLOR=1",
		"PATH=" + h.path("bin") + ":" + os.Getenv("PATH")}
	nsc, err := os.ReadFile(built.nsc)
	if err != nil {
		t.Fatal(err)
	}
	h.write(t, "bin/nsc", nsc)
	s := startContextServers(t, h)
	creds, err := jwt.FormatUserConfig(s.user.JWT, []byte(s.user.Seed))
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string][]byte{"sys.creds": creds, "sys.jwt": []byte(s.user.JWT), "sys.nk": []byte(s.user.Seed + "\n"), "user.nk": s.nkey,
		"bin/op": []byte("#!/bin/sh\ncase $2 in *none*) exit 1;; esac\nexec cat '" + h.path("sys.creds") + "'\n")} {
		h.write(t, name, text)
	}
	socks, dialed := proxy(t)
	secrets := regexp.MustCompile(strings.Join([]string{"opensesame", base64.StdEncoding.EncodeToString([]byte(password)), `\bS[UAO][A-Z2-7]{40}`, "eyJ"}, "|"))
	for _, c := range append(connecting(h, s, socks), refusing(h, s)...) {
		t.Run(c.name, func(t *testing.T) {
			fields := maps.Clone(c.fields)
			if fields == nil {
				fields = map[string]any{}
			}
			if c.url != "" {
				fields["url"] = c.url
			}
			h.save(t, c.name, fields)
			stock := h.run(t, c.env, built.nats, "--context", c.name, "--timeout", "5s", "pub", "contexts.try", "x")
			connected, servers, r := h.doctor(t, c.env, "--context", c.name, "--save", h.path(c.name+".snapshot"))
			said := r.stdout + r.stderr
			if text, err := os.ReadFile(h.path(c.name + ".snapshot")); err == nil {
				said += string(text)
			}
			if hit := secrets.FindString(said); hit != "" {
				t.Errorf("cotalctl brings out %q", hit)
			}
			if c.refused != "" {
				if stock.code == 0 || connected || r.code != 1 || !regexp.MustCompile(c.refused).MatchString(r.stderr) {
					t.Errorf("got exit %d of nats and %d of cotalctl, which says\n%s\nwant both to refuse, for %q", stock.code, r.code, r.stderr, c.refused)
				}
				return
			}
			if stock.code != 0 {
				t.Errorf("the control: nats got exit %d and %q", stock.code, stock.stderr)
			}
			if !connected || servers == 0 {
				t.Errorf("cotalctl, got a connection %t with %d servers, exit %d and\n%s", connected, servers, r.code, r.stderr)
			}
		})
	}
	if dialed.Load() < 2 {
		t.Errorf("the proxy, got %d connections, want one of each program", dialed.Load())
	}
	t.Run("selected", func(t *testing.T) { testSelected(t, h) })
}

// testSelected checks that without --context the doctor picks the same context as nats.
func testSelected(t *testing.T, h *contextHome) {
	for _, tt := range []struct {
		name string
		env  []string
		args []string
		want string
		code int // 1 means refused; the servers are unfit for Cotal
	}{
		{"none is selected", nil, nil, "no system credential", 1},
		{"NATS_CONTEXT", []string{"NATS_CONTEXT=creds-path"}, nil, "with the context creds-path", 0},
		{"a file", nil, []string{"--context", h.path("config/nats/context/creds-path.json")}, "", 0},
		{"an unknown one", nil, []string{"--context", "creds-pth"}, "context creds-pth: it does not exist; the contexts are .*creds-path, ", 1},
		{"another home", []string{"XDG_CONFIG_HOME=" + h.path("tls")}, []string{"--context", "creds-path"}, "there is no other context", 1},
		{"--server wins", nil, []string{"--context", "creds-path", "--server", "nats://127.0.0.1:1"}, "no server is reachable", 1},
		{"--creds wins", nil, []string{"--context", "creds-path", "--creds", h.path("none.creds")}, "none.creds", 1},
	} {
		connected, _, r := h.doctor(t, tt.env, tt.args...)
		if connected != (tt.code == 0) || !regexp.MustCompile(tt.want).MatchString(r.stderr) {
			t.Errorf("%s: got a connection %t and\n%s", tt.name, connected, r.stderr)
		}
	}
	if r := h.run(t, nil, h.built.nats, "context", "select", "creds-path"); r.code != 0 {
		t.Fatalf("nats context select, got %q", r.stderr)
	}
	if connected, _, r := h.doctor(t, nil); !connected || !strings.Contains(r.stderr, "with the context creds-path") {
		t.Errorf("a selected one: got a connection %t and\n%s", connected, r.stderr)
	}
}
