package audit_test

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/matrix"
)

// A study lists only the profiles that the invariant binds or names.
func TestStudyHolders(t *testing.T) {
	t.Parallel()
	c, err := matrix.Embedded("cotal-v0.5")
	if err != nil {
		t.Fatal(err)
	}
	studies, err := audit.Studies(audit.Config{Contract: c})
	if err != nil {
		t.Fatal(err)
	}
	got, narrow := map[string][]string{}, 0
	for i := range studies {
		s := &studies[i]
		for _, h := range s.Holders {
			got[s.Code] = append(got[s.Code], h.Profile)
			if len(s.Profiles) > 0 && !slices.Contains(s.Profiles, h.Profile) && !slices.Contains(s.By, h.Profile) {
				t.Errorf("%s: %s holds it, of %v and by %v", s.Code, h.Profile, s.Profiles, s.By)
			}
		}
		if len(s.Profiles) > 0 && len(s.Holders) > 0 {
			narrow++
		}
		if !s.OfEntries() && len(s.Holders) > 0 {
			t.Errorf("%s of kind %s is about no entries, and is held by %v", s.Code, s.Kind, s.Holders)
		}
	}
	if narrow < 20 {
		t.Errorf("%d invariants of some profiles are held, want 20", narrow)
	}
	for code, want := range map[string][]string{
		"C604": {"callout", "claims-pusher", "connection-evictor", "doctor", "membership-observer"}, // applies to all profiles and permits these
		"C606": {"membership-observer"},                                                             // same subjects, but applies to this profile only
	} {
		if diff := cmp.Diff(want, got[code]); diff != "" {
			t.Errorf("%s (-want +got):\n%s", code, diff)
		}
	}
}
