package ep

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

const (
	uid      = "aaaaaaaaaaaaaaaaaaaaaaaaaa"
	otherUID = "bbbbbbbbbbbbbbbbbbbbbbbbbb"
	instance = "iiiiiiiiiiiiiiiiiiiiiiiiii"
	nonce    = "Nn0123456789_-abcdefgh"
	tail     = "local.alice." + uid + "." + nonce
)

func address(rail Rail, mode Mode, target Target) Address {
	a := Address{Space: "main", Rail: rail, Endpoint: "com.acme.dice", Command: "roll", Mode: mode, Target: target,
		Caller: Caller{"local.alice", uid}, Nonce: nonce}
	if rail == Inst {
		a.Instance = instance
	} else if rail == Journal {
		a.Nonce = ""
	}
	return a
}

// forms are the tables of §13.2, with the number of tokens on the class rail.
var forms = []struct {
	mode   Mode
	target Target
	block  string
	tokens int
}{
	{Untargeted, Target{}, "", 10},
	{Self, Target{}, "self.", 11},
	{Owner, Target{Owner: "local"}, "owner.local.", 12},
	{Any, Target{Owner: "local"}, "any.local.", 12},
	{Child, Target{Owner: "local"}, "child.local.", 12},
	{Ledger, Target{Owner: "local"}, "ledger.local.", 12},
	{Handle, Target{Owner: "local", Actor: "bob", UID: otherUID}, "handle.local.bob." + otherUID + ".", 14},
}

func TestSubjectForms(t *testing.T) {
	for _, form := range forms {
		for rail, tt := range map[Rail]struct {
			subject string
			more    int
		}{
			One:     {"cotal.main.ep.one.com_acme_dice.roll." + form.block + tail, 0},
			All:     {"cotal.main.ep.all.com_acme_dice.roll." + form.block + tail, 0},
			Inst:    {"cotal.main.ep.inst.com_acme_dice." + instance + ".roll." + form.block + tail, 1},
			Journal: {"cotal.main.epj.com_acme_dice.roll." + form.block + "local.alice." + uid, -2},
		} {
			want := address(rail, form.mode, form.target)
			if got := want.Subject(); got != tt.subject || strings.Count(got, ".")+1 != form.tokens+tt.more {
				t.Errorf("got %s, want %s with %d tokens", got, tt.subject, form.tokens+tt.more)
			}
			got, err := ParseAddress(tt.subject)
			if diff := cmp.Diff(want, got); diff != "" || err != nil {
				t.Errorf("%s: %v (-want +got):\n%s", tt.subject, err, diff)
			}
		}
	}
}

func TestSubjectWithoutSender(t *testing.T) {
	good := address(One, Owner, Target{Owner: "local"}).Subject()
	for _, edit := range [][2]string{
		{"cotal", "other"}, {".ep.", ".ctl."}, {".one.", ".reply."}, {".one.", ".epj."}, {".one.", ".inst."}, {".ep.one.", ".epj."},
		{"com_acme_dice", "com__dice"}, {"com_acme_dice", "com_-acme"}, {"com_acme_dice", "*"}, {"com_acme_dice", strings.Repeat("e", 65)},
		{"roll", "Roll"}, {"roll", strings.Repeat("c", 33)}, {"owner.local", "owner"}, {"owner.local", "owner.*"}, {"owner.local", "self.local"},
		{"owner.local", "handle.local"}, {"owner.local", "admin.local"}, {"local.alice", "root.alice"}, {"alice", strings.Repeat("a", 65)},
		{uid, uid[1:]}, {uid, uid + "aaaaaaa"}, {nonce, nonce[1:]}, {nonce, strings.Repeat("n", 65)}, {nonce, nonce + ".more"}, {"." + nonce, ""},
		{nonce, "Nn0123456789*-abcdefgh"},
	} {
		if a, err := ParseAddress(strings.Replace(good, edit[0], edit[1], 1)); err != ErrNoSender {
			t.Errorf("%s: got %+v, %v", edit, a, err)
		}
	}
}

func TestLongestSubject(t *testing.T) {
	long := func(n int) string { return strings.Repeat("a", n) }
	owner := "u_" + long(26)
	a := Address{Space(long(32)), Inst, long(64), long(32), long(32), Handle, Target{Owner: owner, Actor: long(64), UID: long(32)},
		Caller{owner + "." + long(64), long(32)}, long(64)}
	if !a.Valid() || len(a.Subject()) > 1024 || len(a.Reply(Incarnation{long(32), MaxInteger})) > 1024 {
		t.Errorf("valid %v, %d bytes", a.Valid(), len(a.Subject()))
	}
	for i, token := range []*string{(*string)(&a.Space), &a.Endpoint, &a.Instance, &a.Command, &a.Target.Owner, &a.Target.Actor, &a.Target.UID,
		&a.Caller.ID, &a.Caller.UID, &a.Nonce} {
		longest := *token
		if *token += "a"; a.Valid() {
			t.Errorf("token %d may have %d bytes", i, len(*token))
		}
		*token = longest
	}
}

// A subject writes the dots of a name as underscores, so a label with an underscore would share the subject of another name.
func TestLabelHasNoUnderscore(t *testing.T) {
	a := address(One, Untargeted, Target{})
	for name, want := range map[string]bool{"com.acme.my-dice": true, "com.acme.my_dice": false, "com_acme.dice": false, "my_dice": false} {
		if a.Endpoint = name; a.Valid() != want {
			t.Errorf("%s: got valid %t, want %t", name, a.Valid(), want)
		}
	}
}

func TestReplySubject(t *testing.T) {
	a, by := address(One, Self, Target{}), Incarnation{instance, 7}
	want := "cotal.main.ep.reply.com_acme_dice." + instance + ".7." + tail
	if got, ok := a.Responder(want); a.Reply(by) != want || got != by || !ok {
		t.Errorf("got %s, and %v, %v of it", a.Reply(by), got, ok)
	}
	for _, edit := range [][2]string{{".7.", ".07."}, {".7.", ".-7."}, {".7.", ".9007199254740992."}, {instance, "*"}, {"dice", "coin"},
		{nonce, nonce + "x"}, {"reply", "one"}, {want, "a.b"}} {
		if got, ok := a.Responder(strings.Replace(want, edit[0], edit[1], 1)); ok {
			t.Errorf("%s: got %v", edit, got)
		}
	}
}

// FuzzAddress shows that a subject has one reading.
func FuzzAddress(f *testing.F) {
	for _, form := range forms {
		for _, rail := range []Rail{One, Inst, Journal} {
			f.Add(address(rail, form.mode, form.target).Subject())
		}
	}
	f.Fuzz(func(t *testing.T, subject string) {
		if a, err := ParseAddress(subject); err == nil && (a.Subject() != subject || len(subject) > 1024 || strings.ContainsAny(subject, "*> ")) {
			t.Errorf("%q is read as %q", subject, a.Subject())
		}
	})
}
