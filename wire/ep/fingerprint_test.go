package ep

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"
)

// The objects are written out from §13.4 in the form of RFC 8785, and hashed without this package.
func TestFingerprint(t *testing.T) {
	uid := strings.Repeat("a", 26)
	caller := `"caller":{"id":"local.alice","lifecycleUid":"` + uid + `"}`
	const authDigest = "sha256:ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad" // the digest of "abc", from FIPS 180
	for _, c := range []struct {
		name         string
		mode         Mode
		body, object string
	}{
		{"every field", Owner,
			`{"v":1, "id":"r1", "goalId":"g1", "class":"journal", "auth":"abc", "args":{"z":1.0e3, "a":"\u00e9"}, "deadlineMs":5, "from":{"id":"x"},
			"op":{"endpoint":"x", "command":"y", "inputDigest":"sha256:i", "outputDigest":"sha256:o"}, "replyExpected":false,
			"target":{"owner":"local", "actor":"bob", "lifecycleUid":"u", "mappingRevision":7, "note":"no effect"}}`,
			`{"args":{"a":"é","z":1000},"authDigest":"` + authDigest + `","authz":"owner",` + caller + `,"class":"journal","command":"build",` +
				`"endpoint":"com.acme","goalId":"g1","id":"r1","inputDigest":"sha256:i","outputDigest":"sha256:o",` +
				`"target":{"actor":"bob","lifecycleUid":"u","mappingRevision":7,"owner":"local"}}`},
		{"what is absent is left out", Untargeted, `{"id":"r1","goalId":null,"op":7}`,
			`{` + caller + `,"command":"build","endpoint":"com.acme","id":"r1"}`},
		{"auth is digested as it is carried", Untargeted, `{"id":"r1","auth":" {\"b\":1.0, \"a\":\"\u00e9\"}"}`,
			fmt.Sprintf(`{"authDigest":"sha256:%x",`, sha256.Sum256([]byte(` {"b":1.0, "a":"é"}`))) +
				caller + `,"command":"build","endpoint":"com.acme","id":"r1"}`},
		{"an empty auth is present", Untargeted, `{"id":"r1","auth":""}`,
			fmt.Sprintf(`{"authDigest":"sha256:%x",`, sha256.Sum256(nil)) + caller + `,"command":"build","endpoint":"com.acme","id":"r1"}`},
		{"self has a mode and no target", Self, `{"id":"r1"}`,
			`{"authz":"self",` + caller + `,"command":"build","endpoint":"com.acme","id":"r1"}`},
	} {
		got, err := Fingerprint(Address{Endpoint: "com.acme", Command: "build", Mode: c.mode, Caller: Caller{"local.alice", uid}}, []byte(c.body))
		if want := fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(c.object))); got != want || err != nil {
			t.Errorf("%s: got %s, %v, want %s", c.name, got, err, want)
		}
	}
}
