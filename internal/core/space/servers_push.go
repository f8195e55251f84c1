package space

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// JWTsOf returns the distinct JWTs that the servers have for an account. See [accounts.Writer.ServerJWTs].
func (v *Servers) JWTsOf(account string) ([]string, error) {
	link := v.LinkAll
	if v.noWait { // the other brokers must not delay a revocation
		link = v.link
	}
	if err := link(); err != nil {
		return nil, err
	}
	return v.writer.ServerJWTs(v.Env.Context, account)
}

// PushAndVerify returns once every server that answers enforces all accounts of the space. It fails if another copy of the directory has
// changed one of them.
func (v *Servers) PushAndVerify() error {
	if err := target.InTurn(v.LinkAll, v.PushToLinked); err != nil {
		return err
	}
	return v.Result.Superseded
}

// PushToLinked pushes the accounts to the servers that are linked so far, and verifies that these servers enforce them. It then updates the
// accounts' copies in an external operator's nsc stores, and the space's flags that say "superseded" and "not pushed".
func (v *Servers) PushToLinked() (err error) {
	if v.Result, err = v.writer.PushAndVerify(v.Env.Context); err != nil {
		return v.WithRemedy(err)
	}
	// The push has succeeded. Result.Lost keeps the reason why it may be incomplete or be undone, for the command to report at its end.
	v.Result.Lost = cmp.Or(v.Result.Lost, refreshCopies(v))
	v.noteComparison(v.Result.Superseded)
	v.NotePushed()
	return nil
}

// pushAndVerifySystem is like [Servers.PushAndVerify], for the system account only.
func (v *Servers) pushAndVerifySystem() (err error) {
	if err = v.LinkAll(); err == nil {
		v.Result, err = v.writer.PushAndVerifySystem(v.Env.Context)
	}
	return v.WithRemedy(err)
}

// WithRemedy adds a hint to the error if the servers did not accept a push.
func (v *Servers) WithRemedy(err error) error {
	preload := fmt.Sprintf("copy resolver_preload from cotalctl broker config --dir %s to each server", show.Arg(v.Req.Dir))
	switch {
	case errors.Is(err, accounts.ErrUntrusted) && v.Dir.Guest(): // the directory is under an external operator
		return exit.Refused(err, "nothing was pushed; give the directory a key that they trust, which also pushes its revocations: "+
			"cotalctl provision space "+v.space+" --operator "+show.Arg(v.Dir.OperatorName())+", or --operator-key FILE with --creds FILE")
	case errors.Is(err, accounts.ErrUntrusted):
		return exit.Failed(err, "nothing was pushed; after rotate operator, use the directory that ran it, "+
			"restart the servers on the output of its cotalctl broker config, and run this again")
	case errors.Is(err, accounts.ErrNotEnforced):
		return exit.Failed(err, "its log says why; with resolver: MEMORY, "+preload+" of that kind and reload it; then run this again")
	case errors.Is(err, accounts.ErrNotCached):
		return exit.Failed(err, "add a server with a resolver of type full, or "+preload+" and restart it; then run this again")
	case errors.Is(err, accounts.ErrNoResolver):
		return exit.Failed(err, "the directory has the change, but the servers do not; with resolver: MEMORY, "+preload+
			" and reload it; then check with cotalctl doctor")
	}
	return err
}

// WriteConfig updates server.conf, and the outdated paths in a directory that was copied or moved. It only raises limits, so it need not load
// the other spaces' contracts. That would be slow with many spaces, and would fail if a contract has moved.
func (s *Space) WriteConfig() error {
	if err := s.copyOf().Rewrite(); err != nil {
		return err
	}
	return s.Update(func(accounts.Locked) error {
		o := s.Dir.ConfigOptions()
		if s.Contract != nil {
			o = larger(o, serverOptions(s.Contract))
		}
		_, _, err := s.Dir.WriteServerConfig(o)
		return err
	})
}

// Configured reports whether server.conf has what this space needs.
func (s *Space) Configured() (bool, error) {
	had := s.Dir.ConfigOptions()
	if s.copyOf() != nil || larger(had, serverOptions(s.Contract)) != had {
		return false, nil
	}
	return s.Dir.ConfigHolds(s.Name)
}

// copyOf returns nil unless the directory was copied or moved, and still has paths of its old location.
func (s *Space) copyOf() *record.Copy {
	c := record.CopyOf(s.Dir)
	if c != nil && s.Request.Contract != "" {
		c.Skip = s.Name // this space gets the path of its contract from the request
	}
	return c
}

// AwaitOwnBroker waits for a broker that is starting or frozen on the directory, and connects to it. A revocation calls it, because that broker has
// loaded the accounts without the revocation, and needs a push.
func (v *Servers) AwaitOwnBroker() error {
	ctx := v.Env.Context
	startingOrFrozen := v.NoServer && keydir.Awaited(ctx, v.Dir)
	if !startingOrFrozen {
		return nil
	}
	limit := time.Until(v.began.Add(v.Req.Timeout))
	defer retry.Announce(ctx, "the broker of "+show.Path(v.Req.Dir)+" to answer", limit.Round(time.Second))()
	return retry.For(ctx, limit, 50*time.Millisecond, func() (again bool, err error) {
		if running := v.Dir.Serving(ctx); running != nil {
			v.NoServer = false
			v.own = running
			v.url = running.URL
			return false, target.InTurn(v.CheckAccess, v.link)
		}
		if !keydir.Awaited(ctx, v.Dir) { // the broker has exited
			return false, nil
		}
		return true, exit.Refused(fmt.Errorf("the revocation is recorded, but the broker that runs on %s does not answer", show.Path(v.Req.Dir)),
			"run it again when the broker answers, or restart the broker")
	})
}

// PushToRest searches for the remaining servers, and calls [Servers.PushToLinked] whenever it has found more.
func (v *Servers) PushToRest() error {
	return v.search(v.PushToLinked, func(why error) {
		left := time.Until(v.began.Add(v.Timeout)).Round(time.Second)
		v.Say(fmt.Sprintf("note: the change is in force on %s; waiting up to %v for all servers to answer: %s",
			strings.Join(v.Reached(), ", "), left, why))
	})
}
