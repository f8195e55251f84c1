package root

import (
	"fmt"
	"go/doc/comment"
	"io"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/cotalctl/cotalctl/internal/base/version"
	"github.com/cotalctl/cotalctl/internal/cli/app"
)

type manCmd struct{}

func (manCmd) Help() string {
	return app.Examples("cotalctl man > cotalctl.1") + "\n\nman ./cotalctl.1 shows it."
}

func (manCmd) Run(a *app.App, parser *kong.Kong) error {
	writeManual(a.Stdout, parser.Model.Node, version.Number)
	return nil
}

// writeManual writes the help of every command as a man page.
func writeManual(w io.Writer, root *kong.Node, version string) {
	fmt.Fprintf(w, ".TH COTALCTL 1 \"\" \"cotalctl %s\"\n.SH NAME\ncotalctl \\- who may do what on your NATS\n.SH SYNOPSIS\n"+
		".B cotalctl\n.I command\n[flags]\n.SH DESCRIPTION\n", roff(version))
	manualText(w, "cotalctl compiles who may do what on your NATS into credentials, and shows what existing credentials allow. "+
		"Start with a policy:\n\n"+app.Indented(app.PolicyStart)+"\n\n"+
		"A contract is the long form of a policy. A space is one deployment of a policy or contract; its keys are in ./.cotal.")
	for _, g := range commandGroups(root) {
		fmt.Fprintf(w, ".SH %s\n", strings.ToUpper(g.title))
		for _, command := range g.commands {
			if len(command.Children) == 0 {
				manualCommand(w, command)
			}
			for _, leaf := range command.Leaves(true) {
				manualCommand(w, leaf)
			}
		}
	}
	fmt.Fprintf(w, ".SH FLAGS OF ALL COMMANDS\n")
	for _, f := range root.Flags {
		manualFlag(w, f)
	}
	fmt.Fprintf(w, ".SH EXIT STATUS\n%s\n.SH SEE ALSO\nhttps://github.com/cotalctl/cotalctl\n", exitCodes)
}

func manualCommand(w io.Writer, command *kong.Node) {
	fmt.Fprintf(w, ".SS %s\n", roff("cotalctl "+command.Summary()))
	manualText(w, command.Help)
	for _, p := range command.Positional {
		fmt.Fprintf(w, ".TP\n.I %s\n%s\n", roff(p.Summary()), roff(p.Help))
	}
	for _, f := range command.Flags {
		manualFlag(w, f)
	}
	manualText(w, command.Detail+"\n\n"+nextInHelp(command))
}

func manualFlag(w io.Writer, f *kong.Flag) {
	if f.Hidden {
		return
	}
	name := "--" + f.Name
	if f.Short != 0 {
		name = "-" + string(f.Short) + ", " + name
	}
	if !f.IsBool() {
		name += "=" + f.FormatPlaceHolder()
	}
	fmt.Fprintf(w, ".TP\n.B %s\n%s\n", roff(name), roff(f.Help))
}

// manualText converts a help text to roff. The text has the form of a Go comment: paragraphs and indented blocks.
func manualText(w io.Writer, text string) {
	for _, block := range new(comment.Parser).Parse(text).Content {
		if code, ok := block.(*comment.Code); ok {
			fmt.Fprintf(w, ".PP\n.nf\n.RS 4\n%s\n.RE\n.fi\n", roff(strings.TrimSuffix(code.Text, "\n")))
			continue
		}
		plain := new(comment.Printer).Text(&comment.Doc{Content: []comment.Block{block}})
		fmt.Fprintf(w, ".PP\n%s\n", roff(strings.TrimSpace(string(plain))))
	}
}

// roff escapes the characters that roff would interpret or replace.
func roff(text string) string {
	text = strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "`", `\(ga`, "^", `\(ha`, "~", `\(ti`).Replace(text)
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if strings.HasPrefix(line, ".") {
			lines[i] = `\&` + line
		}
	}
	return strings.Join(lines, "\n")
}
