//go:build integration

package routes

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
)

// TestDrawnRoutes sends marked messages through generated policies on a real server. Wherever one arrives, who-can, the policy's tests,
// diff and the check of denies must have foreseen it. They may foresee more, which -v shows as false alarms.
func TestDrawnRoutes(t *testing.T) {
	t.Parallel()
	cases := uint64(4)
	if tier.Long {
		cases = 100
	}
	for i := range cases {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			t.Parallel()
			dice := routeDice{rand.New(rand.NewPCG(tier.Seed(), i))}
			p := dice.policy()
			t.Logf("seed %d:\n%s", tier.Seed(), p)
			j := routeJudge{t, observeRoutes(t, p), t.TempDir(), map[string]int{}}
			for _, s := range p.stores {
				for _, mark := range s.marks() {
					j.receivers(s, mark)
					j.publisher(s, mark)
				}
			}
			if old, ok := dice.earlier(p); ok {
				t.Logf("earlier:\n%s", old)
				j.gains(observeRoutes(t, old))
			}
			t.Log("counts:", rig.AsJSON(t, j.counts))
		})
	}
}

// routeJudge compares the answers of commands with what a server did.
type routeJudge struct {
	t      *testing.T
	server *routedServer
	dir    string
	counts map[string]int
}

func (j routeJudge) compare(check, about string, happened, foreseen bool) {
	switch {
	case happened && foreseen:
		j.counts[check+": foreseen"]++
	case happened:
		j.t.Errorf("%s misses %s", check, about)
	case foreseen:
		j.counts[check+": false alarm"]++
		j.t.Logf("false alarm of %s: %s", check, about)
	default:
		j.counts[check+": rightly silent"]++
	}
}

func (j routeJudge) write(name, text string) string {
	path := filepath.Join(j.dir, name)
	natstest.OK(j.t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// refuses runs a command that must exit with 0 or 3.
func (j routeJudge) refuses(args ...string) (refused bool, output string) {
	var out bytes.Buffer
	code := root.Run(args, strings.NewReader(""), &out, &out)
	if code != 0 && code != 3 {
		j.t.Fatalf("%s exited %d\n%s", args[0], code, &out)
	}
	return code == 3, out.String()
}

// whoCan returns the listed profiles. It leaves out redirected replies, by which every profile can publish anywhere.
func (j routeJudge) whoCan(op, subject, account string) map[string]bool {
	out, _ := rig.Command(j.t, 0, "who-can", op, subject, j.write("all.yaml", j.server.policy.String()), "--account", account, "-o", "json")
	var answer struct {
		Holders []struct {
			Profile string
			Ways    []struct{ Kind string }
		}
	}
	natstest.OK(j.t, json.Unmarshal([]byte(out), &answer))
	listed := map[string]bool{}
	for _, holder := range answer.Holders {
		for _, way := range holder.Ways {
			if !strings.Contains(way.Kind, "redirect") {
				listed[holder.Profile] = true
			}
		}
	}
	return listed
}

// failing returns the profiles for which a line of cannot fails.
func (j routeJudge) failing(line string) map[string]bool {
	text := j.server.policy.String() + "tests:\n"
	for _, p := range j.server.policy.profiles {
		text += fmt.Sprintf("  %s.u: {cannot: %q}\n", p.name, line)
	}
	_, out := j.refuses("matrix", "check", j.write("tests.yaml", text))
	failed := map[string]bool{}
	for _, p := range j.server.policy.profiles {
		failed[p.name] = strings.Contains(out, "test failed: "+p.name+".u must not")
	}
	return failed
}

func (j routeJudge) receivers(s routedStore, mark string) {
	read := "read " + s.name + " " + j.server.subjectsOf(s.name, mark)[0]
	if s.bucket {
		read = "kv read " + s.name + " " + strings.TrimPrefix(mark, s.entrance+".")
	}
	listed := j.whoCan("subscribe", mark, "main")
	reads := j.failing(read)
	subscribes := j.failing("subscribe " + mark)
	for _, p := range j.server.policy.profiles {
		if p.op == "publish" || p.op == "kv" {
			continue
		}
		got := j.server.subjectsOf(p.name, mark)
		renamed := slices.ContainsFunc(got, func(subject string) bool { return subject != mark })
		about := fmt.Sprintf("%s, which gets %s as %s", p.name, mark, got)
		j.compare("who-can subscribe", about, got != nil, listed[p.name])
		if got == nil || renamed || p.op != "subscribe" { // to hear a publisher is not to read the stream
			j.compare("cannot read", about+": "+read, got != nil, reads[p.name])
		}
		if p.account != "main" { // its tests and denies name the subjects of its own account
			continue
		}
		j.compare("cannot subscribe", about, got != nil, subscribes[p.name])
		if !s.bucket && (got == nil || renamed) {
			p.deny = mark
			j.compare("deny", about, renamed, !j.server.policy.with(p).loads())
		}
	}
}

func (j routeJudge) publisher(s routedStore, mark string) {
	name := "to-" + strings.ToLower(s.name)
	for _, account := range []string{"main", "other"} {
		for _, subject := range j.server.subjectsOf(account, mark) {
			if subject == mark {
				continue
			}
			about := fmt.Sprintf("%s, whose %s becomes %s in %s", name, mark, subject, account)
			j.compare("who-can publish", about, true, j.whoCan("publish", subject, account)[name])
			if account == "main" {
				j.compare("cannot publish", about, true, j.failing("publish " + subject)[name])
			}
		}
	}
}

// gains asks diff about one profile at a time, so that one gain cannot hide another.
func (j routeJudge) gains(before *routedServer) {
	for _, p := range before.policy.profiles {
		if p.op == "publish" || p.op == "kv" {
			continue
		}
		gained := slices.ContainsFunc(j.server.seen[p.name], func(s sighting) bool { return before.subjectsOf(p.name, s.mark) == nil })
		old := j.write("old.yaml", before.policy.with(p).String())
		next := j.write("new.yaml", j.server.policy.with(p).String())
		refused, out := j.refuses("diff", old, next, "--no-new-access")
		about := fmt.Sprintf("%s, which got %v and gets %v", p.name, before.seen[p.name], j.server.seen[p.name])
		j.compare("diff --no-new-access", about, gained, refused)
		j.compare("the text of diff", about, gained, strings.Contains(out, p.name))
	}
}
