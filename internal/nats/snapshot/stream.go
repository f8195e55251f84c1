package snapshot

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/retry"
)

// Stream is the state of a stream or bucket at one time. Configurations stay raw JSON, to preserve unknown fields.
type Stream struct {
	Name     string          `json:"name"`
	Config   json.RawMessage `json:"config"`
	State    State           `json:"state"`
	Durables []Durable       `json:"durables"` // sorted by name
	At       time.Time       `json:"at"`       // read from the server's clock

	Server  string `json:"server,omitempty"`  // version of the server that took the snapshot
	Changed bool   `json:"changed,omitempty"` // clients changed the stream during the snapshot
	Bare    bool   `json:"bare,omitempty"`    // only the configuration is backed up, without a snapshot

	lagging bool // a replica is not current
}

// State says which messages a stream holds.
type State struct {
	Messages  uint64    `json:"messages"`
	Bytes     uint64    `json:"bytes"`
	FirstSeq  uint64    `json:"first_seq"`
	FirstTime time.Time `json:"first_ts"`
	LastSeq   uint64    `json:"last_seq"`
}

// Durable is a consumer that continues to exist while no client uses it.
type Durable struct {
	Name     string          `json:"name"`
	Config   json.RawMessage `json:"config"`
	AckFloor uint64          `json:"ack_floor"` // a stream sequence
	Waiting  uint64          `json:"waiting"`   // undelivered and unacknowledged messages
}

// Settings are the fields of a stream or durable configuration that this package uses.
type Settings struct {
	Replicas int    `json:"num_replicas"`
	Storage  string `json:"storage"`
	MaxBytes int64  `json:"max_bytes"`

	Retention string            `json:"retention"`
	MaxAge    time.Duration     `json:"max_age"`
	TTL       bool              `json:"allow_msg_ttl"`
	Schedules bool              `json:"allow_msg_schedules"`
	Mirror    *struct{}         `json:"mirror"`
	Sources   []json.RawMessage `json:"sources"`

	Durable  string        `json:"durable_name"`
	Deliver  string        `json:"deliver_policy"`
	Inactive time.Duration `json:"inactive_threshold"`
}

func settingsOf(config json.RawMessage) (s Settings) {
	_ = json.Unmarshal(config, &s) // the server validates configurations
	return s
}

// Settings reads the configuration.
func (s Stream) Settings() Settings { return settingsOf(s.Config) }

// Kept returns the state that a backup of the stream contains. For a Bare stream, that state has no messages.
func (s Stream) Kept() Stream {
	if s.Bare {
		s.State, s.Changed = State{}, true
	}
	return s
}

// Copies reports whether the stream is a mirror or has sources.
func (s Stream) Copies() bool {
	set := s.Settings()
	return set.Mirror != nil || len(set.Sources) > 0
}

// Unplace removes a stream's placement, and reports whether it had one.
func Unplace(s *Stream) (had bool, err error) {
	var config struct{ Placement map[string]any }
	if err := json.Unmarshal(s.Config, &config); err != nil || len(config.Placement) == 0 {
		return false, err
	}
	s.Config, err = with(s.Config, map[string]any{"placement": nil})
	return true, err
}

// KeepFor raises a stream's max_age to age, where 0 is no limit. It never lowers it.
func KeepFor(s *Stream, age time.Duration) (err error) {
	if was := s.Settings().MaxAge; was > 0 && (age == 0 || age > was) {
		s.Config, err = with(s.Config, map[string]any{"max_age": age})
	}
	return err
}

// with returns config with the given fields set.
func with(config json.RawMessage, fields map[string]any) (json.RawMessage, error) {
	var all map[string]json.RawMessage
	if err := json.Unmarshal(config, &all); err != nil {
		return nil, fmt.Errorf("configuration: %w", err)
	}
	for name, value := range all {
		if _, set := fields[name]; !set {
			fields[name] = value
		}
	}
	return json.Marshal(fields)
}

// WithReplicas returns the stream with n replicas. It fails if the replica count of one of its durables conflicts with n.
func (s Stream) WithReplicas(n int) (_ Stream, err error) {
	for _, d := range s.Durables {
		if own := settingsOf(d.Config).Replicas; own > n || own != 0 && own != n && s.Settings().Retention != "limits" {
			return s, fmt.Errorf("durable %s of stream %s has %d replicas, which is incompatible with the stream's %d", d.Name, s.Name, own, n)
		}
	}
	s.Config, err = with(s.Config, map[string]any{"num_replicas": n})
	return s, err
}

// Info reads a stream without its durables.
func (c *Client) Info(ctx context.Context, name string) (Stream, error) {
	var info struct {
		Config  json.RawMessage
		State   State
		TS      time.Time
		Cluster struct{ Replicas []struct{ Current bool } }
	}
	if err := c.request(ctx, "STREAM.INFO."+name, nil, &info, c.Timeout); err != nil {
		return Stream{}, fmt.Errorf("stream %s: %w", name, err)
	}
	s := Stream{Name: name, Config: info.Config, State: info.State, At: info.TS}
	s.lagging = len(info.Cluster.Replicas)+1 < s.Settings().Replicas
	for _, r := range info.Cluster.Replicas {
		s.lagging = s.lagging || !r.Current
	}
	return s, nil
}

// Inspect reads a stream and its durables. It fails while one of them does not answer.
func (c *Client) Inspect(ctx context.Context, name string) (Stream, error) {
	s, err := c.Info(ctx, name)
	if err != nil {
		return s, err
	}
	s.Server = c.Conn.ConnectedServerVersion()
	err = retry.For(ctx, c.Timeout, maxPause, func() (again bool, err error) {
		s.Durables, err = c.durables(ctx, name)
		return errors.Is(err, errSilent), err
	})
	if err != nil {
		return s, fmt.Errorf("durables of stream %s: %w", name, err)
	}
	return s, nil
}

var errSilent = errors.New("no answer; its server may be down")

// listWait is how long a cluster waits for a durable that does not answer, before it lists the others.
const listWait = 5 * time.Second

func (c *Client) durables(ctx context.Context, stream string) ([]Durable, error) {
	out := []Durable{}
	for offset := 0; ; {
		var page struct {
			Total     int
			Missing   []string
			Consumers []struct {
				Name     string
				Config   json.RawMessage
				AckFloor struct {
					Seq uint64 `json:"stream_seq"`
				} `json:"ack_floor"`
				Pending uint64 `json:"num_pending"`
				Unacked uint64 `json:"num_ack_pending"`
			}
		}
		if err := c.request(ctx, "CONSUMER.LIST."+stream, map[string]int{"offset": offset}, &page, c.Timeout+listWait); err != nil {
			return nil, err
		}
		if len(page.Missing) > 0 {
			return nil, fmt.Errorf("%q: %w", page.Missing[0], errSilent)
		}
		for _, o := range page.Consumers {
			if set := settingsOf(o.Config); set.Durable != "" || set.Inactive == 0 {
				out = append(out, Durable{o.Name, o.Config, o.AckFloor.Seq, o.Pending + o.Unacked})
			}
		}
		if offset += len(page.Consumers); offset >= page.Total || len(page.Consumers) == 0 {
			slices.SortFunc(out, func(a, b Durable) int { return strings.Compare(a.Name, b.Name) })
			return slices.CompactFunc(out, func(a, b Durable) bool { return a.Name == b.Name }), nil
		}
	}
}

func (s Stream) durable(name string) (Durable, bool) {
	i, found := slices.BinarySearchFunc(s.Durables, name, func(d Durable, name string) int { return cmp.Compare(d.Name, name) })
	if !found {
		return Durable{}, false
	}
	return s.Durables[i], true
}

// In returns an error unless got has all messages and durables of s, except expired ones. No durable of got may skip a message.
func (s Stream) In(got Stream) error {
	set, was, is := s.Settings(), s.State, got.State
	grows := s.Changed || s.Copies() || set.Schedules || set.TTL // the server itself writes markers and scheduled messages
	if is.LastSeq < was.LastSeq || is.LastSeq > was.LastSeq && !grows {
		return fmt.Errorf("stream %s has last sequence %d, but should have %d", s.Name, is.LastSeq, was.LastSeq)
	}
	aged := set.MaxAge > 0 && got.At.Sub(was.FirstTime) >= set.MaxAge && is.Messages+is.FirstSeq >= was.Messages+was.FirstSeq
	shrinks := s.Changed || aged || set.TTL || is.LastSeq > was.LastSeq
	if is.Messages < was.Messages && !shrinks && set.Retention != "interest" {
		return fmt.Errorf("stream %s has %d messages, but should have %d", s.Name, is.Messages, was.Messages)
	}
	for _, d := range s.Durables {
		switch other, found := got.durable(d.Name); {
		case !found && settingsOf(d.Config).Inactive == 0:
			return fmt.Errorf("stream %s: durable %s is missing", s.Name, d.Name)
		case found && other.Waiting < d.Waiting && !shrinks:
			return fmt.Errorf("stream %s: durable %s has %d waiting messages, but should have %d", s.Name, d.Name, other.Waiting, d.Waiting)
		}
	}
	return nil
}
