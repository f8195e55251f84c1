package target

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/apply"
	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/exit"
	"github.com/cotalctl/cotalctl/internal/provision"
	"github.com/cotalctl/cotalctl/internal/shape"
	"github.com/cotalctl/cotalctl/internal/source"
	"github.com/cotalctl/cotalctl/internal/subject"
)

// clusterReplicas is the replica count of a new stream on a broker with at least that many servers.
const clusterReplicas = 3

// storeName is the kind and name of a stream in the words of a policy.
func storeName(stream string) (kind, name string) {
	if name, ok := strings.CutPrefix(stream, "KV_"); ok {
		return apply.KindBucket, name
	}
	if name, ok := strings.CutPrefix(stream, "OBJ_"); ok {
		return apply.KindObjects, name
	}
	return apply.KindStream, stream
}

// managed returns the configurations of the streams and consumers that a policy makes, by the names of their actions.
func managed(c *contract.Contract) (map[string]shape.Config, error) {
	out := map[string]shape.Config{}
	if c == nil {
		return out, nil
	}
	topology, _ := c.Topology("")
	scope, err := compile.NewScope(c, topology, nil, compile.Input{Values: map[string]any{compile.SpaceParam: c.Name}})
	if err != nil {
		return nil, err
	}
	for _, res := range contract.Sorted(c.Resources) {
		if !res.Unmanaged && res.Domain == "" {
			config, err := shape.StreamConfig(scope, res, 1)
			if err != nil {
				return nil, err
			}
			out[fmt.Sprint(config["name"])] = config
		}
	}
	for _, d := range contract.Sorted(c.Consumers) {
		if d.Standing {
			stream, config, err := shape.ConsumerConfig(scope, d, 0)
			if err != nil {
				return nil, err
			}
			out[fmt.Sprint(stream, "/", config["name"])] = config
		}
	}
	return out, nil
}

// Adopted returns the streams behind the names given with --adopt.
func Adopted(policy *contract.Contract, names []string) ([]string, error) {
	all, err := managed(policy)
	var known, streams []string
	for _, stream := range contract.SortedKeys(all) {
		if _, name := storeName(stream); !strings.Contains(name, "/") {
			if known = append(known, name); slices.Contains(names, name) {
				streams = append(streams, stream)
			}
		}
	}
	for _, name := range names {
		if err == nil && !slices.Contains(known, name) {
			err = exit.Usage(fmt.Errorf("--adopt, got %q, want a stream or bucket that the policy manages", name),
				cmp.Or(source.Suggest(name, known), "declare it in the policy, without manage: false"))
		}
	}
	return streams, err
}

// Stores is the part of a rollout that concerns streams, buckets and consumers.
type Stores struct {
	Plan     *apply.Plan
	Old      *contract.Contract          // the policy as last applied, or nil
	Space    *provision.Space            // the new policy, and how to connect to its accounts
	Fleeting func(provision.Action) bool // reports a store in the memory of a broker that ends with this run; may be nil

	diff    []apply.Item
	session *provision.Session
	steps   *provision.Plan
}

// Compare adds to the plan how the servers differ from the policy. The accounts in fresh are not asked, and count as empty.
func (s *Stores) Compare(ctx context.Context, fresh []string) (err error) {
	s.Close()
	if s.Space.Servers >= clusterReplicas {
		s.Space.Replicas = max(s.Space.Replicas, clusterReplicas)
	}
	s.diff, s.session = apply.Diff(s.Old, s.Space.Contract), s.Space.Open()
	if s.steps, err = s.session.Plan(ctx, fresh); err != nil {
		return err
	}
	if err := s.describe(); err != nil {
		return err
	}
	return s.CheckConsumers(ctx)
}

// Exist reports whether Compare found any store.
func (s *Stores) Exist() bool {
	return slices.ContainsFunc(s.steps.Actions, func(a provision.Action) bool { return a.Store != nil && a.Store.Actual != nil })
}

// Postpone keeps Apply from updating the named stores and consumers, and from touching the consumers of those stores. It returns the
// names that had an update.
func (s *Stores) Postpone(names []string) (postponed []string) {
	held := map[[2]string]bool{}
	for _, a := range s.steps.Actions {
		name := a.Name
		if a.Store != nil {
			_, name = storeName(name)
		}
		if a.Action == provision.Update && slices.Contains(names, name) {
			postponed, held[[2]string{a.Account, a.Name}] = append(postponed, name), true
		}
	}
	s.steps.Actions = slices.DeleteFunc(s.steps.Actions, func(a provision.Action) bool {
		stream, _, _ := strings.Cut(a.Name, "/")
		return held[[2]string{a.Account, a.Name}] || held[[2]string{a.Account, stream}]
	})
	return postponed
}

// Apply creates and updates what Compare found.
func (s *Stores) Apply(ctx context.Context) error {
	return s.steps.Apply(ctx, nil)
}

// Close ends the connections. s may be nil.
func (s *Stores) Close() {
	if s != nil && s.session != nil {
		s.session.Close()
	}
}

func (s *Stores) describe() error {
	before, err := managed(s.Old)
	if err != nil {
		return err
	}
	for _, a := range s.steps.Actions {
		item := apply.Item{Mark: apply.Look, Kind: apply.KindConsumer, Name: a.Name, Effect: apply.Change}
		if a.Store != nil {
			item.Kind, item.Name = storeName(a.Name)
		}
		switch {
		case a.Action == provision.Refuse:
			s.Plan.Warn(apply.Refused, item.Kind, item.Name, "refused: "+a.Reason)
		case a.Action == provision.Create:
			s.describeNew(item, before[a.Name] != nil, s.Fleeting != nil && s.Fleeting(a))
		case a.Action == provision.Update && a.Store != nil:
			s.describeUpdate(item, a, before[a.Name])
		case a.Action == provision.Update:
			if len(s.diff) == 0 {
				item.Effect = apply.Repair
			}
			s.Plan.Warn(item.Effect, item.Kind, item.Name, strings.Join(a.Diff, ", "))
		case a.Store != nil && a.Store.Ownership != provision.Owned:
			s.Plan.Add(leftAlone(item, a.Store))
			if a.Store.Rollups {
				s.Plan.Warn(apply.Unmet, item.Kind, item.Name, "allows rollups, so a user who may write one subject can erase all its messages")
			}
		case a.Reason != "":
			s.Plan.Warn(apply.Note, item.Kind, item.Name, a.Reason)
		}
	}
	return nil
}

// describeNew adds a store or consumer that is created. A fleeting one is in the memory of the broker in this process.
func (s *Stores) describeNew(item apply.Item, declaredBefore, fleeting bool) {
	switch {
	case declaredBefore && fleeting:
		s.addEdits(item)
	case declaredBefore:
		s.Plan.Warn(apply.Repair, item.Kind, item.Name, "is missing on the server: created")
	case fleeting:
		s.Plan.Warn(apply.Note, item.Kind, item.Name, "in memory: cotalctl broker run makes it at each start; on other servers run apply")
		fallthrough
	default:
		item.Mark = apply.Add
		s.Plan.Add(item)
	}
}

// addEdits adds the settings of a store that were edited in the file, and reports whether there are any.
func (s *Stores) addEdits(store apply.Item) bool {
	edits := slices.DeleteFunc(slices.Clone(s.diff), func(i apply.Item) bool {
		return i.Kind != store.Kind || i.Name != store.Name || i.Text == ""
	})
	s.Plan.Add(edits...)
	return len(edits) > 0
}

// describeUpdate adds the changes of an existing store. before is its configuration as last applied, or nil.
func (s *Stores) describeUpdate(item apply.Item, a provision.Action, before shape.Config) {
	edited := s.addEdits(item)
	if a.Store.Ownership == provision.Adopted {
		s.Plan.Add(apply.Item{Mark: apply.Add, Kind: item.Kind, Name: item.Name, Text: "adopted", Effect: apply.Change})
		before = nil
	} else if len(a.Store.Changes) == 0 { // the stream's new replicas are still catching up
		s.Plan.Warn(apply.Change, item.Kind, item.Name, strings.Join(a.Diff, ", "))
	}
	drift := shape.Diff(a.Store.Actual, before)
	for _, c := range a.Store.Changes {
		drifted := slices.ContainsFunc(drift, func(d shape.Change) bool { return d.Field == c.Field })
		switch {
		case c.Field == "metadata":
		case before != nil && drifted && !(edited && c.Field == "num_replicas"): // if the policy stated no replica count, any count was valid
			s.Plan.Warn(apply.Repair, item.Kind, item.Name, "differs from the policy as last applied: "+c.String())
		case before == nil || !edited:
			s.Plan.Warn(apply.Change, item.Kind, item.Name, c.String())
		}
		if lost := lostSubject(c); lost != "" && a.Store.Ownership == provision.Adopted {
			s.Plan.Warn(apply.Deletes, item.Kind, item.Name, "would no longer store all of "+lost)
		}
		if deletesMessages(c) && a.Store.Messages > 0 {
			item.Effect, item.Text, item.Messages = apply.Deletes, "the new "+c.Field+" can delete messages", &a.Store.Messages
			s.Plan.Add(item)
		}
	}
}

// lostSubject returns an old subject of a stream that its new subjects do not cover, or "".
func lostSubject(c shape.Change) string {
	var kept []subject.Pattern
	for _, text := range configTexts(shape.Config{c.Field: c.New}, "subjects") {
		kept = append(kept, subject.Pattern(text))
	}
	for _, text := range configTexts(shape.Config{c.Field: c.Old}, "subjects") {
		if _, lost := subject.WitnessOutside(subject.Pattern(text), kept); lost {
			return text
		}
	}
	return ""
}

func deletesMessages(c shape.Change) bool {
	limits := []string{"max_age", "max_bytes", "max_msgs", "max_msgs_per_subject"}
	return slices.Contains(limits, c.Field) && shape.Weakens(c) || c.Field == "retention" && c.New != "limits"
}

func leftAlone(item apply.Item, store *provision.Store) apply.Item {
	item.Effect = apply.Note
	switch store.Ownership {
	case provision.Unmarked:
		item.Text = "exists and was not made by this policy: left alone; --adopt " + item.Name + " takes it over"
	case provision.Unmanaged:
		item.Text = "manage: false: left alone"
	case provision.Absent:
		item.Text = "manage: false, and it does not exist: not created"
	case provision.Remote:
		item.Text = "in another JetStream domain: left alone"
	case provision.Dropped:
		item.Text, item.Messages = "no longer in the policy: not deleted", &store.Messages
	default:
		item.Text = "not in the policy: left alone"
	}
	return item
}

// HasStores reports whether a policy, which may be nil, declares a stream or bucket in an account of these servers.
func HasStores(c *contract.Contract, account string) bool {
	if c == nil {
		return false
	}
	topology, _ := c.Topology("")
	return slices.ContainsFunc(contract.Sorted(c.Resources), func(res *contract.Resource) bool {
		return res.Domain == "" && topology.Account(res.ID, res.Home) == account
	})
}
