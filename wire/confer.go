package wire

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// EndpointCommand is the part of a command's contract (§13.7) that compiling a handle needs: its class, rails and target forms.
type EndpointCommand struct {
	Class   string   // ClassEphemeral or ClassJournal
	Rails   []string // the rails of an ephemeral command: one, all, inst
	Targets []string // "untargeted" or the modes that it admits; nil if unknown
	Action  bool     // §13.6: an action's caller follows its goals
}

// The two classes of a command, and the target form of a command that has no target.
const (
	ClassEphemeral = "ephemeral"
	ClassJournal   = "journal"
	Untargeted     = "untargeted"
)

// Registry holds the registered commands of endpoints: by endpoint, by name.
type Registry map[string]map[string]EndpointCommand

// Conferral is a handle translated into parameters of the profile that is minted when the handle is redeemed (§13.6 "normative compiler").
// The contract's rows turn them into permissions, as for any other capability.
type Conferral struct {
	Params map[string]any
	Paths  map[string]string // maps a parameter path ("capabilities.0.endpoint") to its path in the handle
	Reads  []ConferredRead
}

// ConferredRead is a subtree of record keys. It has no subject: the read mediator re-authorizes every read against it (§13.9).
type ConferredRead struct{ Endpoint, Subtree string }

// Confer translates each grant entry into parameters that mint exactly the same capability, no wider and with no part ignored. It
// returns [Faults] for an unregistered command, and for a target or rail that the command does not support.
func (h *Handle) Confer(reg Registry) (*Conferral, error) {
	c := &conferrer{h: h, reg: reg, out: &Conferral{Params: map[string]any{
		"space": h.Space, "owner": h.Holder.Owner, "actor": h.Holder.Actor, "uid": h.Holder.LifecycleUID,
	}, Paths: map[string]string{"space": "space", "owner": "holder.id", "actor": "holder.id", "uid": "holder.lifecycleUid"}}}
	for i, g := range h.Grants {
		c.grant(g, fmt.Sprintf("grants[%d]", i))
	}
	c.out.Params["capabilities"], c.out.Params["reads"] = c.capabilities, c.reads
	if err := c.faults.err(); err != nil {
		return nil, err
	}
	return c.out, nil
}

type conferrer struct {
	h                   *Handle
	reg                 Registry
	out                 *Conferral
	faults              Faults
	capabilities, reads []any
}

func (c *conferrer) fail(path, what, got, want, hint string) {
	line, col := c.h.Place(path)
	c.faults = append(c.faults, Fault{path, line, col, what, got, want, hint})
}

// from records the handle path that a parameter came from.
func (c *conferrer) from(param, path string) { c.out.Paths[param] = path }

func (c *conferrer) grant(g HandleGrant, at string) {
	commands, known := c.reg[g.Endpoint]
	if !known && len(g.Commands) > 0 {
		c.fail(at+".endpoint", "endpoint is not registered", quoted(g.Endpoint), "one of "+strings.Join(sorted.Keys(c.reg), ", "),
			"add it to the file of registered commands")
		return
	}
	param := fmt.Sprintf("capabilities.%d", len(c.capabilities))
	granted, events := []any{}, []any{}
	for i, hc := range g.Commands {
		path := fmt.Sprintf("%s.commands[%d]", at, i)
		ec, ok := commands[hc.Name]
		if !ok {
			c.fail(path+".name", "command is not registered by "+g.Endpoint, quoted(hc.Name), "one of "+strings.Join(sorted.Keys(commands), ", "), "")
			continue
		}
		if grant, ok := c.command(g, hc, ec, at, path); ok {
			c.places(fmt.Sprintf("%s.commands.%d", param, len(granted)), path, hc)
			granted = append(granted, grant)
		}
	}
	for i, r := range g.Reads {
		path := fmt.Sprintf("%s.reads[%d]", at, i)
		if topic, ok := eventTopic(r); ok {
			for _, t := range subtreePatterns(topic) {
				c.from(fmt.Sprintf("%s.events.%d", param, len(events)), path)
				events = append(events, t)
			}
			continue
		}
		c.record(g.Endpoint, r, path)
	}
	if len(granted)+len(events) > 0 {
		c.from(param, at)
		c.from(param+".endpoint", at+".endpoint")
		c.capabilities = append(c.capabilities, map[string]any{"endpoint": g.Endpoint, "commands": granted, "events": events})
	}
}

// places records the handle path of each parameter of one command.
func (c *conferrer) places(param, path string, hc HandleCommand) {
	c.from(param, path)
	c.from(param+".name", path+".name")
	target := param + ".targets.0"
	c.from(target, path)
	c.from(target+".tOwner", path+".targetOwner")
	c.from(target+".tActor", path+".targetActor")
	c.from(target+".tUid", path+".targetLifecycleUid")
}

// command translates one command. Of the command's rails, an entry that names an instance gets only inst; other entries get the rest.
func (c *conferrer) command(g HandleGrant, hc HandleCommand, ec EndpointCommand, at, path string) (map[string]any, bool) {
	target, ok := c.target(hc, ec, path)
	if !ok {
		return nil, false
	}
	out := map[string]any{"name": hc.Name, "class": ec.Class, "targets": []any{target}, "action": ec.Action}
	if ec.Class == ClassJournal {
		if g.Instance != "" {
			c.fail(at+".instanceId", "pins the instance of a journaled command", quoted(hc.Name), "used with ephemeral commands only",
				"the subject of a submission cannot name an instance")
			return nil, false
		}
		return out, true
	}
	rails := []any{}
	for _, rail := range ec.Rails {
		if (rail == "inst") == (g.Instance != "") {
			rails = append(rails, rail)
		}
	}
	if len(rails) == 0 {
		want := "a command with the rail one or all"
		if g.Instance != "" {
			want = "a command with the rail inst"
		}
		c.fail(path+".name", "command has no rail for this entry", quoted(hc.Name)+" on "+strings.Join(ec.Rails, ", "), want, "")
		return nil, false
	}
	out["rails"] = rails
	if g.Instance != "" {
		out["instance"] = g.Instance
	}
	return out, true
}

// target translates a target shape. It never turns one mode into another.
func (c *conferrer) target(hc HandleCommand, ec EndpointCommand, path string) (any, bool) {
	if ec.Targets == nil {
		c.fail(path+".name", "the registry does not say which targets the command has", quoted(hc.Name), "",
			"give it targets: [untargeted], or a list of its modes, such as targets: [self, owner]")
		return nil, false
	}
	admits := func(mode string) bool { return slices.Contains(ec.Targets, mode) }
	mode := hc.Mode()
	switch {
	case mode == ModeNone && admits(Untargeted):
		return map[string]any{"none": map[string]any{}}, true
	case mode == ModeNone && admits("self"):
		return map[string]any{"self": map[string]any{}}, true
	case mode == ModeNone:
		c.fail(path, "names no target, but command "+quoted(hc.Name)+" needs one", "", ec.shapes(""), "")
		return nil, false
	case !admits(string(mode)):
		if hc.Authz != "" {
			path += ".authz"
		}
		c.fail(path, "command "+quoted(hc.Name)+" does not support the mode "+string(mode), "", ec.shapes(hc.Authz), "")
		return nil, false
	}
	fields := map[string]any{"tOwner": hc.TargetOwner}
	if mode == ModeHandle {
		fields["tActor"], fields["tUid"] = hc.TargetActor, hc.TargetLifecycleUID
	}
	return map[string]any{string(mode): fields}, true
}

// shapes describes, for an error message, what a handle may write for the command: the other valid authz values if authz is set and there
// are any, or else all valid target shapes.
func (ec EndpointCommand) shapes(authz string) string {
	var modes []string
	for _, m := range []string{"owner", "child", "ledger"} {
		if slices.Contains(ec.Targets, m) {
			modes = append(modes, m)
		}
	}
	if authz != "" && len(modes) > 0 {
		return strings.Join(modes, " or ")
	}
	var out []string
	if slices.Contains(ec.Targets, Untargeted) || slices.Contains(ec.Targets, "self") {
		out = append(out, "given without a target")
	}
	if len(modes) > 0 {
		out = append(out, "given with only targetOwner and authz "+strings.Join(modes, " or "))
	}
	if slices.Contains(ec.Targets, string(ModeHandle)) {
		out = append(out, "given with targetOwner, targetActor and targetLifecycleUid but without authz")
	}
	return strings.Join(out, ", or ")
}

// record adds a subtree of record keys. The contract checks the record kind only for the pattern of the keys below the subtree. That is
// enough: a kind that admits that pattern also admits the subtree's own key.
func (c *conferrer) record(endpoint, subtree, path string) {
	c.out.Reads = append(c.out.Reads, ConferredRead{endpoint, subtree})
	below := strings.TrimSuffix(subtree, ".>") + ".>"
	if slices.Contains(c.reads, any(below)) {
		return
	}
	c.from(fmt.Sprintf("reads.%d", len(c.reads)), path)
	c.reads = append(c.reads, below)
}
