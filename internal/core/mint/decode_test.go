package mint

import (
	"encoding/base64"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// Whatever DecodeUsualUser accepts, jwt/v2 accepts with the same claims.
func TestDecodeUsualUserAgreesWithUpstream(t *testing.T) {
	t.Parallel()
	account, other, operator := must.Get(nkeys.CreateAccount()), must.Get(nkeys.CreateAccount()), must.Get(nkeys.CreateOperator())
	issuer, encode := must.Get(account.PublicKey()), base64.RawURLEncoding.EncodeToString
	payload := `{"iss":"` + issuer + `","sub":"U","name":"n","nats":{"pub":{"allow":["a"]},"src":"10.0.0.0/8","subs":-1,"type":"user","version":2}}`
	edits := [][2]string{
		{`"version":2`, `"version":1`}, {`"version":2`, `"version":3`}, {`"type":"user"`, `"type":"account"`}, {`"type":"user",`, ``},
		{`"name":"n"`, `"type":"user"`}, {`"name":"n"`, `"NAME":"m"`}, {`"name":"n"`, `"name":7`}, {`"name":"n"`, `"nats":{"type":"operator"}`},
		{`"name":"n"`, `"nats":{"sub":{"deny":[">"]}}`}, {`2}}`, `2},"nats":null}`}, {`2}}`, `2},"nats":{"version":1}}`}, {`2}}`, `2}} `},
		{`2}}`, `2}}{}`}, {`{"iss"`, ` {"iss"`}, {`["a"]`, `["\u0061",null]`}, {`"allow"`, `"permit"`}, {`"subs"`, `"ſubs"`},
		{issuer, must.Get(operator.PublicKey())}, {issuer, must.Get(other.PublicKey())}, {issuer, ""},
	}
	r, accepted, refused := rand.New(rand.NewPCG(1, 2)), 0, 0
	for range 2000 {
		text := payload
		for range r.IntN(3) {
			edit := edits[r.IntN(len(edits))]
			text = strings.Replace(text, edit[0], edit[1], 1)
		}
		head := []string{header, header, header, encode([]byte(`{"typ":"JWT","alg":"none"}`))}[r.IntN(4)]
		signed := head + "." + encode([]byte(text))
		signer := []nkeys.KeyPair{account, account, other, operator}[r.IntN(4)]
		token := signed + "." + encode(must.Get(signer.Sign([]byte(signed)))) + []string{"", "", "", "", ".", "A"}[r.IntN(6)]
		got := DecodeUsualUser(token)
		if got == nil {
			refused++
			continue
		}
		accepted++
		want, err := jwt.DecodeUserClaims(token)
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Fatalf("%s: jwt/v2 says %v (-want +got):\n%s", text, err, diff)
		}
	}
	if accepted < 100 || refused < 100 {
		t.Errorf("accepted %d and refused %d tokens, want at least 100 of each", accepted, refused)
	}
}
