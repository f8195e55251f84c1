package check

import (
	"slices"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/login"
)

// rowAccess reports a login that could write its required rows, and so undo a revocation.
func (c *checker) rowAccess(g login.Grant) {
	if c.Reader == nil || g.Account != c.Reader.Account {
		return
	}
	for _, n := range g.Needs {
		if g.MayPublish("$KV." + n.Bucket + "." + n.Key) {
			c.report.add(g.Rule, audit.Error, "writes_own_row", "profile "+g.Profile.Name+" may write the entry of "+n.Resource+" that admits it",
				"keep the entries in a bucket that the profile cannot write")
		}
	}
	if g.Profile.Trust == contract.TrustUntrusted {
		c.report.add(g.Rule, audit.Warning, "rows_in_reach",
			"the required entries are in account "+g.Account+", where a login that uses JetStream can have the server overwrite them",
			"put their bucket and the reader into an account of their own")
	}
}

// readerAccess reports a reader that may do more than read.
func (c *checker) readerAccess() error {
	if c.Reader == nil {
		return nil
	}
	g, err := c.Apply(c.Reader, nil, login.Connection{})
	if err == nil && slices.ContainsFunc(c.Buckets(), func(name string) bool { return g.MayPublish("$KV." + name + ".>") }) {
		c.report.add(c.Reader, audit.Warning, "reader_writes", "profile "+g.Profile.Name+" may also write required entries",
			"name a profile that only reads")
	}
	return err
}
