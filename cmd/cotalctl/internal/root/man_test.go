package root

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// TestManPage checks that the page has every command and flag, and that groff, if installed, has no warnings.
func TestManPage(t *testing.T) {
	t.Parallel()
	parser, err := kong.New(&cli{}, grammar()...)
	natstest.OK(t, err)
	var out strings.Builder
	writeManual(&out, parser.Model.Node, "v1.2.3")
	page := out.String()
	for _, leaf := range parser.Model.Leaves(true) {
		_, section, ok := strings.Cut(page, "\n.SS "+roff("cotalctl "+leaf.Summary())+"\n")
		if !ok {
			t.Errorf("%s: has no section", leaf.FullPath())
			continue
		}
		section, _, _ = strings.Cut(section, "\n.S")
		for _, f := range leaf.Flags {
			if !f.Hidden && !strings.Contains(section, roff("--"+f.Name)) {
				t.Errorf("%s: --%s is missing", leaf.FullPath(), f.Name)
			}
		}
	}
	request := regexp.MustCompile(`^\.(TH|SH|SS|PP|TP|B|I|nf|fi|RS|RE)\b`)
	for line := range strings.Lines(page) {
		if strings.ContainsAny(line[:1], "'.") && !request.MatchString(line) {
			t.Errorf("%q is no request of a manual page", line)
		}
	}
	if _, err := exec.LookPath("groff"); err != nil {
		return
	}
	groff := exec.Command("groff", "-man", "-ww", "-z", "-Kutf8")
	groff.Stdin = strings.NewReader(page)
	if said, err := groff.CombinedOutput(); err != nil || len(said) > 0 {
		t.Errorf("groff: %v\n%s", err, said)
	}
}
