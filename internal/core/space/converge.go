package space

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// connectSystem connects to an external broker with the credential that may push account JWTs.
func (s *Space) connectSystem() (err error) {
	if s.external() && s.system == nil {
		s.system, err = s.dialer.pusher(s.req.Creds)
	}
	return err
}

// heldByServers returns the distinct JWTs that the servers have for an account. See [accounts.Writer.Held].
func (s *Space) heldByServers(account string) ([]string, error) {
	link := s.linkAll
	if s.req.urgent { // the other brokers must not hold it up
		link = s.link
	}
	if err := link(); err != nil {
		return nil, err
	}
	return s.writer().Held(s.env.Context, account)
}

// connectDoctor connects in the doctor role.
func (s *Space) connectDoctor() error {
	err := s.requireRole(contract.RoleDoctor)
	if err == nil && s.doctor == nil {
		s.doctor, err = s.dialer.system(contract.RoleDoctor)
	}
	return err
}

// asDoctor calls ask with a connection of the doctor role.
func (s *Space) asDoctor(ask func(*nats.Conn) error) error {
	if err := s.connectDoctor(); err != nil {
		return err
	}
	return ask(s.doctor)
}

// converge returns once every server that answers enforces all accounts of the space. It fails if the directory is out of date.
func (s *Space) converge() error {
	if err := s.linkAll(); err != nil {
		return err
	}
	if err := s.prove(s.writer().Converge(s.env.Context)); err != nil {
		return err
	}
	return s.proof.Outdated
}

// convergeSystem is converge for the system account alone.
func (s *Space) convergeSystem() error {
	if err := s.linkAll(); err != nil {
		return err
	}
	return s.prove(s.writer().ConvergeSystem(s.env.Context))
}

// prove keeps the result of a convergence.
func (s *Space) prove(proof accounts.Proof, err error) error {
	s.proof, s.unproven = proof, cmp.Or(s.unproven, proof.Lost)
	return s.withRemedy(err)
}

// withRemedy adds a hint to the error of servers that take no push.
func (s *Space) withRemedy(err error) error {
	preload := fmt.Sprintf("copy resolver_preload from cotalctl broker config --dir %s to each server", show.Arg(s.req.Dir))
	switch {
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
	return target.InTurn(u.ensureAccounts, u.writeConfig, u.converge)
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
