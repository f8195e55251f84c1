package matrix

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// A merge takes each byte in which the ancestor differs from what the user got for an edit of the user's.
func TestExportReleaseWritesWhatWasReleased(t *testing.T) {
	t.Parallel()
	const shipped110 = "728ae18b/shipped.tar.gz"
	for _, tc := range []struct{ name, release, archive, folder string }{
		{"cotal-v0.5", "0.4", "11778fe8/cotal-v0.5.tar.gz", "cotal-v0.5/"},
		{"cotal-v0.5", "1.0.0", "55d30804/shipped.tar.gz", "shipped/v0.5/"},
		{"cotal-v0.3", "1.0.0", "55d30804/shipped.tar.gz", "shipped/v0.3/"},
		{"cotal-v0.5", "1.1.0", shipped110, "shipped/v0.5/"},
		{"cotal-v0.3", "1.1.0", shipped110, "shipped/v0.3/"},
	} {
		packed := must.Get(os.ReadFile("../testdata/released/" + tc.archive))
		want := must.Get(unpack(packed, tc.folder))
		if len(want["contract.yaml"]) == 0 {
			t.Fatalf("%s has no contract in %s", tc.archive, tc.folder)
		}
		dir := t.TempDir()
		must.OK(ExportRelease(tc.name, tc.release, dir))
		diff := cmp.Diff(digestsOf(want), digestsOf(textsBelow(dir)))
		if diff != "" {
			t.Errorf("%s of %s (-released +exported):\n%s", tc.name, tc.release, diff)
		}
	}
}

func TestExportReleaseOfTodayIsExport(t *testing.T) {
	t.Parallel()
	for _, name := range EmbeddedNames() {
		want := t.TempDir()
		got := t.TempDir()
		must.OK(Export(name, want))
		must.OK(ExportRelease(name, must.Get(Embedded(name)).Release, got))
		diff := cmp.Diff(digestsOf(textsBelow(want)), digestsOf(textsBelow(got)))
		if diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestExportReleaseRefusesWhatItLacks(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ name, release, want string }{
		{"cotal-v0.5", "0.3", "the release must be 0.4, 1.0.0"},
		{"cotal-v0.3", "0.3", "the release must be 0.4, 1.0.0 or 1.1.0,"},
		{"cotal-v0.5", "", `not ""`},
		{"cotal-v0.5", "../releases/0.4", `not "../releases/0.4"`},
		{"cotal-v9", "1.0.0", "cotal-v9"},
	} {
		dir := t.TempDir()
		err := ExportRelease(tc.name, tc.release, dir)
		if err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s of %q: got %v, want an error with %q", tc.name, tc.release, err, tc.want)
		}
		if len(textsBelow(dir)) > 0 {
			t.Errorf("%s of %q: files were written", tc.name, tc.release)
		}
	}
}

func digestsOf(texts map[string][]byte) map[string]string {
	digests := map[string]string{}
	for file, text := range texts {
		digests[file] = fmt.Sprintf("%.8x", sha256.Sum256(text))
	}
	return digests
}

func textsBelow(dir string) map[string][]byte {
	texts := map[string][]byte{}
	must.OK(fs.WalkDir(os.DirFS(dir), ".", func(file string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			texts[file], err = os.ReadFile(filepath.Join(dir, file))
		}
		return err
	}))
	return texts
}
