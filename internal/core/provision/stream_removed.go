package provision

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/core/provision/jsplan"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// releaseSubjects lets each stream that was removed from the policy give up the subjects that a declared one needs. It keeps its messages,
// but loses a republish that the policy gave it, because the policy no longer says who gets those.
func (p *planner) releaseSubjects(declared map[string]resources.Config) {
	var needed subject.Table[string]
	for _, name := range sorted.Keys(declared) {
		needed.Add(name, p.stores[name].Declared.Patterns("subjects")...)
	}
	for i := range p.actions {
		a := &p.actions[i]
		held := a.Store.Actual.Patterns("subjects")
		inTheWay := needed.Overlapping(held...) != nil
		republishes := a.Store.Actual[contract.KeyRepublish] != nil && slices.Contains(resources.Stated(a.Store.Actual), contract.KeyRepublish)
		if a.Store.Ownership != jsplan.Dropped || !inTheWay && !republishes {
			continue
		}
		name, next := a.Name, maps.Clone(a.Store.Actual)
		next["metadata"] = maps.Clone(next.Metadata())
		if republishes {
			delete(next, contract.KeyRepublish)
			markRoutes(next)
		}
		if inTheWay {
			kept := slices.DeleteFunc(held, func(s subject.Pattern) bool { return needed.Overlapping(s) != nil })
			if len(kept) == 0 {
				kept = []subject.Pattern{subject.Pattern(resources.Parked + a.Name)}
			}
			next["subjects"] = slice.Map(kept, func(s subject.Pattern) any { return string(s) })
		}
		jsplan.MarkFormer(a.Store.Actual, next)
		needs := []string{"STREAM.UPDATE." + name}
		a.Action = Update
		a.Store.Declared = next
		a.Needs = needs
		a.apply = func(ctx context.Context) error {
			return p.session.once(ctx, p.account, needs, func(c *Conn) error { return writeStream(ctx, c, "UPDATE", name, next) })
		}
	}
}

// DeleteRemoved is the action that deletes the stream of another action. One that was planned as empty must still be so.
func (s *Session) DeleteRemoved(of Action) Action {
	request := "STREAM.DELETE." + of.Name
	a := Action{Kind: KindStream, Name: of.Name, Account: of.Account, Action: Delete, Diff: []string{}, Needs: []string{request}}
	a.apply = func(ctx context.Context) error {
		return s.once(ctx, a.Account, a.Needs, func(c *Conn) error {
			now, err := c.stream(ctx, a.Name)
			switch {
			case err != nil, now == nil:
			case of.Store.Messages == 0 && now.State.Messages > 0:
				err = errors.New("it has got messages since the plan was made")
			default:
				err = c.api(ctx, request, nil, nil)
			}
			if err == nil {
				of.Store.Actual = nil
			}
			return err
		})
	}
	return a
}
