package issuer

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/cotalctl/cotalctl/internal/dev/test/seeded"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

func TestSubjectSurvivesItsSpellings(t *testing.T) {
	pieces := rapid.SampledFrom([]string{"a", "_20", "_", " ", "=", "/", "|", "é", "\n", "\xff", "h_x", "subject=b", strings.Repeat("0", 45)})
	seeded.Check(t, func(t *rapid.T) {
		sub := strings.Join(rapid.SliceOfN(pieces, 1, 4).Draw(t, "sub"), "")
		id := Identity{Issuer: "sso", Subject: subject.Encode(sub), Source: "1+2"}
		line := Revocation{Name: id.String(), Identity: id, Entries: []string{"logins:a"}, Others: []string{"b", "c"}, Rules: "0"}
		want := Revoked{Names: []string{id.String()}, Identities: []Revocation{line}}
		if diff := cmp.Diff(want, ParseRevoked(want.Items())); diff != "" {
			t.Fatalf("in the list: %s", diff)
		}
		shown := EncodeSubject(strings.TrimPrefix(id.String(), "sso/"))
		if tagged := IdentityIn([]string{id.Tag()}); shown != id.Subject || tagged != id {
			t.Fatalf("%v is read back as %s, and from its tag as %v", id, shown, tagged)
		}
	})
}
