package space

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space/embedded"
	"github.com/cotalctl/cotalctl/internal/nats/whoami"
)

// renewal renews the system credentials of a directory through its servers (docs/production.md#system-credentials). It needs no contract.
// They are the files of creds/, and the rescue credential, which may push the system account even after those files have expired.
type renewal struct {
	env    *Env
	req    Request          // names the directory and its servers
	broker *embedded.Server // if set, it is used instead of req.Server
	locked *keydir.Dir      // the directory, if the caller has its lock
	doctor string           // the profile whose credential gets the permission to ask for HEALTHZ, or ""
	admits *jwt.UserClaims  // a system user whose signing key is added to the system account, or nil
	noWait bool             // for a revocation, which waits for no lock
}

// The arguments of [renewal.run].
const (
	onlyIfDue = false
	forced    = true
)

// RenewSystem renews the system credentials if they are due. A failure is only a warning: the credentials may still be valid, and a command that
// needs an expired credential reports its own error.
func RenewSystem(env *Env, req Request) { renewal{env: env, req: req}.ifDue() }

// AdmitSystemUser forces a renewal that adds the key which has signed user to the system account. Once user has expired, a renewal removes it.
func AdmitSystemUser(env *Env, req Request, user *jwt.UserClaims) error {
	return renewal{env: env, req: req, admits: user}.run(forced)
}

// RenewDoctor calls [RenewSystem]. It also replaces a doctor credential from an earlier release that lacks the permission for HEALTHZ, if the
// contract now grants it. If the servers accept no pushes, the old credential stays, and the doctor reports what it cannot check.
func RenewDoctor(env *Env, req Request, ct *contract.Contract) {
	RenewSystem(env, req)
	d, _ := record.OpenIfMade(req.Dir) // the command reports an error
	if d == nil || ct == nil {
		return
	}
	path, err := SystemCreds(d, ct, contract.RoleDoctor)
	if err != nil {
		return
	}
	claims := credential.ClaimsIn(path)
	restricted := claims != nil && len(claims.Pub.Allow) > 0
	lacksHealth := restricted && !(whoami.Login{May: &claims.Permissions}).Allows(doctor.SubjectHealth)
	if !lacksHealth {
		return
	}
	if p := ct.Profiles[ct.Roles[contract.RoleDoctor]]; p != nil && grantsHealth(ct, p) {
		_ = renewal{env: env, req: req, doctor: strings.TrimSuffix(filepath.Base(path), ".creds")}.run(onlyIfDue)
	}
}

// grantsHealth reports whether the contract grants HEALTHZ to a profile. It compiles the permissions of a sample user in a sample space.
func grantsHealth(ct *contract.Contract, p *contract.Profile) bool {
	t, _ := ct.Topology("") // the default topology
	anySpace := compile.SampleText(ct.Grammars[compile.SpaceParam], 0)
	anyUser := compile.Samples(ct, p, anySpace, 0)[0]
	scope, err := compile.NewScope(ct, t, p, anyUser.Input)
	if err != nil {
		return false
	}
	set, err := compile.Compile(scope, contract.SystemAccount)
	return err == nil && whoami.Login{May: new(set.JWT())}.Allows(doctor.SubjectHealth)
}

// A long-running process checks the system credentials after renewalInterval, or after renewalRetry if the last renewal has failed.
const renewalInterval, renewalRetry = 10 * time.Minute, 15 * time.Second

// KeepSystem calls [RenewSystem] now, and then in the background until stop is called. broker is nil unless it runs in this process.
func KeepSystem(env *Env, req Request, broker *embedded.Server) (stop func()) {
	own, warned := *env, "" // warned is the last failure that was printed, so that it is not repeated
	ctx, cancel := context.WithCancel(env.Context)
	own.Context = ctx
	attempt := func() time.Duration {
		err := renewal{env: &own, req: req, broker: broker}.run(onlyIfDue)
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
	if err := r.run(onlyIfDue); err != nil && !connect.Unreachable(connect.Cause(err)) { // the command reports a missing server itself
		r.env.warnUnrenewed(err)
	}
}

func (e *Env) warnUnrenewed(err error) {
	fmt.Fprintf(e.Notes, "cotalctl: warning: the system credentials are not renewed: %s\n", err)
}

// run renews the credentials that are due, and takes the directory's lock unless the caller has it. force renews in any case; it is for a
// server that lacks a key of the system account. A failure is returned only if the renewal was forced or creds/ was due.
func (r renewal) run(force bool) (err error) {
	d := r.locked
	if d == nil {
		if d, err = record.OpenIfMade(r.req.Dir); d == nil {
			return err
		}
	}
	credsDue, rescueDue := r.prepare(d)
	canStoreRescue := !r.req.Detached // a detached run saves no files, so a new rescue credential would be lost
	needed := force || credsDue || rescueDue && canStoreRescue
	if r.req.PlanOnly || !needed {
		return nil
	}
	if r.locked != nil {
		err = r.underLock(d, force)
	} else {
		wait := r.req.Timeout
		if r.noWait {
			wait = 0
		}
		err = Edit(r.env, d.Path(), wait, func(d *keydir.Dir) error { return r.underLock(d, force) })
	}
	switch {
	case force:
		return err
	case !credsDue: // some resolvers accept no pushes, and the rescue credential is not needed until creds/ is due
		return nil
	case r.noWait && errors.Is(err, keydir.ErrLocked): // a revocation leaves the renewal to the command that has the lock
		return nil
	}
	return err
}

// prepare notes in d, in memory, what the renewal must add, and reports which credentials are due. One that lacks the added permission is due.
func (r renewal) prepare(d *keydir.Dir) (credsDue, rescueDue bool) {
	if r.doctor != "" {
		keydir.Widen(d, r.doctor, doctor.SubjectHealth) // the doctor's next credential may also publish to HEALTHZ
	}
	keydir.Admit(d, r.admits) // the next system account lists the key that has signed this user, if there is one
	return d.SystemDue(r.env.Now())
}

// underLock signs the new credentials, and pushes the system account that trusts them. The caller has locked the directory.
func (r renewal) underLock(d *keydir.Dir, force bool) (err error) {
	credsDue, rescueDue := r.prepare(d)
	if needed := force || credsDue || rescueDue; !needed { // another process was faster
		return nil
	}
	if d.Guest() { // under an external operator, the directory stores the signing key, so no server is needed
		return d.RenewGuest(r.env.Now(), r.env.Rand)
	}
	to := NewDialer(r.env, record.Loaded{Dir: d}, r.req)
	link := &accounts.Link{Rescue: true}
	if r.broker != nil {
		link.Local = r.broker
	} else {
		if link.Pusher, err = r.connect(to); err != nil {
			return err
		}
		link.Listener = to.listener
	}
	defer link.Close()
	w := WriterOf(r.env, d, noSpace, r.req.Timeout)
	w.Links = []*accounts.Link{link}
	return w.Renew(r.env.Context, r.env.Rand)
}

// connect tries each of the directory's credentials that may push the system account. If none is admitted, it tries the file of --creds,
// or without that flag returns the first error.
func (r renewal) connect(to *Dialer) (*nats.Conn, error) {
	var first error
	for _, file := range to.Dir.Rescuers() {
		if _, _, err := connect.UnexpiredText(file.Path, file.Data, r.env.Now()); err != nil {
			first = cmp.Or(first, err)
			continue
		}
		nc, err := to.systemText(file)
		if err == nil || !errors.Is(connect.Cause(err), nats.ErrAuthorization) {
			return nc, err
		}
		first = cmp.Or(first, err)
	}
	if r.req.Creds != "" {
		return to.systemFile(r.req.Creds)
	}
	return nil, cmp.Or(first, errors.New("the directory has no credential that may push the system account"))
}

// renewal returns a renewal that uses the dialer's servers. The dialer of a Space also passes on the command's request, its embedded broker,
// and the directory's lock if the command has it. For any other dialer, the renewal takes the lock itself.
func (d *Dialer) renewal() renewal {
	r := *cmp.Or(d.renews, &renewal{env: d.Env, req: Request{Dir: d.Dir.Path(), Timeout: d.Timeout}})
	r.req.Server = d.url
	r.req.Options = d.opts
	if d.belongsToSpace() && d.Dir.Locked() {
		r.locked = d.Dir
	}
	return r
}

// SystemCreds connects with a file of creds/. A server that refuses the file may have lost its store or missed a renewal, so SystemCreds then pushes
// the system account again. Under an external operator it cannot push, and logs in with --creds or as the system user of --operator instead.
func (d *Dialer) SystemCreds(path string) (*nats.Conn, error) {
	r := d.renewal()
	if !d.belongsToSpace() { // for a Space, Servers.Start renews the credentials
		r.ifDue()
	}
	nc, err := d.systemFile(path)
	refused := errors.Is(connect.Cause(err), nats.ErrAuthorization)
	externalOperator := d.Dir.Guest()
	mayPush := !externalOperator && !r.req.PlanOnly && r.broker == nil
	if refused && mayPush {
		if pushErr := r.run(forced); pushErr == nil {
			return d.systemFile(path)
		}
	}
	switch {
	case refused && externalOperator && r.req.Creds != "":
		return d.systemFile(r.req.Creds)
	case refused && externalOperator && r.req.operator != nil: // as with --plan, which does not replace a key that the servers lack
		return d.Dial(unknownSize, r.req.operator.Login...)
	case refused && r.broker == nil: // an external server, and no other login is left to try
		return nil, ExplainRefusedLogin(d.Dir, d.url, err)
	case errors.Is(err, connect.ErrExpired):
		return nil, ExpiredSystem(err, d.Dir.Path())
	}
	return nc, err
}

// ExpiredSystem adds the remedy to the error about an expired file of creds/.
func ExpiredSystem(err error, dir string) error {
	return exit.Failed(errors.Unwrap(err), "any command without --plan renews it; if that fails, run cotalctl rotate system --offline --dir "+
		show.Arg(dir)+", and restart one server with the output of cotalctl broker config")
}
