package native

import (
	"bytes"
	"crypto/ed25519"
	"errors"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

const nowMS = 1_800_000_000_500

var admin = ed25519.NewKeyFromSeed(bytes.Repeat([]byte{1}, 32))

func grant(edit func(*cbqs.Grant)) *cbqs.Grant {
	g := &cbqs.Grant{ChainInstanceID: cbqs.ID{1}, StreamID: cbqs.ID{2}, AuthorizationGeneration: 3,
		HolderKey: cbqs.KeyOf(ed25519.NewKeyFromSeed(make([]byte, 32))), Verbs: cbqs.VerbAppend, Lanes: cbqs.ScopeOf(4, 5), Groups: cbqs.AnyScope(),
		NotBeforeMS: nowMS, ExpiresAtMS: nowMS + 60_000, MaxMessageBytes: 100, MaxAppendBytesPerSec: math.MaxUint64}
	edit(g)
	return g
}

func TestCompile(t *testing.T) {
	snapshot := &cbqs.Snapshot{ChainInstanceID: cbqs.ID{1}, Params: cbqs.DefaultParams(),
		Stream: cbqs.Stream{StreamID: cbqs.ID{2}, AdminKey: cbqs.KeyOf(admin), AuthorizationGeneration: 3, Status: cbqs.Active}}
	for name, c := range map[string]struct {
		edit    func(*cbqs.Grant)
		want    error
		payload int64
	}{
		"append only":     {edit: func(*cbqs.Grant) {}, payload: 100},
		"no bytes":        {edit: func(g *cbqs.Grant) { g.MaxMessageBytes = 0 }, payload: 1},
		"any size":        {edit: func(g *cbqs.Grant) { g.MaxMessageBytes = math.MaxUint32 }, payload: cbqs.MaxPayloadBytes},
		"room for an ack": {edit: func(g *cbqs.Grant) { g.Verbs |= cbqs.VerbAcknowledge }, payload: 1024},
		"no append":       {edit: func(g *cbqs.Grant) { g.Verbs, g.MaxMessageBytes = cbqs.VerbConsume, 5000 }, payload: 1024},
		"in an hour":      {edit: func(g *cbqs.Grant) { g.NotBeforeMS += 3_600_000; g.ExpiresAtMS += 3_600_000 }, payload: 100},
		"in a year":       {edit: func(g *cbqs.Grant) { g.NotBeforeMS += 32e9; g.ExpiresAtMS += 32e9 }, want: cbqs.GrantExpired},
		"expired":         {edit: func(g *cbqs.Grant) { g.NotBeforeMS, g.ExpiresAtMS = nowMS-9, nowMS-1 }, want: cbqs.GrantExpired},
		"a second":        {edit: func(g *cbqs.Grant) { g.ExpiresAtMS = nowMS + 1000 }, want: ErrTooShort},
		"revoked":         {edit: func(g *cbqs.Grant) { g.AuthorizationGeneration-- }, want: cbqs.AuthorizationGenerationStale},
		"another chain":   {edit: func(g *cbqs.Grant) { g.ChainInstanceID[31]++ }, want: cbqs.ChainInstanceMismatch},
		"small order":     {edit: func(g *cbqs.Grant) { g.HolderKey = cbqs.Key{1} }, want: cbqs.InvalidProofOfPossession},
		"the admin key":   {edit: func(g *cbqs.Grant) { g.HolderKey = cbqs.KeyOf(admin) }, want: ErrAdminKey},
		"only bit 5":      {edit: func(g *cbqs.Grant) { g.Verbs = 1 << 5 }, want: ErrNoVerbs},
		"many lanes": {want: ErrTooLarge, edit: func(g *cbqs.Grant) {
			for id := range uint64(200) {
				g.Lanes.IDs = append(g.Lanes.IDs, 100+id)
			}
		}},
	} {
		g := grant(c.edit)
		if err := g.Sign(admin); err != nil {
			t.Fatal(err)
		}
		o, err := Compile(g, snapshot, time.UnixMilli(nowMS))
		if !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		} else if err == nil && (o.MaxPayload != c.payload || o.Expires.UnixMilli() != int64(g.ExpiresAtMS)-1500) {
			t.Errorf("%s: got %d bytes until %v, want %d until a whole second before the grant's end", name, o.MaxPayload, o.Expires, c.payload)
		}
	}
	if _, err := Compile(grant(func(*cbqs.Grant) {}), snapshot, time.UnixMilli(nowMS)); !errors.Is(err, cbqs.InvalidGrant) {
		t.Errorf("unsigned: got %v", err)
	}
}

func TestSubjectSpellsGrant(t *testing.T) {
	want := grant(func(g *cbqs.Grant) { g.Groups = cbqs.ScopeOf(7) })
	prefix := PrefixesOf("main", want).Do
	if terms := ".0100000000000000-1-1800000000500-1800000060500-100-18446744073709551615-7-4_5"; !strings.HasSuffix(prefix, terms) {
		t.Errorf("got %s, want the terms %s: credentials that exist have them", prefix, terms)
	}
	space, got, err := ParseSubject(prefix + ".append.4")
	if diff := cmp.Diff(want, got); diff != "" || space != "main" || err != nil {
		t.Errorf("got space %q, %v (-want +got):\n%s", space, err, diff)
	}
	for _, change := range [][2]string{{"4_5", "5_4"}, {"4_5", "4_4"}, {"4_5", "4_"}, {"-7-", "-7_8-"}, {"-1-", "-65537-"}, {"-100-", "-0100-"},
		{"615", "616"}, {".U", ".A"}, {".02", ".0g"}, {"main", "$(x)"}} {
		if _, _, err := ParseSubject(strings.Replace(prefix, change[0], change[1], 1)); !errors.Is(err, cbqs.InvalidGrant) {
			t.Errorf("%s for %s: got %v", change[1], change[0], err)
		}
	}
}

func TestMayAnswer(t *testing.T) {
	p := PrefixesOf("main", grant(func(*cbqs.Grant) {}))
	for tail, want := range map[string]bool{".a.b": true, "": false, ".": false, "X.a": false, ".a..b": false, ".*": false, ".>": false,
		".a\rb": false, "." + strings.Repeat("a", maxReplyBytes): false} {
		if got := mayAnswer(p.Do, p.Inbox+tail); got != want {
			t.Errorf("%q: got %v", tail, got)
		}
	}
}

func TestDecodeRefuses(t *testing.T) {
	for _, c := range []struct {
		method, body string
		want         cbqs.Code
	}{
		{"append.1", "{", 0}, {"append", "", cbqs.MalformedFrame}, {"append.1.2", "", cbqs.MalformedFrame}, {"append.all", "", cbqs.MalformedFrame},
		{"append.18446744073709551615", "", 0}, {"append.18446744073709551616", "", cbqs.MalformedFrame}, {"append.+1", "", cbqs.MalformedFrame},
		{"read.all", `{"from":2,"wait_ms":30000}`, 0}, {"read.all", `{"wait_ms":30001}`, cbqs.MalformedFrame},
		{"read.all", `{"form":2}`, cbqs.MalformedFrame}, {"read.all", `{"from":1,"from":2}`, cbqs.MalformedFrame},
		{"watch.1", `{"for_ms":600000}`, 0}, {"watch.1", `{"for_ms":600001}`, cbqs.MalformedFrame}, {"watch.1", `{"from":1}`, cbqs.MalformedFrame},
		{"create-group.1", `{"lane_id":1}`, 0}, {"create-group.1", `{"lane_id":2}`, cbqs.MalformedFrame},
		{"get-settings", "{}", 0}, {"get-settings", "x", cbqs.MalformedFrame}, {"get-settings", "{}" + strings.Repeat(" ", 1023), cbqs.MalformedFrame},
		{"", "", cbqs.UnknownMethod}, {"credit.x", "{", cbqs.UnknownMethod},
	} {
		if _, err := decode(c.method, []byte(c.body), cbqs.AnyScope()); cbqs.CodeOf(err) != c.want {
			t.Errorf("%s %.20s: got %v, want %d", c.method, c.body, err, c.want)
		}
	}
}

func FuzzRequest(f *testing.F) {
	prefix := PrefixesOf("main", grant(func(*cbqs.Grant) {})).Do
	f.Add(prefix+".lease.1.2", []byte(`{"max_bytes":9}`))
	f.Add(prefix+".update-group.1.2", []byte(`{"start":1}`))
	f.Fuzz(func(t *testing.T, subject string, body []byte) {
		prefix, method := splitSubject(subject)
		if space, g, err := ParseSubject(subject); err == nil && PrefixesOf(space, g).Do != prefix {
			t.Errorf("%q is a second spelling", prefix)
		}
		r, err := decode(method, body, cbqs.AnyScope())
		if err != nil {
			if len(errorMessage(err).Data) == 0 || frameBytes(nil, err) == 0 {
				t.Errorf("%v has no answer", err)
			}
		} else if _, err := cbqs.EncodeClient(&cbqs.Request{Body: r.body}); err != nil && len(body) <= cbqs.MaxPayloadBytes {
			t.Errorf("the WebSocket has no such request: %v", err)
		}
	})
}
