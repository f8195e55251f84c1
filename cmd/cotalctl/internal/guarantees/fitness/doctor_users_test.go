//go:build integration && unix

package fitness

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/applycmd"
)

// TestDoctorSeesExpiredUsers checks a policy whose last apply is longer ago than its credentials last, and follows the hint.
func TestDoctorSeesExpiredUsers(t *testing.T) {
	s := rig.NewPlaneShell(t)
	policy := filepath.Join(s.Work, "shop.yaml")
	s.OK(os.WriteFile(policy, []byte("policy: shop\nprofiles: {web: {publish: news, expires: 1h}}\nusers: {web: [ann]}\n"), 0o600))
	earlier := rig.TestApp(rig.Bounded(t))
	earlier.Files = &source.Files{}
	earlier.Now = func() time.Time { return time.Now().Add(-2 * time.Hour) }
	apply := applycmd.ApplyCmd{File: policy, Yes: true, Out: filepath.Join(s.Work, "creds")}
	apply.Dir = filepath.Join(s.Work, ".cotal")
	apply.ServerFlags = rig.ServerFlags("")
	s.OK(apply.Run(earlier))
	s.Service("cotalctl broker run")
	if _, err := s.Connect("creds/web.ann.creds"); err == nil {
		t.Fatal("the credential has not expired")
	}

	const failure = "FAIL D048 listed users of profile web: expired: 1 of 1 listed user (web.ann)"
	s.Ends(s.Start("cotalctl doctor --contract shop.yaml"), 3, failure)
	const cure = "cotalctl apply shop --stored"
	s.Ends(s.Start("cotalctl doctor"), 3, "hint: run "+cure+", ")
	s.Run(cure + " --yes")
	s.Ends(s.Start("cotalctl doctor"), 0, "FIT: ")
	s.Online("creds/web.ann.creds")
}
