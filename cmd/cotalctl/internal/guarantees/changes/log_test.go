//go:build integration

package changes

import (
	"bytes"
	"crypto/rand"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/rollout"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/matrix"
)

// killAfter applies a policy, and ends the run after some steps without letting it write anything more.
func killAfter(d *rig.Deployment, steps int, text string) (killed bool) {
	req := target.Request{Text: []byte(text), Out: target.Out(d.Path("creds")), Server: d.URL, Timeout: rig.Patience, Context: rig.Bounded(d),
		Now: time.Now, Rand: rand.Reader, Notes: d.Reloader}
	req.Policy = natstest.Must(matrix.ParsePolicy("policy.yaml", req.Text))(d)
	req.Wrote = func(string) error {
		if steps--; steps == 0 {
			runtime.Goexit()
		}
		return nil
	}
	run := rollout.Policy{Options: rollout.Options{Yes: true, Print: func(...string) {}}, Target: d.Into, Wrote: func(*apply.Plan) {}}
	var group sync.WaitGroup
	var err error
	group.Go(func() { _, err = run.Run(req) })
	group.Wait()
	natstest.OK(d, err)
	return steps == 0
}

// After a killed rename, either file can be applied. The log then agrees with the server, and a removal ends the first credential too.
func TestLogAfterAKilledRename(t *testing.T) {
	t.Parallel()
	const (
		old  = "policy: shop\nprofiles: {root: {admin: true}, web: {publish: [a, b]}}\nusers: {root: [r], web: [u]}\n"
		next = "policy: shop\nprofiles: {root: {admin: true}, site: {was: web, publish: a}}\nusers: {root: [r], site: [u]}\n"
	)
	inEachTarget(t, func(t *testing.T, kind string) {
		for steps, killed := 2, true; killed; steps += rig.Sized(6, 1) {
			for user, text := range map[string]string{"web.u": old, "site.u": next} {
				d := rig.Deploy(t, kind, t.TempDir())
				d.ApplyText(0, old, "--yes")
				d.HandOut("web.u", "")
				d.Logins["first"], d.Inboxes["first"] = d.Logins["web.u"], "_INBOX_web"
				killed = killAfter(d, steps, next)
				d.ApplyText(0, text, "--yes")
				if _, err := d.As("first", "publish", "a"); err != nil && text == next {
					t.Errorf("step %d: the first credential after the rename: %v", steps, err)
				}
				d.HandOut(user, "_INBOX_web")
				natstest.Must(d.As(user, "publish", "a"))(t)
				_, refusal := d.As(user, "publish", "b")

				flags := d.Flags
				if kind == "conf" {
					flags = flags[:2] // without the account
				}
				var out bytes.Buffer
				code := root.Run(slices.Concat([]string{"who-can", "publish", "b", "--at", "0s"}, flags), strings.NewReader(""), &out, &out)
				if direct := strings.HasPrefix(out.String(), "2 of 2 users"); code != 0 || direct != (refusal == nil) {
					t.Errorf("step %d, %s: the server says %v, and who-can exited %d:\n%s", steps, user, refusal, code, &out)
				}
				d.ApplyText(0, strings.Replace(text, "[u]", "[]", 1), "--yes")
				if _, err := d.As("first", "publish", "a"); err == nil {
					t.Errorf("step %d, %s: the first credential works after the removal", steps, user)
				}
				d.Halt()
			}
		}
	})
}

// The limit falls among the messages. It moves while the plan is made, so the count lies between those at its start and at its end.
func TestPlanCountsTheMessagesBeyondAnAge(t *testing.T) {
	t.Parallel()
	const policy = "policy: shop\nstreams: {A: {subjects: a, max_age: 1h}}\nprofiles: {root: {admin: true}}\nusers: {root: [r]}\n"
	d := rig.Deploy(t, "nsc", t.TempDir())
	d.ApplyText(0, policy, "--yes")
	var sent, stored []time.Time
	pace := time.Tick(50 * time.Millisecond)
	for len(stored) == 0 || time.Since(stored[0]) < 1500*time.Millisecond {
		<-pace
		sent = append(sent, time.Now())
		natstest.Must(d.As("root.r", "store", "a"))(t)
		stored = append(stored, time.Now())
	}
	older := func(times []time.Time) int {
		n, _ := slices.BinarySearchFunc(times, time.Now().Add(-time.Second), time.Time.Compare)
		return n
	}
	least := older(stored)
	out := d.ApplyText(3, strings.Replace(policy, "1h", "61s", 1), "--yes") // an age counts a minute early
	most := older(sent)
	figure := regexp.MustCompile(`max_age deletes (\d+) message`).FindStringSubmatch(out)
	if figure == nil {
		t.Fatalf("no exact figure in:\n%s", out)
	}
	if n := natstest.Must(strconv.Atoi(figure[1]))(t); n < least || n > most {
		t.Errorf("got %d of %d messages, want %d to %d", n, len(sent), least, most)
	}
}
