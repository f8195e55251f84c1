package subject_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// TestDirections checks that a present but empty pub.allow next to a deny forbids all publishing, and that this is not so for sub. The
// claims are written by hand, because jwt/v2 omits empty lists.
func TestDirections(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t)
	login := func(pub, sub subject.Texts) *natstest.Raw {
		return s.Raw(t, s.Account.Rewrite(t, s.User(t, jwt.Permissions{}), func(nats map[string]any) {
			nats["pub"], nats["sub"] = claim(pub), claim(sub)
		}))
	}
	type row struct{ Lists, Publish, Subscribe string }
	empty, deny := []string{}, []string{"z"}
	for _, c := range []struct {
		pub, sub subject.Texts
		want     row
	}{
		{subject.Texts{}, subject.Texts{}, row{"absent", ok, ok}},
		{subject.Texts{Allow: empty, Deny: deny}, subject.Texts{}, row{"pub empty allow", refused, ok}},
		{subject.Texts{Allow: empty, Deny: empty}, subject.Texts{}, row{"pub both empty", ok, ok}},
		{subject.Texts{Deny: deny}, subject.Texts{}, row{"pub deny only", ok, ok}},
		{subject.Texts{}, subject.Texts{Allow: empty, Deny: deny}, row{"sub empty allow", ok, ok}},
		{subject.Texts{}, subject.Texts{Deny: []string{">"}}, row{"sub none", ok, refused}},
	} {
		reply := login(c.pub, c.sub).Do(natstest.PubOp("a", "", ""), natstest.SubOp("a", "", "1"))
		live := row{c.want.Lists, answer(reply[0].Errs), answer(reply[1].Errs)}
		model, _ := subject.Read(c.pub, c.sub)
		said := row{c.want.Lists, modelAnswer(model.CanPublish("a")), modelAnswer(model.CanSubscribe("a", ""))}
		if diff := cmp.Diff([]row{c.want, c.want}, []row{live, said}); diff != "" {
			t.Errorf("broker and model (-want +got):\n%s", diff)
		}
	}
}

// claim returns one direction for the claims: a nil list is omitted, an empty one is written.
func claim(x subject.Texts) map[string]any {
	out := map[string]any{}
	if x.Allow != nil {
		out["allow"] = x.Allow
	}
	if x.Deny != nil {
		out["deny"] = x.Deny
	}
	return out
}
