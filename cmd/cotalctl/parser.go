package main

import (
	"reflect"
	"slices"
	"strings"

	"github.com/alecthomas/kong"
)

// otherCommands has the parser leave out the commands that a line does not name: to read the flags of all takes a third of a short
// run. A line that begins with anything else keeps them, and so do the commands that describe the others.
func otherCommands(args []string) kong.Option {
	var others []string
	named := false
	for _, f := range reflect.VisibleFields(reflect.TypeFor[cli]()) {
		_, command := f.Tag.Lookup("cmd")
		switch {
		case !command:
		case len(args) > 0 && args[0] == strings.ToLower(f.Name) && f.Tag.Get("name") == "":
			named = true
		default:
			others = append(others, f.Name)
		}
	}
	if !named || slices.Contains([]string{"help", "man", "complete"}, args[0]) {
		return kong.IgnoreFields()
	}
	return kong.IgnoreFields(`^cli\.(` + strings.Join(others, "|") + `)$`)
}
