package estates_test

import (
	"path/filepath"
	"strings"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/tool/input"
	"github.com/cotalctl/cotalctl/internal/tool/report"
)

// checkPage compares the page of "cotalctl report" with the audit of the same estate.
func (c *comparison) checkPage() {
	if c.auditErr != nil {
		return
	}
	file, _ := c.setting("audit")
	s := must.Get(input.Open(auditConfig(), filepath.Join(c.dir, filepath.Join(file...))))
	first := report.New(report.Config{Input: s, Findings: c.findings})
	second := report.New(report.Config{Input: s, Findings: c.findings, Since: must.Get(report.Read(must.Get(first.HTML())))})
	page := string(must.Get(second.HTML()))
	if strings.Contains(page, password) || strings.Contains(page, "eyJ0") {
		c.t.Error("the page contains a password or a JWT")
	}
	if !strings.Contains(page, "No user in these files has more or less power.") {
		c.t.Error("the page differs from itself")
	}
	says, _, _ := strings.Cut(c.text.String(), "\n")
	door := strings.HasPrefix(says, "Anyone who reaches") || strings.HasPrefix(says, "Anyone can connect")
	got := strings.Replace(first.Headline, "No known user", "No user", 1)
	if !strings.HasPrefix(got, says) && !(door && strings.HasPrefix(got, "Any client that reaches")) {
		c.t.Errorf("the page opens with %q, the audit with %q", first.Headline, says)
	}
}
