package main

import (
	"fmt"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/show"
)

// next prints the usual next step after a successful command. It prints nothing with JSON output.
func (a *app) next(format string, args ...any) {
	if a.values["output"] != "json" && !a.given["json"] {
		printLines(a.stderr, "cotalctl: next: "+fmt.Sprintf(format, args...))
	}
}

// repeat returns those of the named flags that were given, with their values, for the command line of the next step.
// A URL with a login becomes a placeholder.
func (a *app) repeat(flags ...string) (text string) {
	for _, flag := range flags {
		switch value := a.values[flag]; {
		case value == "":
		case flag != "server":
			text += " --" + flag + " " + show.Arg(value)
		case strings.ContainsAny(value, "@[' "): // a login, or characters that a shell would interpret
			text += " --server URL"
		default:
			text += " --server " + value
		}
	}
	return text
}

// reach repeats the flags by which the next command finds the same directory and servers.
func (a *app) reach() string { return a.repeat("dir", "server", "tlsca", "tlscert", "tlskey") }

// nextOnServers names the step after a space was written: to start a broker if no server has the space, else to check the servers.
func (a *app) nextOnServers(name string, told []string) {
	switch {
	case len(told) > 0:
		a.next("cotalctl doctor --space %s%s", name, a.reach())
	case a.given["offline"]:
		a.next("run it again with --server URL in place of --offline")
	default:
		a.next("cotalctl broker run%s", a.repeat("dir"))
	}
}
