//go:build integration

package spacetest_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/dev/test/spacetest"
	"github.com/cotalctl/cotalctl/matrix"
)

const (
	aepEvents = "aep.main.ev."
	aepStream = "AEP_main"
)

var aepLevels = []string{"meta", "redacted", "full", "redacted-cut", "full-cut"}

// aepSpace is a space of the contract aep-0.1. Each test uses its own parties.
type aepSpace struct{ *spacetest.Space }

func newAEP(t *testing.T, servers int) aepSpace {
	t.Helper()
	c, err := matrix.Embedded("aep-0.1")
	if err != nil {
		t.Fatal(err)
	}
	c.Resources["EVENTS"].Config["max_bytes"] = int64(32 << 20) // a server reserves it on the disk
	return aepSpace{spacetest.New(t, c, "single", servers)}
}

// as connects with a credential minted from JSON parameters.
func (s aepSpace) as(t *testing.T, profile, params string, args ...any) *spacetest.Holder {
	t.Helper()
	var values map[string]any
	if err := json.Unmarshal(fmt.Appendf(nil, params, args...), &values); err != nil {
		t.Fatal(err)
	}
	return s.Open(t, profile, values)
}

// onEvents returns one operation for each of these event subjects.
func onEvents(verb string, tails ...string) (ops []string) {
	for _, tail := range tails {
		ops = append(ops, verb+" "+aepEvents+tail)
	}
	return ops
}

func TestAEPNative(t *testing.T) {
	t.Parallel()
	s := newAEP(t, 1)
	t.Run("an emitter publishes as itself", s.emitter)
	t.Run("a consumer gets what its ceiling allows", s.ceilings)
	t.Run("a view is narrowed", s.narrowView)
	t.Run("a controller commands whom it may", s.controller)
	t.Run("a relay speaks for no party", s.relay)
	t.Run("redirected replies stay in their account", s.redirects)
	t.Run("a reader of history can repeat a message", s.repeats)
}

func TestAEPNativeOnCluster(t *testing.T) {
	t.Parallel()
	s := newAEP(t, 3)
	s.ceilings(t)
	for _, id := range []string{"EVENTS", "FIRSTS", "logins"} {
		if info, err := s.Admin(t, id).StreamInfo(s.Stream(t, id)); err != nil || info.Config.Replicas != 3 {
			t.Errorf("%s: got %+v, %v, want 3 replicas", id, info, err)
		}
	}
}

func (s aepSpace) emitter(t *testing.T) {
	h := s.as(t, "emitter", `{"party": "ci", "emits": [{}, {"types": "attention.>", "capture": "redacted"}]}`)
	first := h.Store(aepEvents+"meta.ci.ci.s1.run.started", "{}")
	if again := h.Store(aepEvents+"meta.ci.ci.s1.run.started", "{}"); again.Seq != first.Seq+1 {
		t.Errorf("redelivery: got %+v after %+v, want it stored", again, first)
	}
	h.Admits(onEvents("PUB", "redacted.ci.ci.s1.attention.requested", "meta.ci.ci.=.agent.started", "meta.ci.ci.s1.control.accepted")...)
	h.Refuses(onEvents("PUB",
		"meta.other.ci.s1.run.started", "meta.ci.other.s1.run.started", "meta.other.other.s1.run.started", // another party
		"redacted.ci.ci.s1.run.started", "full.ci.ci.s1.attention.requested", "redacted-cut.ci.ci.s1.run.started", // another level
		"meta.ci.ci.s1.control.attention.respond", "meta.ci.ci.s1.control.cancel", "meta.ci.ci.s1.x.cotalctl.control.rule.add")...)
	h.Admits("PUB aep.main.claim.ci.link", "SUB aep.main.who", "SUB "+aepEvents+"full.ci.*.*.control.>")
	h.Refuses("PUB aep.main.claim.other.link", "PUB aep.main.who", "SUB aep.main.claim.>", "PUB $JS.API.STREAM.MSG.GET."+aepStream)
	h.Refuses(onEvents("SUB", "meta.other.*.*.control.>", "meta.ci.*.*.>", "full-cut.ci.*.*.control.>")...)
}

func (s aepSpace) ceilings(t *testing.T) {
	emitter, relay := s.as(t, "emitter", `{"party": "coder", "emits": [{"capture": "full"}]}`), s.as(t, "relay", `{}`)
	for capture, levels := range map[string][]string{
		"none":     {"meta", "redacted-cut", "full-cut"},
		"metadata": {"meta", "redacted-cut", "full-cut"},
		"redacted": {"meta", "redacted", "full-cut"},
		"full":     {"meta", "redacted", "full"},
	} {
		h := s.as(t, "consumer", `{"party": %[1]q, "views": [{"capture": %[1]q, "session": %[1]q, "history": true}]}`, capture)
		var live, history []string
		for _, level := range aepLevels {
			by := emitter
			if strings.HasSuffix(level, "-cut") {
				by = relay
			}
			subject, filter := aepEvents+level+".coder.coder."+capture+".run.started", aepEvents+level+".*.*."+capture+".>"
			name := "h_" + capture + "_all_" + level
			if !slices.Contains(levels, level) {
				h.Refuses("SUB "+filter, "PUB $JS.API.CONSUMER.CREATE."+aepStream+"."+name+"."+filter,
					"PUB $JS.API.CONSUMER.CREATE."+aepStream+".h_"+capture+"_all_meta."+filter)
				continue
			}
			heard := h.Hear(filter, "")
			by.Store(subject, level)
			h.Durable(aepStream, name, filter, nil)
			stored := h.Pull(aepStream, name)
			h.Ack(stored)
			live, history = append(live, h.Take(heard, subject)), append(history, string(stored.Data))
		}
		slices.Sort(levels)
		for how, got := range map[string][]string{"live": live, "history": history} {
			slices.Sort(got)
			if diff := cmp.Diff(levels, got); diff != "" {
				t.Errorf("ceiling %s, %s (-want +got):\n%s", capture, how, diff)
			}
		}
		h.Refuses("SUB "+aepEvents+">", "SUB "+aepEvents+"*.*.*."+capture+".>", "PUB $JS.API.CONSUMER.MSG.NEXT."+aepStream+".cut_full",
			"PUB $JS.API.STREAM.MSG.GET."+aepStream, "PUB "+aepEvents+"meta."+capture+"."+capture+".s1.run.started")
	}
}

func (s aepSpace) narrowView(t *testing.T) {
	h := s.as(t, "consumer", `{"party": "team", "views": [{"party": "a", "types": "run.>"}, {"party": "b", "session": "s1"}]}`)
	h.Admits(onEvents("SUB", "meta.a.*.*.run.>", "meta.b.*.s1.>")...)
	h.Refuses(onEvents("SUB", "meta.a.*.*.tool.>", "meta.b.*.s2.>", "meta.*.*.s1.run.>")...)
	h.Admits("SUB aep.main.claim.a.*")
	h.Refuses("SUB aep.main.claim.b.*", "PUB $JS.API.CONSUMER.CREATE."+aepStream+".h_team_all_meta."+aepEvents+"meta.a.*.*.run.>")
}

func (s aepSpace) controller(t *testing.T) {
	types := []string{"control.attention.respond", "control.cancel", "control.pause", "control.resume", "attention.routed",
		"x.cotalctl.control.rule.add", "x.cotalctl.control.rule.remove", "x.acme.control.restart", "x.other.control.restart"}
	never := []string{"control.accepted", "control.rejected", "attention.answered", "run.cancelled", "x.acme.tool.used"}
	for verb, allowed := range map[string][]string{
		`"respond"`: types[:1], `"cancel"`: types[1:2], `"pause"`: types[2:3], `"resume"`: types[3:4], `"routed"`: types[4:5],
		`"rules"`: types[5:7], `{"vendor": {"name": "acme"}}`: types[7:8], `"any"`: types,
	} {
		h := s.as(t, "controller", `{"party": "ops", "views": [{}], "commands": [{"party": "db", "verbs": [%s]}]}`, verb)
		for _, typ := range slices.Concat(types, never) {
			judge := h.Refuses
			if slices.Contains(allowed, typ) {
				judge = h.Admits
			}
			judge(onEvents("PUB", "meta.db.ops.s1."+typ, "full.db.ops.s1."+typ)...)
			h.Refuses(onEvents("PUB", "meta.web.ops.s1."+typ, "meta.db.db.s1."+typ, "full-cut.db.ops.s1."+typ, "meta.ops.ops.s1."+typ)...)
		}
		h.Refuses("PUB aep.main.claim.ops.link")
	}

	// Without a party the grant covers all parties. A controller with emits is also a target.
	target := s.as(t, "controller", `{"party": "bot", "emits": [{}], "views": [{"party": "none"}], "commands": []}`)
	target.Admits("PUB aep.main.claim.bot.link")
	heard, subject := target.Hear(aepEvents+"redacted.bot.*.*.control.>", ""), aepEvents+"redacted.bot.on-call.s1.control.cancel"
	s.as(t, "controller", `{"party": "on-call", "views": [{}], "commands": [{"verbs": ["cancel"]}]}`).Store(subject, "stop")
	if got := target.Take(heard, subject); got != "stop" {
		t.Errorf("the target heard %q, want the command", got)
	}
}

func (s aepSpace) relay(t *testing.T) {
	h := s.as(t, "relay", `{}`)
	h.Admits(onEvents("PUB", "full-cut.web.web.s1.run.started", "meta.web._relay.s1.attention.routed")...)
	h.Refuses(onEvents("PUB", "meta.web.web.s1.run.started", "meta.web._relay.s1.control.cancel", "meta.web.web.s1.attention.routed")...)
	h.Admits("PUB $JS.API.STREAM.INFO." + aepStream)
	h.Refuses("PUB $JS.API.STREAM.PURGE."+aepStream, "PUB $JS.API.DIRECT.GET."+aepStream, "PUB aep.main.first.key")

	ledger := s.At(t, "FIRSTS", "relay", nil)
	ledger.Replace("aep.main.first.key", "first", 0)
	ledger.Loses("aep.main.first.key", "second", 0)
	ledger.Refuses("PUB $KV.logins.user.ann", "PUB $JS.API.STREAM.MSG.GET.KV_logins")
}

// redirects checks that a publisher can redirect an acknowledgement only within its own account.
func (s aepSpace) redirects(t *testing.T) {
	h, relay := s.as(t, "emitter", `{"party": "noisy", "emits": [{}]}`), s.as(t, "relay", `{}`)
	own, forged := aepEvents+"meta.noisy.noisy.s1.run.started", aepEvents+"meta.victim.victim.s1.run.started"
	relay.Durable(aepStream, "forged", forged, nil)
	for _, reply := range []string{"aep.main.first.taken", "$KV.logins.user.noisy", forged} {
		if err := h.PublishRequest(own, reply, []byte("{}")); err != nil {
			t.Fatal(err)
		}
	}
	if got := relay.Pull(aepStream, "forged").Data; !strings.Contains(string(got), `"stream":"`+aepStream) {
		t.Errorf("%s holds %q, want the acknowledgement", forged, got)
	}
	if got := s.At(t, "FIRSTS", "relay", nil).Last("AEP_FIRSTS_main", "aep.main.first.taken"); got != nil {
		t.Errorf("FIRSTS holds %q, want nothing", got)
	}
	if got := s.as(t, "login-reader", `{}`).Last("KV_logins", "$KV.logins.user.noisy"); got != nil {
		t.Errorf("logins holds %q, want nothing", got)
	}
}

// repeats shows the residual HISTORY-REPEATS: a redirected copy keeps its original subject.
func (s aepSpace) repeats(t *testing.T) {
	subject, filter := aepEvents+"meta.old.old.s1.run.started", aepEvents+"meta.old.*.*.>"
	s.as(t, "emitter", `{"party": "old", "emits": [{}]}`).Store(subject, "once")
	h := s.as(t, "consumer", `{"party": "archive", "views": [{"party": "old", "history": true}]}`)
	h.Durable(aepStream, "h_archive_all_meta", filter, nil)
	elsewhere := aepEvents + "meta.new.new.s1.run.started"
	if err := h.PublishRequest("$JS.API.CONSUMER.MSG.NEXT."+aepStream+".h_archive_all_meta", elsewhere, nil); err != nil {
		t.Fatal(err)
	}
	again := h.Pull(aepStream, "h_archive_all_meta")
	if meta, err := again.Metadata(); err != nil || meta.NumDelivered != 1 || again.Subject != subject || string(again.Data) != "once" {
		t.Errorf("got %q on %s (%+v, %v), want a second stored copy", again.Data, again.Subject, meta, err)
	}
}
