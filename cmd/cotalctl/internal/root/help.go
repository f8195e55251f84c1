package root

import (
	"cmp"
	"fmt"
	"go/doc/comment"
	"io"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/cli/app"
)

// helpCmd exists only to be listed and completed: run turns "help COMMAND" into "COMMAND --help".
type helpCmd struct {
	Command []string `arg:"" optional:"" help:"Command, such as mint or space backup."`
}

func (helpCmd) Help() string {
	return app.Examples("cotalctl help fixtures verify") + "\n\n" +
		"Some examples need a Cotal space with a running broker. Set it up in an empty folder:\n\n" + app.Indented(app.ExampleStart)
}

const (
	tagline   = "Who may do what on your NATS."
	exitCodes = "0 clean, 1 could not run, 2 usage, 3 findings, drift or refusal."
	helpWidth = 80
)

// printHelp prints the overview if no command is named, else that command's help.
func printHelp(options kong.HelpOptions, ctx *kong.Context) error {
	command := ctx.Selected()
	if command == nil {
		printOverview(ctx.Stdout, ctx.Model.Node)
		return nil
	}
	putEverydayFirst(command)
	if err := kong.DefaultHelpPrinter(options, ctx); err != nil {
		return err
	}
	if next := nextInHelp(command); next != "" {
		fmt.Fprintf(ctx.Stdout, "\n%s\n", next)
	}
	return nil
}

// mostEveryday is how many flags a help shows before the others.
const mostEveryday = 7

// putEverydayFirst regroups the flags of a command for its help. A command that only has subcommands gets their first example.
func putEverydayFirst(command *kong.Node) {
	for _, f := range command.AllFlags(false)[0] { // --help and --version
		f.Hidden = true
	}
	for _, child := range command.Children {
		child.Group = &kong.Group{Key: "commands", Title: "Commands:"} // not the heading of the overview
	}
	if leaves := command.Leaves(true); len(leaves) > 0 && command.Detail == "" {
		command.Detail = app.Examples(cmp.Or(slice.Map(leaves, exampleOf)...))
	}
	if len(slices.Concat(command.AllFlags(true)...)) <= mostEveryday {
		return
	}
	first := everyday(command)
	more := &kong.Group{Key: "more", Title: "More flags:"}
	var ungrouped, grouped []*kong.Flag
	for _, f := range command.Flags {
		switch {
		case slices.Contains(first, f):
			f.Group = nil
		case f.Group == nil:
			f.Group = more
			ungrouped = append(ungrouped, f)
		default:
			grouped = append(grouped, f)
		}
	}
	command.Flags = slices.Concat(first, ungrouped, grouped)
}

// everyday returns the flags that a command's tag lists. Without the tag they are those that it requires, those of its examples, and
// those that most commands share. If these are few, its first other flags follow.
func everyday(command *kong.Node) (first []*kong.Flag) {
	add := func(f *kong.Flag) {
		if f != nil && !f.Hidden && !slices.Contains(first, f) && len(first) < mostEveryday {
			first = append(first, f)
		}
	}
	if command.Tag.Has("everyday") {
		for name := range strings.SplitSeq(command.Tag.Get("everyday"), ",") {
			add(flagNamed(command, "--"+name))
		}
		return first
	}
	for _, f := range command.Flags {
		if f.Required {
			add(f)
		}
	}
	for word := range strings.FieldsSeq(strings.Join(examplesOf(command), " ") + " --yes --plan --server --output --space --dir") {
		add(flagNamed(command, word))
	}
	for _, f := range command.Flags {
		if len(first) < mostEveryday/2 && f.Group == nil {
			add(f)
		}
	}
	return first
}

// examplesOf returns the calls of a command that its help shows, each on one line.
func examplesOf(command *kong.Node) (calls []string) {
	name := command.FullPath()
	if command.Parent.DefaultCmd == command {
		name = command.Parent.FullPath()
	}
	for line := range strings.Lines(strings.ReplaceAll(command.Detail, "\\\n", "")) {
		_, rest, found := strings.Cut(line, name)
		if found && strings.HasPrefix(line, " ") {
			rest, _, _ = strings.Cut(rest, " #")
			calls = append(calls, strings.Join(strings.Fields(name+strings.TrimRight(rest, " &)\n")), " "))
		}
	}
	return calls
}

// exampleOf returns the first of them, or "".
func exampleOf(command *kong.Node) string { return cmp.Or(examplesOf(command)...) }

// nextInHelp returns the last line of a command's help, or "" for a command that only has subcommands.
func nextInHelp(command *kong.Node) string {
	if !command.Tag.Has("next") {
		return ""
	}
	return "Next: cotalctl " + strings.ReplaceAll(command.Tag.Get("next"), ",", ", cotalctl ")
}

// commandGroup is a heading of the overview with its commands.
type commandGroup struct {
	title    string
	commands []*kong.Node
}

// commandGroups returns the listed commands in the order of [cli].
func commandGroups(root *kong.Node) (groups []commandGroup) {
	for _, command := range root.Children {
		if command.Hidden {
			continue
		}
		if len(groups) == 0 || groups[len(groups)-1].title != command.Tag.Group {
			groups = append(groups, commandGroup{title: command.Tag.Group})
		}
		last := &groups[len(groups)-1]
		last.commands = append(last.commands, command)
	}
	return groups
}

// printOverview prints all commands on one screen. The groups whose commands have a brief text come first, in two columns.
func printOverview(w io.Writer, root *kong.Node) {
	fmt.Fprintf(w, "Usage: cotalctl <command> [flags]\n%s Start with: %s\n", tagline, app.ExampleStart[0])
	groups := commandGroups(root)
	for ; len(groups) > 1 && groups[0].commands[0].Tag.Has("brief"); groups = groups[2:] {
		left, right := groups[0], groups[1]
		for row := range 1 + max(len(left.commands), len(right.commands)) {
			fmt.Fprintln(w, strings.TrimRight(fmt.Sprintf("%-*s%s", helpWidth/2+1, left.row(row), right.row(row)), " "))
		}
		fmt.Fprintln(w)
	}
	for _, g := range groups {
		fmt.Fprint(w, g.names())
	}
	fmt.Fprintf(w, "Exit codes: %s\nFlags and examples: cotalctl help COMMAND. The manual: cotalctl explain.\n", exitCodes)
}

// row returns one line of the group's column. Row 0 is the heading.
func (g commandGroup) row(n int) string {
	switch {
	case n == 0:
		return g.title + ":"
	case n > len(g.commands):
		return ""
	}
	return fmt.Sprintf("  %-9s %s", g.commands[n-1].Name, g.commands[n-1].Tag.Get("brief"))
}

// names returns the heading, followed by the names of the commands on as many lines as they need.
func (g commandGroup) names() string {
	const indent = "                "
	names := slice.Map(g.commands, func(command *kong.Node) string { return command.Name })
	wrap := comment.Printer{TextPrefix: indent, TextWidth: helpWidth - len(indent)}
	lines := wrap.Text(new(comment.Parser).Parse(strings.Join(names, ", ")))
	return g.title + ":" + string(lines[len(g.title)+1:])
}
