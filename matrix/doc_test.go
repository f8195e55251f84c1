package matrix

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// docs/contract-format.md and its reference page name every key that the loader knows.
func TestDocNamesEveryKey(t *testing.T) {
	page := ""
	for _, name := range []string{"contract-format.md", "reference/contract-keys.md"} {
		data, err := os.ReadFile("../docs/" + name)
		if err != nil {
			t.Fatal(err)
		}
		page += string(data)
	}
	words := slices.Concat(rowKeys, streamOwn, bucketOwn, consumerOwn, consumeVerbs, streamVerbs, sorted.Keys(ruleKinds),
		writable(streamKeys), writable(consumerKeys))
	for _, k := range streamKeys {
		words = append(words, k.Enum...)
	}
	if len(words) < 100 {
		t.Fatalf("checked %d words, want at least 100", len(words))
	}
	notWord := func(r rune) bool {
		return r != '_' && r != '-' && (r < '0' || r > '9') && (r < 'A' || r > 'Z') && (r < 'a' || r > 'z')
	}
	known := map[string]bool{}
	for _, w := range strings.FieldsFunc(page, notWord) {
		known[w] = true
	}
	for _, w := range words {
		if !known[w] {
			t.Errorf("neither docs/contract-format.md nor docs/reference/contract-keys.md mentions %q", w)
		}
	}
}
