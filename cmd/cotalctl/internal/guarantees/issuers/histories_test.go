//go:build integration && unix

package issuers

import (
	"flag"
	"fmt"
	mathrand "math/rand/v2"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"gopkg.in/yaml.v3"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

var histories = flag.Int("histories", 12, "number of histories of TestLoginHistories")

// TestLoginHistories draws revocations, and edits of the logins file and its profiles. After each step everybody tries to log in. Nobody
// revoked may get in before --readmit, no run may stop a login unless its plan has said so, and under FIT each rule must admit its people.
func TestLoginHistories(t *testing.T) {
	t.Parallel()
	counts := &tally{of: map[string]int{}}
	t.Cleanup(func() { t.Log(counts.of) })
	for n := range *histories {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			t.Parallel()
			h := &history{site: newSite(t), draw: mathrand.New(mathrand.NewPCG(tier.Seed(), uint64(n))), counts: counts}
			h.deploy()
			h.revoke(h.focus)
			for range 6 {
				h.step()
			}
		})
	}
}

type tally struct {
	sync.Mutex
	of map[string]int
}

func (c *tally) add(what string) {
	c.Lock()
	defer c.Unlock()
	c.of[what]++
}

type history struct {
	*site
	draw   *mathrand.Rand
	counts *tally
	serial int

	ofPolicy   bool
	hasRecords bool // the service finds them
	focus      member
	now, next  *design
	listed     []string // under "revoked"
	sentinel   loginOptions

	revoked  map[member]*design // with the design at that time
	byEntry  map[member]bool
	admitted map[member]bool // at the last step
}

func (h *history) deploy() {
	h.ofPolicy = pick(h, true, true, false)
	h.hasRecords = pick(h, true, true, false)
	h.focus = pick(h, slice.Filter(members, func(m member) bool { return m.first })...)
	h.revoked = map[member]*design{}
	h.byEntry = map[member]bool{}
	h.now = firstDesign(h.ofPolicy)
	h.next = h.now.clone()
	for _, key := range []string{"rule.params", "rule.must"} { // a history begins with any way to name and to admit
		if pick(h, true, false) {
			edits[key](h)
		}
	}
	h.now = h.next
	h.writeTrust()
	h.writeFiles(h.now)
	h.mustRun(h.applyLine() + " --offline")
	h.mustRun("callout provision " + loginsFile + " --yes --offline")
	h.sentinel = h.credsIn("callout/sentinel.creds")
	h.layOut()
	directory{h.site}.configure(h.near(), h.dir, fmt.Sprintf("allow_non_tls: true\ntls {cert_file: %q, key_file: %q, ca_file: %q, verify: true}\n",
		h.path("server.pem"), h.path("server.key"), h.path("both.pem")))
	h.startServers()
	serve := "callout serve " + loginsFile + " --watch 0 --server " + h.url()
	if h.ofPolicy {
		h.writeEntries()
		h.deliverReader(h.now)
		serve += " --reader-creds reader.creds"
	}
	if !h.hasRecords {
		serve += " --dir elsewhere --space shop"
	}
	h.startProcess(serve, logsReady)
	h.judge(true)
	if len(h.admitted) != len(members) {
		h.t.Fatalf("at the start, only these log in: %v", h.admitted)
	}
}

// url does not ask for TLS, which only the people with certificates use.
func (h *history) url() string { return "nats://" + h.near().place.Address() }

func (h *history) applyLine() string {
	if h.ofPolicy {
		return "apply " + policyFile + " --yes"
	}
	return "provision space shop --contract " + matrixFolder
}

func (h *history) writeTrust() {
	w := world()
	for i := range 2 {
		h.write(fmt.Sprintf("ca%d.pem", i), string(w.cas[i].PEM))
		h.write(fmt.Sprintf("keys%d.json", i), string(w.providers[i].KeySet()))
	}
	h.write("both.pem", string(w.cas[0].PEM)+string(w.cas[1].PEM))
	h.write("server.pem", string(w.server.PEM))
	h.write("server.key", string(w.server.KeyPEM))
	h.write("own.token", "a-token")
}

func (h *history) deliverReader(d *design) {
	file := h.fresh("reader") + ".creds"
	h.mustRun("mint " + d.Head["reader"].(string) + " -o " + file)
	h.write("reader.creds", h.read(file))
}

// writeEntries admits everybody under each key that a rule may come to require.
func (h *history) writeEntries() {
	h.mustRun("mint login-writer -o writer.creds")
	nc := h.logInAt(h.url(), append(h.credsIn("writer.creds"), nats.CustomInboxPrefix("_INBOX_login-writer")))
	defer nc.Close()
	ids := []string{"bo2"}
	for _, m := range members {
		ids = append(ids, m.id, subject.Encode(h.now.subject(m)))
	}
	const entry = `{"state": "active", "team": "ops", "roles": ["staff"], "exp": 4000000000}`
	for _, prefix := range []string{"logins.user.", "logins.u.", "spare.user.", "spare.u."} {
		for _, id := range ids {
			natstest.Must(nc.Request("$KV."+prefix+id, []byte(entry), natstest.Patience))(h.t)
		}
	}
}

func (h *history) writeFiles(d *design) {
	text := func(v any) string { return string(natstest.Must(yaml.Marshal(v))(h.t)) }
	h.write(loginsFile, text(d.logins(h.listed)))
	if h.ofPolicy {
		h.write(policyFile, policyHead+text(d.policyProfiles()))
		return
	}
	h.write(matrixFolder+"/contract.yaml", d.contractHead())
	h.write(matrixFolder+"/rows.yaml", "- {id: NEWS, profile: web, subscribe: \"{P}.news\"}\n")
	h.write(matrixFolder+"/invariants.yaml", contractInvariants)
	h.write(matrixFolder+"/profiles/profiles.yaml", text(d.Profiles))
}

func (h *history) readListed() {
	var file struct{ Revoked []string }
	natstest.OK(h.t, yaml.Unmarshal([]byte(h.read(loginsFile)), &file))
	h.listed = file.Revoked
}

// reload reports whether the service has taken the files.
func (h *history) reload() bool {
	service := h.processes[0]
	results := func() []string {
		return regexp.MustCompile(`"msg":"reload(ed| failed)"`).FindAllString(service.Output(), -1)
	}
	before := len(results())
	natstest.OK(h.t, service.Process.Signal(syscall.SIGHUP))
	natstest.Until(h.t, "the reload", func() bool { return len(results()) > before })
	return strings.Contains(results()[before], "reloaded")
}

// runBeside runs a command that waits for the service to load what the command has written.
func (h *history) runBeside(line string) outcome {
	job := h.launch(line + h.reach(""))
	ended := make(chan outcome, 1)
	go func() { ended <- h.finish(job) }()
	state := func() string { return h.read(loginsFile) + h.appliedVersion() }
	loaded := ""
	natstest.Until(h.t, "the end of "+line, func() bool {
		done := len(ended) > 0
		if now := state(); now != loaded {
			loaded = now
			h.reload()
		}
		return done
	})
	return <-ended
}

func (h *history) appliedVersion() string {
	if h.ofPolicy {
		return h.read(h.dir + "/spaces/shop/policy.yaml")
	}
	return natstest.Must(record.StoredVersion(natstest.Must(record.Read(h.path(h.dir), "shop"))(h.t)))(h.t)
}

func (h *history) step() {
	switch h.draw.IntN(12) {
	case 0:
		h.revoke(pick(h, slice.Filter(members, func(m member) bool { return m.first })...))
	case 1:
		h.mustRun("callout provision " + loginsFile + " --yes" + h.reach("")) // as from a timer
		h.reload()
		h.judge(false)
	case 2:
		h.readmit()
	default:
		h.editSome()
	}
}

func (h *history) revoke(m member) {
	nc := h.logInAs(m)
	if nc == nil {
		return
	}
	cid := natstest.Must(nc.GetClientID())(h.t)
	name := natstest.Must(h.near().Connz(&server.ConnzOptions{CID: cid, Username: true}))(h.t).Conns[0].AuthorizedUser
	if pick(h, true, false) {
		nc.Close()
	}
	whom := name
	rule := h.now.ruleFor(m)
	entries, _ := rule["must"].([]any)
	switch way := h.draw.IntN(5); {
	case way == 0:
		whom = "'" + h.now.Names[m.kind] + "/" + h.now.subject(m) + "'"
	case way <= 2 && strings.Contains(fmt.Sprint(entries), "{sub|token}"):
		entry := entries[0].(object)
		whom = "--row " + entry["resource"].(string) + ":" + strings.Replace(entry["key"].(string), "{sub|token}", subject.Encode(h.now.subject(m)), 1)
	}
	line := "login revoke " + whom + " --auth-timeout 1ms"
	result := h.runBeside(line)
	if result.says("unseen") {
		result = h.runBeside(line)
	}
	h.readListed()
	switch {
	case result.code == exit.CodeFindings && (result.says("nothing was changed") || result.says("even when it is revoked")):
		h.counts.add("revocations declined")
	case result.code != 0 && !result.says("open_rule"), !result.says("under every name"), connected(nc):
		h.t.Fatalf("%s is not revoked by its identity", name)
	default:
		h.counts.add("revocations")
		h.revoked[m] = h.now
		h.byEntry[m] = h.byEntry[m] || result.says("entry ")
	}
	h.judge(false)
}

// readmit is the positive control: once nothing lists them, people return unless their entry is revoked.
func (h *history) readmit() {
	h.listed = nil
	h.writeFiles(h.now)
	h.mustRun("callout provision " + loginsFile + " --yes --readmit" + h.reach(""))
	h.reload()
	h.counts.add("readmissions")
	for m := range h.revoked {
		h.revoked[m] = nil // its entry may still refuse it
		if !h.byEntry[m] {
			delete(h.revoked, m)
		}
	}
	h.judge(false)
}

// neverLoad are the edits that may break the logins file under any contract. They are made alone.
var neverLoad = []string{"file.logins", "file.connection", "rule.wildcards"}

// editSome makes up to three edits at once, and takes them back if a command or the service refuses them.
func (h *history) editSome() {
	h.next = h.now.clone()
	listed := slices.Clone(h.listed)
	var keys []string
	for wanted := pick(h, 1, 1, 2, 3); len(keys) < wanted; {
		key := pick(h, sorted.Keys(edits)...)
		if pick(h, true, false, false) {
			key = pick(h, "rule.params", "rule.profile", "rule.must", "row.key", "file.rules", "file.revoked", "file.issuers", "policy.was", "contract.rows")
		}
		if slices.Contains(neverLoad, key) && len(keys) > 0 {
			continue
		}
		if slices.Contains(neverLoad, key) {
			wanted = 1
		}
		before := h.next.clone()
		items := len(h.listed)
		edits[key](h)
		if len(h.listed) != items || !reflect.DeepEqual(before, h.next.clone()) {
			keys = append(keys, key)
		}
	}
	if slices.Contains(keys, "file.reader") { // the service needs a credential of that profile
		h.deliverReader(h.next)
	}
	h.writeFiles(h.next)
	h.t.Logf("edits of %v:\n%s", keys, h.read(loginsFile))
	ofProfiles := h.next.Strict != h.now.Strict || !reflect.DeepEqual(h.next.clone().Profiles, h.now.clone().Profiles)
	taken, unannounced := true, false
	if ofProfiles {
		taken, unannounced = h.applyEdit()
	}
	if taken && !h.reload() {
		taken = false
		if ofProfiles {
			h.t.Fatal("a contract was stored with which the logins file does not load")
		}
	}
	for _, key := range keys {
		h.counts.add(map[bool]string{true: "edits taken", false: "edits refused"}[taken])
		h.counts.add(map[bool]string{true: "+", false: "-"}[taken] + key)
	}
	if taken {
		h.now = h.next
	} else {
		h.listed = listed
		if slices.Contains(keys, "file.reader") {
			h.deliverReader(h.now)
		}
		h.writeFiles(h.now)
		h.reload()
	}
	h.judge(unannounced && len(keys) == 1)
}

// applyEdit forces a change after its plan. quiet means that the plan has named no loss of logins.
func (h *history) applyEdit() (applied, quiet bool) {
	before := h.appliedVersion()
	plan := h.run(h.applyLine() + " --plan" + h.reach(""))
	if plan.says("would admit nobody") {
		h.counts.add("plans that name a rule")
		if h.run(h.applyLine()+h.reach("")).code != exit.CodeFindings || h.appliedVersion() != before {
			h.t.Fatal("a rule loses its logins without --force")
		}
	}
	h.timeout = shortWait
	h.runBeside(h.applyLine() + " --force")
	h.timeout = natstest.Patience
	return h.appliedVersion() != before, !plan.says("would admit nobody") && !plan.says("would refuse some")
}
