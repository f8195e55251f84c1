//go:build integration && linux

package life_test

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
)

// member is an agent of the month. It lives in the test's process, and fetches its credentials with the secret of its invitation.
type member struct {
	name, team string
	live       bool // whether it also subscribes; otherwise it has only its durable copies
	plane      *api.Client
	flood      *flood // nil in a month without one

	fetched, failedAcks atomic.Int64

	conn    *cotal.Conn // nil while it is away
	quit    func()
	id      string
	arrived time.Time

	mu      sync.Mutex
	owed    map[int]bool   // the confirmed posts that it has not got
	got     map[int]bool   // the posts that it has got
	notices map[string]int // by id, how many posts each notice of a gap admits
}

func newMember(m machine, name, team string, live bool, grants ...string) *member {
	m.run(append([]string{"principal", "activate", name, "--channel", "all," + team, "--call", "com.acme.ship", "--invite", name + ".invite"}, grants...)...)
	return &member{name: name, team: team, live: live, plane: m.holder(name),
		owed: map[int]bool{}, got: map[int]bool{}, notices: map[string]int{}}
}

// holder returns a client of the plane with the secret of an invitation.
func (m machine) holder(name string) *api.Client {
	invitation := must.Get(api.ParseInvitation(string(must.Get(os.ReadFile(m.path(name + ".invite"))))))
	return must.Get(api.Holder(invitation.Plane, invitation.Secret, nil))
}

func (a *member) connect(t *testing.T) *cotal.Conn {
	return natstest.Must(cotal.Connect("", cotal.Credentials(natstest.Must(a.fetch(t.Context()))(t)), cotal.Renewal(a.fetch)))(t)
}

func (a *member) fetch(ctx context.Context) ([]byte, error) {
	file, err := api.Fetch.Call(ctx, a.plane, api.Done{})
	if err == nil {
		a.fetched.Add(1)
	}
	return []byte(file.Creds), err
}

// arrive connects, and reads until the member leaves. The connection must last until then.
func (a *member) arrive(t *testing.T) {
	ctx, cancel := context.WithCancel(context.Background())
	conn := a.connect(t)
	a.id, a.arrived = conn.Self().ID, time.Now()
	var reading sync.WaitGroup
	a.conn, a.quit = conn, func() { cancel(); reading.Wait(); conn.Close() }
	if a.live {
		natstest.Must(conn.Join(ctx, "all", cotal.NoReplay()))(t)
		natstest.Must(conn.Join(ctx, a.team, cotal.NoReplay()))(t)
	}
	reading.Go(func() {
		for m, err := range conn.Messages(ctx) {
			if err == nil {
				a.note(t, m)
				if m.Ack() != nil { // the copy comes again
					a.failedAcks.Add(1)
				}
			}
		}
		if ctx.Err() == nil {
			t.Errorf("the connection of %s has ended: %v", a.name, conn.Err())
		}
	})
}

func (a *member) leave() {
	if a.conn != nil {
		a.quit()
		a.conn = nil
	}
}

var gapCount = regexp.MustCompile(`up to ([\d,]+)`)

func (a *member) note(t *testing.T, m *cotal.Message) {
	if a.flood != nil && a.flood.note(a, m) {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	var number int
	if count := gapCount.FindStringSubmatch(m.Text()); count != nil && m.From.ID == "local.manager" && strings.HasPrefix(m.ID, "gap-") {
		a.notices[m.ID] = must.Get(strconv.Atoi(strings.ReplaceAll(count[1], ",", "")))
	} else if _, err := fmt.Sscanf(m.Text(), "post %d", &number); err != nil || !a.reads(m.Channel) && m.To != a.id {
		t.Errorf("%s has got a message that is not for it, in %q: %.80s", a.name, m.Channel, m.Text())
	} else {
		a.got[number] = true
		delete(a.owed, number)
	}
}

func (a *member) reads(channel string) bool { return channel == "all" || channel == a.team }

// expect records that the broker has confirmed a post for the member.
func (a *member) expect(number int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.got[number] {
		a.owed[number] = true
	}
}

// tally counts the posts that it has got, the confirmed ones that it lacks, and those that notices have admitted.
func (a *member) tally() (got, missing, noticed int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, count := range a.notices {
		noticed += count
	}
	return len(a.got), len(a.owed), noticed
}

// behind says what a member still has to read, or returns "".
func (a *member) behind(ctx context.Context) string {
	_, missing, noticed := a.tally()
	if missing > noticed || missing > 0 && a.flood != nil { // a notice about the flood excuses nothing
		return fmt.Sprintf("%s lacks %d confirmed posts, and has notices for %d", a.name, missing, noticed)
	}
	waiting, err := a.conn.Waiting(ctx)
	if err != nil {
		return fmt.Sprintf("%s cannot ask what waits: %v", a.name, err)
	} else if waiting.Posts+waiting.Direct > 0 {
		return fmt.Sprintf("%d copies and %d direct messages wait for %s", waiting.Posts, waiting.Direct, a.name)
	}
	return ""
}
