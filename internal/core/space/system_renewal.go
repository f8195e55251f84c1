package space

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/space/embedded"
)

// renewal renews the system credentials of a directory through its servers (docs/production.md#system-credentials). It needs no contract.
type renewal struct {
	env    *Env
	req    Request          // names the directory and its servers
	broker *embedded.Server // if set, it is used instead of req.Server
	locked *keydir.Dir      // the directory, if the caller has its lock
}

// RenewSystem renews the system credentials if they are due. A failure is only a warning: the credentials may still be valid, and an error
// about an expired one comes from the command that needs it.
func RenewSystem(env *Env, req Request) { renewal{env: env, req: req}.ifDue() }

// A long-running process looks at the system credentials at these intervals: normally, and after a failed renewal.
const renewalInterval, renewalRetry = 10 * time.Minute, 15 * time.Second

// KeepSystem calls [RenewSystem] now, and then in the background until stop is called. broker is nil unless it runs in this process.
func KeepSystem(env *Env, req Request, broker *embedded.Server) (stop func()) {
	own, warned := *env, ""
	ctx, cancel := context.WithCancel(env.Context)
	own.Context = ctx
	attempt := func() time.Duration {
		err := renewal{env: &own, req: req, broker: broker}.run(false)
		if err == nil {
			warned = ""
			return renewalInterval
		} else if err.Error() != warned && ctx.Err() == nil {
			warned = err.Error()
			own.warnUnrenewed(err)
		}
		return renewalRetry
	}
	wait, stopped := attempt(), make(chan struct{})
	go func() {
		defer close(stopped)
		for retry.Sleep(ctx, wait) == nil {
			wait = attempt()
		}
	}()
	return func() { cancel(); <-stopped }
}

func (r renewal) ifDue() {
	if err := r.run(false); err != nil && !connect.Unreachable(connect.Cause(err)) { // the command reports a missing server itself
		r.env.warnUnrenewed(err)
	}
}

func (e *Env) warnUnrenewed(err error) {
	fmt.Fprintf(e.Notes, "cotalctl: warning: the system credentials are not renewed: %s\n", err)
}

// run renews what is due. refused means that a server has refused a system credential, and so lacks the directory's system account.
func (r renewal) run(refused bool) (err error) {
	d := r.locked
	if d == nil {
		if d, err = OpenIfMade(r.req.Dir); d == nil {
			return err
		}
	}
	creds, rescue := d.SystemDue(r.env.Now())
	if r.req.PlanOnly || !creds && !rescue && !refused {
		return nil
	}
	if r.locked != nil {
		err = r.underLock(d, refused)
	} else {
		err = Edit(r.env, d.Path(), r.req.Timeout, func(d *keydir.Dir) error { return r.underLock(d, refused) })
	}
	if !creds && !refused {
		return nil // some resolvers take no pushes, and until creds/ is due the rescue credential is not missed
	}
	return err
}

func (r renewal) underLock(d *keydir.Dir, refused bool) error {
	if creds, rescue := d.SystemDue(r.env.Now()); !creds && !rescue && !refused { // another process was faster
		return nil
	}
	ctx, account := r.env.Context, d.SystemAccount()
	if r.broker != nil {
		held, err := r.broker.LookupAccount(ctx, account)
		if err != nil {
			return err
		}
		return r.renew(d, []string{held}, func(token string) error { return r.broker.PushAccount(ctx, token) })
	}
	nc, err := r.connect(d)
	if err != nil {
		return err
	}
	defer nc.Close()
	held, err := provision.LookupAccount(ctx, nc, account, 0)
	if err != nil {
		return err
	}
	return r.renew(d, held, func(token string) error { return provision.PushToRunning(ctx, nc, account, token) })
}

func (r renewal) renew(d *keydir.Dir, held []string, push func(token string) error) error {
	next, err := d.DraftRenewal(held, r.env.Now(), r.env.Rand)
	if err != nil {
		return err
	}
	if err := push(next.JWT); err != nil {
		return err
	}
	r.env.noteTaken(d, next.Taken)
	return d.CommitRenewal(next)
}

// connect tries each credential that may push the system account, and returns the first error if none is admitted.
func (r renewal) connect(d *keydir.Dir) (*nats.Conn, error) {
	to := &dialer{env: r.env, url: r.req.Server, opts: r.req.Options, timeout: r.req.Timeout}
	var first error
	for _, file := range d.Rescuers() {
		opts, line, err := connect.UnexpiredText(file.Path, file.Data, r.env.Now())
		if err == nil {
			var nc *nats.Conn
			if nc, err = to.dial(line, opts...); err == nil || !errors.Is(connect.Cause(err), nats.ErrAuthorization) {
				return nc, err
			}
		}
		first = cmp.Or(first, err)
	}
	if r.req.Creds != "" {
		return to.systemFile(r.req.Creds)
	}
	return nil, cmp.Or(first, errors.New("the directory has no credential that may push the system account"))
}

// noteTaken reports what the directory has taken over from the servers' system account. The doctor will no longer find those changes.
func (e *Env) noteTaken(d *keydir.Dir, taken []string) {
	if len(taken) > 0 {
		fmt.Fprintf(e.Notes, "cotalctl: note: the system account was changed outside %s, such as by a copy of it, and the changes are kept: %s\n",
			show.Path(d.Path()), strings.Join(taken, "; "))
	}
}

// renewSystem renews the system credentials at the start of a command. An embedded broker stands in for the directory's servers only if it
// has no others, which would refuse the new credentials.
func (s *Space) renewSystem() {
	if remote, err := s.dir.Servers(); s.broker == nil || err == nil && len(remote) == 0 {
		r := s.renewal()
		r.broker = s.broker
		r.ifDue()
	}
}

func (s *Space) renewal() renewal {
	r := renewal{env: s.env, req: s.req}
	if r.req.Server = s.dialer.url; s.dir.Locked() {
		r.locked = s.dir
	}
	return r
}

// followRenewals takes over what other copies of the directory have renewed, so that the directory's system account is the servers' again.
func (s *Space) followRenewals() error {
	if s.dir == nil || s.broker != nil || s.req.PlanOnly {
		return nil
	}
	held, err := s.heldByServers(s.dir.SystemAccount())
	if err != nil {
		return err
	}
	taken, err := s.dir.FollowRenewals(held)
	s.env.noteTaken(s.dir, taken)
	return err
}

// systemCreds connects with a file of creds/. If a server refuses it, that server may have lost its store or missed a renewal, so the
// system account is pushed again.
func (d *dialer) systemCreds(path string) (*nats.Conn, error) {
	r := renewal{env: d.env, req: Request{Dir: d.dir.Path(), Server: d.url, Options: d.opts, Timeout: d.timeout}}
	if d.of != nil {
		r = d.of.renewal()
	} else {
		r.ifDue()
	}
	nc, err := d.systemFile(path)
	if errors.Is(connect.Cause(err), nats.ErrAuthorization) && !r.req.PlanOnly && (d.of == nil || d.of.broker == nil) && r.run(true) == nil {
		return d.systemFile(path)
	}
	if errors.Is(err, connect.ErrExpired) {
		return nil, ExpiredSystem(err, d.dir.Path())
	}
	return nc, err
}

// ExpiredSystem adds the remedy to the error about an expired file of creds/.
func ExpiredSystem(err error, dir string) error {
	return exit.Failed(errors.Unwrap(err), "any command without --plan renews it; if that fails, run cotalctl rotate system --offline --dir "+
		show.Arg(dir)+", and restart one server with the output of cotalctl broker config")
}
