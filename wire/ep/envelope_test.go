package ep

import (
	"cmp"
	"encoding/json"
	"strings"
	"testing"
)

var self = Incarnation{instance, 3}

func roll() *Command {
	c, _, err := Definition{Endpoint: "com.acme.dice", Commands: []CommandDefinition{{Declaration: Declaration{Name: "roll"},
		Input: json.RawMessage(`{"type":"object","properties":{"sides":{"type":"integer","minimum":2}}}`)}}}.Build()
	return must(c, err).Commands["roll"]
}

func request(c *Command) string {
	return `{"v":1,"id":"r1","op":` + string(must(Marshal(c.Op("com.acme.dice")))) + `,"class":"ephemeral","replyExpected":true,` +
		`"from":{"id":"local.alice","name":"alice"},"deadlineMs":1000,"args":{"sides":6}}`
}

func TestRequestCheck(t *testing.T) {
	target := func(owner, actor, uid string) string {
		return `"target":{"owner":"` + owner + `","actor":"` + actor + `","lifecycleUid":"` + uid + `"},"args"`
	}
	bind := func(id, epoch string) string {
		return `"bind":{"instanceId":"` + id + `","epoch":` + epoch + `},"args"`
	}
	command := roll()
	for _, tt := range []struct {
		rail     Rail
		mode     Mode
		old, new string
		want     Code
	}{
		{},
		{old: `"args"`, new: `"later":[1],"args"`},
		{old: `"v":1`, new: `"v":2`, want: "unsupported-version"},
		{old: `"v":1,`, want: "unsupported-version"},
		{old: `"r1"`, new: `"r.1"`, want: "bad-request"},
		{old: `"id":"r1",`, want: "bad-request"},
		{old: `"op"`, new: `"other"`, want: "op-mismatch"},
		{old: `"class":"ephemeral",`, want: "class-mismatch"},
		{old: `"from"`, new: `"other"`, want: "sender-mismatch"},
		{rail: All},
		{rail: All, old: `,"deadlineMs":1000`, want: "bad-request"},
		{old: `"r1"`, new: `"` + strings.Repeat("r", 65) + `"`, want: "bad-request"},
		{old: `"replyExpected":true,`, want: "bad-request"},
		{old: `,"deadlineMs":1000`, want: "bad-request"},
		{old: `1000`, new: `9007199254740992`, want: "bad-request"},
		{old: `true,"from":{"id":"local.alice","name":"alice"},"deadlineMs":1000`, new: `false,"from":{"id":"local.alice"}`},
		{old: `"roll"`, new: `"cheat"`, want: "op-mismatch"},
		{old: `acme.dice`, new: `acme.coin`, want: "op-mismatch"},
		{old: `ephemeral`, new: `journal`, want: "class-mismatch"},
		{old: `ephemeral`, new: `record`, want: "class-mismatch"},
		{rail: Journal, want: "class-mismatch"},
		{rail: Journal, old: `ephemeral`, new: `journal`, want: "bad-request"},
		{rail: Journal, old: `ephemeral","replyExpected":true`, new: `journal","replyExpected":false`, want: "class-mismatch"},
		{old: `local.alice`, new: `local.bob`, want: "sender-mismatch"},
		{old: `"args"`, new: `"goalId":"g","args"`, want: "bad-request"},
		{old: `inputDigest`, new: `other`, want: "contract-mismatch"},
		{old: `outputDigest`, new: `other`, want: "contract-mismatch"},
		{old: command.InputDigest, new: Digest(nil), want: "contract-mismatch"},
		{old: `"outputDigest":"` + command.OutputDigest, new: `"outputDigest":"` + Digest(nil), want: "contract-mismatch"},
		{old: `"sides":6`, new: `"sides":1`, want: "bad-request"},

		{old: `"args"`, new: target("local", "bob", otherUID), want: "target-mismatch"},
		{mode: Self},
		{mode: Self, old: `"args"`, new: target("local", "alice", uid), want: "target-mismatch"},
		{mode: Owner, old: `"args"`, new: target("local", "bob", otherUID)},
		{mode: Owner, want: "target-mismatch"},
		{mode: Owner, old: `"args"`, new: target("u_"+uid, "bob", otherUID), want: "target-mismatch"},
		{mode: Owner, old: `"args"`, new: target("local", "*", otherUID), want: "bad-request"},
		{mode: Any, old: `"args"`, new: target("local", "bob", otherUID), want: "target-mismatch"}, // the command does not admit it
		{mode: Handle, old: `"args"`, new: target("local", "bob", otherUID)},
		{mode: Handle, old: `"args"`, new: target("local", "eve", otherUID), want: "target-mismatch"},
		{mode: Handle, old: `"args"`, new: target("local", "bob", uid), want: "target-mismatch"},
		{mode: Handle, old: `"args"`, new: target("u_"+uid, "bob", otherUID), want: "target-mismatch"},
		{mode: Handle, want: "target-mismatch"},

		{old: `"args"`, new: bind(instance, "3")},
		{old: `"args"`, new: bind(instance, "2"), want: "expired"},
		{old: `"args"`, new: bind(instance, "4"), want: "expired"},
		{old: `"args"`, new: bind(uid, "3"), want: "failed-precondition"},
		{old: `"args":{"sides":6`, new: bind(uid, "3") + `:{"sides":1`, want: "failed-precondition"}, // the bind is checked before the arguments
		{rail: Inst, old: `"args"`, new: bind(instance, "3")},
		{rail: Inst, old: `"args"`, new: bind(uid, "3"), want: "bad-request"},
		{rail: All, old: `"args"`, new: bind(instance, "3"), want: "bad-request"},
	} {
		c, body := *command, strings.Replace(request(command), tt.old, tt.new, 1)
		if tt.mode != Untargeted {
			c.Targeted, c.Modes = true, []Mode{Self, Owner, Handle}
		}
		var r Request
		if err := Unmarshal([]byte(body), &r); err != nil {
			t.Fatal(err)
		}
		got := cmp.Or(r.Check(address(cmp.Or(tt.rail, One), tt.mode, Target{Owner: "local", Actor: "bob", UID: otherUID}), &c, self), &Error{})
		if got.Code != tt.want || tt.want != "" && got.Outcome != "not-executed" ||
			got.Has("ai.cotal.ep.bind-refused") != (tt.want == "expired" || tt.want == "failed-precondition") {
			t.Errorf("%s %s with %s for %s: got %#v, want %q", tt.rail, tt.mode, tt.new, tt.old, got, tt.want)
		}
	}
}

func TestTargetInEveryMode(t *testing.T) {
	for _, mode := range []Mode{"owner", "any", "child", "ledger", "handle"} {
		c, bob := *roll(), Target{Owner: "local", Actor: "bob", UID: otherUID}
		c.Targeted, c.Modes = true, []Mode{mode}
		for target, want := range map[*Target]Code{&bob: "", nil: "target-mismatch",
			{Owner: "u_" + uid, Actor: "bob", UID: otherUID}: "target-mismatch"} {
			var r Request
			if err := Unmarshal([]byte(request(&c)), &r); err != nil {
				t.Fatal(err)
			}
			r.Target = target
			if got := cmp.Or(r.Check(address(One, mode, bob), &c, self), &Error{}); got.Code != want {
				t.Errorf("%s with the target %v: got %#v, want %q", mode, target, got, want)
			}
		}
	}
}

// The JSON is written out from §13.3.
func TestEnvelopeFieldNames(t *testing.T) {
	for want, value := range map[string]any{
		`{"v":1,"id":"r","op":{"endpoint":"e","command":"c","inputDigest":"i","outputDigest":"o"},"class":"journal","replyExpected":false,` +
			`"goalId":"g","from":{"id":"local.a","name":"a"},"deadlineMs":5,"correlation":{"traceparent":"p","tracestate":"s","baggage":"b"},` +
			`"auth":"x"}`: Request{V: 1, ID: "r", Op: Op{"e", "c", "i", "o"}, Class: "journal", ReplyExpected: new(false), GoalID: "g",
			From: Sender{ID: "local.a", Name: "a"}, DeadlineMs: 5, Correlation: Correlation{"p", "s", "b"}, Auth: "x"},
		`{"v":1,"id":"r","ok":true,"data":4}`: Reply{V: 1, ID: "r", OK: true, Data: []byte("4")},
		`{"v":1,"id":"r","ok":false,"error":{"code":"conflict","message":"m","details":[{"kind":"com.acme.why"}],"outcome":"executed"}}`: Reply{
			V: 1, ID: "r", Error: &Error{Code: Conflict, Message: "m", Details: []Detail{{Kind: "com.acme.why"}}, Outcome: Executed}},
	} {
		if got := string(must(Marshal(value))); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestDescribeTakesNoDigestsAndNoBind(t *testing.T) {
	a := address(One, Untargeted, Target{})
	a.Command = Describe
	r := Request{V: 1, ID: "r", Op: Op{Endpoint: a.Endpoint, Command: Describe}, Class: "ephemeral", ReplyExpected: new(true),
		From: Sender{ID: a.Caller.ID}, DeadlineMs: 1}
	if got := r.Check(a, Reserved(Describe), self); got != nil {
		t.Error(got)
	}
	r.Bind = &self
	if got := r.Check(a, Reserved(Describe), self); got == nil || got.Code != BadRequest {
		t.Errorf("with a bind: got %v", got)
	}
}

func TestParseReply(t *testing.T) {
	const failed = `{"v":1,"id":"r","ok":false,"error":{"code":"conflict","message":"m"`
	for body, want := range map[string]string{
		`{"v":1,"id":"r","ok":true,"data":1,"later":2}`:                        "ok",
		failed + `,"outcome":"not-executed"}}`:                                 "conflict not-executed",
		failed + `,"outcome":"executed"}}`:                                     "conflict executed",
		failed + `}}`:                                                          "conflict unknown",
		failed + `,"outcome":"perhaps"}}`:                                      "conflict unknown",
		strings.Replace(failed, "conflict", "com.acme.jammed", 1) + `}}`:       "com.acme.jammed unknown",
		strings.Replace(failed, "conflict", "jammed", 1) + `}}`:                "internal unknown",
		strings.Replace(failed, "con", "a."+strings.Repeat("b", 58), 1) + `}}`: "internal unknown",
		failed + `,"outcome":"not-executed"},"data":1}`:                        "internal unknown",
		`{"v":1,"id":"r","ok":false}`:                                          "internal unknown",
		`{"v":1,"id":"other","ok":true}`:                                       "internal unknown",
		`{"v":2,"id":"r","ok":true}`:                                           "internal unknown",
		`{"id":"r","ok":true}`:                                                 "internal unknown",
		`{"v":1,"ok":true}`:                                                    "internal unknown",
		`{"v":1,"id":"r"}`:                                                     "internal unknown",
		strings.Replace(failed, "false", "true", 1) + `}}`:                     "internal unknown",
		`{"v":1,"id":"r","ok":false,"ok":true}`:                                "internal unknown",
		"{\"v\":1,\"id\":\"r\",\"ok\":true,\"data\":\"\xff\"}":                 "internal unknown",
	} {
		r, err := ParseReply([]byte(body), "r")
		if err != nil {
			r.Error = err.(*Error)
		}
		got := "ok"
		if r.Error != nil {
			got = string(r.Error.Code) + " " + string(r.Error.Outcome)
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", body, got, want)
		}
	}
}

// FuzzEnvelope shows that what passes agrees with its subject, and that every refusal has a code and an outcome.
func FuzzEnvelope(f *testing.F) {
	c, a := roll(), address(One, Untargeted, Target{})
	f.Add([]byte(request(c)))
	f.Add([]byte(`{"v":1,"id":"r1","ok":false,"error":{"code":"conflict","message":"m"}}`))
	f.Fuzz(func(t *testing.T, body []byte) {
		if reply, err := ParseReply(body, "r1"); err == nil && !reply.OK && (!reply.Error.Code.Valid() || reply.Error.Outcome == "") {
			t.Errorf("got the reply %+v", reply.Error)
		}
		var r Request
		if Unmarshal(body, &r) != nil {
			return
		}
		if refusal := r.Check(a, c, self); refusal != nil && (!refusal.Code.Valid() || refusal.Outcome != NotExecuted) {
			t.Errorf("got the refusal %#v", refusal)
		} else if refusal == nil && (r.From.ID != a.Caller.ID || r.Op != c.Op(a.Endpoint) || r.Target != nil || r.Bind != nil && *r.Bind != self) {
			t.Errorf("%s has passed", body)
		}
	})
}
