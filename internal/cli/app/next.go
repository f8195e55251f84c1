package app

import (
	"fmt"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Next prints the usual next step after a successful command. It prints nothing with JSON output.
func (a *App) Next(format string, args ...any) {
	if a.Values["output"] != "json" && !a.Given["json"] {
		PrintLines(a.Stderr, "cotalctl: next: "+fmt.Sprintf(format, args...))
	}
}

// Repeat returns those of the named flags that were given, with their values, for the command line of the next step.
// A URL with a login becomes a placeholder.
func (a *App) Repeat(flags ...string) (text string) {
	for _, flag := range flags {
		switch value := a.Values[flag]; {
		case value == "":
		case flag != "server":
			text += " --" + flag + " " + show.Arg(value)
		case strings.ContainsAny(value, "@[' "): // a login, or characters that a shell would interpret
			text += " --server URL"
		default:
			text += " --server " + show.Word(value)
		}
	}
	return text
}

// Reach returns the given flags that a suggested next command needs in order to use the same directory and servers.
func (a *App) Reach() string {
	return a.Repeat("dir", "server", "context", "tlsca", "tlscert", "tlskey")
}

// NextOnServers prints the next step after a change to a space: start a broker if no server received the change, else check the servers.
func (a *App) NextOnServers(name string, told []string) {
	switch {
	case len(told) > 0:
		a.Next("cotalctl doctor --space %s%s", name, a.Reach())
	case a.Given["offline"]:
		a.Next("run it again with --server URL in place of --offline")
	default:
		a.Next("cotalctl broker run%s", a.Repeat("dir"))
	}
}

// MintCommand returns the command line that mints a credential of a profile, with NAME for each value that the user must choose.
func MintCommand(p *contract.Profile) string {
	command := "mint " + p.Name
	for _, param := range p.Params {
		if !param.Optional && param.Default == nil && param.From == "" {
			command += " --set " + param.Name + "=NAME"
		}
	}
	return command + " -o " + p.Name + ".creds"
}

// Warn prints the warnings of a policy or contract.
func (a *App) Warn(warnings []*problem.Problem) {
	for _, w := range warnings {
		PrintLines(a.Stderr, fmt.Sprintf("cotalctl: warning: %s", w), "cotalctl: hint: "+w.Hint)
	}
}
