package registration

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/cotalctl/cotalctl/wire/ep"
)

// checkCompatible allows only additions to a cluster, unless the cluster has a new URN (§13.7).
func (r *Registrar) checkCompatible(ctx context.Context, p *proposal) error {
	old, err := r.Contract(ctx, p.head.ClusterDigests)
	if err != nil {
		return err
	}
	if err := Compatible(old, p.contract); err != nil {
		return refuse(ep.ContractMismatch, "give the endpoint's file a new urn, or remove the endpoint first",
			"this would break callers of %s: %v", p.Spec.Endpoint, err)
	}
	return nil
}

// Compatible returns an error for the first change that is not an addition. It compares only the clusters that keep their URNs.
func Compatible(old, next *ep.Contract) error {
	for _, was := range old.Clusters {
		i := slices.IndexFunc(next.Clusters, func(c *ep.Cluster) bool { return c.URN == was.URN })
		if i < 0 {
			continue
		} else if next.Clusters[i].Revision < was.Revision {
			return fmt.Errorf("revision %d is below %d", next.Clusters[i].Revision, was.Revision)
		}
		for _, command := range was.Commands {
			if err := compatibleCommand(command, next.Commands[command.Name]); err != nil {
				return fmt.Errorf("command %s: %w", command.Name, err)
			}
		}
		for _, event := range was.Events {
			if now := next.Events[ep.Token(was.URN)+"."+event.Name]; now == nil {
				return fmt.Errorf("event %s: it was removed", event.Name)
			} else if err := compatibleSchema(event.Payload, now.Payload, "payload"); err != nil {
				return fmt.Errorf("event %s: %w", event.Name, err)
			}
		}
	}
	return nil
}

func compatibleCommand(old, next *ep.Command) error {
	switch {
	case next == nil:
		return errors.New("it was removed")
	case old.Class != next.Class || old.Action != next.Action || old.Pool != next.Pool || old.Effect != next.Effect:
		return errors.New("its class, action, pool or effect differs")
	case old.Targeted != next.Targeted || slices.ContainsFunc(old.Modes, func(m ep.Mode) bool { return !next.Admits(m) }):
		return errors.New("it no longer supports one of its modes")
	case !old.Ceiling.Within(next.Ceiling):
		return errors.New("its admissionCeiling is lower")
	}
	return errors.Join(compatibleSchema(old.Input, next.Input, "input"), compatibleSchema(old.Output, next.Output, "output"))
}

func compatibleSchema(old, next *ep.Schema, at string) error {
	var was, now any
	if err := errors.Join(ep.Unmarshal(old.Document, &was), ep.Unmarshal(next.Document, &now)); err != nil {
		return err
	}
	return additive(was, now, at)
}

// annotations are the JSON Schema keywords that do not affect validation.
var annotations = []string{"title", "description", "examples", "$comment", "deprecated"}

// additive allows changed annotations, new definitions, and new properties with a default, at any depth of properties and items.
func additive(old, next any, at string) error {
	was, wasObject := old.(map[string]any)
	now, isObject := next.(map[string]any)
	if !wasObject || !isObject {
		return same(old, next, at)
	}
	keywords := slices.Concat(slices.Collect(maps.Keys(was)), slices.Collect(maps.Keys(now)))
	slices.Sort(keywords)
	for _, keyword := range slices.Compact(keywords) {
		compare := same
		switch {
		case slices.Contains(annotations, keyword):
			continue
		case keyword == "items":
			compare = additive
		case keyword == "properties", keyword == "$defs":
			compare = func(old, next any, at string) error { return additiveMembers(old, next, at, keyword == "properties") }
		}
		if err := compare(was[keyword], now[keyword], at+"."+keyword); err != nil {
			return err
		}
	}
	return nil
}

func additiveMembers(old, next any, at string, needDefault bool) error {
	was, _ := old.(map[string]any)
	now, _ := next.(map[string]any)
	for _, name := range slices.Sorted(maps.Keys(was)) {
		if err := additive(was[name], now[name], fmt.Sprintf("%s.%.40q", at, name)); err != nil {
			return err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(now)) {
		member, _ := now[name].(map[string]any)
		if _, has := member["default"]; needDefault && was[name] == nil && !has {
			return fmt.Errorf("%s.%.40q is new and has no default", at, name)
		}
	}
	return nil
}

func same(old, next any, at string) error {
	if !reflect.DeepEqual(old, next) {
		return fmt.Errorf("%s differs", at)
	}
	return nil
}
