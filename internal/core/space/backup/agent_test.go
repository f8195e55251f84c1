package backup

import (
	"bytes"
	"encoding/json"
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// measuring records the length of the text that it signs.
type measuring struct {
	nkeys.KeyPair
	signed int
}

func (m *measuring) Sign(text []byte) ([]byte, error) {
	m.signed = len(text)
	return m.KeyPair.Sign(text)
}

var someAgentKey = AgentKey{Role: "the key of account shop", Key: "AKEY", Fingerprint: "SHA256:first"}

// backUpNaming writes a backup that names keys in an agent. It returns the manifest's file, and the number of bytes that were signed.
func (s site) backUpNaming(t *testing.T, keys []AgentKey) (string, int) {
	w, operator := s.begin(t, noon, "text", "keys"), &measuring{KeyPair: s.operator}
	defer w.Abort()
	ok(t, w.Commit(Manifest{Contract: "shop", InAgent: keys}, operator))
	return s.store.path("main/" + w.ID + "/" + manifestFile), operator.signed
}

func TestOnlyKeysInAnAgentMakeVersion2(t *testing.T) {
	type result struct {
		Schema       string
		InAgent      []AgentKey
		HasField     bool // a released cotalctl does not know it
		SignsADigest bool // a token signs only short texts
		Part         string
	}
	many := slices.Repeat([]AgentKey{someAgentKey}, 200)
	for name, want := range map[string]result{
		"files":     {"cotalctl/backup/v1", nil, false, false, "text"},
		"one key":   {"cotalctl/backup/v2", many[:1], true, true, "text"},
		"many keys": {"cotalctl/backup/v2", many, true, true, "text"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			path, signed := s.backUpNaming(t, want.InAgent)
			r, err := s.open(t)
			ok(t, err)
			part, text := must.Get(r.Part(t.Context(), "keys")), must.Get(os.ReadFile(path))
			defer part.Close()
			var file struct{ Schema string }
			ok(t, json.Unmarshal(text, &file))
			got := result{file.Schema, r.Manifest.InAgent, bytes.Contains(text, []byte("in_agent")), signed < 100, string(must.Get(io.ReadAll(part)))}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

func TestChangedManifestOfVersion2IsRefused(t *testing.T) {
	for name, c := range map[string]struct {
		keys           []AgentKey
		old, new, want string
	}{
		"a fingerprint":        {[]AgentKey{someAgentKey}, "SHA256:first", "SHA256:other", "signature of its operator"},
		"the contract":         {[]AgentKey{someAgentKey}, `"shop"`, `"ship"`, "signature of its operator"},
		"version 2 called 1":   {[]AgentKey{someAgentKey}, "backup/v2", "backup/v1", "was changed"},
		"version 1 called 2":   {nil, "backup/v1", "backup/v2", "was changed"},
		"the keys out of view": {[]AgentKey{someAgentKey}, "in_agent", "in_other", "was changed"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			path, _ := s.backUpNaming(t, c.keys)
			_, err := s.open(t)
			ok(t, err)
			ok(t, rewrite(path, func(text []byte) []byte { return []byte(strings.Replace(string(text), c.old, c.new, 1)) }))
			_, err = s.open(t)
			wantError(t, err, exit.CodeFindings, c.want)
		})
	}
}
