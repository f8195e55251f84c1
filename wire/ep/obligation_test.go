package ep

import "testing"

// The commitValue of an obligation has exactly two forms (§13.8).
func TestCommitValueIsClosed(t *testing.T) {
	for value, sound := range map[string]bool{
		`{"enc":"b64u","bytes":"e30"}`:                    true,
		`{"enc":"ref","key":"policy.e.0"}`:                true,
		`{"enc":"b64u"}`:                                  false,
		`{"enc":"ref"}`:                                   false,
		`{"enc":"b64u","bytes":"e30","key":"policy.e.0"}`: false,
		`{"enc":"ref","bytes":"e30","key":"policy.e.0"}`:  false,
		`{"enc":"hex","bytes":"7b7d"}`:                    false,
		`{"bytes":"e30"}`:                                 false,
		`{"enc":"b64u","bytes":"e30","more":1}`:           false,
		`"e30"`:                                           false,
		`null`:                                            false,
	} {
		row := `{"state":"accepted","decision":"self","opId":"x","policyRevision":1,"commitKey":"cp.e.t.status","commitBaseRevision":0,` +
			`"commitDigest":"` + Digest([]byte("{}")) + `","commitValue":` + value + `}`
		if _, err := ParseObligation(NoTarget, []byte(row)); (err == nil) != sound {
			t.Errorf("%s: got %v", value, err)
		}
	}
}
