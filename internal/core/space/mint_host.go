package space

import (
	"context"
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// UsePlane sets how a mint has the plane of a space enter the recorded host credentials in its ledger.
func UsePlane(e *Env, enter func(ctx context.Context, dir, space string) error) { e.enter = enter }

// ofHost reports whether a credential is of a profile that mint issues beside a plane.
func ofHost(c *contract.Contract, i keydir.Issued) bool {
	p := c.Profiles[i.Profile]
	return p != nil && !Ledgered(p) && !ofInstance(p) && !byPlane(i)
}

// byPlane recognizes the plane's own credentials by a tag with their key.
func byPlane(i keydir.Issued) bool { return slices.Contains(i.Tags, "credential:"+i.User) }

// enterInLedger gives recorded host credentials their entries. Repairs need such credentials while the plane is down, so then it only logs them.
func (m *minting) enterInLedger(records []keydir.Issued) error {
	if !m.record.Plane {
		return nil
	}
	var unentered []keydir.LogEntry
	for _, i := range records {
		if ofHost(m.contract, i) {
			unentered = append(unentered, keydir.LogEntry{Command: "mint " + i.Profile, Event: keydir.LogUnledgered, User: i.User})
		}
	}
	if len(unentered) == 0 || m.env.enter == nil {
		return m.dir.AppendLog(m.record.Space, m.env.Now(), unentered...)
	}
	err := m.env.enter(m.env.Context, m.dir.Path(), m.record.Space)
	if err == nil {
		return nil
	}
	reason := textfmt.Shorten(textfmt.Clean(err.Error()), 300)
	for i := range unentered {
		unentered[i].Reason = reason
	}
	fmt.Fprintf(m.env.Notes, "cotalctl: warning: the credential is in the space's log, and the plane enters it in the ledger later: %s\n", reason)
	return m.dir.AppendLog(m.record.Space, m.env.Now(), unentered...)
}

// HostCredentials returns the valid credentials that mint has issued beside the plane.
func (r *Resident) HostCredentials() ([]keydir.Issued, error) {
	return r.valid(func(i keydir.Issued) bool { return ofHost(r.Contract, i) })
}
