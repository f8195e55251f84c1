package census

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/nats/census/servermemory"
	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
	"github.com/cotalctl/cotalctl/internal/nats/sysapi"
	"github.com/cotalctl/cotalctl/internal/nats/whoami"
)

// The questions of a census. STATSZ stands in for ROUTEZ if the login may not send that.
const (
	varz     = "VARZ"
	routez   = "ROUTEZ"
	gatewayz = "GATEWAYZ"
	leafz    = "LEAFZ"
	statsz   = "STATSZ"
	healthz  = "HEALTHZ"
)

// Requests returns the subjects that this package publishes to.
func Requests() []string {
	kinds := []string{varz, routez, gatewayz, leafz, statsz, accountz, connz, healthz, jsz}
	return append(slice.Map(kinds, func(kind string) string { return sysapi.Ping + kind }), sysapi.Lookup("*"))
}

// maxServers limits a census, whatever answers.
const maxServers = 1 << 14

// taking is one call of [Take].
type taking struct {
	nc      *nats.Conn
	me      whoami.Login
	now     func() time.Time
	began   time.Time
	inbox   string
	asked   []string
	refusal error
	whole   int                        // servers that have answered everything
	servers map[string]*Server         // by id
	heard   map[string]map[string]bool // by id and question
}

// Take asks the servers behind a connection of the system account. It ends when every server to which a live connection leads has answered,
// or at the latest wait after the connected server has. now is the clock that theirs are compared with.
func Take(ctx context.Context, nc *nats.Conn, wait time.Duration, now func() time.Time) (*Census, error) {
	t := &taking{nc: nc, me: whoami.Claimed(nc), now: now, began: now(), inbox: nc.NewInbox() + rand.Text(),
		servers: map[string]*Server{}, heard: map[string]map[string]bool{}}
	bounded, cancel := context.WithTimeout(ctx, max(wait, nc.Opts.Timeout))
	defer cancel()
	answers := make(chan *nats.Msg, maxServers)
	for _, kind := range []string{varz, routez, gatewayz, leafz, statsz} {
		if kind == statsz && slices.Contains(t.asked, routez) {
			break
		}
		sub, err := nc.ChanSubscribe(t.inbox+kind, answers)
		if err != nil {
			return nil, err
		}
		defer sub.Unsubscribe() //nolint:errcheck // the connection may be gone by then
		if err := t.ask(bounded, kind); err != nil {
			return nil, err
		}
	}
	if len(t.asked) == 0 {
		return nil, t.refusal
	}
	c, err := t.collect(bounded, answers, wait)
	if err == nil {
		t.dropDisabled(bounded, c)
	}
	return c, cmp.Or(ctx.Err(), err)
}

// dropDisabled forgets the remotes that are disabled, which VARZ lists like any other. Where a server does not tell, they count as down.
func (t *taking) dropDisabled(ctx context.Context, c *Census) {
	waiting := slice.Filter(c.Home().Members, (*Server).missesHub)
	if len(waiting) == 0 {
		return
	}
	answers, _ := Audience{Conn: t.nc, Servers: Names(waiting), Wait: t.nc.Opts.Timeout}.Ask(ctx, sysapi.Ping+healthz,
		map[string]any{"leaf-remotes-connected": true, "js-server-only": true})
	for _, s := range waiting {
		var health struct{ Status string }
		answer := answers[s.ID]
		asked := serverfacts.ChecksLeafRemotes.HoldsOn(answer.Server.Version) // an older server ignores the question, and says ok
		if json.Unmarshal(answer.Data, &health) == nil && health.Status == "ok" && asked {
			s.Dials = slice.Filter(s.Dials, s.hasLeafIn)
		}
	}
}

// ask sends one question. A refusal is no error, since the others may do.
func (t *taking) ask(ctx context.Context, kind string) error {
	subject := sysapi.Ping + kind
	refusal := fmt.Errorf("%w publish to %s", whoami.ErrRefused, subject)
	if !t.me.Allows(subject) {
		t.refusal = cmp.Or(t.refusal, refusal)
		return nil
	}
	if err := cmp.Or(sysapi.Send(t.nc, subject, t.inbox+kind, nil), t.nc.FlushWithContext(ctx)); err != nil {
		return err
	}
	switch last := t.nc.LastError(); {
	case sysapi.Denied(last, subject):
		t.refusal = cmp.Or(t.refusal, refusal)
	case sysapi.Denied(last, t.inbox+kind):
		return last
	default:
		t.asked = append(t.asked, kind)
	}
	return nil
}

func (t *taking) collect(ctx context.Context, answers <-chan *nats.Msg, wait time.Duration) (*Census, error) {
	own := t.nc.ConnectedServerId()
	var late <-chan time.Time
	joined := 0 // how many servers had answered everything at the last join
	for over := false; !over && len(t.servers) < maxServers; {
		select {
		case msg := <-answers:
			if err := t.read(msg); err != nil {
				return nil, err
			}
		case <-late:
			over = true
		case <-ctx.Done():
			over = true
		}
		if len(answers) > 0 || !t.complete(t.servers[own]) || t.whole == joined {
			continue
		}
		joined = t.whole
		if c := t.census(own); !c.TimedOut {
			return c, nil
		}
		if late == nil {
			late = time.After(wait)
		}
	}
	if !t.complete(t.servers[own]) {
		return nil, fmt.Errorf("the connected server does not answer %s: %w", sysapi.Ping+t.asked[0], nats.ErrTimeout)
	}
	return t.census(own), nil
}

func (t *taking) complete(s *Server) bool { return s != nil && len(t.heard[s.ID]) >= len(t.asked) }

func (t *taking) census(own string) *Census {
	c := Join(t.servers[own], slice.Filter(sorted.Values(t.servers), t.complete))
	c.Address = servermemory.Address(t.nc.ConnectedUrl())
	unlisted := !slices.Contains(t.asked, gatewayz) && len(c.Regions()) > 0
	c.TimedOut = c.Awaits() || len(c.Servers) < len(t.servers) || unlisted
	return c
}

// read adds an answer. One that cannot be read leaves its server absent.
func (t *taking) read(msg *nats.Msg) error {
	if len(msg.Data) == 0 && msg.Header.Get("Status") == "503" {
		return nats.ErrNoResponders
	}
	var a struct {
		Answer
		Statsz json.RawMessage
	}
	if readable := json.Unmarshal(sysapi.Body(msg), &a) == nil; !readable || a.Server.ID == "" {
		return nil
	}
	s := t.servers[a.Server.ID]
	if s == nil {
		s = &Server{ID: a.Server.ID, Name: a.Server.Name, Cluster: a.Server.Cluster, Version: a.Server.Version}
		t.servers[s.ID] = s
		t.heard[s.ID] = map[string]bool{}
	}
	var err error
	kind := strings.TrimPrefix(msg.Subject, t.inbox)
	switch kind {
	case varz:
		err = s.readVarz(a.Data, t.began, t.now())
	case statsz:
		err = s.readStatsz(a.Statsz)
	default:
		err = s.ReadLinks(kind, a.Data)
	}
	if err == nil {
		t.heard[s.ID][kind] = true
	}
	if t.complete(s) {
		t.whole++
	}
	return nil
}
