package report

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/dev/test/audittest"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/tool/input"
	"github.com/cotalctl/cotalctl/matrix"
)

const day = 24 * time.Hour

// estate is a directory of input files.
type estate struct {
	t       testing.TB
	dir     string
	cfg     audit.Config
	account nkeys.KeyPair
}

func newEstate(t testing.TB, policy string) *estate {
	e := &estate{t: t, dir: t.TempDir(), cfg: audit.Config{Now: time.Now().Add(time.Hour), NoDeputies: true}}
	if policy != "" {
		e.cfg.Contract = must.Get(matrix.ParsePolicy("policy.yaml", []byte(policy)))
	}
	return e
}

func (e *estate) write(name, text string) *estate {
	audittest.WriteFile(e.t, filepath.Join(e.dir, name), []byte(text))
	return e
}

// inAccount adds the account of the users that follow.
func (e *estate) inAccount(name string) *estate {
	e.account = must.Get(nkeys.CreateAccount())
	c := jwt.NewAccountClaims(must.Get(e.account.PublicKey()))
	c.Name, c.Limits.DiskStorage = name, jwt.NoLimit
	return e.write(name+".account.jwt", must.Get(c.Encode(must.Get(nkeys.CreateOperator()))))
}

// user adds or replaces a user. pub and sub are separated by spaces; 0 days means no expiry.
func (e *estate) user(name string, days int, pub, sub string, edit ...func(*jwt.UserClaims)) {
	c := jwt.NewUserClaims(must.Get(mint.UserPublic(mint.FixtureSeed(name))))
	c.Name, c.Pub.Allow, c.Sub.Allow, c.AllowedConnectionTypes = name, strings.Fields(pub), strings.Fields(sub), []string{"STANDARD"}
	if days != 0 {
		c.Expires = e.cfg.Now.Add(time.Duration(days) * day).Unix()
	}
	audittest.Edits(edit...)(c)
	e.write(name+".jwt", must.Get(c.Encode(e.account)))
}

func (e *estate) report(since *Report) *Report {
	cfg := Config{Input: must.Get(input.Open(e.cfg, e.dir)), Findings: must.Get(audit.Paths(e.cfg, []string{e.dir})).Findings}
	if since != nil {
		cfg.Since = must.Get(Read(must.Get(since.HTML())))
		cfg.Since.Time = cfg.Since.Time.Add(-7 * day)
	}
	return New(cfg)
}

func consume(stream, filter string) string {
	return fmt.Sprintf(" $JS.API.CONSUMER.CREATE.%s.*.%s $JS.API.STREAM.INFO.%[1]s ", stream, filter)
}

func (e *estate) customer(name string, days int) {
	keys := "$KV.sessions." + name + ".>"
	e.user("web."+name, days, "orders.create "+keys+" $JS.API.DIRECT.GET.KV_sessions."+keys, "_INBOX_web."+name+".> billing.events."+name+".>")
}

// shop returns the files of 5 users, and a report from the week before.
func shop(t testing.TB) (*estate, *Report) {
	e := newEstate(t, string(must.Get(os.ReadFile("../../../examples/shop.yaml")))).inAccount("SHOP")
	e.user("admin", 0, "", "")
	e.user("old-laptop", 0, "", "")
	e.user("orders", 28, "orders.events.created _INBOX_web.*.>", "orders.create")
	e.user("billing", 3, consume("ORDERS", "orders.events.created"), "_INBOX_billing.>")
	e.customer("alice", 20)
	before := e.report(nil)
	audittest.Must(t, os.Remove(filepath.Join(e.dir, "old-laptop.jwt")))
	e.user("billing", 3, consume("ORDERS", "orders.events.created")+"billing.events.*.invoiced", "_INBOX_billing.>")
	e.customer("bob", 28)
	return e, before
}

func policyOf(name string, streams []string) string {
	lines := slice.Map(streams, func(s string) string { return fmt.Sprintf("  %s: {subjects: %s.events.>}\n", strings.ToUpper(s), s) })
	return "policy: " + name + "\nbuckets: {sessions: {}}\nprofiles: {idle: {subscribe: idle}}\nstreams:\n" + strings.Join(lines, "")
}

// different has a stream for every five users, and no two users with the same rights. Every tenth can read all streams.
func different(t testing.TB, users int) *estate {
	streams := make([]string, users/5)
	for i := range streams {
		streams[i] = fmt.Sprintf("s%04d", i)
	}
	e := newEstate(t, policyOf("platform", streams)).inAccount("APP")
	for i := range users {
		to, from := streams[i%len(streams)], streams[(i*7+1)%len(streams)]
		pub := fmt.Sprintf("%s.events.k%d.>", to, i) + consume(strings.ToUpper(from), from+".events.>")
		if i%10 == 0 {
			pub += "$JS.API.STREAM.MSG.GET.*"
		}
		e.user(fmt.Sprintf("service-%05d", i), 1+i%29, pub, fmt.Sprintf("_INBOX_%d.>", i))
	}
	return e
}

// configured returns input with a server configuration from testdata.
func configured(t *testing.T, name, policy string) *estate {
	return newEstate(t, policy).write("server.conf", string(must.Get(os.ReadFile(filepath.Join("testdata", name)))))
}
