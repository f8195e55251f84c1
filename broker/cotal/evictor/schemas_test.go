package evictor

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/nats-io/nkeys"
	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// The schemas are canonical, describe the Go types, and have the documented digests.
func TestSchemas(t *testing.T) {
	page := string(must.Get(os.ReadFile("../../../docs/reference/cotal-plane.md")))
	h, c := target{alice, []string{"uid:x"}}, claim{absent(), absent()}
	for schema, value := range map[string]any{holderSchema: h, claimSchema: c, evictedSchema: evicted{h, 1},
		holderStateSchema: holderState{h, Live, scan{}}, claimStateSchema: claimState{c, Gone, Unknown, scan{}},
		channelsQuerySchema: channelsQuery{}, channelsSchema: pageOf(map[string][]string{alice: {"team.>"}}, 1)} {
		doc, compiler := must.Get(jsonschema.UnmarshalJSON(strings.NewReader(schema))), jsonschema.NewCompiler()
		if string(must.Get(json.Marshal(doc))) != schema {
			t.Errorf("%T: the schema is not canonical", value)
		}
		must.Get(0, compiler.AddResource("schema.json", doc))
		sample := must.Get(jsonschema.UnmarshalJSON(strings.NewReader(string(must.Get(json.Marshal(value))))))
		if err := must.Get(compiler.Compile("schema.json")).Validate(sample); err != nil {
			t.Errorf("%T: %v", value, err)
		}
		if digest := must.Get(ep.Artifacts{}.Close([]byte(schema))); !strings.Contains(page, digest) {
			t.Errorf("%T: the page lacks %s", value, digest)
		}
	}
}

const (
	uid   = "aaaaaaaaaaaaaaaaaaaaaaaaaa"
	alice = "local.alice"
)

func absent() Connection {
	return Connection{must.Get(must.Get(nkeys.CreateServer()).PublicKey()), 7, must.Get(must.Get(nkeys.CreateUser()).PublicKey())}
}
