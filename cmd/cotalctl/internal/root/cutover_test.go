//go:build integration

package root_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/tool/cutover"
)

// oldSite is a space main of cotal-v0.3, with a credential of each profile in the folder old.
type oldSite struct {
	*testing.T
	root, url string
	dir       *keydir.Dir
}

func (s *oldSite) ok(err error) { s.Helper(); natstest.OK(s.T, err) }

func (s *oldSite) path(name string) string { return filepath.Join(s.root, name) }

// run runs a command line. $URL is the servers, and @ the site's folder.
func (s *oldSite) run(code int, line string) string {
	s.Helper()
	args := strings.Fields(line + " --dir @/d")
	for i, arg := range args { // after the split, as the folder may have a space
		args[i] = strings.NewReplacer("$URL", s.url, "@", s.root).Replace(arg)
	}
	out, _ := rig.Command(s, code, args...)
	return out
}

func newOldSite(t *testing.T) *oldSite {
	s := &oldSite{T: t, root: t.TempDir()}
	s.run(0, "provision space main --contract cotal-v0.3")
	s.ok(os.Mkdir(s.path("old"), 0o700))
	s.run(0, "mint agent --set role=reviewer --set allowPublish=team.backend --set allowSubscribe=team.> -o @/old/agent.creds")
	for _, profile := range []string{"observer", "admin", "manager"} {
		s.run(0, "mint "+profile+" -o @/old/"+profile+".creds")
	}
	s.ok(os.WriteFile(s.path("agent.yaml"), []byte("{owner: local, actor: bob, uid: aaaaaaaaaaaaaaaaaaaaaaaaaa, role: reviewer}"), 0o600))
	var err error
	s.dir, err = keydir.Open(s.path("d"))
	s.ok(err)
	return s
}

func (s *oldSite) dial(file string) nats.JetStreamContext {
	js, err := natstest.LegacyJetStream(rig.ConnectWith(s.T, s.url, s.path(file)))
	s.ok(err)
	return js
}

// start runs one server, on which the old agent posts and sends anycast. It returns the agent's id.
func (s *oldSite) start() string {
	s.url = rig.StartNode(s.T, rig.NodeOptions(s.T, s.dir, "n1")).ClientURL()
	s.run(0, "provision space main --server $URL")
	agent, err := credential.Credential(s.path("old/agent.creds"))
	s.ok(err)
	s.run(0, "provision principal --server $URL --set role=reviewer --set id="+agent.User)
	for _, to := range []string{"chat." + agent.User + ".team.backend", "svc.reviewer." + agent.User} {
		_, err = s.dial("old/agent.creds").Publish("cotal.main."+to, []byte("old"))
		s.ok(err)
	}
	return agent.User
}

// follow runs the commands of a printed plan. Its files are in the site's folder.
func (s *oldSite) follow(plan string) {
	for line := range strings.Lines(plan) {
		if line, ok := strings.CutPrefix(line, "     cotalctl "); ok {
			args := regexp.MustCompile(`(?:'[^']*'|[^\s'])+`).FindAllString(line, -1)
			for i, arg := range args {
				if args[i] = strings.ReplaceAll(arg, "'", ""); i > 0 && (args[i-1] == "-f" || args[i-1] == "-o") {
					args[i] = s.path(args[i])
				}
			}
			rig.Command(s, 0, args...)
		}
	}
}

// check returns the names of what each old credential reaches, by profile, kind and way.
func (s *oldSite) check(code int, flags string) map[string]string {
	var r cutover.Report
	s.ok(json.Unmarshal([]byte(s.run(code, "cutover check @/old -o json "+flags)), &r))
	if len(r.Disagreements)+len(r.NotTried) > 0 || r.Operations < 4 {
		s.Errorf("%d operations, disagreements %v, not tried %v", r.Operations, r.Disagreements, r.NotTried)
	}
	s.Logf("check %s: %d operations", flags, r.Operations)
	table := map[string]string{"cut": r.Cut}
	for _, c := range r.Credentials {
		for _, o := range slices.Concat(c.Errors, c.Notes) {
			key := c.Profiles[0] + " " + o.Kind + " " + o.How
			if table[key] = strings.TrimSpace(table[key] + " " + o.Name); o.Shown != (!r.Live && o.How != "api") {
				s.Errorf("%s %s: shown is %t", key, o.Name, o.Shown)
			}
		}
	}
	return table
}

func (s *oldSite) same(want, got any) {
	s.Helper()
	if d := cmp.Diff(want, got); d != "" {
		s.Errorf("-want +got:\n%s", d)
	}
}

// works sends anycast as the new agent, and pulls the expected messages from the role's durable.
func (s *oldSite) works(space string, want ...string) {
	js := s.dial("new-agent.creds")
	_, err := js.Publish("cotal."+space+".svc.reviewer.local.bob", []byte("new"))
	s.ok(err)
	sub, err := js.PullSubscribe("cotal."+space+".svc.reviewer.>", "svc_reviewer", nats.Bind("TASK_"+space, "svc_reviewer"))
	s.ok(err)
	for _, text := range want {
		msgs, err := sub.Fetch(1, nats.MaxWait(rig.Patience))
		s.ok(err)
		s.same(text, string(msgs[0].Data))
	}
	post, err := rig.Admin(s, s.dir, s.url, "main", "").GetMsg("CHAT_main", 1)
	s.ok(err)
	s.same("old", string(post.Data))
	s.run(0, "doctor --server $URL --space "+space)
}

func cutTable() map[string]string {
	const planes, buckets = "ep epc epe epf epj epr eps ept epw wfj dinbox dlv", "acl auth managerLease members records"
	const stores, posts = "INBOX DLV EPC EPE EPF EPJ EPR EPT EPT_REQ EPW WFJ " + buckets, "CHAT-SENDER CHAT-HISTORY ANYCAST REPLY"
	return map[string]string{"cut": "in place",
		"agent note publish": posts, "agent note subscribe": "CHAT-READ",
		"observer note publish": "REPLY", "observer note subscribe": "CHAT-READ",
		"admin note publish": "REPLY", "admin note subscribe": "CHAT-READ", "admin plane subscribe": planes,
		"manager note publish": posts, "manager note subscribe": "CHAT-READ",
		"manager plane publish": planes, "manager plane subscribe": planes,
		"manager store publish": stores, "manager store subscribe": buckets, "manager store api": stores,
	}
}

func TestCutoverInPlace(t *testing.T) {
	t.Parallel()
	s := newOldSite(t)
	id := s.start()
	accounts := []nats.JetStreamContext{rig.Admin(t, s.dir, s.url, "main", "")}
	before := streamStates(accounts)
	s.same(cutTable(), s.check(3, ""))
	s.same(cutTable(), s.check(3, "--live --server $URL"))
	s.run(3, "provision space main --contract cotal-v0.5 --cut-from cotal-v0.3 --server $URL")
	plan := s.run(3, "cutover plan --verify --server $URL")
	s.same(before, streamStates(accounts))
	if t.Log(plan); !strings.Contains(plan, "durable INBOX_main/chatinbox_"+id+"\n   durable TASK_main/svc_reviewer\n") {
		t.Fatal("the plan does not name the old durables")
	}
	first, rest, _ := strings.Cut(plan, "3. revoke")
	s.follow(first)
	s.same(cutTable(), s.check(3, "--live --server $URL"))
	s.run(3, "cutover plan --verify --server $URL")
	s.follow(rest)
	s.follow(first) // a second run must leave the new svc_reviewer alone
	s.works("main", "old", "new")
	s.same(map[string]string{"cut": "in place"}, s.check(0, "--live --server $URL"))
}

func TestCutoverBeside(t *testing.T) {
	t.Parallel()
	s := newOldSite(t)
	s.start()
	s.same(map[string]string{"cut": "beside"}, s.check(0, "--space next"))
	s.follow(s.run(0, "cutover plan --space next --beside main --server $URL"))
	s.works("next", "new")
	s.same(map[string]string{"cut": "beside"}, s.check(0, "--space next --live --server $URL"))
}

func (s *oldSite) verified(code int, flags string) map[string]string {
	var plan cutover.Plan
	s.ok(json.Unmarshal([]byte(s.run(code, "cutover plan -o json --server $URL "+flags)), &plan))
	s.same(code == 0, plan.Verified)
	states := map[string]string{}
	for _, server := range plan.Servers {
		states[server.Name] = server.State
	}
	return states
}

// Two servers that are not joined know nothing of each other; only the directory knows both.
func TestCutoverAsksEveryBroker(t *testing.T) {
	t.Parallel()
	s := newOldSite(t)
	s.start()
	s.follow(s.run(0, "cutover plan --server $URL"))
	if out := s.run(0, "cutover plan --verify --server $URL"); !strings.Contains(out, "n1: has the revocation\nthe cutover is done") {
		t.Errorf("the plan does not say that it is done:\n%s", out)
	}
	opts := rig.NodeOptions(t, s.dir, "n2")
	opts.Host = "127.0.0.1"
	second := rig.StartNode(t, opts)
	s.run(0, "provision space main --server "+second.ClientURL())
	s.same(map[string]string{"n1": "revoked", "n2": "revoked"}, s.verified(0, ""))
	second.Shutdown()
	s.same(map[string]string{"n1": "revoked"}, s.verified(3, ""))
}

func TestMintRefusesTheKeyOfTwoUsers(t *testing.T) {
	t.Parallel()
	s := newOldSite(t)
	parts := func(name string) (token, seed string) {
		data, err := os.ReadFile(s.path("old/" + name + ".creds"))
		s.ok(err)
		i := strings.Index(string(data), "-----BEGIN USER")
		return string(data[:i]), string(data[i:])
	}
	token, seed := parts("admin")
	otherToken, otherSeed := parts("agent")
	for text, code := range map[string]int{token + seed: 0, seed: 0, token + otherSeed: 1, token + seed + otherToken + otherSeed: 1} {
		s.ok(os.WriteFile(s.path("key"), []byte(text), 0o600))
		s.run(code, "mint admin --key @/key -o @/out.creds")
	}
}

func TestCutoverVerifiesEveryServer(t *testing.T) {
	t.Parallel()
	s := newOldSite(t)
	servers, urls := rig.Cluster(t, s.dir)
	s.url = urls
	s.run(0, "provision space main --server $URL --servers 3")
	before, err := s.dir.Account("main", "")
	s.ok(err)
	s.follow(s.run(0, "cutover plan --server $URL --servers 3"))
	all := map[string]string{"n1": "revoked", "n2": "revoked", "n3": "revoked"}
	s.same(all, s.verified(0, ""))
	s.same(all, s.verified(3, "--servers 4"))

	s.ok(servers[1].AccountResolver().(*server.DirAccResolver).SaveAcc(before.Public, before.JWT)) // simulates a restore from a backup
	s.same(map[string]string{"n1": "revoked", "n2": "lacks the revocation", "n3": "revoked"}, s.verified(3, ""))
	if out := s.run(3, "cutover check @/old --live --server $URL"); !strings.Contains(out, servers[1].ClientURL()+": login succeeded") {
		t.Errorf("the check does not name the server:\n%s", out)
	}
	s.follow(s.run(3, "cutover plan --server $URL"))
	s.same(all, s.verified(0, ""))

	gone := servers[2].ClientURL()
	servers[2].Shutdown()
	got := s.verified(3, "")
	s.same([]string{"revoked", "revoked", "silent"}, []string{got["n1"], got["n2"], got[gone]})
}
