//go:build integration

package imports_test

import (
	"slices"
	"strings"
	"testing"
)

// layers lists the folders from the bottom up. A package imports only its own layer and those before it. The longest folder that
// contains a package gives its layer.
var layers = [][]string{
	{"internal/base", "docs", "fixtures"},
	{"internal/nats"},
	{"wire", "cotal", "broker"},
	{"internal/core", "matrix", "profiles", "compile", "audit", "doctor"},
	{"internal/login"},
	{"internal/tool"},
	{"spaces"},
	{"internal/cli"},
	{"internal/proto", "cmd/cotalctl/demo"},
	{"cmd"},
}

// layerOf returns the index of a package's layer, or -1.
func layerOf(path string) int {
	found, longest := -1, 0
	for i, folders := range layers {
		for _, folder := range folders {
			if within(path, folder) && len(folder) > longest {
				found, longest = i, len(folder)
			}
		}
	}
	return found
}

// commandRig is the support of the tests of whole commands.
const commandRig = "cmd/cotalctl/internal/rig"

// forTests reports whether only tests and the programs of the Makefile may import a package. Such a package may import anything.
func forTests(path string) bool {
	return within(path, "internal/dev") || strings.HasSuffix(path, "test") || path == commandRig
}

// protocolOf names the protocol that a package belongs to, or "".
func protocolOf(path string) string {
	for _, name := range []string{"aep", "cbqs", "cotal"} {
		if slices.Contains(strings.Split(path, "/"), name) {
			return name
		}
	}
	if path == "wire" || path == "wire/ep" || within(path, "broker/services") {
		return "cotal"
	}
	return ""
}

// importFault says why the package from may not import the package to, or returns "".
func importFault(from, to string) string {
	switch {
	case forTests(from):
		return ""
	case forTests(to):
		return "only tests import test support"
	case layerOf(from) < 0 || layerOf(to) < 0:
		return "one of them is in no layer"
	case layerOf(to) > layerOf(from):
		return "it is in a later layer"
	case protocolOf(to) == "" || protocolOf(to) == protocolOf(from) || within(from, "cmd"):
		return ""
	}
	return "a protocol is imported only by its own packages and by cmd"
}

func TestLayers(t *testing.T) {
	checked := 0
	for _, p := range own(t, list(t)) {
		for _, imp := range p.Imports {
			if to, ours := strings.CutPrefix(imp, module+"/"); ours {
				checked++
				if fault := importFault(p.short(), to); fault != "" {
					t.Errorf("%s imports %s: %s; CONTRIBUTING.md has the layers", p.short(), to, fault)
				}
			}
		}
	}
	if checked < 500 {
		t.Errorf("checked %d imports, want more", checked)
	}
}

func TestImportFault(t *testing.T) {
	for _, c := range []struct {
		from, to string
		allowed  bool
	}{
		{"internal/core/space", "internal/base/files", true},
		{"internal/base/files", "internal/core/space", false},
		{"audit", "internal/core/audit/checks", true},
		{"broker/cbqs/keyfile", "internal/core/keydir", false},
		{"internal/login/service", "broker/callout", true},
		{"internal/login/service", "wire", false},
		{"internal/proto/aep/aepd", "wire/aep", true},
		{"internal/proto/aep/aepd", "cotal/store", false},
		{"internal/proto/cotal/cotalcmd", "cmd/cotalctl/demo", true},
		{"internal/proto/cotal/cotalcmd", "cmd/cotalctl/internal/root", false},
		{"cmd/cotalctl/internal/root", "internal/proto/aep/aepcmd", true},
		{"internal/cli/app", "internal/dev/test/natstest", false},
		{"cmd/cotalctl/aeptest", "internal/dev/test/natstest", true},
		{"cmd/cotalctl", commandRig, false},
		{"internal/new", "internal/base/files", false},
	} {
		if fault := importFault(c.from, c.to); (fault == "") != c.allowed {
			t.Errorf("%s imports %s: got %q, want allowed: %t", c.from, c.to, fault, c.allowed)
		}
	}
}

// What two commands share belongs in a library or in package flags. Only the table of commands and batch, whose lines are commands, know them.
func TestNoCommandImportsAnother(t *testing.T) {
	commands := 0
	for _, p := range own(t, list(t)) {
		if strings.HasSuffix(p.short(), "cmd") {
			commands++
		}
		for _, imp := range p.Imports {
			if strings.HasPrefix(imp, module) && strings.HasSuffix(imp, "cmd") && !forTests(p.short()) && !within(p.short(), "cmd/cotalctl/internal") {
				t.Errorf("%s imports the commands of %s", p.short(), imp)
			}
		}
	}
	if commands < 10 {
		t.Errorf("found %d packages of commands, want more", commands)
	}
}
