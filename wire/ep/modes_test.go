package ep

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

// TestModes reads a command's modes under our key and under that of the reference implementation.
func TestModes(t *testing.T) {
	const differ = "must not differ"
	for keys, want := range map[string]string{
		`"authz":["self","owner"]`:                          "[self owner]",
		`"modes":["self","owner"]`:                          "[self owner]",
		`"authz":["self","owner"],"modes":["self","owner"]`: "[self owner]",
		`"authz":["self"],"modes":["self","any"]`:           differ,
	} {
		check := func(what string, c *Contract, err error) {
			got := fmt.Sprint(err)
			if err == nil {
				got = fmt.Sprint(c.Commands["nudge"].Modes)
			}
			if !strings.Contains(got, want) {
				t.Errorf("%s with %s: got %s, want %s", what, keys, got, want)
			}
		}
		a := Artifacts{}
		void := must(a.Close([]byte(Void)))
		document := `{"urn":"com.acme.dice","commands":[{"name":"nudge","class":"ephemeral","targeted":true,"capability":"nudge",` +
			`"inputDigest":"` + void + `","outputDigest":"` + void + `",` + keys + `}]}`
		c, err := Resolve([]string{must(a.Close([]byte(document)))}, a.Fetch)
		check("a cluster", c, err)

		c, a, err = definitionWith(t, keys).Build()
		check("a definition", c, err)
		if written := fmt.Sprintf("%s", a); err == nil &&
			(!strings.Contains(written, `"authz":["self","owner"]`) || strings.Contains(written, `"modes":["self","owner"]`) != strings.Contains(keys, "modes")) {
			t.Errorf("with %s, want authz always and modes only on request, got %s", keys, written)
		}
	}
}

// TestDigestWithoutModes pins a digest from before the key modes. Another one would end the instance files of existing endpoints.
func TestDigestWithoutModes(t *testing.T) {
	const want = "sha256:b0a7d83cb164dc45c1b5373a15e970db753c9a6f9ec7e31e0eb0bb3aceeb75e9"
	if c, _, err := definitionWith(t, `"authz":["self","owner"]`).Build(); err != nil || c.Digests[0] != want {
		t.Errorf("got %v, %v, want %s", c, err, want)
	}
}

func definitionWith(t *testing.T, keys string) (d Definition) {
	if err := json.Unmarshal([]byte(`{"endpoint":"com.acme.dice","commands":[{"name":"nudge",`+keys+`}]}`), &d); err != nil {
		t.Fatal(err)
	}
	return d
}
