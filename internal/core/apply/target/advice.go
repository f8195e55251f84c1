package target

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/assess"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/matrix"
)

// mostTrials limits the edited policies that one plan tries. Advice that is left untried is not given.
const mostTrials = 12

// adviser tries the edits that a plan would advise.
type adviser struct {
	change  assess.Change
	session *provision.Session
	trials  int
}

// helpful returns the advice with which the policy compiles, and has a plan without the trouble and without a new harm. It tries all at
// once, and halves them if they spoil each other.
func (a *adviser) helpful(ctx context.Context, advice []assess.Advice, harms []apply.Item) []assess.Advice {
	if a.change.Source == nil || a.trials >= mostTrials {
		return nil
	}
	a.trials++
	policy, err := amend(a.change.Source, advice)
	var amended assess.Change
	if err == nil {
		amended, err = a.change.Amended(policy)
	}
	if err == nil {
		trial := measure(ctx, amended, a.session)
		known := slice.Group(slice.Filter(harms, apply.Item.NeedsForce), harmOf)
		isNew := func(i apply.Item) bool { return i.NeedsForce() && known[harmOf(i)] == nil }
		helps := slice.Filter(advice, func(one assess.Advice) bool { return !trial.Troubles[one.Trouble] })
		if !slices.ContainsFunc(trial.Items, isNew) && (len(helps) == len(advice) || !shareTroubles(advice)) {
			return helps
		}
	}
	if len(advice) == 1 {
		return nil
	}
	half := len(advice) / 2
	return append(a.helpful(ctx, advice[:half], harms), a.helpful(ctx, advice[half:], harms)...)
}

// harmOf identifies a harm whatever is advised against it.
func harmOf(i apply.Item) string {
	text, _, _ := strings.Cut(i.Text, ";")
	return i.Name + " " + text
}

// shareTroubles reports whether some edits are for the same line, so that only the last takes effect.
func shareTroubles(advice []assess.Advice) bool {
	return len(slice.Group(advice, func(one assess.Advice) assess.Trouble { return one.Trouble })) < len(advice)
}

var errNoSuchLine = errors.New("the policy has no such line")

// amend returns a policy with some advice followed, if that is valid.
func amend(text []byte, advice []assess.Advice) (*contract.Contract, error) {
	var root yaml.Node
	policy, err := matrix.ParsePolicy(appliedFile, text)
	if err := cmp.Or(err, yaml.Unmarshal(text, &root)); err != nil {
		return nil, err
	}
	nodes := map[[2]int]*yaml.Node{}
	index(&root, nodes)
	lines := slice.Group(apply.Consumers(policy), func(c apply.Consumer) [3]string { return [3]string{c.Profile, c.Resource, c.Name} })
	for _, one := range advice {
		var keys yaml.Node
		if err := yaml.Unmarshal([]byte("{"+one.Keys+"}"), &keys); err != nil {
			return nil, err
		}
		pairs := keys.Content[0].Content
		for _, line := range lines[[3]string{one.Profile, one.Resource, one.Consumer}] {
			edited := nodes[[2]int{line.Pos.Line, line.Pos.Col}]
			if pairs[0].Value == assess.KeyWas {
				edited = valueOf(valueOf(root.Content[0], "profiles"), one.Profile)
			}
			if edited == nil {
				return nil, errNoSuchLine
			}
			set(edited, pairs)
		}
	}
	if text, err = yaml.Marshal(&root); err == nil {
		policy, err = matrix.ParsePolicy(appliedFile, text)
	}
	if err != nil {
		return nil, err
	}
	return policy, cmp.Or(apply.Compiles(policy), apply.CheckUsers(policy), apply.RunTests(policy))
}

// index finds the values by line and column. A map in block style begins where its first key does, and so does a list of such maps.
func index(n *yaml.Node, nodes map[[2]int]*yaml.Node) {
	nodes[[2]int{n.Line, n.Column}] = n
	for i, child := range n.Content {
		if isKey := n.Kind == yaml.MappingNode && i%2 == 0; !isKey {
			index(child, nodes)
		}
	}
}

func valueOf(m *yaml.Node, key string) *yaml.Node {
	for pair := range slices.Chunk(cmp.Or(m, &yaml.Node{}).Content, 2) {
		if pair[0].Value == key {
			return pair[len(pair)-1]
		}
	}
	return nil
}

// set gives a profile or a consume line some keys. A line that only names its stream becomes a map.
func set(n *yaml.Node, pairs []*yaml.Node) {
	if n.Kind == yaml.ScalarNode {
		*n = yaml.Node{Kind: yaml.MappingNode, Content: []*yaml.Node{{Kind: yaml.ScalarNode, Value: "stream"}, new(*n)}}
	}
	for pair := range slices.Chunk(pairs, 2) {
		if value := valueOf(n, pair[0].Value); value != nil {
			*value = *pair[1]
		} else {
			n.Content = append(n.Content, pair...)
		}
	}
}
