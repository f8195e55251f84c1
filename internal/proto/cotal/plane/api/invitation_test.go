package api

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestParseInvitation(t *testing.T) {
	good := Invitation{Plane: "https://plane.example:4223", Pin: "pin", Secret: SecretPrefix + "word"}
	text := good.Text()
	for _, c := range []struct {
		name, text string
		want       Invitation
	}{
		{"as written", text, good},
		{"broken into lines", " " + text[:10] + "\r\n  " + text[10:50] + "\n" + text[50:] + "\n", good},
		{"cut off", text[:len(text)-4], Invitation{}},
		{"empty", "", Invitation{}},
		{"a bare secret", good.Secret, Invitation{}},
		{"no secret", Invitation{Plane: good.Plane}.Text(), Invitation{}},
		{"no plane", Invitation{Secret: good.Secret}.Text(), Invitation{}},
		{"another machine without TLS", Invitation{Plane: "http://plane.example:4223", Secret: good.Secret}.Text(), Invitation{}},
	} {
		got, err := ParseInvitation(c.text)
		if diff := cmp.Diff(c.want, got); diff != "" || (err == nil) != (c.want == good) {
			t.Errorf("%s: got the error %v and %s", c.name, err, diff)
		}
		if err != nil && (strings.Contains(err.Error(), SecretPrefix) || strings.Contains(err.Error(), InvitationPrefix)) {
			t.Errorf("%s: the error quotes the text: %v", c.name, err)
		}
	}
}
