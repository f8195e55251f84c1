package target

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/assess"
	"github.com/cotalctl/cotalctl/internal/core/changelog"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/provision/jsplan"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/matrix"
)

// A store or consumer that is removed from the policy is a leftover. It stays until --delete names it, so that the change can be undone.

// Left is the text of the item about a leftover.
const Left = "was removed from the policy, but is not deleted"

const waitingMessage = "waiting message"

// mostNames is how many consumers an item lists.
const mostNames = 20

// LeftAccounts returns the accounts that next no longer has, and in which the policy may have leftovers. old may be nil. A name
// whose case has changed is there in each spelling.
func (s State) LeftAccounts(old, next *contract.Contract) ([]string, error) {
	h, err := s.storedHistory()
	if err != nil || old == nil {
		return nil, err
	}
	accounts := old.Topologies[0].Accounts
	left := sorted.Set(h.Accounts, furtherAccountsWithStores(old))
	for _, v := range h.Versions {
		if !v.unchecked() || v.Text == nil {
			continue
		}
		unseen, err := matrix.ParsePolicy(historyFile, v.Text) // the run that replaced it has not looked for its leftovers
		if err != nil {
			return nil, s.damagedHistory()
		}
		left = sorted.Set(left, furtherAccountsWithStores(unseen))
	}
	return slices.DeleteFunc(left, func(name string) bool {
		return name == accounts[0] || slices.ContainsFunc(next.Topologies[0].Accounts, func(other string) bool { return strings.EqualFold(name, other) })
	}), nil
}

func furtherAccountsWithStores(policy *contract.Contract) []string {
	return slice.Filter(furtherAccounts(policy), func(name string) bool { return HasStores(policy, name) })
}

// LeftConsumers returns the consumers that are leftovers, each as its account and STREAM/NAME.
func (s State) LeftConsumers() ([][2]string, error) {
	h, err := s.storedHistory()
	return slice.Map(h.Left, instance.place), err
}

func (c instance) place() [2]string { return [2]string{c.Account, c.ID} }

// planLeftovers deletes the leftovers that the request names or that are in the way, and reports the others.
func (s *Stores) planLeftovers() {
	s.Plan.Leftovers = nil
	s.Plan.LeftConsumers = nil
	found := map[string]bool{}
	existing := slice.Group(s.consumers, func(c *consumer) *jsplan.Store { return c.store })
	var steps []provision.Action
	for _, a := range s.steps.Actions {
		steps = append(steps, a)
		if a.Store == nil || a.Store.Actual == nil {
			continue
		}
		_, name := apply.StoreName(a.Name)
		removed := a.Store.Ownership == jsplan.Dropped
		found[name] = found[name] || removed
		deleted := removed && s.planLeftStore(a, existing[a.Store])
		if deleted {
			steps = append(steps, s.session.DeleteRemoved(a))
		}
		for _, c := range existing[a.Store] {
			found[c.id()] = true
			blocks := c.left && c.Stream["retention"] == "workqueue" &&
				subject.AnyOverlap(c.Config.Filters(), assess.Reach(s.change.Next.Lines(c.place())))
			c.deleted = deleted || s.planLeftConsumer(c, blocks)
			if c.deleted && !deleted {
				steps = append(steps, s.session.DeleteConsumer(c.Account, c.stream, c.name))
			}
		}
	}
	s.steps.Actions = steps
	s.consumers = slices.DeleteFunc(s.consumers, func(c *consumer) bool { return c.deleted })
	for _, name := range s.req.Delete {
		switch left, exists := found[name]; {
		case !exists && len(s.unseenWithStores()) > 0:
			s.Plan.Warn(apply.Refused, apply.KindPolicy, s.Plan.Policy,
				"refused: --delete "+name+": it may be in account "+apply.Names(s.unseenWithStores())+", whose stores cannot be listed")
		case !exists && s.logged(name): // the command is repeated, perhaps after a kill
			s.Plan.Warn(apply.Note, apply.KindPolicy, s.Plan.Policy, "--delete "+name+": it is gone already")
		case !exists:
			s.Plan.Warn(apply.Refused, apply.KindPolicy, s.Plan.Policy, "refused: --delete "+name+": it has no store or consumer of that name")
		case !left:
			s.Plan.Warn(apply.Refused, apply.KindStream, name, "refused: --delete is for a store that the policy has made and no longer declares")
		}
	}
}

// LeftoverAccounts returns the accounts that have leftovers after the planned steps. known is false if not everything was seen.
func (s *Stores) LeftoverAccounts() (accounts []string, known bool) {
	if s.steps == nil || !s.compared || s.blind != nil || s.req.Offline {
		return nil, false
	}
	accounts = s.unseenWithStores()
	for _, c := range s.consumers {
		if c.left {
			accounts = slice.AppendNew(accounts, c.Account)
		}
	}
	for _, a := range s.steps.Actions {
		_, name := apply.StoreName(a.Name)
		removed := a.Store != nil && a.Store.Ownership == jsplan.Dropped && a.Store.Actual != nil
		if removed && !slices.Contains(s.req.Delete, name) {
			accounts = slice.AppendNew(accounts, a.Account)
		}
	}
	return accounts, true
}

// unseenWithStores returns the accounts that could not be asked, and in which an earlier version may have left something.
func (s *Stores) unseenWithStores() []string {
	return slice.Filter(s.Unseen, func(account string) bool {
		had := func(v *version) bool { return v.shape != nil && v.shape.HasStreams(account, s.isFirst(account)) }
		return slices.Contains(s.history.Accounts, account) || slices.ContainsFunc(s.history.Versions, had)
	})
}

// logged reports whether the log knows a store or consumer.
func (s *Stores) logged(name string) bool {
	log, _ := changelog.Read(s.state.Path("")) // it has what could be read
	names := func(i apply.Item) bool { return i.AboutStore() && i.Name == name }
	return slices.ContainsFunc(log.Entries, func(e *changelog.Entry) bool { return slices.ContainsFunc(e.Items, names) })
}

// planLeftStore reports whether the store is to be deleted.
func (s *Stores) planLeftStore(a provision.Action, consumers []*consumer) bool {
	store := a.Store
	item := apply.Item{Mark: apply.Look, Effect: apply.Note, Text: Left, Messages: &store.Messages}
	item.Kind, item.Name = apply.StoreName(a.Name)
	holds := assess.Amount{N: store.Messages}.Of("message") + " and " + textfmt.Count(int(store.Consumers), "consumer")
	used := store.Messages > 0 || store.Consumers > int64(len(slice.Filter(consumers, func(c *consumer) bool { return c.left })))
	if others := slice.Filter(consumers, func(c *consumer) bool { return !c.ours && !c.left }); len(others) > 0 {
		holds += "; other programs may use " + textfmt.Some(slice.Map(others, func(c *consumer) string { return c.name }), mostNames)
	}
	if !slices.Contains(s.req.Delete, item.Name) {
		item.Measured = Left + " (it holds " + holds + ")"
		s.leave(item, used, len(s.diff[item.Name]) > 0)
		return false
	}
	s.delete(item, "deleted with "+holds, used)
	return true
}

// planLeftConsumer reports whether the consumer is to be deleted. blocks means that it keeps another from reading a work queue.
func (s *Stores) planLeftConsumer(c *consumer, blocks bool) bool {
	waiting := assess.Amount{N: c.info.Waiting(c.store)}
	item := apply.Item{Mark: apply.Look, Kind: apply.KindConsumer, Name: c.id(), Effect: apply.Note, Text: Left, Messages: &waiting.N}
	used := c.loses() > 0 || c.Stream["retention"] != "workqueue" && c.info.Delivered.Count > 0 && c.store.Messages > 0
	asked := slices.Contains(s.req.Delete, c.id()) || c.left && s.req.DeleteConsumers && slices.Contains(s.req.Adopt, c.id())
	switch {
	case blocks:
		s.delete(item, "deleted, because another consumer needs its subjects; the work queue keeps its "+waiting.Of(waitingMessage), false)
		return true
	case asked && (c.left || s.shape.ClientMade(c.Existing)):
		text := "deleted with its position; it has " + waiting.Of(waitingMessage)
		if c.loses() > 0 {
			text += ", and the stream drops what no other consumer wants"
		}
		if c.named && used && c.Stream["retention"] == "limits" {
			text += "; its line stays, so a client that creates it anew gets processed messages again"
		}
		s.delete(item, text, used)
		return true
	case asked:
		s.Plan.Warn(apply.Refused, item.Kind, item.Name, "refused: --delete is for a consumer that a user of the policy has made, or whose line is removed")
	case c.left && c.excess == "" && c.store.Ownership != jsplan.Dropped:
		item.Measured = Left + ": it keeps its position, with " + waiting.Of(waitingMessage)
		if c.Stream["retention"] == "interest" {
			item.Measured += ", and the stream keeps every new message for it"
		}
		s.leave(item, used || c.Stream["retention"] == "interest", !s.history.hasLeft(c.instance()))
		s.Plan.LeftConsumers = append(s.Plan.LeftConsumers, c.instance().place())
	}
	return false
}

func (s *Stores) leave(item apply.Item, used, just bool) {
	s.Plan.Add(item)
	s.Plan.Leftovers = slice.AppendNew(s.Plan.Leftovers, item.Name)
	if used {
		s.Plan.LeftInUse = append(s.Plan.LeftInUse, item.Name)
	}
	if just {
		s.Plan.JustLeft = append(s.Plan.JustLeft, item.Name)
	}
}

func (s *Stores) delete(item apply.Item, measured string, harms bool) {
	item.Mark = apply.Remove
	item.Effect = apply.Change
	item.Text = "deleted"
	item.Measured = measured
	if harms {
		item.Effect = apply.Deletes
		item.Text = "deleted, which cannot be undone"
	}
	s.Plan.Add(item)
}

// Needs returns the subjects that the planned steps need beyond those of the profile that provisions, by account.
func (s *Stores) Needs() map[string][]string {
	needs := map[string][]string{}
	for _, a := range cmp.Or(s.steps, &provision.Plan{}).Actions {
		for _, request := range a.Needs {
			needs[a.Account] = append(needs[a.Account], subject.API+request)
		}
	}
	return needs
}
