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

// OfHost reports whether i is a host credential: a credential that cotalctl mint still issues when the space has an authority plane.
func OfHost(c *contract.Contract, i keydir.Issued) bool {
	p := c.Profiles[i.Profile]
	if p == nil {
		return false
	}
	onlyPlaneIssues := record.Ledgered(p) || record.OfInstance(p) // the profile of a principal, or of an endpoint's instance
	return !onlyPlaneIssues && !ByPlane(i)
}

// ByPlane reports whether the plane issued a credential. The plane tags each credential with the user's key.
func ByPlane(i keydir.Issued) bool { return slices.Contains(i.Tags, "credential:"+i.User) }

// enterInLedger enters recorded host credentials in the plane's ledger before they are handed out, as §13.1 of the contract's specification
// demands. An unreachable ledger is an error, with two exceptions in which the credentials are only logged: the request sets Unledgered, as a
// repair does, or an older release has enabled the plane.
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
	err := m.askPlaneToEnter()
	if err == nil {
		return nil
	}
	reason := textfmt.Shorten(textfmt.Clean(err.Error()), 300)
	if m.record.LedgerFirst && !m.Unledgered { // LedgerFirst is unset only if an older release enabled the plane
		return exit.Failed(fmt.Errorf("the credential is not issued, because it cannot be entered in the ledger of space %s: %s",
			m.record.Space, reason), "start the plane; for a repair without it, run cotalctl mint --unledgered, which is logged")
	}
	for i := range unentered {
		unentered[i].Reason = reason
	}
	fmt.Fprintf(m.env.Notes, "cotalctl: warning: the credential is in the space's log, and the plane enters it in the ledger later: %s\n", reason)
	return m.dir.AppendLog(m.record.Space, m.env.Now(), unentered...)
}

// askPlaneToEnter asks the plane, through its socket, to enter the host credentials that are on record. It builds the request itself, because this
// package cannot import the plane's client. If the socket cannot be dialed, it falls back to [space.EnterInLedger].
func (m *run) askPlaneToEnter() error {
	ctx, cancel := context.WithTimeout(m.env.Context, enterWait)
	defer cancel()
	conn, err := unixsock.Dial(ctx, filepath.Join(record.Folder(m.dir, m.record.Space), "plane.sock"))
	if err != nil {
		req := space.Request{Dir: m.dir.Path(), Name: m.record.Space, Server: m.Server, Options: m.Options, Timeout: enterWait}
		return space.EnterInLedger(ctx, m.env, req)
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
	_ = json.NewDecoder(response.Body).Decode(&failure) // if the body is not JSON, the message stays the HTTP status
	return errors.New(failure.Message)
}
