package jsmodel_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
)

// samples has values for the stream settings that are neither switches nor enumerations. The first turns the setting on.
var samples = map[string][]string{
	"consumer_limits":           {`{"max_ack_pending": 5}`, `{"inactive_threshold": 0}`},
	"description":               {`"text"`, `""`},
	"duplicate_window":          {`1e9`, `3e11`, `0`},
	"first_seq":                 {`7`, `0`},
	"max_age":                   {`6e10`, `6e11`, `0`},
	"max_bytes":                 {`4096`, `0`, `-1`, `-2`},
	"max_consumers":             {`3`, `0`, `-1`, `-2`},
	"max_msg_size":              {`512`, `0`, `-1`, `-2`},
	"max_msgs":                  {`3`, `0`, `-1`, `-2`},
	"max_msgs_per_subject":      {`1`, `0`, `-1`, `-2`},
	"metadata":                  {`{"owner": "a"}`, `{}`},
	"mirror":                    {`{"name": "O"}`, `{"name": "O", "filter_subject": "o.a", "opt_start_seq": 0}`},
	"name":                      {`"S"`},
	"num_replicas":              {`1`, `0`}, // more need a cluster
	"placement":                 {`{"tags": ["a"]}`, `{}`},
	"republish":                 {`{"src": ">", "dest": "r.>", "headers_only": true}`, `{"dest": "r.>"}`},
	"sources":                   {`[{"name": "O"}]`, `[{"name": "O", "external": {"api": "other.API"}}]`, `[]`},
	"subject_delete_marker_ttl": {`1e9`, `0`},
	"subject_transform":         {`{"src": "s.*", "dest": "t.$1"}`, `{"dest": "t.>"}`},
	"subjects":                  {`["s.*"]`, `["s.*", "u"]`, `[]`},
}

// needs has what a stream must have beside a setting, for the server to accept it.
var needs = map[string]string{
	"discard_new_per_subject": `"discard": "new", "max_msgs_per_subject": 1`,
	"mirror":                  `"subjects": []`,
	"mirror_direct":           `"subjects": [], "mirror": {"name": "O"}`,
	"persist_mode":            `"storage": "file"`,
}

// fieldsOf returns a setting with each of its sample values. The first is on.
func fieldsOf(t *testing.T, s jsmodel.Setting) []string {
	t.Helper()
	values := samples[s.Key]
	switch s.Kind {
	case jsmodel.Bool:
		values = []string{"true", "false"}
	case jsmodel.Enum:
		values = slice.Map(s.Enum, strconv.Quote)
		slices.Reverse(values)
	}
	if len(values) == 0 {
		t.Fatalf("%s has no samples", s.Key)
	}
	return slice.Map(values, func(value string) string { return fmt.Sprintf("%q: %s", s.Key, value) })
}

// typed reads a configuration as the server does, so that no code of the model decides what is equal.
func typed[T any](config object) (c T) {
	must.OK(json.Unmarshal([]byte(encode(config)), &c))
	return c
}

// compareStored creates a stream, and compares it with Effective and APILevel. It returns false if the server refuses the stream.
func (c client) compareStored(fields ...string) bool {
	c.t.Helper()
	config := merge(fields...)
	config["name"] = "S"
	a := c.tryCreate(config)
	if a.Error != nil {
		return false
	}
	given := encode(config)
	stored := typed[server.StreamConfig](a.Config)
	agree(c.t, "level of "+given, stored.Metadata[server.JSRequiredLevelMetadataKey], strconv.Itoa(jsmodel.APILevel(config)))
	maps.DeleteFunc(stored.Metadata, func(key, _ string) bool { return strings.HasPrefix(key, "_nats.") })
	agree(c.t, given, encode(stored), encode(typed[server.StreamConfig](jsmodel.Effective(config))))
	agree(c.t, "the argument of Effective", given, encode(config))
	return true
}

func TestEffective(t *testing.T) {
	s := natstest.Start(t)
	t.Run("alone", func(t *testing.T) {
		c := connect(t, s)
		tried := 0
		for _, setting := range jsmodel.Stream {
			for _, field := range fieldsOf(t, setting) {
				tried++
				accepted := c.compareStored(needs[setting.Key], field)
				agree(t, "accepts "+field, accepted, true)
			}
		}
		count(t, "values", tried)
	})
	t.Run("republish of everything beside a transform", func(t *testing.T) {
		accepted := connect(t, s).compareStored(`"subjects": ["a"], "subject_transform": {"src": "a", "dest": "b"}, "republish": {"dest": ">"}`)
		agree(t, "accepted", accepted, true)
	})
	t.Run("combined", func(t *testing.T) {
		c := connect(t, s)
		random := rand.New(rand.NewPCG(tier.Seed(), 0))
		accepted := 0
		for range draws(400) {
			fields := []string{`"storage": "memory"`}
			for range 2 + random.IntN(10) {
				setting := pick(random, jsmodel.Stream...)
				fields = append(fields, needs[setting.Key], pick(random, fieldsOf(t, setting)...))
			}
			stored := c.compareStored(fields...)
			if stored {
				accepted++
			}
		}
		count(t, "accepted combinations", accepted)
	})
}

func draws(quick int) int {
	if tier.Long {
		return 25 * quick
	}
	return quick
}

func pick[T any](random *rand.Rand, list ...T) T { return list[random.IntN(len(list))] }

func TestConsumerDefaults(t *testing.T) {
	c := connect(t, natstest.Start(t))
	c.create(stream())
	stored := c.do("$JS.API.CONSUMER.CREATE.S.C", consumer()).Config
	delete(stored, "metadata")
	complete := jsmodel.Consumer.Complete(merge(`"name": "C", "durable_name": "C", "ack_policy": "explicit"`))
	agree(t, "defaults", typed[server.ConsumerConfig](stored), typed[server.ConsumerConfig](complete))
}

// TestUpdates changes each setting from each sample value to each other one.
func TestUpdates(t *testing.T) {
	c := connect(t, natstest.Start(t))
	verdicts := map[bool]int{}
	for _, s := range jsmodel.Stream {
		beside := needs[s.Key]
		if s.Key == "subject_delete_marker_ttl" {
			beside = `"allow_msg_ttl": true` // it would else change too
		}
		configs := slice.Map(append(fieldsOf(t, s), ""), func(field string) object { return stream(beside, field) })
		for _, from := range configs {
			for _, to := range configs {
				was := jsmodel.Stream.Complete(from)[s.Key]
				is := jsmodel.Stream.Complete(to)[s.Key]
				if cmp.Equal(was, is) {
					continue
				}
				c.create(from)
				accepted := c.update(to).Error == nil
				verdicts[accepted]++
				agree(t, fmt.Sprintf("%s from %v to %v", s.Key, was, is), accepted, s.Updates(was, is))
			}
		}
	}
	count(t, "accepted updates", verdicts[true])
	count(t, "refused updates", verdicts[false])
	c.create(stream())
	renamed := c.update(stream(`"name": "T"`)).Error == nil
	agree(t, "name from S to T", renamed, jsmodel.Stream.Of("name").Updates("S", "T"))
}

// TestDrops sets each number of a filled stream as low as it goes.
func TestDrops(t *testing.T) {
	c := connect(t, natstest.Start(t))
	var dropping, listed []string
	for _, s := range jsmodel.Stream {
		if s.Drops {
			listed = append(listed, s.Key)
		}
		config := stream()
		switch {
		case s.Key == "subject_delete_marker_ttl":
			config[s.Key] = time.Second
		case s.Kind == jsmodel.Duration:
			config[s.Key] = 100 * time.Millisecond
		case s.Kind == jsmodel.Int, s.Kind == jsmodel.Size:
			config[s.Key] = 1
		default:
			continue
		}
		c.setScene("", "", "")
		c.do("$JS.API.STREAM.UPDATE.S", encode(config))
		dropped := func() bool { return c.info().State.Msgs < 3 }
		if s.Key == "max_age" {
			natstest.Until(t, "messages expire", dropped)
		}
		if dropped() {
			dropping = append(dropping, s.Key)
		}
	}
	agree(t, "limits that drop messages", dropping, listed)
	count(t, "limits that drop messages", len(dropping))
}

// TestRefuses looks for what a stream refuses even after an attempt to turn the setting off. A setting that closes is meant to refuse.
func TestRefuses(t *testing.T) {
	c := connect(t, natstest.Start(t))
	refusing := 0
	for _, s := range jsmodel.Stream {
		if s.Access == jsmodel.Closes && s.Refuses == "" {
			continue
		}
		const source = `"sources": [{"name": "O"}]`
		on := fieldsOf(t, s)[0]
		c.create(stream(needs[s.Key], on))
		c.update(stream())
		message := c.ask("s.a", "text")
		whileOn := c.update(stream(needs[s.Key], on, source))
		whileOff := c.update(stream(source))
		var refused []string
		if message.Error != nil {
			c.do("s.a", "", "Nats-Incr: +1")
			refused = append(refused, "messages other than increments")
		}
		if whileOn.Error != nil && whileOff.Error != nil {
			refused = append(refused, "sources")
		}
		refusing += len(refused)
		agree(t, s.Key, strings.Join(refused, ", "), s.Refuses)
	}
	count(t, "refusals", refusing)
}
