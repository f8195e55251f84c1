//go:build integration

package needs

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/matrix"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// large is a text of which 64 fill the bound.
var large = strings.Repeat("x", bound/64)

func TestPlaneKeepsStorageOnACopy(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name   string
		export func(t *testing.T, dir string)
		logins []string
	}{
		{"release 1.0.0", exportOld, []string{"admin", "operator"}},
		{"admin without DM", exportWithoutAdminDM, []string{"storage-keeper", "storage-notifier"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			dir := filepath.Join(t.TempDir(), "contract")
			c.export(t, dir)
			s := newSite(t, dir, "split", bound)
			s.purgeReadMessages()
			s.dropUnreadMessages()

			var logins []string
			for n := range newReader(s).read() {
				if n.process == "plane" && n.row == "" && (slices.Contains(people, n.profile) || strings.HasPrefix(n.profile, "storage-")) {
					logins = append(logins, n.profile)
				}
			}
			slices.Sort(logins)
			equal(t, "the keeper's profiles", c.logins, logins)
			equal(t, "permission violations", nil, s.tap.traffic().violations)
		})
	}
}

func exportOld(t *testing.T, dir string) {
	natstest.OK(t, matrix.ExportRelease(builtIn, "1.0.0", dir))
}

func exportWithoutAdminDM(t *testing.T, dir string) {
	natstest.OK(t, matrix.Export(builtIn, dir))
	row := regexp.MustCompile(`(?m)^- id: (ADMIN-DM-\S+).*\n(  .*\n)+`)
	removed := 0
	for _, file := range must(filepath.Glob(filepath.Join(dir, "rows*.yaml")))(t) {
		text := rig.ReadText(t, file)
		removed += len(row.FindAllString(text, -1))
		text = row.ReplaceAllString(text, "- {withdrawn: [$1], profile: admin, reason: admins do not read direct messages}\n")
		natstest.OK(t, os.WriteFile(file, []byte(text), 0o600))
	}
	if removed == 0 {
		t.Fatal("the contract has no row ADMIN-DM-*")
	}
}

// purgeReadMessages sends more than DM holds to an agent that reads it all.
func (s *site) purgeReadMessages() {
	sender := s.agent("sender", nil)
	recipient := s.agent("recipient", params{"reads": "direct"})
	for range 80 {
		s.push(sender, "DM", wire.CotalMessage{To: recipient.Self().ID}, 1)
		s.receive(recipient, large)
	}
	equal(s.t, "dropped messages", 0, s.dropped(sender))
}

// dropUnreadMessages sends more than DM holds to an agent that is away. Both must hear of the loss.
func (s *site) dropUnreadMessages() {
	flooder := s.agent("flooder", params{"reads": "direct"})
	away := s.agent("away", params{"reads": "direct"})
	s.flood(flooder, "DM", wire.CotalMessage{To: away.Self().ID})
	s.receive(flooder, "Dropped:")
	s.receive(away, "Dropped:")
}

// flood sends more than a stream may hold, and waits until the plane has dropped some.
func (s *site) flood(from agent, stream string, m wire.CotalMessage) {
	s.push(from, stream, m, 80)
	natstest.Until(s.t, "a drop in "+stream, func() bool { return s.dropped(from) > 0 })
}

// push sends large messages without an allowance. It waits while the stream is at its bound.
func (s *site) push(from agent, stream string, m wire.CotalMessage, count int) {
	m.TS = 1
	m.Space = string(name)
	m.From = wire.EndpointRef{ID: from.Self().ID, Name: "raw"}
	m.Parts = []wire.Part{wire.TextPart(large)}
	to := must(m.Subject())(s.t).String()
	for range count {
		m.ID = rand.Text()
		body := must(ep.Marshal(m))(s.t)
		natstest.Until(s.t, "room in "+stream, func() bool {
			_, err := store.Stream(from.raw, name.Stream(stream)).Append(s.ctx, to, body, nil)
			if err != nil && !strings.Contains(err.Error(), "maximum bytes") {
				s.t.Fatal(err)
			}
			return err == nil
		})
	}
}

// receive acknowledges messages up to one that begins with the text.
func (s *site) receive(a agent, text string) {
	s.t.Helper()
	for m, err := range a.Messages(s.ctx) {
		if err != nil {
			s.t.Log(err)
			continue
		}
		natstest.OK(s.t, m.Ack())
		if strings.HasPrefix(m.Text(), text) {
			return
		}
	}
	s.t.Fatalf("%s has not got %.20q", a.Self().ID, text)
}

func (s *site) dropped(of agent) (count uint64) {
	for _, d := range must(api.ShowRoom.Call(s.ctx, s.operator, api.Done{}))(s.t).Dropped {
		if d.Sender == of.Self().ID {
			count += d.Messages
		}
	}
	return count
}
