package space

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
)

// EnterAlone enters the recorded host credentials of a space in its ledger while no plane runs.
type EnterAlone func(*Env, Request) error

// UsePlane sets how a mint reaches the ledger of a space whose plane is down.
func UsePlane(e *Env, enter EnterAlone) { e.enter = enter }

// enterWait is how long a mint waits for the ledger.
const enterWait = 10 * time.Second

// ofHost reports whether a credential is of a profile that mint issues beside a plane.
func ofHost(c *contract.Contract, i keydir.Issued) bool {
	p := c.Profiles[i.Profile]
	return p != nil && !Ledgered(p) && !ofInstance(p) && !byPlane(i)
}

// byPlane recognizes the plane's own credentials by a tag with their key.
func byPlane(i keydir.Issued) bool { return slices.Contains(i.Tags, "credential:"+i.User) }

// enterInLedger gives recorded host credentials their entries before they are released (§13.1). A repair may need one while the ledger is out
// of reach. It is then only logged, if the request says so or the plane was enabled by a release that always did that.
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
func (m *minting) enter() error {
	ctx, cancel := context.WithTimeout(m.env.Context, enterWait)
	defer cancel()
	conn, err := unixsock.Dial(ctx, filepath.Join(m.dir.Path(), "spaces", m.record.Space, "plane.sock"))
	if err != nil && m.env.enter == nil {
		return errors.New("the plane does not run here")
	} else if err != nil {
		env := *m.env
		env.Context, env.batch = ctx, nil
		return m.env.enter(&env, Request{Dir: m.dir.Path(), Name: m.record.Space, Server: m.Server, Options: m.Options, Timeout: enterWait})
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

// HostCredentials returns the valid credentials that mint has issued beside the plane.
func (r *Resident) HostCredentials() ([]keydir.Issued, error) {
	return r.valid(func(i keydir.Issued) bool { return ofHost(r.Contract, i) })
}
