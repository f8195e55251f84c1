package plane

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/registration"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/keydir/calloutkeys"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/service"
)

const (
	readerProfile = "auth-reader"
	readyPoll     = 10 * time.Millisecond
)

// startCallout runs one instance of callout serve on the plane's logins file, and waits until it takes logins.
func (s *Server) startCallout(ctx context.Context) error {
	secrets, sentinel, err := s.readCalloutFiles()
	if err != nil {
		return err
	}
	s.callout, err = service.New(service.Config{Keys: secrets, Load: func() (*login.Rules, error) { return s.issuing().rules, s.untaken },
		Reports: true, People: s.people, Try: s.try,
		Reader: (&readerFile{server: s}).current, Suffix: space.SelfRenewing,
		Log: s.log.With("part", "callout"), Buffer: s.config.Buffer, Rest: s.config.Recheck})
	if err != nil {
		return err
	}
	s.onClose(func() { _ = s.callout.Drain() }) // only frees the verifier: Run has already drained
	s.sentinel, s.metrics = string(sentinel), newMetrics(s.callout.Metrics())
	at := s.config.Space
	s.work.Go(func() {
		s.end(s.callout.Run(s.life, at.Server, append(slices.Clip(at.Options), nats.Timeout(at.Timeout))))
	})
	for !s.callout.Ready() {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-s.life.Done():
			return context.Cause(s.life)
		case <-time.After(readyPoll):
		}
	}
	return nil
}

// try fails if the plane cannot read its ledger, or issues no credentials.
func (s *Server) try(ctx context.Context) error {
	_, err := s.plane.Resolve(ctx, registration.Services)
	if undecided(err) {
		return err
	}
	return s.checkFit(false)
}

// Works reports whether the plane can answer now.
func (s *Server) Works() bool { return s.callout.Works() }

// readerFile keeps the credential with which callouts read the ledger.
type readerFile struct {
	server  *Server
	text    []byte
	due     time.Time
	account string // the account's JWT when text was signed
}

// current returns the credential. It signs a new one after half the lifetime, or when the account has changed, as with a new signing key.
func (r *readerFile) current() ([]byte, error) {
	s := r.server
	account, err := s.space.Dir.Account(s.space.Name, keydir.AccountID(s.space.Topology.Accounts, s.issuing().rules.Reader.Account))
	if err != nil {
		return nil, err
	}
	if s.config.Env.Now().Before(r.due) && account.JWT == r.account {
		return r.text, nil
	}
	cred, err := s.space.Sign(s.life, servicehandle.Duty{Profile: readerProfile})
	if err != nil {
		return nil, err
	}
	if r.text, err = cred.Creds(); err != nil {
		return nil, err
	}
	r.due, r.account = time.Unix((cred.IssuedAt+cred.Expires)/2, 0), account.JWT
	err = fs.ErrNotExist
	for attempt := 0; attempt < 3 && errors.Is(err, fs.ErrNotExist); attempt++ { // retry: a process that locks the directory removes temporary files
		err = files.Replace(s.path(calloutkeys.ReaderFile), r.text)
	}
	if err != nil {
		r.due = s.config.Env.Now().Add(time.Minute)
		s.log.Error("cannot write the renewed credential for additional callouts", "error", err)
	}
	return r.text, nil
}

// acceptNamesAsIDs lets a client give its inbox id as the reference implementation does: in the connection's name, and longer than the
// contract's 64 characters. Only the rules' own copy of the contract changes, because a wider grammar would change every fixture.
func acceptNamesAsIDs(rules *login.Rules) {
	if g := rules.Contract.Grammars["connId"]; g != nil {
		g.Source = strings.Replace(g.Source, "{22,64}", "{22,120}", 1)
		g.Token = regexp.MustCompile("^(?:" + g.Source + ")$")
	}
	rules.ChosenID = chosenID
}

// chosenID takes the name only if there is no user name. It must be <owner>-<actor>-<nonce>, or two programs with the same ordinary name
// would share an inbox.
func chosenID(claims map[string]any, conn login.Connection) string {
	const shortestNonce = 22
	act, _ := claims["act"].(map[string]any)
	nonce, own := strings.CutPrefix(conn.Name, fmt.Sprintf("%v-%v-", act["owner"], act["actor"]))
	if conn.User == "" && own && len(nonce) >= shortestNonce {
		return conn.Name
	}
	return conn.User
}
