package space

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
)

// held returns the distinct JWTs that the servers have for an account. See [accounts.Writer.Held].
func (v *servers) held(account string) ([]string, error) {
	link := v.linkAll
	if v.urgent { // the other brokers must not hold it up
		link = v.link
	}
	if err := link(); err != nil {
		return nil, err
	}
	return v.writer.Held(v.env.Context, account)
}

// converge returns once every server that answers enforces all accounts of the space. It fails if the directory is out of date.
func (v *servers) converge() error {
	if err := target.InTurn(v.linkAll, v.enforce); err != nil {
		return err
	}
	return v.proof.Outdated
}

// enforce brings the accounts into force on the servers that are linked.
func (v *servers) enforce() (err error) {
	if v.proof, err = v.writer.Converge(v.env.Context); err != nil {
		return v.withRemedy(err)
	}
	v.proof.Lost = cmp.Or(v.proof.Lost, v.refreshCopies())
	return nil
}

// convergeSystem is converge for the system account alone.
func (v *servers) convergeSystem() (err error) {
	if err = v.linkAll(); err == nil {
		v.proof, err = v.writer.ConvergeSystem(v.env.Context)
	}
	return v.withRemedy(err)
}

// withRemedy adds a hint to the error of servers that take no push.
func (v *servers) withRemedy(err error) error {
	preload := fmt.Sprintf("copy resolver_preload from cotalctl broker config --dir %s to each server", show.Arg(v.req.Dir))
	switch {
	case errors.Is(err, accounts.ErrUntrusted) && v.dir.Guest():
		return exit.Refused(err, "nothing was pushed; give the directory a key that they trust, which also pushes its revocations: "+
			"cotalctl provision space "+v.space+" --operator "+show.Arg(v.dir.OperatorName())+", or --operator-key FILE with --creds FILE")
	case errors.Is(err, accounts.ErrUntrusted):
		return exit.Failed(err, "nothing was pushed; after rotate operator, use the directory that ran it, "+
			"restart the servers on the output of its cotalctl broker config, and run this again")
	case errors.Is(err, accounts.ErrNotEnforced):
		return exit.Failed(err, "its log says why; with resolver: MEMORY, "+preload+" of that kind and reload it; then run this again")
	case errors.Is(err, accounts.ErrNotCached):
		return exit.Failed(err, "add a server with a resolver of type full, or "+preload+" and restart it; then run this again")
	case errors.Is(err, accounts.ErrNobody):
		return exit.Failed(err, "the directory has the change, but the servers do not; with resolver: MEMORY, "+preload+
			" and reload it; then check with cotalctl doctor")
	}
	return err
}

// syncAccounts writes the space's accounts and server.conf, and brings the accounts into force.
func (u *accountUpdate) syncAccounts() error {
	return target.InTurn(u.ensureAccounts, u.writeConfig, u.servers.converge, u.servers.checkAdmitted)
}

// writeConfig updates server.conf. It only raises limits, so it need not load the other spaces' contracts. That would be slow with many
// spaces, and would fail if a contract has moved.
func (s *Space) writeConfig() error {
	if err := s.copyOf().record(); err != nil {
		return err
	}
	return s.update(func(accounts.Record) error {
		o := s.dir.ConfigOptions()
		if s.contract != nil {
			o = larger(o, serverOptions(s.contract))
		}
		_, _, err := s.dir.WriteServerConfig(o)
		return err
	})
}

// configured reports whether server.conf has what this space needs.
func (s *Space) configured() (bool, error) {
	had := s.dir.ConfigOptions()
	if s.copyOf() != nil || larger(had, serverOptions(s.contract)) != had {
		return false, nil
	}
	return s.dir.ConfigHolds(s.name)
}
