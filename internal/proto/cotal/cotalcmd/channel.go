package cotalcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"text/tabwriter"

	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/overview"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

type ChannelCmd struct {
	Name string `arg:"" optional:"" help:"A channel. Default: all that have settings."`

	Class        string `group:"Settings:" help:"With durable, a member gets what was sent while it was away." placeholder:"live|durable"`
	Replay       string `group:"Settings:" help:"Whether an agent that joins gets the history." placeholder:"on|off"`
	ReplayWindow string `group:"Settings:" help:"How much of the history it gets, such as 24h." placeholder:"DURATION"`
	Description  string `group:"Settings:" help:"The purpose, in at most 200 characters." placeholder:"TEXT"`
	Instructions string `group:"Settings:" help:"Advice for agents, in at most 2,000 characters." placeholder:"TEXT"`
	viewerFlags
	flags.OutputFlag
}

func (ChannelCmd) Help() string {
	return "A channel needs no settings: it exists once it is used, and has the defaults of the space. Only the operator can change them. " +
		"An empty value returns a setting to its default. Agents read the settings when they join.\n\n" +
		app.Examples("cotalctl channel", "cotalctl channel team.backend --class live --replay-window 24h")
}

// channelRow is a channel with its effective settings.
type channelRow struct {
	Channel string `json:"channel"`
	wire.ChannelConfig
}

func (c *ChannelCmd) Run(a *app.App) error {
	c.Name = strings.TrimPrefix(c.Name, "#")
	edits := a.FirstGiven("class", "replay", "replay-window", "description", "instructions")
	switch {
	case edits != "" && c.Name == "":
		return exit.Usage(fmt.Errorf("--%s needs a channel", edits), "")
	case edits != "" && c.Creds != "":
		return exit.Usage(errors.New("only the operator can change a channel"), "leave --creds out, and run it beside the space directory")
	case c.Replay != "" && c.Replay != "on" && c.Replay != "off":
		return exit.Usage(fmt.Errorf("--replay must be on or off, not %.20q", c.Replay), "")
	case c.Name != "":
		if err := cmp.Or(wire.ValidateChannel(c.Name), checkChannel(c.Name), c.change(a, wire.ChannelConfig{}).Validate()); err != nil {
			return exit.Usage(err, "cotalctl channel --help")
		}
	}
	all, read := map[string]wire.ChannelConfig{}, c.asOperator
	if c.Creds != "" {
		read = c.asPrincipal
	}
	if err := read(a, edits != "", func(key string, config wire.ChannelConfig) { all[key] = config }); err != nil {
		return err
	}
	return c.print(a, all)
}

// change applies the given flags.
func (c *ChannelCmd) change(a *app.App, config wire.ChannelConfig) wire.ChannelConfig {
	for flag, set := range map[string]func(){
		"class":         func() { config.DeliveryClass = wire.DeliveryClass(c.Class) },
		"replay":        func() { config.Replay = map[string]*bool{"on": new(true), "off": new(false)}[c.Replay] },
		"replay-window": func() { config.ReplayWindow = c.ReplayWindow },
		"description":   func() { config.Description = c.Description },
		"instructions":  func() { config.Instructions = c.Instructions },
	} {
		if a.Given[flag] {
			set()
		}
	}
	return config
}

func (c *ChannelCmd) asPrincipal(a *app.App, _ bool, add func(string, wire.ChannelConfig)) error {
	conn, err := c.client().connect(a)
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := c.checkSpace(conn); err != nil {
		return err
	}
	ctx, cancel := c.bounded(a)
	defer cancel()
	return clientError(overview.Each(ctx, conn, ep.Query{Of: ep.OfChannels}, add))
}

// asOperator counts an invalid entry as absent, as every reader does.
func (c *ChannelCmd) asOperator(a *app.App, edits bool, add func(string, wire.ChannelConfig)) error {
	r, err := c.reside(a)
	if err != nil {
		return err
	}
	ctx, cancel := c.bounded(a)
	defer cancel()
	nc, err := r.Dial(ctx, servicehandle.Duty{Profile: "channel-writer"})
	if err != nil {
		return err
	}
	defer nc.Close()
	registry := store.Bucket(nc, ep.Space(r.Name).Bucket("channels"))
	if edits {
		if err := c.edit(ctx, a, registry); err != nil {
			return err
		}
	}
	for e, err := range registry.List(ctx, ">", 0) {
		if e.Seq == 0 {
			return err
		} else if config, ok := parseChannel(e); ok && (e.Key == wire.DefaultsKey || wire.ValidateChannel(e.Key) == nil) {
			add(e.Key, config)
		}
	}
	return nil
}

func parseChannel(e store.Entry) (config wire.ChannelConfig, ok bool) {
	if ep.Unmarshal(e.Data, &config) != nil || config.Validate() != nil {
		return wire.ChannelConfig{}, false
	}
	return config, true
}

func (c *ChannelCmd) edit(ctx context.Context, a *app.App, registry store.Store) error {
	for {
		old, err := registry.Get(ctx, c.Name)
		if err != nil && !errors.Is(err, store.ErrMarker) {
			return err
		}
		config, _ := parseChannel(old)
		data, err := ep.Marshal(c.change(a, config))
		if err == nil {
			_, err = registry.Update(ctx, c.Name, data, old.Seq)
		}
		if !errors.Is(err, store.ErrLost) {
			return err
		}
	}
}

func (c *ChannelCmd) print(a *app.App, all map[string]wire.ChannelConfig) error {
	d := all[wire.DefaultsKey]
	defaults := &wire.ChannelDefaults{Replay: d.Replay, ReplayWindow: d.ReplayWindow, DeliveryClass: d.DeliveryClass}
	names, rows := sorted.Set(sorted.Keys(all), []string{wire.DefaultsKey}), []channelRow{}
	if c.Name != "" {
		names = []string{c.Name}
	}
	for _, name := range names {
		config := all[name]
		effective, err := wire.Resolve(&config, defaults)
		if err != nil {
			return err
		}
		config.Replay, config.ReplayWindow, config.DeliveryClass = &effective.Replay, effective.ReplayWindow, effective.DeliveryClass
		rows = append(rows, channelRow{name, config})
	}
	if c.JSON() {
		return app.WriteJSON(a.Stdout, map[string]any{"schema": "cotalctl/channels/v1", "channels": rows})
	}
	table := tabwriter.NewWriter(a.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "CHANNEL\tCLASS\tREPLAY\tDESCRIPTION")
	for _, row := range rows {
		replay := map[bool]string{true: cmp.Or(row.ReplayWindow, "all"), false: "off"}[*row.Replay]
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\n", strings.Replace(row.Channel, wire.DefaultsKey, "(default)", 1), row.DeliveryClass, replay,
			cmp.Or(textfmt.Escape(row.Description), "-"))
	}
	if c.Name != "" && rows[0].Instructions != "" {
		fmt.Fprintf(table, "\ninstructions: %s\n", textfmt.Escape(rows[0].Instructions))
	}
	return table.Flush()
}
