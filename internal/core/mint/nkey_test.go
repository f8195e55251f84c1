package mint

import (
	"testing"

	"github.com/nats-io/nkeys"
	"pgregory.net/rapid"

	"github.com/cotalctl/cotalctl/internal/dev/test/seeded"
)

func TestUserPublicAsNkeys(t *testing.T) {
	n := 0
	seeded.Check(t, func(t *rapid.T) {
		key := rapid.SliceOfN(rapid.Byte(), 32, 32).Draw(t, "key")
		want, err := nkeys.Encode(nkeys.PrefixByteUser, key)
		if err != nil {
			t.Fatal(err)
		}
		if got := userPublic(key); got != string(want) || !nkeys.IsValidPublicUserKey(got) {
			t.Fatalf("got %s, want %s", got, want)
		}
		n++
	})
	if n < 20 {
		t.Errorf("compared %d keys, want at least 20", n)
	}
}
