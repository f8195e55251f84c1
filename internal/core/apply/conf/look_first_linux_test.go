//go:build integration

package conf

import (
	"strings"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

const appConsumes = foundUsers + `streams: {S: {manage: false, subjects: s.>}}
profiles:
  admin: {as_found: {}}
  app: {at_most: {}, publish: a, consume: {stream: S, consumer: work, filter: s.eu, create: false}}
`

// withDurable starts a server that apply can signal, on which app has created the durable of appConsumes.
func withDurable(t *testing.T) (f *fixture, app *nats.Conn, there option) {
	f = newFixture(t, jetstream+twoUsers+"pid_file: 'HERE/pid'")
	stock := natstest.StartStock(t, f.path("nats.conf"))
	app = natstest.Must(natstest.Dial(stock.URL(), siteUser("app"), connect.Quiet(), nats.NoReconnect()))(t)
	t.Cleanup(app.Close)
	owner := natstest.Must(natstest.Dial(stock.URL(), siteUser("app")))(t)
	defer owner.Close()
	js := natstest.Must(natstest.LegacyJetStream(owner))(t)
	natstest.Must(js.AddStream(&nats.StreamConfig{Name: "S", Subjects: []string{"s.>"}}))(t)
	natstest.Must(js.AddConsumer("S", &nats.ConsumerConfig{Durable: "work", FilterSubject: "s.eu", AckPolicy: nats.AckExplicitPolicy}))(t)
	return f, app, func(_ *Target, r *target.Request) { r.Server = stock.URL() }
}

func TestFirstRunRefusesBeforeItTightens(t *testing.T) {
	t.Parallel()
	f, app, there := withDurable(t)
	f.refused("S/work, so no user was tightened; only apply's own login was added", strings.Replace(appConsumes, "s.eu", "s.us", 1), there)
	f.equal(f.can(app, "a", "b"), "pub a, sub a, pub b, sub b")
	f.matches(sections.ReplaceAllString(f.read("nats.conf"), ""), `\{user: app, password: pw\}`)

	f.apply(appConsumes, there)
	f.equal(f.can(app, "a", "b"), "pub a")
	f.apply(f.previous(), there)
	f.equal(f.can(app, "a", "b"), "pub a, sub a, pub b, sub b")
}

func TestStoppedFirstLook(t *testing.T) {
	t.Parallel()
	for writes, more := 1, true; more && !t.Failed(); writes++ {
		more = false
		t.Run("write", func(t *testing.T) {
			f, app, there := withDurable(t)
			more = f.stoppedAt(writes, appConsumes, there)
			f.apply(appConsumes, there)
			f.equal(f.can(app, "a", "b"), "pub a")
			f.apply(f.previous(), there)
			f.equal(f.can(app, "a", "b"), "pub a, sub a, pub b, sub b")
		})
	}
}
