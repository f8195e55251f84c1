//go:build bench && unix

package bench

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/audit/rego"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/timing"
	"github.com/cotalctl/cotalctl/internal/tool/input"
	"github.com/cotalctl/cotalctl/internal/tool/whocan"
)

// userRule is a typical user rule: it inspects every publish entry. It finds nothing in the fleet.
const userRule = `# METADATA
# title: R001
# description: a credential publishes on the operations subjects
# custom:
#   severity: error
package ops

import data.audit.lib

findings contains f if {
	some p in input.principals
	some e in lib.allows(p.pub)
	w := lib.publishes(p, e, "app.*.ops.>", [])
	f := {"principal": p.id, "entry": e.text, "witness": w, "message": "publishes on the operations subjects"}
}
`

func BenchmarkAudit(b *testing.B) {
	const entriesOfEach = 62
	users, root := timing.Size(10_000, 20), b.TempDir()
	all, tenth, open, store, rules := root+"/all", root+"/tenth", root+"/open", root+"/store", root+"/rules"
	write(rules+"/ops.rego", userRule)
	writeStore(store)
	issuer, key := newIssuer()
	for i := range users {
		file, token := fmt.Sprintf("/%06d.jwt", i), must.Get(issuer.Mint(request(fleetMember(i)))).JWT
		if write(all+file, token); i < users/10 {
			write(tenth+file, token)
		}
		writeJWT(open, fmt.Sprint("user", i), nkeys.PrefixByteUser, jwt.NewUserClaims("-"), key)
	}
	var builtIn float64 // the number of checks without the rule
	way := func(job auditJob, files int) func(*testing.B) {
		return func(b *testing.B) {
			for b.Loop() {
				got := inChild(b, "audit", job, "GOMAXPROCS=1")
				switch {
				case job.Dir != "" && int(got["files"]) != files:
					b.Fatalf("got %v, want %d files", got, files)
				case job.Work == "audit" && int(got["entries"]) != files*entriesOfEach, job.Work == "contract" && got["entries"] == 0:
					b.Fatalf("got %v, want every entry read", got)
				case (got["errors"] > 0) != (job.Dir == open), job.Dir == open && got["text-bytes"] == 0:
					b.Fatalf("got %v, want a report of errors for the unrestricted users alone", got)
				case job.Rules != "" && got["checks"] <= builtIn:
					b.Fatalf("got %v, want the rule among the checks", got)
				case job.Rules == "":
					builtIn = max(builtIn, got["checks"])
				}
				got.Report(b)
			}
		}
	}
	timing.Turns(b, 3, timing.Ways{
		"decode":        way(auditJob{Work: "decode", Dir: all}, users),
		"all":           way(auditJob{Work: "audit", Dir: all}, users),
		"tenth":         way(auditJob{Work: "audit", Dir: tenth}, users/10),
		"tenth-rule":    way(auditJob{Work: "audit", Dir: tenth, Rules: rules}, users/10),
		"contract":      way(auditJob{Work: "contract"}, 0),
		"contract-rule": way(auditJob{Work: "contract", Rules: rules}, 0),
		"unrestricted":  way(auditJob{Work: "text", Dir: open}, users),
		"who-can-store": way(auditJob{Work: "who-can", Dir: store, Stream: "INVOICES"}, 6),
		"who-can-all":   way(auditJob{Work: "who-can", Dir: all, Stream: "CHAT_main"}, users),
	})
}

func fleetMember(i int) map[string]any {
	return agentParams(map[string]any{"actor": fmt.Sprint("h", i), "role": "reviewer",
		"allowSubscribe": []any{"team.>", "ops.*.alerts"}, "allowPublish": []any{"team.backend", "ops.>", "news.daily"},
		"capabilities": []any{map[string]any{"endpoint": "com.acme.build", "commands": []any{
			map[string]any{"name": "run", "class": "journal", "action": true, "targets": []any{"self", "owner"}},
			map[string]any{"name": "status", "class": "ephemeral", "rails": []any{"one", "all"}, "targets": []any{"none", "owner", "self"}},
		}}}})
}

func write(path, text string) {
	must.OK(os.MkdirAll(filepath.Dir(path), 0o700))
	must.OK(os.WriteFile(path, []byte(text), 0o600))
}

// writeJWT writes claims for a new key, and returns the key. Without a signer, that key signs them.
func writeJWT(dir, name string, kind nkeys.PrefixByte, c jwt.Claims, signer nkeys.KeyPair) nkeys.KeyPair {
	key := must.Get(nkeys.CreatePair(kind))
	if signer == nil {
		signer = key
	}
	c.Claims().Name, c.Claims().Subject = name, must.Get(key.PublicKey())
	write(filepath.Join(dir, name+".jwt"), must.Get(c.Encode(signer)))
	return key
}

// writeStore writes 12 users in 3 accounts as nsc lays them out. Half of them read INVOICES.
func writeStore(dir string) {
	operator := writeJWT(dir, filepath.Base(dir), nkeys.PrefixByteOperator, jwt.NewOperatorClaims("-"), nil)
	for _, name := range []string{"A0", "A1", "A2"} {
		folder, claims := dir+"/accounts/"+name, jwt.NewAccountClaims("-")
		claims.Limits.DiskStorage = jwt.NoLimit
		account := writeJWT(folder, name, nkeys.PrefixByteAccount, claims, operator)
		for n, stream := range []string{"INVOICES", "ORDERS", "INVOICES", "ORDERS"} {
			user := jwt.NewUserClaims("-")
			user.Pub.Allow.Add("$JS.API.CONSUMER.CREATE." + stream + ".>")
			user.Sub.Allow.Add(fmt.Sprintf("_INBOX_%d.>", n))
			writeJWT(folder+"/users", fmt.Sprint("user", n), nkeys.PrefixByteUser, user, account)
		}
	}
}

// auditJob runs in a process of its own, so that the peak of memory is its own.
type auditJob struct{ Work, Dir, Rules, Stream string }

func (j auditJob) run() timing.Figures {
	cfg, got := audit.Config{Contract: measured(), Now: time.Now()}, timing.Figures{} // loading the contract is not timed
	before := cpuSeconds()
	wall := timing.Seconds(func() { j.work(cfg, got) })
	got["wall-s"], got["cpu-s"] = wall, cpuSeconds()-before
	// The peak that getrusage reports includes that of the parent.
	peak := regexp.MustCompile(`VmHWM:\s*(\d+) kB`).FindSubmatch(must.Get(os.ReadFile("/proc/self/status")))
	got["peak-MiB"] = must.Get(strconv.ParseFloat(string(peak[1]), 64)) / 1024
	return got
}

func (j auditJob) work(cfg audit.Config, got timing.Figures) {
	var text bytes.Buffer
	count := func(r *audit.Report) *audit.Report {
		got["files"], got["checks"] = float64(r.Checked.Files), float64(r.Checked.Invariants)
		got["entries"] += float64(r.Checked.Entries)
		got["errors"] += float64(r.Errors())
		return r
	}
	if j.Rules != "" {
		cfg.Rules = must.Get(rego.New(context.Background(), rego.Config{Dirs: []string{j.Rules}}))
	}
	switch j.Work {
	case "decode":
		for _, e := range must.Get(os.ReadDir(j.Dir)) {
			token := must.Get(os.ReadFile(filepath.Join(j.Dir, e.Name())))
			must.Get(jwt.Decode(string(token)))
			got["files"]++
		}
	case "audit":
		count(must.Get(audit.Paths(cfg, []string{j.Dir})))
	case "text":
		must.OK(count(must.Get(audit.Paths(cfg, []string{j.Dir}))).Write(&text, audit.Render{}))
	case "contract":
		for _, t := range cfg.Contract.Topologies {
			cfg.Topology = t.Name
			count(must.Get(audit.Contract(cfg)))
		}
	case "who-can":
		question := must.Get(whocan.Parse("read", j.Stream))
		cfg.Unnamed, question.NoRows = true, true
		answer := must.Get(whocan.Can(must.Get(input.Open(cfg, j.Dir)), question))
		answer.Write(textfmt.Screen{Writer: &text}, false)
		got["files"], got["errors"] = float64(len(answer.Holders)), float64(len(answer.Partial))
	}
	got["text-bytes"] = float64(text.Len())
}

// BenchmarkLongUsers measures the whole command for 10,000 users: JWTs of a contract, and a configuration that gets tried advice.
func BenchmarkLongUsers(b *testing.B) {
	home := b.TempDir()
	issuer, _ := newIssuer()
	var users strings.Builder
	for i := range timing.Size(10_000, 20) {
		write(fmt.Sprintf("%s/fleet/%06d.jwt", home, i), must.Get(issuer.Mint(request(fleetMember(i)))).JWT)
		fmt.Fprintf(&users, "{user: u%[1]d, password: p%[1]d, permissions: {publish: \"_INBOX.>\", subscribe: \"svc%[1]d.>\"}}\n", i)
	}
	write(home+"/nats.conf", "authorization { users: [\n"+users.String()+"] }\n")
	s := shell(home)
	timing.Turns(b, 5, timing.Ways{
		"version": s.running("version"),
		"jwts":    s.running("audit --contract " + measured().Name + " fleet"),
		"conf":    s.running("audit nats.conf"),
	})
}
