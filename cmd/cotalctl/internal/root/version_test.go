package root

import (
	"runtime/debug"
	"testing"
)

func TestCommitOf(t *testing.T) {
	t.Parallel()
	const revision = "54df891c1c3f2a9f0c7a5f6a7bb0a7f3c2f4d5e6"
	repository := []debug.BuildSetting{{Key: "vcs", Value: "git"}, {Key: "vcs.revision", Value: revision}, {Key: "vcs.modified", Value: "false"}}
	edited := []debug.BuildSetting{{Key: "vcs.revision", Value: revision}, {Key: "vcs.modified", Value: "true"}}
	for _, tt := range []struct {
		name, version string
		settings      []debug.BuildSetting
		commit        string
		modified      bool
	}{
		{"go build in a clone", "v0.0.0-20261224210705-54df891c1c3f", repository, revision, false},
		{"with changes", "v0.0.0-20261224210705-54df891c1c3f+dirty", edited, revision, true},
		{"go install of a commit", "v0.0.0-20261224210705-54df891c1c3f", nil, "54df891c1c3f", false},
		{"go install after a release", "v1.2.4-0.20261224210705-54df891c1c3f", nil, "54df891c1c3f", false},
		{"go install of a release", "v1.2.3", nil, "", false},
		{"without a repository", "(devel)", nil, "", false},
	} {
		commit, modified := commitOf(&debug.BuildInfo{Main: debug.Module{Version: tt.version}, Settings: tt.settings})
		if commit != tt.commit || modified != tt.modified {
			t.Errorf("%s: got %q, %t, want %q, %t", tt.name, commit, modified, tt.commit, tt.modified)
		}
	}
}
