package spaces_test

import (
	"fmt"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/spaces"
)

func BenchmarkMint(b *testing.B) {
	dir := must.Get(spaces.Open(spaces.Config{Dir: b.TempDir() + "/d"}))
	must.Get(dir.Apply(b.Context(), spaces.Policy{Text: []byte("policy: shop\nprofiles: {web: {subscribe: \"in.{user}.>\"}}")}))
	n := 0
	for b.Loop() {
		n++
		must.Get(dir.Mint(b.Context(), "", spaces.User{Profile: "web", Params: map[string]any{"user": fmt.Sprint("u", n)}}))
	}
}
