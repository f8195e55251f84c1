package endpointfile

import (
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/wire"
)

// registryShape is an example of a registry, for hints.
const registryShape = "endpoint: manager and commands: [{name: stop, class: ephemeral, rails: [one], targets: [self, owner]}]"

// serveKeys are the keys of a serve file that describe the instance. A registry accepts and ignores them.
var serveKeys = []string{"owner", "actor", "instance", "epoch", "connId", "credential", "pools", "timers", "kinds"}

// targetForms are the valid targets of a command: untargeted, or a mode of §13.2 that a handle can confer.
var targetForms = []string{wire.Untargeted, "self", "owner", "child", "ledger", "handle"}

// ReadRegistry reads files of registered commands: a serve file, or several endpoints in that shape, as a list or below "endpoints".
func ReadRegistry(from *source.Files, files []string) (wire.Registry, error) {
	reg := wire.Registry{}
	r := &source.Report{}
	for _, file := range files {
		data, err := from.Read(file, source.MaxBytes)
		if err != nil {
			return nil, err
		}
		RegistryFile(reg, source.Parse(r, file, data))
	}
	return reg, r.Err()
}

// RegistryFile adds the endpoints of a parsed file to reg.
func RegistryFile(reg wire.Registry, root source.Node) {
	switch {
	case !root.Given(): // the parse error is already reported
	case root.IsList():
		for _, n := range root.Items() {
			registryEndpoint(reg, n)
		}
	case root.Has("endpoints"):
		for _, n := range root.Map("endpoints").Get("endpoints").Items() {
			registryEndpoint(reg, n)
		}
	case root.IsMap():
		registryEndpoint(reg, root)
	default:
		root.Wrong("a serve file, or a list of endpoints, each " + registryShape)
	}
}

func registryEndpoint(reg wire.Registry, n source.Node) {
	m := n.Map(append([]string{"endpoint", "name", "commands"}, serveKeys...)...)
	name, own := m.Get("endpoint"), m.Get("name")
	switch {
	case own.Given() && name.Given():
		own.Reject("the keys endpoint and name cannot be used together", "")
	case own.Given():
		name = own
	case !name.Given():
		registryMissing(m, "endpoint")
	}
	endpoint := name.Text()
	if endpoint != "" && !wire.ValidEndpoint(endpoint) {
		name.Reject(fmt.Sprintf("endpoint must be a core name such as manager, or reverse-DNS such as com.acme.deploy, not %q", endpoint), "")
	}
	if _, twice := reg[endpoint]; twice && endpoint != "" {
		name.Reject(fmt.Sprintf("endpoint %s is registered twice", endpoint), "")
	}
	if !m.Get("commands").Given() {
		registryMissing(m, "commands")
	}
	commands := map[string]wire.EndpointCommand{}
	for _, c := range m.Get("commands").Items() {
		registryCommand(commands, c)
	}
	reg[endpoint] = commands
}

func registryMissing(m source.Map, key string) {
	if m.IsMap() {
		m.Reject(fmt.Sprintf("missing key %q", key), "use a serve file, or write "+registryShape)
	}
}

// singular has hints for keys that are wrongly written in the singular, and whose value must also become a list.
var singular = map[string]string{"target": "write targets: [untargeted], or a list of the modes that the command supports",
	"rail": "write rails: [one], or a longer list"}

func registryCommand(commands map[string]wire.EndpointCommand, n source.Node) {
	m := n.MapRefusing(singular, "name", "class", "rails", "targets", "action")
	name := m.Need("name")
	command := name.Text()
	switch _, twice := commands[command]; {
	case command == "":
	case !wire.ValidCommand(command):
		name.Reject(fmt.Sprintf("command %q must be 1 to 32 characters from a-z 0-9 -", command), "")
	case twice:
		name.Reject(fmt.Sprintf("command %s is registered twice", command), "")
	}
	c := wire.EndpointCommand{Class: m.Need("class").OneOf(wire.ClassEphemeral, wire.ClassJournal), Action: m.Get("action").Bool()}
	c.Rails = registryRails(m.Get("rails"), c.Class)
	c.Targets = registryTargets(m.Get("targets"))
	if c.Action && c.Class == wire.ClassEphemeral { // §13.6: an action command's submissions are class: journal
		m.Get("action").Reject("an action must have the class journal, not ephemeral", "")
	}
	commands[command] = c
}

// registryRails returns the request rails of an ephemeral command. The default excludes the scatter rail "all".
func registryRails(n source.Node, class string) []string {
	switch {
	case class == wire.ClassJournal && n.Given():
		n.Reject("a journaled command cannot have rails", "remove rails; submissions use subjects of their own")
		return nil
	case class == wire.ClassJournal:
		return nil
	case !n.Given():
		return []string{"one", "inst"}
	}
	var out []string
	for _, item := range n.Items() {
		rail := item.OneOf("one", "all", "inst")
		if slices.Contains(out, rail) {
			item.Reject("rails lists "+rail+" twice", "")
		}
		out = append(out, rail)
	}
	return out
}

// registryTargets reads [untargeted] or a list of modes. It returns nil, meaning unknown, if the key is absent.
func registryTargets(n source.Node) []string {
	if n.IsText() {
		n.Wrong("a list: [untargeted], or modes such as [self, owner]")
		return nil
	}
	items := n.Items()
	var out []string
	for _, item := range items {
		form := registryTarget(item)
		switch {
		case form == wire.Untargeted && len(items) > 1:
			item.Reject("targets cannot list both untargeted and modes", "write targets: [untargeted], or only the modes (§13.7)")
		case form != "" && slices.Contains(out, form):
			item.Reject("targets lists "+form+" twice", "")
		}
		out = append(out, form)
	}
	return out
}

func registryTarget(n source.Node) string {
	if n.IsText() && n.Text() == "any" {
		n.Reject("a handle never grants the mode any", "leave it out of targets")
		return ""
	}
	return n.OneOf(targetForms...)
}
