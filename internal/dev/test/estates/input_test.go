package estates_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nkeys"
	"github.com/rogpeppe/go-internal/txtar"
	"gopkg.in/yaml.v3"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// password is what users log in with unless a probe says NAME:PASSWORD.
const password = "open-sesame"

type row struct {
	name  string
	files map[string]string
}

// estate is a test case written to disk, with its keys and its server.
type estate struct {
	row
	t            *testing.T
	dir, scratch string // only dir is audited
	keys         map[string]nkeys.KeyPair
	jwts         map[string]string
	passwords    map[string]string // given by a probe and accepted by the server
	preload      string
	opts         *server.Options
	server, hub  *server.Server
	wait         time.Duration // how long to wait for the answer to a request
	startErr     error
}

func (e *estate) check(err error) {
	e.t.Helper()
	if err != nil {
		e.t.Fatal(err)
	}
}

func readRows() (rows []row) {
	for _, path := range must.Get(filepath.Glob("testdata/*.txtar")) {
		for _, f := range must.Get(txtar.ParseFile(path)).Files {
			dir, file, _ := strings.Cut(f.Name, "/")
			name := strings.TrimSuffix(filepath.Base(path), ".txtar") + "/" + dir
			if len(rows) == 0 || rows[len(rows)-1].name != name {
				rows = append(rows, row{name, map[string]string{}})
			}
			rows[len(rows)-1].files[file] = string(f.Data)
		}
	}
	return rows
}

// setting returns the arguments of all lines of "probes" that start with the word, and whether there is such a line.
func (r row) setting(word string) (args []string, found bool) {
	for line := range strings.Lines(r.files["probes"]) {
		if f := strings.Fields(line); len(f) > 0 && f[0] == word {
			args, found = append(args, f[1:]...), true
		}
	}
	return args, found
}

func newEstate(t *testing.T, r row) *estate {
	e := &estate{row: r, t: t, dir: t.TempDir(), scratch: t.TempDir(),
		keys: map[string]nkeys.KeyPair{}, jwts: map[string]string{}, passwords: map[string]string{}}
	if claims, ok := r.files["claims.yaml"]; ok {
		e.mint(e.expand(claims))
	}
	for name, text := range r.files {
		if name != "probes" && name != "claims.yaml" {
			e.write(name, e.expand(text))
		}
	}
	return e
}

func (e *estate) write(name, text string) {
	path := filepath.Join(e.dir, name)
	e.check(os.MkdirAll(filepath.Dir(path), 0o700))
	e.check(os.WriteFile(path, []byte(text), 0o600))
}

var macroCall = regexp.MustCompile(`@(\w+)\(([^)]*)\)`)

func (e *estate) expand(text string) string {
	return macroCall.ReplaceAllStringFunc(text, func(call string) string {
		m := macroCall.FindStringSubmatch(call)
		return e.macro(m[1], m[2])
	})
}

func (e *estate) macro(name, arg string) string {
	switch name {
	case "operator": // operator mode with all accounts in a memory resolver
		return fmt.Sprintf("operator: %q\nsystem_account: %s\nresolver: MEMORY\nresolver_preload {\n%s}",
			e.jwts["operator"], e.accountKey("SYS"), e.preload)
	case "jwt":
		return e.jwts[arg]
	case "key":
		return e.accountKey(arg)
	case "nkey":
		return e.publicKey(arg, nkeys.PrefixByteUser)
	case "unix":
		return fmt.Sprint(fromNow(arg))
	case "noon": // a time zone in which it is now between 12:00 and 13:00
		return fmt.Sprintf("Etc/GMT%+d", time.Now().UTC().Hour()-12)
	case "scratch":
		return filepath.ToSlash(e.scratch)
	case "certs":
		e.check(natstest.WriteCertificate(e.scratch, "localhost", loopback))
		return filepath.ToSlash(e.scratch)
	case "subjects":
		var list []string
		for i := range must.Get(strconv.Atoi(arg)) {
			list = append(list, fmt.Sprintf("plant.line%03d.state", i))
		}
		return strings.Join(list, ", ")
	}
	panic("unknown macro " + name)
}

func fromNow(duration string) int64 {
	if duration == "" || duration == "never" {
		return 0
	}
	return time.Now().Add(must.Get(time.ParseDuration(duration))).Unix()
}

// publicKey creates the named key on first use.
func (e *estate) publicKey(name string, kind nkeys.PrefixByte) string {
	if e.keys[name] == nil {
		e.keys[name] = must.Get(nkeys.CreatePair(kind))
	}
	return must.Get(e.keys[name].PublicKey())
}

func (e *estate) accountKey(name string) string { return e.publicKey(name, nkeys.PrefixByteAccount) }

// claims describes an account or a user in claims.yaml.
type claims struct {
	Account         string
	Signer, Scope   string         // the name of a signing key, or of a scoped one
	Starts, Expires string         // durations from now
	Nats            map[string]any `yaml:",inline"` // fields of the JWT's "nats" object
}

func (e *estate) fill(name string, c claims, data *jwt.ClaimsData, nats any) {
	data.Name, data.NotBefore, data.Expires = name, fromNow(c.Starts), fromNow(c.Expires)
	decoder := json.NewDecoder(strings.NewReader(string(must.Get(json.Marshal(c.Nats)))))
	decoder.DisallowUnknownFields()
	e.check(decoder.Decode(nats))
}

// mint signs an operator, the system account SYS and the accounts and users of claims.yaml, and writes them as .jwt and .creds files.
func (e *estate) mint(text string) {
	var doc struct{ Accounts, Users map[string]claims }
	e.check(yaml.Unmarshal([]byte(text), &doc))
	operator := jwt.NewOperatorClaims(e.publicKey("operator", nkeys.PrefixByteOperator))
	operator.Name, operator.SystemAccount = "operator", e.accountKey("SYS")
	e.jwts["operator"] = must.Get(operator.Encode(e.keys["operator"]))
	e.write("operator.jwt", e.jwts["operator"])
	doc.Accounts["SYS"] = claims{}
	for name, c := range doc.Accounts {
		account := jwt.NewAccountClaims(e.accountKey(name))
		e.fill(name, c, &account.ClaimsData, &account.Account)
		e.jwts[name] = must.Get(account.Encode(e.keys["operator"]))
		e.preload += fmt.Sprintf("  %s: %q\n", account.Subject, e.jwts[name])
		e.write(name+".jwt", e.jwts[name])
	}
	for name, c := range doc.Users {
		e.mintUser(name, c)
		e.write(name+".creds", string(must.Get(jwt.FormatUserConfig(e.jwts[name], must.Get(e.keys[name].Seed())))))
	}
}

// mintUser signs a user. By default it expires in a day and, unless it is scoped, is limited to STANDARD connections.
func (e *estate) mintUser(name string, c claims) {
	user := jwt.NewUserClaims(e.publicKey(name, nkeys.PrefixByteUser))
	user.AllowedConnectionTypes.Add(jwt.ConnectionTypeStandard)
	if c.Scope != "" {
		user.SetScoped(true)
	}
	c.Expires = cmp.Or(c.Expires, "24h")
	e.fill(name, c, &user.ClaimsData, &user.User)
	signer := cmp.Or(c.Scope, c.Signer, c.Account)
	if account := e.accountKey(c.Account); e.accountKey(signer) != account {
		user.IssuerAccount = account
	}
	e.jwts[name] = must.Get(user.Encode(e.keys[signer]))
}
