package root_test

import (
	"io/fs"
	"regexp"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"github.com/cotalctl/cotalctl/docs"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/proto/aep/aepcmd"
)

// TestAEPPagesAreComplete checks that aep.md links to every page, and that serve.md names every flag of aep serve.
func TestAEPPagesAreComplete(t *testing.T) {
	entry, err := docs.Files.ReadFile("aep.md")
	natstest.OK(t, err)
	pages, err := fs.Glob(docs.Files, "aep/*")
	natstest.OK(t, err)
	for _, page := range append(pages, "reference/aep.md", "design/aep.md") {
		if !strings.Contains(string(entry), "("+page+")") {
			t.Errorf("aep.md does not link to %s", page)
		}
	}
	serve, err := docs.Files.ReadFile("aep/serve.md")
	natstest.OK(t, err)
	parser, err := kong.New(&aepcmd.AEPServeCmd{}, kong.NoDefaultHelp())
	natstest.OK(t, err)
	for _, flag := range parser.Model.Flags {
		if !regexp.MustCompile("`--" + flag.Name + "[` ]").Match(serve) {
			t.Errorf("serve.md lacks --%s", flag.Name)
		}
	}
}
