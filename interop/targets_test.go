package interop

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/matrix"
)

// targetCase has the extra test settings for one example.
type targetCase struct {
	users    string
	accounts []string
	without  []string // limits that a configuration cannot set
	links    []link   // routes on which a flush does not prove delivery
}

type link struct{ from, to, subject string }

var targetCases = map[string]targetCase{
	"shop.yaml":            {users: "{orders: a, billing: a, web: [a, b]}"},
	"tenants.yaml":         {users: "{catalog: a, acme-app: a, globex-app: a}", accounts: []string{"center", "acme", "globex"}},
	"work-queue.yaml":      {users: "{producer: a, worker: a}"},
	"micro-services.yaml":  {users: "{prices: a, stock: a, storefront: a, operator: a}"},
	"device-settings.yaml": {users: "{device: [a, b], manager: a}"},
	"browser.yaml": {users: "{chat: a, browser: {a: {room: lobby}, b: {room: staff}}}",
		without: []string{"--without", "max_payload", "--without", "max_subscriptions"}},
	"mqtt-devices.yaml": {users: "{device: a, backend: a}",
		links: []link{{"device.a", "observer.a", "devices.a.up.mark"}, {"backend.a", "device.a", "devices.a.down.mark"}}},
	"leaf-node.yaml": {users: "{gateway: a, center: a}",
		links: []link{{"gateway.a", "observer.a", "sites.a.up.mark"}, {"center.a", "gateway.a", "sites.a.down.mark"}}},
}

// testTargets applies each example to the three targets. Its users then try the same operations, and the servers must answer alike.
func testTargets(t *testing.T, built programs) {
	for _, file := range must(filepath.Glob("../examples/*.yaml"))(t) {
		t.Run(filepath.Base(file), func(t *testing.T) {
			t.Parallel()
			c, text := targetCases[filepath.Base(file)], string(must(os.ReadFile(file))(t))
			if c.links != nil { // these clients get no error for a refused publish, so a subscriber must watch
				text = strings.Replace(text, "profiles:\n", "profiles:\n  observer: {admin: true}\n", 1)
				c.users = strings.Replace(c.users, "{", "{observer: a, ", 1)
			}
			if c.accounts == nil {
				c.accounts = []string{"APP"}
			}
			text += "users: " + c.users + "\n"
			want := c.observe(t, built, targetNames[0], text)
			controls := []string{"publish true", "publish false", "subscribe true", "subscribe false", "login true"}
			for _, l := range c.links {
				controls = append(controls, "delivery to "+l.to)
			}
			for _, verdict := range controls {
				if !slices.ContainsFunc(want, func(line string) bool { return strings.HasPrefix(line, verdict) }) {
					t.Errorf("no operation ended with %q", verdict)
				}
			}
			for _, target := range targetNames[1:] {
				if diff := cmp.Diff(want, c.observe(t, built, target, text)); diff != "" {
					t.Errorf("-%s +%s:\n%s", targetNames[0], target, diff)
				}
			}
			t.Logf("%d verdicts and deliveries in each target", len(want))
		})
	}
}

// observe applies a policy, and returns what the server admits, refuses and delivers.
func (c targetCase) observe(t *testing.T, built programs, target, text string) (seen []string) {
	d, policy := deploy(t, built, target, c.accounts...), must(matrix.ParsePolicy("policy.yaml", []byte(text)))(t)
	d.write(t, "policy.yaml", text)
	if target == "configuration" {
		d.flags = append(d.flags, c.without...)
	}
	files, peers := d.apply(t), map[string]peer{}
	for _, u := range policy.Users {
		for _, listener := range []string{"standard", "websocket"} {
			nc, err := nats.Connect(d.urls[listener], loginOption(t, u.Name, files[u.Name]))
			nc.Close()
			seen = append(seen, fmt.Sprint("login ", err == nil, " ", u.Name, " ", listener))
		}
		types := slices.Concat(policy.Profiles[u.Profile].ConnTypes, []string{"standard"})
		peers[u.Name] = d.peer(t, u.Name, files[u.Name], strings.ToLower(types[0]))
	}
	seen = append(seen, c.operate(t, peers, nearGrants(t, policy))...)
	slices.Sort(seen)
	return slices.Compact(seen)
}

// operate lets every peer subscribe and publish every subject.
func (c targetCase) operate(t *testing.T, peers map[string]peer, subjects []string) (seen []string) {
	deliver := func(user string, got ...*nats.Msg) {
		for _, m := range got {
			if bytes.HasPrefix(m.Data, []byte("from ")) {
				seen = append(seen, fmt.Sprintf("delivery to %s on %s %s", user, m.Subject, m.Data))
			}
		}
	}
	for user, p := range peers {
		for _, s := range subjects {
			seen = append(seen, fmt.Sprint("queue ", p.subscribe(s, "q"), " ", user, " ", s), fmt.Sprint("subscribe ", p.subscribe(s, ""), " ", user, " ", s))
		}
	}
	for _, l := range c.links {
		peers[l.from].reach(t, peers[l.to], l.subject, "subscribed "+l.from)
	}
	for user, p := range peers {
		for _, s := range subjects {
			if !strings.ContainsAny(s, "*>") {
				seen = append(seen, fmt.Sprint("publish ", p.publish(s, "from "+user), " ", user, " ", s))
			}
		}
	}
	for _, l := range c.links {
		deliver(l.to, peers[l.from].reach(t, peers[l.to], l.subject, "published "+l.from)...)
	}
	for user, p := range peers {
		for p.subscribe("flush", ""); len(p.got) > 0; {
			deliver(user, <-p.got)
		}
	}
	return seen
}

// nearGrants lists every entry of every user, a subject that it matches, and its neighbours: each token replaced, fewer tokens, one more.
func nearGrants(t *testing.T, policy *contract.Contract) (subjects []string) {
	topology, _ := policy.Topology("")
	for _, u := range policy.Users {
		p := policy.Profiles[u.Profile]
		scope := must(compile.NewScope(policy, topology, p, must(apply.Input(policy, p, u.Values))(t)))(t)
		set := must(compile.Compile(scope, topology.Account(p.Name, p.Home)))(t).JWT()
		for _, entry := range slices.Concat(set.Pub.Allow, set.Pub.Deny, set.Sub.Allow, set.Sub.Deny) {
			pattern, _, _ := strings.Cut(entry, " ")
			literal := strings.NewReplacer("*", "a", ">", "z").Replace(pattern)
			subjects = append(subjects, pattern, literal+".more")
			tokens := strings.Split(literal, ".")
			for i := range tokens {
				head := strings.Join(tokens[:i+1], ".")
				subjects = append(subjects, head, head+".>", strings.Join(slices.Concat(tokens[:i], []string{"other"}, tokens[i+1:]), "."))
			}
		}
	}
	slices.Sort(subjects)
	return slices.Compact(subjects)
}
