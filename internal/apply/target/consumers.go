package target

import (
	"context"
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/apply"
	"github.com/cotalctl/cotalctl/internal/exit"
	"github.com/cotalctl/cotalctl/internal/provision"
	"github.com/cotalctl/cotalctl/internal/shape"
)

// CheckConsumers lists in the plan the consumers that deliver more than the policy grants, replacing earlier results. Clients keep their
// old grants until the servers are updated, so a target calls it again afterwards.
func (s *Stores) CheckConsumers(ctx context.Context) error {
	declared, err := shape.Declare(s.Space.Contract, s.Space.Topology, s.Space.Name, 1)
	if err != nil {
		return err
	}
	planned := map[[2]string]provision.Action{}
	for _, a := range s.steps.Actions {
		planned[[2]string{a.Account, a.Name}] = a
	}
	var found []apply.Item
	for _, stream := range declared.Streams {
		store := planned[[2]string{stream.Account, stream.Name}].Store
		if store == nil || store.Actual == nil {
			continue
		}
		configs, err := s.session.Consumers(ctx, stream.Account, stream.Name)
		if err != nil {
			// A busy or broken consumer must not block the removal of grants, so only report the error.
			found = append(found, apply.Item{Mark: apply.Look, Kind: apply.KindConsumer, Name: stream.Name, Effect: apply.Unmet,
				Text: "its consumers cannot be checked: " + err.Error()})
		}
		stored := append(configTexts(store.Actual, "subjects"), configTexts(stream.Config, "subjects")...)
		if store.Actual["sources"] != nil || store.Actual["subject_transform"] != nil {
			stored = nil
		}
		readers := apply.NewReaders(s.Space.Contract, stream.ID, stream.Account, stored)
		for _, config := range configs {
			if c := existingConsumer(declared, stream, config); planned[[2]string{stream.Account, c.Name}].Action != provision.Update {
				found = append(found, readers.Exceeds(c)...)
			}
		}
	}
	s.Plan.Items = slices.DeleteFunc(s.Plan.Items, func(i apply.Item) bool { return i.Effect == apply.Unmet && i.Kind == apply.KindConsumer })
	s.Plan.Add(found...)
	return ctx.Err()
}

func existingConsumer(declared *shape.Space, stream shape.Stream, config shape.Config) apply.Consumer {
	name := fmt.Sprint(config["name"])
	c := apply.Consumer{Name: stream.Name + "/" + name, Durable: config["durable_name"] != nil,
		Filters: append(configTexts(config, "filter_subject"), configTexts(config, "filter_subjects")...)}
	c.DeliverTo, _ = config["deliver_subject"].(string)
	for _, d := range declared.Recognize(stream.Account, stream.Name, name) {
		c.Declared, c.Granted = true, append(c.Granted, d.Filters...)
	}
	return c
}

// configTexts reads a setting that is a string or a list of strings.
func configTexts(config shape.Config, key string) (out []string) {
	if text, _ := config[key].(string); text != "" {
		return []string{text}
	}
	list, _ := config[key].([]any)
	for _, v := range list {
		out = append(out, fmt.Sprint(v))
	}
	return out
}

// Unmet fails if a consumer or a store that apply may not change allows more than the policy grants.
func (s *Stores) Unmet() error {
	first := slices.IndexFunc(s.Plan.Items, func(i apply.Item) bool { return i.Effect == apply.Unmet })
	if first < 0 {
		return nil
	}
	hint := "the lines with ! say why; change that on the server, or take the stream or bucket over with --adopt"
	if s.Plan.Items[first].Kind == apply.KindConsumer {
		hint = "have its client update the filter, or delete it with nats consumer rm STREAM NAME; then run apply again"
	}
	return exit.Refused(fmt.Errorf("the grants are applied, but the policy is not in force for %s", apply.Names(s.Plan.With(apply.Unmet))), hint)
}
