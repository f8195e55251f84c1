package guards

import (
	"cmp"
	"fmt"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/mint/fixtures"
)

// VerifyFixtures builds the fixtures of a contract, whose directory is from, and compares them with those in dir unless that is "". It
// also says what it did.
func VerifyFixtures(c *contract.Contract, from, dir string) (found []audit.Finding, did string, err error) {
	if c.Fixtures == nil && dir == "" {
		return nil, "no fixtures", nil
	}
	set, failed := fixtures.Build(c)
	for _, p := range problem.From(failed) {
		unplaced := *p
		unplaced.Pos = problem.Pos{}
		f := Finding(checks.FailedSelfTest, "fixtures", unplaced.Error(), p.Pos)
		f.Hint = cmp.Or(p.Hint, f.Hint)
		found = append(found, f)
	}
	if failed != nil {
		return found, "the fixtures do not build", nil
	}
	count := textfmt.Count(len(set.Credentials)+len(set.Messages), "fixture")
	if dir == "" {
		return nil, "built " + count + " but compared no files", nil
	}
	differ, err := set.Verify(dir)
	if len(differ) > 0 {
		f := Finding(checks.FailedSelfTest, "fixtures", fmt.Sprintf("%s is out of date in %s", dir, textfmt.Count(len(differ), "file")), differ[0].Pos)
		f.Hint = fmt.Sprintf("run cotalctl fixtures update %s --contract %s, and review what it changes", show.Arg(dir), show.Arg(from))
		found = append(found, f)
	}
	return found, "compared " + count, err
}
