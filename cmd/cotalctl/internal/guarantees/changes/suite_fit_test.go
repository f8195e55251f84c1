//go:build integration && unix

package changes

import (
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/guarantee"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestFitMeansThatItWorks(t *testing.T) { fitWorks.Run(t, changePaths) }

var fitWorks = changeSuite{Name: "7 FIT works", Checks: []changeCheck{
	{Name: "deleted stream", Run: breaks(func(s *site) { natstest.OK(s, s.path.stranger(s).DeleteStream("ORDERS")) })},
	{Name: "deleted consumer", Run: breaks(deleteConsumer)},
	{Name: "other filter", Run: breaks(func(s *site) {
		deleteConsumer(s)
		s.addConsumer("packing", "orders.other")
	})},
	{Name: "other subjects", Run: breaksStream(func(c *nats.StreamConfig) { c.Subjects = []string{"orders.other"} })},
	{Name: "sealed stream", Run: breaksStream(func(c *nats.StreamConfig) { c.Sealed = true })},
	{Name: "full stream", Run: fullStream},
	{Name: "no JetStream", Run: noJetStream},
}}

func deleteConsumer(s *site) { natstest.OK(s, s.path.stranger(s).DeleteConsumer("ORDERS", "packing")) }

// works reports whether an order gets from the till to the packer.
func (s *site) works() bool {
	_, err := s.login("till").connect().Conn.Request("orders.new", nil, natstest.Patience)
	return err == nil && s.login("packer").takes("ORDERS.packing") == "orders.new"
}

func (s *site) deployFit() {
	s.Helper()
	s.deploy()
	s.doctor().want(0)
	if !s.works() {
		s.Fatal("the control does not work")
	}
}

func (s *site) checkNotFit(t *guarantee.T) {
	t.Helper()
	if s.works() {
		t.Fatal("the damage has no effect")
	}
	if s.doctor().want(0, 3).code == 0 {
		t.Violated("FIT, although no order reaches the packer")
	}
}

func breaks(damage func(*site)) func(*guarantee.T, *site) {
	return func(t *guarantee.T, s *site) {
		s.deployFit()
		damage(s)
		s.checkNotFit(t)
	}
}

func breaksStream(edit func(*nats.StreamConfig)) func(*guarantee.T, *site) {
	return breaks(func(s *site) { s.editStream(edit) })
}

// The order of the control fills the stream.
func fullStream(t *guarantee.T, s *site) {
	s.streams["ORDERS"]["max_msgs"] = 1
	s.streams["ORDERS"]["discard"] = "new"
	s.deployFit()
	s.checkNotFit(t)
}

func noJetStream(t *guarantee.T, s *site) {
	s.deployFit()
	s.withoutJetStream(func() { s.checkNotFit(t) })
}
