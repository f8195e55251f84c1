package aep_test

import (
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/wire/aep"
)

var claimTexts = map[string]bool{
	`{"session":"s","agent":"a","control":{"accepts":["control.cancel"],"x":"<"},"emits":["run"]}`: true,
	`{"gone":true}`:                     false,
	`{"gone":true,"group":"g","n":1}`:   true,
	`{"group":"g","n":2,"since":1}`:     true,
	`{"stream":"AEP_main","seq":7}`:     false, // a JetStream acknowledgement that was redirected to the subject
	``:                                  false,
	`{"session":7}`:                     false,
	`{"since":1}`:                       false,
	`{"session":"s","group":"g"}`:       false,
	`{"session":"s","group":"*","n":1}`: false,
	`{"session":"s","group":"g","n":1,"since":1}`:             false,
	`{"session":"` + strings.Repeat("s", aep.MaxClaim) + `"}`: false,
}

func TestParseClaim(t *testing.T) {
	for text, valid := range claimTexts {
		if c, err := aep.ParseClaim([]byte(text)); (err == nil) != valid || valid && string(c.Bytes()) != text {
			t.Errorf("%.80s: got %.80s and %v", text, c.Bytes(), err)
		}
	}
}

func TestClaimant(t *testing.T) {
	for subject, want := range map[string]bool{
		"aep.main.claim.coder.L1": true, "aep.other.claim.coder.L1": false, "aep.main.claim.coder": false, "aep.main.claim.coder.L1.x": false,
	} {
		if party, link, ok := aep.Space("main").Claimant(subject); ok != want || ok && party+" "+link != "coder L1" {
			t.Errorf("%s: got %q, %q, %t", subject, party, link, ok)
		}
	}
}

func FuzzParseClaim(f *testing.F) {
	for text := range claimTexts {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		if c, err := aep.ParseClaim(text); err == nil && (c.Bytes() == nil || c.Control == nil && c.Accepts("control.cancel")) {
			t.Errorf("got %v", c)
		}
	})
}
