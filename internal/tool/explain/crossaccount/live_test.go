package crossaccount_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"golang.org/x/sync/errgroup"

	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
	"github.com/cotalctl/cotalctl/internal/tool/explain/crossaccount"
)

// TestPrintedLinesOnServers pastes the printed lines into server configurations. The call must work, and must fail if any required line is
// removed. Explain, run on those configurations, must agree with the servers.
func TestPrintedLinesOnServers(t *testing.T) {
	var runs errgroup.Group
	runs.SetLimit(12) // most runs only wait
	for _, sides := range [][2]string{{"WEB", "SHOP"}, {"leaf", "hub"}, {"hub", "leaf"}} {
		for _, sc := range scenes {
			q := crossaccount.Question{Call: must.Get(crossaccount.ParseCall(strings.Fields(sc.words))), From: sides[0], To: sides[1], Deliver: sc.deliver}
			lines := required(q)
			run := func(name string, lines []string, works bool) {
				q := q
				runs.Go(func() error {
					t.Run(q.From+"/"+sc.words+"/"+name, func(t *testing.T) { try(t, q, sc, strings.Join(lines, "\n"), works) })
					return nil
				})
			}
			run("whole", lines, true)
			if !tier.Long {
				continue
			}
			for i, line := range lines {
				if single := strings.Replace(line, ", response_type: stream", "", 1); single != line {
					run("without response type", slices.Replace(slices.Clone(lines), i, i+1, single), false)
				}
				if regexp.MustCompile(`^(    ["{]|  jetstream[ .]|  nats\.Connect)`).MatchString(line) {
					run(fmt.Sprint("without ", i, line), slices.Delete(slices.Clone(lines), i, i+1), false)
				}
			}
			if q.LongAcks = true; !slices.Equal(lines, required(q)) {
				run("long acks", required(q), true)
			}
		}
	}
	_ = runs.Wait() // the runs report failures through t
}

// required returns the printed lines without those that only clean up.
func required(q crossaccount.Question) []string {
	var out strings.Builder
	must.Get(crossaccount.Explain(q)).Write(textfmt.Screen{Writer: &out})
	return slices.DeleteFunc(strings.Split(out.String(), "\n"), func(l string) bool { return strings.Contains(l, "# only to") })
}

func TestEveryCallHasAScene(t *testing.T) {
	for _, op := range crossaccount.Ops {
		if !slices.ContainsFunc(scenes, func(sc scene) bool { return strings.HasPrefix(sc.words, op+" ") }) {
			t.Errorf("%s is not tried on a server", op)
		}
	}
}

func try(t *testing.T, q crossaccount.Question, sc scene, printed string, works bool) {
	dir := t.TempDir()
	near, far, err := start(t, dir, q, printed)
	if err == nil {
		err = call(t, near, far, sc, printed, works)
	}
	if (err == nil) != works {
		t.Fatalf("the call ended with %v, want it to work: %v\n%s", err, works, printed)
	}
	q.LongAcks = false // Explain must read this from the files
	q.Estate = must.Get(inventory.Read(inventory.Options{}, must.Get(filepath.Glob(filepath.Join(dir, "*.conf")))...))
	for _, u := range q.Estate.Users {
		if u.Label == "caller" && q.OnCallingSide(u) {
			q.User = u
		}
	}
	plan := must.Get(crossaccount.Explain(q))
	complete := !slices.ContainsFunc(plan.Parts, func(p crossaccount.Part) bool {
		return p.State != crossaccount.There && !strings.HasPrefix(p.Only, "to")
	})
	for _, option := range plan.Client {
		complete = complete && strings.Contains(printed, option)
	}
	if complete != works || len(plan.Partial) > 0 {
		t.Errorf("the files are judged complete: %v, want %v\n%+v", complete, works, plan)
	}
}

// find returns the first submatch of expr in the printed text, or "".
func find(printed, expr string) string {
	return append(regexp.MustCompile(expr).FindStringSubmatch(printed), "", "")[1]
}

// start pastes the printed blocks into configurations and runs the servers. It returns an error if a configuration does not load.
func start(t *testing.T, dir string, q crossaccount.Question, printed string) (near, far *server.Server, err error) {
	block := func(where string) string { return find(printed, `For `+where+`(?:,.*)?:(\n(?:  .*\n)*)`) }
	user := func(name, where string) string { // the allow lists contain only "ready" and the printed entries
		list := func(verb string) string {
			return verb + ": [ready\n" + find(block(where), `(?s)`+verb+`: \[\n(.*?)\]`) + "]\n"
		}
		return fmt.Sprintf("{user: %s, password: p, permissions {\n%s%s}}", name, list("publish"), list("subscribe"))
	}
	write := func(name, text string) string {
		path := filepath.Join(dir, name+".conf")
		head := fmt.Sprintf("listen: \"127.0.0.1:-1\"\nserver_name: %s\nstore_dir: %q\njetstream {}\n", name, t.TempDir())
		head += fmt.Sprintf("feature_flags {js_ack_fc_v2: %v}\n", q.LongAcks)
		must.OK(os.WriteFile(path, []byte(head+text), 0o600))
		return path
	}
	callers, owner := user("caller", "the calling user")+", {user: near, password: p}", "{user: far, password: p}"
	const account = "%s {\njetstream: enabled\nusers: [%s]\n%s}\n"
	if q.From == "WEB" {
		path := write("one", fmt.Sprintf("accounts {\n"+account+account+"}\n",
			"WEB", callers, block("account WEB"), "SHOP", owner, block("account SHOP")))
		if _, err := server.ProcessConfigFile(path); err != nil {
			return nil, nil, err
		}
		near = natstest.StartConfigured(t, path)
		return near, near, nil
	}
	users := map[string]string{q.From: callers, q.To: owner}
	users["hub"] += ", " + user("link", "the leaf's login at the hub")
	ends := map[string]*server.Server{}
	end := func(name, leafnodes string) {
		text := fmt.Sprintf("%sleafnodes {%s}\naccounts {\n"+account+"}\n", block("the "+name), leafnodes, "APP", users[name], "")
		ends[name] = natstest.StartConfigured(t, write(name, text))
	}
	end("hub", `listen: "127.0.0.1:-1", compression: off`)
	end("leaf", fmt.Sprintf(`remotes: [{url: "nats-leaf://link:p@127.0.0.1:%d", account: APP}]`, must.Get(ends["hub"].Varz(nil)).LeafNode.Port))
	return ends[q.From], ends[q.To], nil
}

func login(t *testing.T, s *server.Server, user string, opts ...nats.Option) *nats.Conn {
	nc := must.Get(nats.Connect(s.ClientURL(), append(opts, nats.UserInfo(user, "p"), nats.Timeout(time.Minute), connect.Quiet())...))
	t.Cleanup(nc.Close)
	return nc
}

func call(t *testing.T, near, far *server.Server, sc scene, printed string, works bool) error {
	var opts []nats.Option
	if inbox := find(printed, `CustomInboxPrefix\("(.*?)"`); inbox != "" {
		opts = append(opts, nats.CustomInboxPrefix(inbox))
	}
	ctx, cancel := context.WithTimeout(t.Context(), natstest.Patience)
	defer cancel()
	s := &stage{ctx: ctx, printed: printed, caller: login(t, near, "caller", opts...),
		near: login(t, near, "near"), far: login(t, far, "far")}
	sc.prepare(s)
	must.Get(s.far.SubscribeSync("ready"))
	must.OK(s.far.Flush())
	natstest.Await(t, func() string {
		if near != far && !must.Get(near.LookupAccount("APP")).SubscriptionInterest("ready") {
			return "the subscriptions of the other server"
		}
		return ""
	})
	if !works {
		s.ctx, cancel = context.WithTimeout(ctx, time.Second)
		defer cancel()
	}
	return sc.call(s)
}
