package space

import (
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/apply"
	"github.com/cotalctl/cotalctl/internal/provision"
	"github.com/cotalctl/cotalctl/internal/shape"
)

// checkConsumers adds the consumers that deliver more than the policy grants, in place of those found before.
func (r *Rollout) checkConsumers() error {
	s := r.s
	declared, err := shape.Declare(s.contract, s.topology, s.name, 1)
	if err != nil {
		return err
	}
	planned := map[[2]string]provision.Action{}
	for _, a := range r.stores.Actions {
		planned[[2]string{a.Account, a.Name}] = a
	}
	var found []apply.Item
	for _, stream := range declared.Streams {
		store := planned[[2]string{stream.Account, stream.Name}].Store
		if store == nil || store.Actual == nil {
			continue
		}
		configs, err := s.session.Consumers(s.env.Context, stream.Account, stream.Name)
		if err != nil {
			// An error that a busy or broken consumer causes must not keep grants from being taken away.
			found = append(found, apply.Item{Mark: apply.Look, Kind: apply.KindConsumer, Name: stream.Name, Effect: apply.Unmet,
				Text: "its consumers cannot be checked: " + err.Error()})
		}
		stored := append(configTexts(store.Actual, "subjects"), configTexts(stream.Config, "subjects")...)
		if store.Actual["sources"] != nil || store.Actual["subject_transform"] != nil {
			stored = nil
		}
		readers := apply.NewReaders(s.contract, stream.ID, stream.Account, stored)
		for _, config := range configs {
			if c := existingConsumer(declared, stream, config); planned[[2]string{stream.Account, c.Name}].Action != provision.Update {
				found = append(found, readers.Exceeds(c)...)
			}
		}
	}
	r.Plan.Items = slices.DeleteFunc(r.Plan.Items, func(i apply.Item) bool { return i.Effect == apply.Unmet })
	r.Plan.Add(found...)
	return s.env.Context.Err()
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
