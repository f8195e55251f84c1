package wire_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/wire"
)

// The sample ids and messages of §12 of v0.3.
const (
	aliceKey     = nkey
	bobKey       = "UDI36ZKVNUM5WMO4QQ6HDQU7F4OH2RCXOJRX6GAIOS5SKVNNSKCDNLJA"
	multicastV03 = `{"id": "018f1d0a-0000-7000-9000-000000000001", "ts": 1710000000000, "space": "main",
		"from": {"id": "` + aliceKey + `", "name": "alice", "role": "planner"}, "channel": "team.backend", "mentions": ["bob"],
		"parts": [{"kind": "text", "text": "Can you review this?"}], "contextId": "ctx-1"}`
	unicastV03 = `{"id": "018f1d0a-0000-7000-9000-000000000002", "ts": 1710000001000, "space": "main",
		"from": {"id": "` + aliceKey + `", "name": "alice"}, "to": "` + bobKey + `", "parts": [{"kind": "text", "text": "Direct note."}]}`
)

// vectorsV03 is the table "Subject parsing" of §12 of v0.3, in full and in its order.
var vectorsV03 = []struct {
	subject  string
	want     wire.SubjectV03   // zero if there is no sender
	delivery wire.DeliveryKind // "" if the message is not surfaced
}{
	{"cotal.main.chat." + aliceKey + ".team.backend", fromAlice(wire.KindChat, "team.backend"), wire.DeliveryChannel},
	{"cotal.main.inst." + bobKey + "." + aliceKey, fromAlice(wire.KindInst, bobKey), wire.DeliveryDM},
	{"cotal.main.svc.reviewer." + aliceKey, fromAlice(wire.KindSvc, "reviewer"), wire.DeliveryAnycast},
	{"cotal.main.ctl.manager." + aliceKey, fromAlice(wire.KindCtl, "manager"), ""},
	{"cotal.main.chat." + aliceKey, wire.SubjectV03{}, ""},
}

func fromAlice(kind wire.Kind, rest string) wire.SubjectV03 {
	return wire.SubjectV03{Space: "main", Kind: kind, Sender: aliceKey, Rest: rest}
}

func payloadFrom(id string) []byte { return fmt.Appendf(nil, `{"from":{"id":%q}}`, id) }

func TestParseVectorsV03(t *testing.T) {
	for _, v := range vectorsV03 {
		t.Run(v.subject, func(t *testing.T) {
			got, err := wire.ParseSubjectV03(v.subject)
			if diff := cmp.Diff(v.want, got); diff != "" || errors.Is(err, wire.ErrNoSender) != (v.want.Sender == "") {
				t.Fatalf("error %v (-want +got)\n%s", err, diff)
			}
			if (got.Validate() == nil) != (err == nil) {
				t.Errorf("Validate, got %v", got.Validate())
			}
			d, err := wire.ReceiveV03(v.subject, []byte(multicastV03))
			if v.delivery == "" {
				wantReason(t, err, wire.MalformedSubject)
			} else if err != nil || d.Kind != v.delivery || d.Subject != got {
				t.Errorf("got %+v, %v, want kind %s", d, err, v.delivery)
			}
		})
	}
}

// A chat of one version splits in the other, with another sender. It is dropped even if its payload names that sender.
func TestVersionsDropEachOther(t *testing.T) {
	for i, v := range vectorsV03 {
		s, err := wire.ParseSubject(v.subject)
		if (err == nil) != (i == 0) {
			t.Errorf("%s as v0.5: got %+v, %v", v.subject, s, err)
		}
		wantReason(t, second(wire.Receive(v.subject, payloadFrom(s.Sender.Dot()))), wire.MalformedSubject)
	}
	for _, v := range vectors[:5] { // the sixth row is the first of v0.3
		s, err := wire.ParseSubjectV03(v.subject)
		if (err == nil) != strings.Contains(v.subject, ".chat.") {
			t.Errorf("%s as v0.3: got %+v, %v", v.subject, s, err)
		}
		wantReason(t, second(wire.ReceiveV03(v.subject, payloadFrom(s.Sender))), wire.MalformedSubject)
	}
}

func TestReceiveV03Refuses(t *testing.T) {
	for _, subject := range []string{
		"", "cotal.main", "x.main.chat.ID.a", "cotal..chat.ID.a", "cotal.ma in.chat.ID.a", "cotal.main.chat.ID.*", "cotal.main.chat.IDA.a",
		"cotal.main.inst.ID", "cotal.main.inst.bob.ID", "cotal.main.svc.a.ID.b", "cotal.main.svc.>.ID", "cotal.main.trace.a.ID",
	} {
		t.Run(subject, func(t *testing.T) {
			wantReason(t, second(wire.ReceiveV03(strings.ReplaceAll(subject, "ID", aliceKey), payloadFrom(aliceKey))), wire.MalformedSubject)
		})
	}
	for payload, want := range map[string]wire.Reason{
		"{": wire.MalformedJSON, "{\"id\":\"\xff\"}": wire.MalformedJSON,
		"{}": wire.SenderMismatch, string(payloadFrom(bobKey)): wire.SenderMismatch,
	} {
		wantReason(t, second(wire.ReceiveV03(vectorsV03[0].subject, []byte(payload))), want)
	}
}

func TestSampleMessagesV03(t *testing.T) {
	for i, payload := range []string{multicastV03, unicastV03} {
		d, err := wire.ReceiveV03(vectorsV03[i].subject, []byte(payload))
		s, errSubject := d.Message.SubjectV03()
		if err := errors.Join(err, errSubject, d.Message.ValidateV03()); err != nil || s != vectorsV03[i].want {
			t.Fatalf("sample %d: got %+v, %v", i, s, err)
		}
		for want, edit := range map[string]func(*wire.CotalMessage){
			"toService, but this one has 2": func(m *wire.CotalMessage) { m.ToService = "reviewer" },
			"toService, but this one has 0": func(m *wire.CotalMessage) { m.To, m.Channel = "", "" },
			`sender "` + alice.Dot():        func(m *wire.CotalMessage) { m.From.ID = alice.Dot() },
			"id is missing":                 func(m *wire.CotalMessage) { m.ID = "" },
		} {
			m := d.Message
			edit(&m)
			if err := m.ValidateV03(); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("sample %d: got %v, want %q", i, err, want)
			}
		}
	}
}

// FuzzBothVersions checks that String undoes parsing, and that no subject surfaces in both versions or under another sender.
func FuzzBothVersions(f *testing.F) {
	for _, v := range vectors {
		f.Add(v.subject)
	}
	for _, v := range vectorsV03 {
		f.Add(v.subject)
	}
	f.Fuzz(func(t *testing.T, subject string) {
		old, err := wire.ParseSubjectV03(subject)
		_, dropped := wire.ReceiveV03(subject, payloadFrom(old.Sender))
		if err != nil {
			if !errors.Is(err, wire.ErrNoSender) || old != (wire.SubjectV03{}) || dropped == nil {
				t.Fatalf("got %+v, %v, dropped: %v", old, err, dropped)
			}
			return
		}
		if old.String() != subject {
			t.Fatalf("String, got %q, want %q", old, subject)
		}
		if _, err := wire.ReceiveV03(subject, payloadFrom(old.Sender+"A")); err == nil {
			t.Fatalf("%q surfaced under another sender", subject)
		}
		next, _ := wire.ParseSubject(subject)
		if _, err := (wire.Boundary{Open: true}).Surfaceable(subject, next.Sender.Dot()); err == nil && dropped == nil {
			t.Fatalf("%q surfaced in both versions", subject)
		}
	})
}
