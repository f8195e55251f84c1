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
		{old: `"v":1`, new: `"v":2`, want: UnsupportedVersion},
		{old: `"v":1,`, want: UnsupportedVersion},
		{old: `"r1"`, new: `"r.1"`, want: BadRequest},
		{old: `"r1"`, new: `"` + strings.Repeat("r", 65) + `"`, want: BadRequest},
		{old: `"replyExpected":true,`, want: BadRequest},
		{old: `,"deadlineMs":1000`, want: BadRequest},
		{old: `1000`, new: `9007199254740992`, want: BadRequest},
		{old: `true,"from":{"id":"local.alice","name":"alice"},"deadlineMs":1000`, new: `false,"from":{"id":"local.alice"}`},
		{old: `"roll"`, new: `"cheat"`, want: OpMismatch},
		{old: `acme.dice`, new: `acme.coin`, want: OpMismatch},
		{old: `ephemeral`, new: `journal`, want: ClassMismatch},
		{old: `ephemeral`, new: `record`, want: ClassMismatch},
		{rail: Journal, want: ClassMismatch},
		{rail: Journal, old: `ephemeral`, new: `journal`, want: BadRequest},
		{rail: Journal, old: `ephemeral","replyExpected":true`, new: `journal","replyExpected":false`, want: ClassMismatch},
		{old: `local.alice`, new: `local.bob`, want: SenderMismatch},
		{old: `"args"`, new: `"goalId":"g","args"`, want: BadRequest},
		{old: `inputDigest`, new: `other`, want: ContractMismatch},
		{old: `outputDigest`, new: `other`, want: ContractMismatch},
		{old: `"sides":6`, new: `"sides":1`, want: BadRequest},

		{old: `"args"`, new: target("local", "bob", otherUID), want: TargetMismatch},
		{mode: Self},
		{mode: Self, old: `"args"`, new: target("local", "alice", uid), want: TargetMismatch},
		{mode: Owner, old: `"args"`, new: target("local", "bob", otherUID)},
		{mode: Owner, want: TargetMismatch},
		{mode: Owner, old: `"args"`, new: target("u_"+uid, "bob", otherUID), want: TargetMismatch},
		{mode: Owner, old: `"args"`, new: target("local", "*", otherUID), want: BadRequest},
		{mode: Any, old: `"args"`, new: target("local", "bob", otherUID), want: TargetMismatch}, // the command does not admit it
		{mode: Handle, old: `"args"`, new: target("local", "bob", otherUID)},
		{mode: Handle, old: `"args"`, new: target("local", "eve", otherUID), want: TargetMismatch},
		{mode: Handle, old: `"args"`, new: target("local", "bob", uid), want: TargetMismatch},

		{old: `"args"`, new: bind(instance, "3")},
		{old: `"args"`, new: bind(instance, "2"), want: Expired},
		{old: `"args"`, new: bind(uid, "3"), want: FailedPrecondition},
		{old: `"args":{"sides":6`, new: bind(uid, "3") + `:{"sides":1`, want: FailedPrecondition}, // the bind is checked before the arguments
		{rail: Inst, old: `"args"`, new: bind(instance, "3")},
		{rail: Inst, old: `"args"`, new: bind(uid, "3"), want: BadRequest},
		{rail: All, old: `"args"`, new: bind(instance, "3"), want: BadRequest},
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
		if got.Code != tt.want || tt.want != "" && got.Outcome != NotExecuted || got.Has(BindRefused) != (tt.want == Expired || tt.want == FailedPrecondition) {
			t.Errorf("%s %s with %s for %s: got %#v, want %q", tt.rail, tt.mode, tt.new, tt.old, got, tt.want)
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
