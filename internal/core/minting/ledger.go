package minting

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/base/unixsock"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// enterWait is how long a mint waits for the ledger.
const enterWait = 10 * time.Second

// OfHost reports whether a credential is of a profile that mint issues beside a plane.
func OfHost(c *contract.Contract, i keydir.Issued) bool {
	p := c.Profiles[i.Profile]
	return p != nil && !record.Ledgered(p) && !record.OfInstance(p) && !ByPlane(i)
}

// ByPlane recognizes the plane's own credentials by a tag with their key.
func ByPlane(i keydir.Issued) bool { return slices.Contains(i.Tags, "credential:"+i.User) }

// enterInLedger gives recorded host credentials their entries before they are released (§13.1). A repair may need one while the ledger is out
// of reach. It is then only logged, if the request says so or the plane was enabled by a release that always did that.
func (m *run) enterInLedger(records []keydir.Issued) error {
	if !m.record.Plane {
		return nil
	}
	var unentered []keydir.LogEntry
	for _, i := range records {
		if OfHost(m.contract, i) {
			unentered = append(unentered, keydir.LogEntry{Command: "mint " + i.Profile, Event: keydir.LogUnledgered, User: i.User})
		}
	}
	if len(unentered) == 0 {
		return nil
	}
	err := m.enter()
	if err == nil {
		return nil
	}
	reason := textfmt.Shorten(textfmt.Clean(err.Error()), 300)
	if m.record.LedgerFirst && !m.Unledgered {
		return exit.Failed(fmt.Errorf("the credential is not issued, because it cannot be entered in the ledger of space %s: %s", m.record.Space, reason),
			"start the plane; for a repair without it, run cotalctl mint --unledgered, which is logged")
	}
	for i := range unentered {
		unentered[i].Reason = reason
	}
	fmt.Fprintf(m.env.Notes, "cotalctl: warning: the credential is in the space's log, and the plane enters it in the ledger later: %s\n", reason)
	return m.dir.AppendLog(m.record.Space, m.env.Now(), unentered...)
}

// enter calls the route EnterHosts of the plane's socket. This package cannot import the plane's own client.
func (m *run) enter() error {
	ctx, cancel := context.WithTimeout(m.env.Context, enterWait)
	defer cancel()
	conn, err := unixsock.Dial(ctx, filepath.Join(m.dir.Path(), "spaces", m.record.Space, "plane.sock"))
	if err != nil {
		return space.EnterInLedger(ctx, m.env, space.Request{Dir: m.dir.Path(), Name: m.record.Space, Server: m.Server, Options: m.Options, Timeout: enterWait})
	}
	defer conn.Close()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://plane/v1/hosts/enter", nil)
	if err != nil {
		return err
	}
	transport := http.Transport{DisableKeepAlives: true, DialContext: func(context.Context, string, string) (net.Conn, error) { return conn, nil }}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusOK {
		return nil
	}
	failure := struct{ Message string }{response.Status}
	_ = json.NewDecoder(response.Body).Decode(&failure) // otherwise the status is all that is known
	return errors.New(failure.Message)
}
