package rig

import (
	"encoding/json"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/rogpeppe/go-internal/testscript"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// secrets matches what no output may contain: a seed, or a whole JWT.
var secrets = regexp.MustCompile(`\bS[OAUNCX][A-Z2-7]{56}\b|\beyJ[A-Za-z0-9_-]{20,}\.[A-Za-z0-9_-]+\.[A-Za-z0-9_-]{20,}`)

// lacks secrets [file...]: the last output, and the files, hold no seed and no JWT.
func lacks(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) == 0 || args[0] != "secrets" {
		ts.Fatalf("usage: lacks secrets [file...]")
	}
	for _, name := range append([]string{"stdout", "stderr"}, args[1:]...) {
		if m := secrets.FindString(ts.ReadFile(name)); m != "" {
			ts.Fatalf("%s holds a secret that begins with %s", name, m[:3])
		}
	}
}

// onlynone FILE: FILE is a plan in JSON with at least one action, all of them none.
func onlyNone(ts *testscript.TestScript, neg bool, args []string) {
	var plan struct {
		Schema  string
		Actions []struct{ Kind, Name, Action string }
	}
	ts.Check(json.Unmarshal([]byte(ts.ReadFile(args[0])), &plan))
	if plan.Schema != "cotalctl/plan/v1" || len(plan.Actions) == 0 {
		ts.Fatalf("%s is no plan with actions", args[0])
	}
	for _, a := range plan.Actions {
		if a.Action != "none" {
			ts.Fatalf("%s %s is planned as %s", a.Kind, a.Name, a.Action)
		}
	}
	ts.Logf("%d actions, all none", len(plan.Actions))
	if neg {
		ts.Fatalf("usage: onlynone FILE")
	}
}

// sameas A B: the two files are equal and not empty.
func sameAs(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: sameas A B")
	}
	a, b := ts.ReadFile(args[0]), ts.ReadFile(args[1])
	if a != b || a == "" {
		ts.Fatalf("%s (%d bytes) and %s (%d bytes) differ or are empty", args[0], len(a), args[1], len(b))
	}
}

// truncate FILE: cut FILE to half its length, like an interrupted copy.
func truncate(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: truncate FILE")
	}
	data := ts.ReadFile(args[0])
	ts.Check(os.WriteFile(ts.MkAbs(args[0]), []byte(data[:len(data)/2]), 0o600))
}

// edit FROM TO OLD NEW: write FROM to TO with every OLD replaced; there must be one.
func Edit(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 4 {
		ts.Fatalf("usage: edit FROM TO OLD NEW")
	}
	text := ts.ReadFile(args[0])
	if !strings.Contains(text, args[2]) {
		ts.Fatalf("%s does not hold %q", args[0], args[2])
	}
	ts.Check(os.WriteFile(ts.MkAbs(args[1]), []byte(strings.ReplaceAll(text, args[2], args[3])), 0o600))
}

// hasmode MODE FILE: FILE has exactly the octal permissions MODE.
func hasMode(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: hasmode MODE FILE")
	}
	want, err := strconv.ParseUint(args[0], 8, 9)
	ts.Check(err)
	info, err := os.Lstat(ts.MkAbs(args[1]))
	ts.Check(err)
	if got := info.Mode() &^ os.ModeType; got != os.FileMode(want) {
		ts.Fatalf("%s has mode %v, want %v", args[1], got, os.FileMode(want))
	}
}

// dayafter DAYS NAME: set the variable NAME to the date that is DAYS after today in UTC, such as 2026-01-31.
func dayAfter(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: dayafter DAYS NAME")
	}
	days, err := strconv.Atoi(args[0])
	ts.Check(err)
	ts.Setenv(args[1], time.Now().UTC().AddDate(0, 0, days).Format(time.DateOnly))
}

// certificate DIR HOST…: write a self-signed cert.pem, and key.pem.
func certificate(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: certificate DIR HOST...")
	}
	ts.Check(natstest.WriteCertificate(ts.MkAbs(args[0]), args[1:]...))
}

// encodings are the ways in which Windows programs and old editors save text.
var encodings = map[string]encoding.Encoding{
	"bom":    unicode.UTF8BOM,
	"utf16":  unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), // PowerShell's >
	"latin1": charmap.ISO8859_1,
}

// encode FORM FROM TO: copy FROM to TO in the encoding FORM, with CRLF line ends.
func encode(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 3 || encodings[args[0]] == nil {
		ts.Fatalf("usage: encode bom|utf16|latin1 FROM TO")
	}
	data, err := encodings[args[0]].NewEncoder().String(strings.ReplaceAll(ts.ReadFile(args[1]), "\n", "\r\n"))
	ts.Check(err)
	ts.Check(os.WriteFile(ts.MkAbs(args[2]), []byte(data), 0o600))
}

// nscstore DIR: start a server, and write its store with the accounts APP, ACME and PLAIN, which has no JetStream, bearer tokens or leaf
// nodes. OPERATOR_SEED is the file of the operator's key, SYSTEM_CREDS that of a system user, and ADDR the server's host and port.
func nscStore(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: nscstore DIR")
	}
	t := ts.Value("T").(testing.TB)
	server := natstest.Start(t, natstest.FullResolver(t))
	acme := server.NewAccount(t, "ACME")
	plain := server.NewAccount(t, "PLAIN", func(c *jwt.AccountClaims) {
		c.Limits.JetStreamLimits, c.Limits.DisallowBearer, c.Limits.LeafNodeConn = jwt.JetStreamLimits{}, true, 0
	})
	for _, a := range []*natstest.Account{server.Account, acme, plain} {
		ts.Check(server.AccountResolver().Store(a.PublicKey(), a.JWT(t)))
	}
	ts.Setenv("ADDR", server.Addr().String())
	ts.Setenv("SYSTEM_CREDS", server.System.User(t, jwt.Permissions{}).File(t))
	ts.Setenv("OPERATOR_SEED", server.WriteNscStore(t, ts.MkAbs(args[0])))
}
