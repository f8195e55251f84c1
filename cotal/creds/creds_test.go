package creds

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nkeys"
)

func user(t testing.TB) User {
	pair, _ := nkeys.CreateUser()
	key, _ := pair.PublicKey()
	seed, _ := pair.Seed()
	claims := `{"sub":"` + key + `","exp":1790000000,"nats":{"tags":["profile:agent"],"sub":{"allow":["a","_INBOX_c1.>"]}}}`
	u, err := NewUser("e30."+base64.RawURLEncoding.EncodeToString([]byte(claims))+".c2ln", string(seed))
	if err != nil {
		t.Fatal(err)
	}
	return u
}

func TestParse(t *testing.T) {
	a, b := user(t), user(t)
	want := File{Server: "nats://a:1,nats://b:2", Plane: "https://p", Users: []User{a, b}}
	text := string(want.Text())
	for _, variant := range []string{text, "\uFEFF" + strings.ReplaceAll(text, "\n", "\r\n")} {
		got, err := Parse([]byte(variant))
		if diff := cmp.Diff(want, got); diff != "" || err != nil {
			t.Errorf("%v (-want +got):\n%s", err, diff)
		}
	}
	if got := fmt.Sprintf("%s %s %d %v %#v", a.Tag("profile"), a.Inbox(), a.Expires.Unix(), a, a); got != "agent _INBOX_c1 1790000000 user "+a.Key+" user "+a.Key {
		t.Errorf("got %s", got)
	}
	for _, edit := range [][2]string{{text, ""}, {b.Seed, ""}, {a.Seed, b.Seed}, {a.Seed, a.Seed[1:]}, {a.JWT, "e30"}, {a.JWT, a.Seed},
		{text, text[:strings.Index(text, b.JWT)+9]}, {"# plane", strings.Repeat(" ", MaxBytes)}} {
		_, err := Parse([]byte(strings.Replace(text, edit[0], edit[1], 1)))
		if err == nil || strings.Contains(err.Error(), a.Seed[5:]) || strings.Contains(err.Error(), b.Seed[5:]) {
			t.Errorf("%.20s for %.20s: got %v", edit[1], edit[0], err)
		}
	}
}
