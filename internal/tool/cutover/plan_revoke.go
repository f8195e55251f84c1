package cutover

import (
	"cmp"
	"slices"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// What a server says about the revocation.
const (
	Revoked  = "revoked"
	Lacking  = "lacks the revocation"
	Silent   = "silent"
	NotAsked = "not asked"
)

// Server is the answer of one server.
type Server struct {
	Name  string `json:"name"` // the server's name or URL
	State string `json:"state"`
}

// planRevoke plans to revoke "*", because other programs may have minted credentials that are not on record. An earlier revocation is ignored
// if it is older than the cutover, or older than one of the old credentials.
func (p *planner) planRevoke() error {
	records, err := p.dir.Issued(p.old.Space, p.env.Now())
	if err != nil {
		return err
	}
	since := max(1, p.old.CutAt)
	for _, i := range records {
		if p.isOld(i) {
			p.issued, since = append(p.issued, i), max(since, i.IssuedAt)
		}
	}
	accounts, err := p.dir.Accounts()
	if err != nil {
		return err
	}
	accounts = slices.DeleteFunc(accounts, func(a *keydir.Account) bool { return a.Space != p.old.Space })
	open := func(a *keydir.Account) bool { return a.Claims.Revocations[jwt.All] < since }
	if !p.next.Is(p.New.Name) || len(accounts) == 0 || slices.ContainsFunc(accounts, open) {
		p.revoke.State, p.check.State = ToDo, ToDo
		p.revoke.say("every credential of space %s: %d old ones on record, and all others issued until then", p.old.Space, len(p.issued))
		p.revoke.run("revoke '*' --space", p.old.Space, p.everywhere())
		return nil
	}
	p.revoke.State = Done
	until := time.Unix(accounts[0].Claims.Revocations[jwt.All], 0).UTC().Format(time.RFC3339)
	p.revoke.say("the directory revokes every credential of space %s issued until %s", p.old.Space, until)
	return p.verify(accounts)
}

func (p *planner) isOld(i keydir.Issued) bool {
	tagged := func(name string) bool { return slices.Contains(i.Tags, contract.Tag+":"+name) }
	return p.old.Is(p.From) || tagged(p.From) || i.IssuedAt <= p.old.CutAt && !tagged(p.New.Name)
}

// verify asks every server for the account JWT that it enforces.
func (p *planner) verify(accounts []*keydir.Account) error {
	req := p.req.Request
	req.Name, req.Choice, req.PlanOnly = p.old.Space, record.Choice{}, true
	s, err := space.Open(p.env, req, space.ToEdit)
	if err != nil {
		return err
	}
	defer s.Close()
	p.check.State = Done
	for _, account := range accounts {
		e, err := space.ReadEnforced(s, account.Public)
		if err != nil {
			return err
		}
		p.plan.Servers = append(p.plan.Servers, serverStates(e, account)...)
		if want := max(1, e.Expected, p.req.Servers); len(e.JWTs) == 0 {
			p.check.State = Failed
			p.check.say("0 of %d servers answered; start one with cotalctl broker run, or name yours with --server", want)
		} else if len(e.JWTs) < want {
			p.check.State = Failed
			p.check.say("%d of %d servers answered; start the others, or name them with --server", len(e.JWTs), want)
		} else if e.Missed != nil && p.check.State != Failed {
			p.check.State = Failed
			p.check.say("%s; %s", e.Missed, exit.Advice(e.Missed))
		}
	}
	p.judgeServers()
	return nil
}

// judgeServers lists the answers, and says what to do about those that fail.
func (p *planner) judgeServers() {
	slices.SortFunc(p.plan.Servers, func(a, b Server) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.State, b.State)) })
	p.plan.Servers = slices.Compact(p.plan.Servers)
	for _, server := range p.plan.Servers {
		if server.State == Revoked {
			p.check.say("%s: has the revocation", server.Name)
		} else {
			p.check.say("%s: %s", server.Name, server.State)
			p.check.State = Failed
		}
	}
	if slices.ContainsFunc(p.plan.Servers, func(s Server) bool { return s.State == NotAsked }) {
		p.check.say("add the servers that were not asked to --server")
	}
	if slices.ContainsFunc(p.plan.Servers, func(s Server) bool { return s.State == Lacking }) {
		p.check.run("provision space", p.old.Space, p.everywhere()) // this pushes the account; revoking again would also revoke the new credentials
	}
}

func serverStates(e *space.Enforced, account *keydir.Account) (servers []Server) {
	for _, id := range sorted.Keys(e.Names) {
		state := Lacking
		token, answered := e.JWTs[id]
		if claims, err := jwt.DecodeAccountClaims(token); !answered {
			state = Silent
		} else if err == nil && claims.Subject == account.Public && claims.Revocations[jwt.All] >= account.Claims.Revocations[jwt.All] {
			state = Revoked
		}
		servers = append(servers, Server{e.Names[id], state})
	}
	for _, name := range e.Silent {
		servers = append(servers, Server{name, Silent})
	}
	for _, address := range e.Unasked {
		servers = append(servers, Server{address, NotAsked})
	}
	return servers
}
