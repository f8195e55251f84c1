//go:build integration && clients && unix

package root_test

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// hintedCommand matches each command of a hint, up to the end of its clause.
var hintedCommand = regexp.MustCompile(`cotalctl mint --repair [^;]*|cotalctl apply shop --stored|cotalctl revoke A\w+`)

// strangeKey is a signing key that no directory knows.
const strangeKey = "ADUYQFYI4FACWSAIBC4G3NHAMYOMNNROYJGK3WJTFXDHCEUG34REWXXN"

// cure runs every command in the hint of a failed check. It answers apply's question with --yes.
func (s *repairSite) cure(check string) {
	s.Helper()
	hint := hintOf(s.PlaneShell, "cotalctl doctor", 3, "FAIL "+check)
	printedPart(s.PlaneShell, hint, hintedCommand.String())
	for _, line := range hintedCommand.FindAllString(hint, -1) {
		follow(s.PlaneShell, strings.Replace(line, "--stored", "--stored --yes", 1))
	}
	s.wantFit()
}

// signAgain gives the server a changed JWT of the space's account, as another holder of the operator's key would.
func (s *repairSite) signAgain(edit func(*jwt.AccountClaims)) {
	_, account, err := s.keys.SigningKey("shop", "")
	s.OK(err)
	server := s.servers.Embedded[0]
	claims := natstest.Must(jwt.DecodeAccountClaims(natstest.Must(server.AccountResolver().Fetch(account.Public))(s)))(s)
	edit(claims)
	natstest.Until(s, "a newer JWT can be signed", func() bool { return time.Now().Unix() > claims.IssuedAt })
	token := natstest.Must(claims.Encode(natstest.Must(s.keys.OperatorSigner())(s)))(s)
	natstest.Push(s, rig.ConnectWith(s, s.Broker, filepath.Join(s.keys.Path(), "creds", "cotalctl-pusher.creds")), token, 1)
}

// TestHintsOfTheDoctorCure causes one fault at a time, and runs the commands of its hint. The stored order must outlast them.
func TestHintsOfTheDoctorCure(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name, check string
		cause       func(s *repairSite)
	}{
		{"a deleted stream", "D030", func(s *repairSite) { s.OK(s.admin.DeleteStream(rig.Bounded(s), "NOTES")) }},
		{"a changed stream", "D031", func(s *repairSite) {
			config := s.orders().CachedInfo().Config
			config.MaxMsgs = 5
			natstest.Must(s.admin.UpdateStream(rig.Bounded(s), config))(s)
		}},
		{"a deleted durable", "D034", func(s *repairSite) { s.OK(s.admin.DeleteConsumer(rig.Bounded(s), "ORDERS", "billing")) }},
		{"a changed durable", "D034", func(s *repairSite) {
			config := natstest.Must(s.orders().Consumer(rig.Bounded(s), "billing"))(s).CachedInfo().Config
			config.FilterSubject = "orders.none"
			natstest.Must(s.orders().UpdateConsumer(rig.Bounded(s), config))(s)
		}},
		{"a push consumer", "D036", func(s *repairSite) {
			natstest.Must(s.orders().CreatePushConsumer(rig.Bounded(s), jetstream.ConsumerConfig{Durable: "stray", DeliverSubject: "elsewhere"}))(s)
		}},
		{"another account JWT", "D021", func(s *repairSite) {
			s.signAgain(func(c *jwt.AccountClaims) { c.Limits.Conn = 1000 })
		}},
		{"an unknown signing key", "D025", func(s *repairSite) {
			s.signAgain(func(c *jwt.AccountClaims) { c.SigningKeys.Add(strangeKey) })
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := newRepairSite(t, 1)
			tt.cause(s)
			s.cure(tt.check)
		})
	}
}

// Under a contract, one command cures a deleted stream, a changed one and a deleted durable.
func TestHintOfAContractCures(t *testing.T) {
	s := rig.NewPlaneShell(t)
	s.Run("cotalctl provision space main")
	s.Service("cotalctl broker run")
	js := rig.Admin(t, natstest.Must(keydir.Open(filepath.Join(s.Work, ".cotal")))(t), s.Broker, "main", "")
	chat := natstest.Must(js.StreamInfo("CHAT_main"))(t).Config
	stored := natstest.Must(js.Publish(strings.NewReplacer("*", "a", ">", "a").Replace(chat.Subjects[0]), nil))(t)
	s.OK(js.DeleteStream("TASK_main"))
	s.OK(js.DeleteConsumer("CHAT_main", "fanout"))
	chat.MaxMsgs = 5
	natstest.Must(js.UpdateStream(&chat))(t)

	const cure = "cotalctl provision space main"
	report := s.Ends(s.Start("cotalctl doctor"), 3, "")
	for _, check := range []string{"D030", "D031", "D034"} {
		printedPart(s, report, "^FAIL "+check+`.*\n.*hint: .*(; |run )`+cure)
	}
	s.Run(cure)
	s.Ends(s.Start("cotalctl doctor"), 0, "FIT: ")
	natstest.Must(js.GetMsg(stored.Stream, stored.Sequence))(t)
}

// apply does not delete another program's consumer that a reader could pull from. It names the nats command, which an admin may run.
func TestHintToRemoveAConsumerCures(t *testing.T) {
	s := rig.NewHintSite(t, "dir")
	s.Root("durable", "ORDERS", "audit", "")
	s.Edit("shop.yaml", "web: {", `web: {read: {stream: ORDERS, filter: "orders.{user}.>"}, `)
	s.Applies(3)
	words := s.Hint("nats (consumer rm) deletes any consumer, on an interest stream with its messages", "ORDERS", "audit", "-f",
		"--server", s.URL, "--creds", "creds/root.r.creds")
	rig.Paste(t, s.Dir, "env HOME=. XDG_CONFIG_HOME=. '"+natstest.Must(binaries.Nats())(t)+"' "+strings.Join(words, " "))
	s.Applies(0)
	s.Works("ann")
}
