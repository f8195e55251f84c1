package cbqscmd

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"

	"github.com/cotalctl/cotalctl/broker/cbqs/client"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/wire/cbqs"
	"github.com/cotalctl/cotalctl/wire/cbqs/dial"
)

// cbqsSessionFlags are shared by all commands that open a session with a grant.
type cbqsSessionFlags struct {
	cbqsGrantFlag
	Key string `default:"holder.key" help:"The private key of the grant's holder. Default: holder.key." placeholder:"FILE"`
	cbqsDialFlags
	Timeout flags.WaitFlag `group:"Connection:" default:"30s" help:"Longest wait for one answer. Default: 30s." placeholder:"DURATION"`
}

// A cbqsHolder is the session of a command.
type cbqsHolder struct {
	*client.Session
	app     *app.App
	timeout flags.WaitFlag
}

// withSession runs work in a session, and gives its error an exit code and a hint.
func (f cbqsSessionFlags) withSession(a *app.App, work func(*cbqsHolder) error) error {
	session, err := f.open(a.Ctx)
	if err != nil {
		return err
	}
	h := &cbqsHolder{Session: session, app: a, timeout: f.Timeout}
	defer func() { h.Conn().Close() }() // a worker may have replaced the session
	return cbqsClientError(work(h))
}

// open reads the grant and the key, and opens a session on a new connection.
func (f cbqsSessionFlags) open(ctx context.Context) (*client.Session, error) {
	g, key, err := f.holder()
	if err != nil {
		return nil, err
	}
	conn, err := f.connect(ctx, g.StreamID)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, f.Timeout.Duration())
	defer cancel()
	session, err := conn.Open(ctx, g, key)
	if err != nil {
		conn.Close()
		return nil, cbqsClientError(fmt.Errorf("open a session: %w", err))
	}
	return session, nil
}

func (f cbqsSessionFlags) connect(ctx context.Context, stream cbqs.ID) (*client.Conn, error) {
	policy, err := f.policy()
	if err != nil {
		return nil, err
	}
	endpoints := []string{f.Endpoint}
	if f.Endpoint == "" {
		s, err := f.snapshot(ctx, stream)
		if err != nil {
			return nil, err
		}
		endpoints = s.Provider.Endpoints
	}
	conn, err := client.DialAny(ctx, endpoints, client.Options{Policy: policy, Timeout: f.Timeout.Duration()})
	var certificate *tls.CertificateVerificationError
	switch {
	case err == nil:
		return conn, nil
	case errors.Is(err, client.ErrUnavailable):
		return nil, exit.Failed(err, "this is a standby that has not taken over yet, or a writer that reopens its store: try again in a few seconds")
	case errors.As(err, &certificate):
		return nil, exit.Failed(err, "name the CA of the provider's certificate with --tlsca")
	case errors.Is(err, dial.ErrRefused):
		return nil, exit.Refused(err, "an endpoint must be wss:// at a public address; --allow-loopback allows a provider on this machine")
	}
	return nil, exit.Failed(err, "check that the provider runs, or name another endpoint with --url")
}

func (h *cbqsHolder) patiently() (context.Context, context.CancelFunc) {
	return context.WithTimeout(h.app.Ctx, h.timeout.Duration())
}

func (h *cbqsHolder) note(format string, args ...any) {
	fmt.Fprintf(h.app.Stderr, "cotalctl: %s\n", textfmt.Escape(fmt.Sprintf(format, args...)))
}

// cbqsAsk makes a request whose response has the type R.
func cbqsAsk[R cbqs.ResponseBody](h *cbqsHolder, request cbqs.RequestBody) (response R, err error) {
	ctx, cancel := h.patiently()
	defer cancel()
	body, err := h.Do(ctx, request)
	if err != nil {
		method, _ := cbqs.MethodOf(request)
		return response, fmt.Errorf("%s: %w", method.Name, err)
	}
	return body.(R), nil
}

// cbqsClientError gives a broker's refusal the exit code 3 and a hint.
func cbqsClientError(err error) error {
	var coded *exit.Error
	var refusal *cbqs.Error
	switch {
	case err == nil || errors.As(err, &coded):
		return err
	case errors.Is(err, cbqs.Internal):
		return exit.Failed(err, "the broker has failed: ask the provider, whose log has the cause")
	case errors.As(err, &refusal):
		return exit.Refused(err, cbqsRefusalHint(refusal))
	case errors.Is(err, client.ErrProtocol):
		return exit.Failed(err, "tell the provider")
	case errors.Is(err, client.ErrUnanswered), errors.Is(err, client.ErrLost):
		return exit.Failed(err, "check that the provider runs, and check the stream before you repeat a change")
	}
	return err
}

func cbqsRefusalHint(e *cbqs.Error) string {
	if floor, ok := e.Floor(); ok {
		return fmt.Sprintf("retention dropped the older records: the first retained sequence is %d", floor)
	}
	const newGrant = "ask the stream's owner for a new grant (cotalctl cbqs grant)"
	switch e.Code {
	case cbqs.StreamNotActive:
		return "the owner closed the stream, which is final"
	case cbqs.AccountSuspended:
		return "the stream's owner must top up the account at this provider"
	case cbqs.AuthorizationGenerationStale:
		return "the owner revoked the grant, or the provider has not seen the revocation of older ones yet: " + newGrant
	case cbqs.InvalidGrant, cbqs.InvalidProofOfPossession:
		return newGrant
	case cbqs.GrantExpired:
		return "check this machine's clock, or " + newGrant
	case cbqs.VerbDenied:
		return "the grant lacks the verb for this: ask the stream's owner for one with more --verbs; the default has none of " +
			"group-admin, lane-admin and stream-admin"
	case cbqs.LaneScopeDenied, cbqs.GroupScopeDenied:
		return "name a lane and a group that the grant has, or " + newGrant
	case cbqs.LaneScopeTooNarrow, cbqs.GroupScopeTooNarrow:
		return "creating a lane or a group needs a grant for all of them: " + newGrant
	case cbqs.MessageTooLarge, cbqs.FrameTooLarge:
		return "the limit is the lower of the grant's and the stream's (cotalctl cbqs settings show)"
	case cbqs.RateLimited, cbqs.Backpressure, cbqs.ChainStateStale:
		return "wait, and try again"
	case cbqs.LaneNotFound, cbqs.LaneClosed:
		return "cotalctl cbqs lane list shows the lanes"
	case cbqs.LaneNotClosable:
		return "lane 0 stays open as long as the stream"
	case cbqs.LaneLimitExceeded, cbqs.GroupLimitExceeded:
		return "the stream has reached the chain's limit"
	case cbqs.GroupNotFound:
		return "a group belongs to one lane: check --lane, or create one with cotalctl cbqs group create"
	case cbqs.GroupConfigInvalid, cbqs.SettingsInvalid:
		return fmt.Sprintf("the field is %q; cotalctl cbqs settings show prints the limits for groups; the chain sets the limits for settings", e.Details)
	case cbqs.SettingsRejected:
		return "the provider does not support these settings: ask which ones it does"
	case cbqs.LeaseStale, cbqs.DeliveryTerminal, cbqs.LeaseNotYours:
		return "the lease has expired; a longer --visibility of the group gives more time"
	case cbqs.HolderInFlightLimitExceeded:
		return "this holder has all the leases that the group allows it: acknowledge some, or let them expire"
	case cbqs.SlowConsumer:
		return "read faster, and resume from the last sequence with --from"
	case cbqs.StreamUnknownToBroker, cbqs.ChainInstanceMismatch:
		return "the endpoint belongs to another provider or chain, the stream is only a few seconds old, or the provider cannot reach the chain now: check --url and --chain"
	}
	if !e.Code.Known() {
		return fmt.Sprintf("this version does not know the code: ask the provider; the details are %q", e.Details)
	}
	return "ask the provider"
}
