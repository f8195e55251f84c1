package travel

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/deputy"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/renaming"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Stream is a stream, bucket or object store in one account.
type Stream struct {
	Place
	Config *inventory.StreamConfig
	// Unsure is set if the stream may hold subjects that no file names: it is not managed, or it copies a stream that is in no file.
	Unsure    bool
	Consumers []inventory.Consumer
	Mirrors   []*server.StreamSource // the mirror of each description; set by [Map.AddStreams]
}

// OfContract returns the Map of a contract alone: its exports, and each store in the account that the contract names.
func OfContract(stores *deputy.Stores) *Map {
	m := New()
	for _, s := range stores.Shares {
		m.share(s.From, s.To, renaming.Unchanged(s.Subject), s.Service)
	}
	m.AddStreams(StoresOf(stores, func(s *deputy.Store) []string { return []string{s.Account} }))
	return m
}

// StoresOf places the stores of a contract. homes returns the ids of the accounts that may have a store.
func StoresOf(stores *deputy.Stores, homes func(*deputy.Store) []string) (streams []*Stream) {
	names := map[string]string{}
	for _, s := range stores.All {
		names[s.ID] = s.Stream
	}
	for _, s := range stores.All {
		c := &inventory.StreamConfig{Name: s.Stream, Subjects: deputy.Union(nil, s.Captures...), NoAck: s.On("no_ack"),
			AllowRollup: s.On("allow_rollup_hdrs"), AllowMsgSchedules: s.On("allow_msg_schedules")}
		if from, to := contract.RouteOf(s.Resource, contract.KeyRepublish); to != "" {
			c.RePublish = &server.RePublish{Source: from, Destination: to}
		}
		if from, to := contract.RouteOf(s.Resource, contract.KeyTransform); to != "" {
			c.SubjectTransform = &server.SubjectTransformConfig{Source: from, Destination: to}
		}
		if s.Mirror != "" {
			c.Mirror = &server.StreamSource{Name: names[s.Mirror]}
		}
		for _, id := range s.Sources {
			c.Sources = append(c.Sources, &server.StreamSource{Name: names[id]})
		}
		for _, account := range homes(s) {
			unsure := len(c.Subjects) == 0 && (s.Unmanaged || c.Sources == nil && c.Mirror == nil)
			streams = append(streams, &Stream{Place: Place{Account: account, Stream: s.Stream}, Config: c, Unsure: unsure})
		}
	}
	return streams
}

// StreamsOf places the streams that were read from files.
func StreamsOf(e *inventory.Estate) (streams []*Stream) {
	for _, s := range e.Streams {
		for _, a := range s.Accounts {
			streams = append(streams, &Stream{Place: Place{Account: a.ID(), Stream: s.Config.Name}, Config: s.Config, Consumers: s.Consumers})
		}
	}
	return streams
}

// AddStreams adds all streams, in one call because they may copy each other. If a stream is described twice, messages take the ways of both.
func (m *Map) AddStreams(streams []*Stream) {
	for _, s := range streams {
		m.Streams[s.Place] = cmp.Or(m.Streams[s.Place], s)
	}
	for _, s := range streams {
		account := Place{Account: s.Account}
		if t := s.Config.SubjectTransform; t != nil {
			r := renaming.Transform(t.Source, t.Destination)
			m.renameAtEntrance(s.Place, Transform, []renaming.Rename{r}, []subject.Pattern{r.From})
		}
		for _, text := range s.Config.Subjects {
			m.link(hop{Rename: renaming.Unchanged(inventory.Pattern(text)), kind: Capture, from: account, to: m.entrance(s.Place)})
		}
		for _, source := range append([]*server.StreamSource{s.Config.Mirror}, s.Config.Sources...) {
			if source != nil {
				m.addSource(s, source)
			}
		}
		if r := s.Config.RePublish; r != nil {
			m.link(hop{Rename: renaming.Transform(r.Source, r.Destination), kind: Republish, from: s.Place, to: account})
		}
		for _, c := range slice.Filter(s.Consumers, func(c inventory.Consumer) bool { return c.Deliver != "" }) {
			for _, filter := range c.Filters { // those who subscribe to the deliver subject get the messages, as with a republish
				m.link(hop{Rename: renaming.Transform(filter, c.Deliver), kind: Republish, from: s.Place, to: account})
			}
		}
	}
	for _, s := range streams {
		for _, text := range s.Config.Subjects {
			m.fill(m.entrance(s.Place), inventory.Pattern(text))
		}
		if m.Streams[s.Place].Unsure {
			m.doubt(s.Place)
		}
	}
	for _, s := range streams {
		first := m.Streams[s.Place]
		if first != s {
			first.widen(s)
		}
		if s.Config.Mirror != nil {
			first.Mirrors = append(first.Mirrors, s.Config.Mirror)
		}
	}
}

// widen adds what another description of the stream allows.
func (s *Stream) widen(other *Stream) {
	c := *s.Config
	c.Subjects = slice.AppendNew(slices.Clip(c.Subjects), other.Config.Subjects...)
	c.Sources = slices.Concat(c.Sources, other.Config.Sources)
	c.NoAck = c.NoAck && other.Config.NoAck
	c.AllowRollup = c.AllowRollup || other.Config.AllowRollup
	c.AllowMsgSchedules = c.AllowMsgSchedules || other.Config.AllowMsgSchedules
	s.Config = &c
}

// addSource adds a source or mirror. An external one may be any other stream of its name.
func (m *Map) addSource(s *Stream, source *server.StreamSource) {
	origins := []Place{{Account: s.Account, Stream: source.Name}}
	if source.External != nil {
		origins = slice.Filter(m.Places(), func(p Place) bool { return p.Stream == source.Name && p != s.Place })
	}
	if len(origins) == 0 || m.Streams[origins[0]] == nil {
		s.Unsure = true
		m.Gaps = append(m.Gaps, Gap{Account: s.Account, Stream: source.Name,
			Why: fmt.Sprintf("Stream %s copies %s, which no file describes.", s.Stream, source.Name)})
	}
	transforms := source.SubjectTransforms
	if len(transforms) == 0 {
		transforms = []server.SubjectTransformConfig{{Source: source.FilterSubject}}
	}
	for _, from := range origins {
		for _, t := range transforms {
			m.link(hop{Rename: renaming.Transform(t.Source, t.Destination), kind: Source, from: from, to: m.entrance(s.Place)})
		}
	}
}

// Places returns the places of all streams, sorted.
func (m *Map) Places() []Place {
	byName := map[string]Place{}
	for p := range m.Streams {
		byName[p.Account+" "+p.Stream] = p
	}
	return sorted.Values(byName)
}

// Holds returns the subjects under which a stream stores messages, those that it copies included.
func (m *Map) Holds(stream Place) []subject.Pattern { return m.held[stream] }

// fill records that the messages of a pattern arrive at a stream or its entrance, and at the streams that copy them from there.
func (m *Map) fill(at Place, p subject.Pattern) {
	if m.Cut = m.Cut || len(m.held[at]) > maxViews+len(m.hops); m.Cut || slices.Contains(m.held[at], p) {
		return
	}
	m.held[at] = append(m.held[at], p)
	for _, h := range m.toStreams(at, p) {
		if renamed, _ := h.Apply(p); !subject.CoveredBy(p, h.except) {
			m.fill(h.to, renamed)
		}
	}
}

// doubt sets Unsure for the streams that copy from a place.
func (m *Map) doubt(at Place) {
	for _, h := range m.toStreams(at, ">") {
		if s := m.Streams[Place{Account: h.to.Account, Stream: h.to.Stream}]; !s.Unsure {
			s.Unsure = true
			m.doubt(s.Place)
		}
	}
}

// toStreams returns the hops that take messages of a pattern from a place into a stream.
func (m *Map) toStreams(from Place, p subject.Pattern) []*hop {
	hops := m.near(View{Place: from, May: &subject.Permissions{Pub: subject.List{Allow: entries([]subject.Pattern{p})}}}, subject.Pub, true)
	return slice.Filter(hops, func(h *hop) bool { return h.to.Stream != "" })
}
