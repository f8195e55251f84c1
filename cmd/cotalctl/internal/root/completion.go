package root

import (
	"fmt"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/cli/app"
)

type completionCmd struct {
	Shell string `arg:"" enum:"bash,zsh,fish" help:"Shell: bash, zsh or fish."`
}

func (completionCmd) Help() string {
	return app.Examples("source <(cotalctl completion bash)") + "\n\n" +
		"For every new shell, put that line into ~/.bashrc, or with zsh into ~/.zshrc, below compinit; for fish:\n\n" +
		"    cotalctl completion fish > ~/.config/fish/completions/cotalctl.fish"
}

// shells holds the completion scripts. They call cotalctl complete, so they cannot go out of date, and fall back to file names.
var shells = map[string]string{
	"bash": `_cotalctl() {
  local IFS=$'\n'
  COMPREPLY=($(cotalctl complete -- "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null | cut -f 1))
}
complete -o default -F _cotalctl cotalctl
`,
	"zsh": `#compdef cotalctl
_cotalctl() {
  local -a found
  found=("${(@f)$(cotalctl complete -- "${(@)words[2,CURRENT]}" 2>/dev/null | sed 's/:/\\:/g; s/\t/:/')}")
  if [[ -n $found ]]; then _describe cotalctl found; else _files; fi
}
if [[ $funcstack[1] = _cotalctl ]]; then _cotalctl "$@"; else compdef _cotalctl cotalctl; fi
`,
	"fish": `function __cotalctl
    set -l found (cotalctl complete -- (commandline -opc)[2..] (commandline -ct) 2>/dev/null)
    if set -q found[1]
        printf '%s\n' $found
    else
        __fish_complete_path (commandline -ct)
    end
end
complete -c cotalctl -f -a '(__cotalctl)'
`,
}

func (c *completionCmd) Run(a *app.App) error {
	_, err := fmt.Fprint(a.Stdout, shells[c.Shell])
	return err
}

// completeCmd is the hidden command that the completion scripts call.
type completeCmd struct {
	Words []string `arg:"" optional:"" passthrough:"" help:"Words of a command line; the last one is to be completed."`
}

func (c *completeCmd) Run(a *app.App, parser *kong.Kong) error {
	words := c.Words
	if len(words) > 0 && words[0] == "--" {
		words = words[1:]
	}
	for _, w := range complete(parser.Model.Node, words) {
		fmt.Fprintln(a.Stdout, strings.TrimSuffix(w.text+"\t"+w.help, "\t")) // zsh and fish show the help beside the word
	}
	return nil
}

// candidate is a possible completion, with its help.
type candidate struct{ text, help string }

// complete returns the completions of the last word. It returns none for a word that the shell completes itself, such as a file name.
func complete(node *kong.Node, words []string) []candidate {
	if len(words) == 0 {
		words = []string{""}
	}
	if len(words) > 1 && words[0] == "help" { // the arguments of help name a command
		words = words[1:]
	}
	last := words[len(words)-1]
	t := readTyped(node, words[:len(words)-1])
	name, value, assigned := strings.Cut(last, "=")
	switch {
	case t.open != nil:
		last = strings.TrimPrefix(last, "=")
		return matching(t.names(t.open.Value, last), "", last)
	case strings.HasPrefix(last, "--") && assigned:
		if f := flagNamed(t.command, name); f != nil {
			return matching(t.names(f.Value, value), name+"=", value)
		}
		return nil
	case strings.HasPrefix(last, "-"):
		return matching(flagCandidates(t.command), "", last)
	}
	var out []candidate
	for _, child := range t.command.Children {
		if !child.Hidden {
			out = append(out, candidate{child.Name, child.Help})
		}
	}
	return matching(append(out, t.names(t.positional(len(t.arguments)), last)...), "", last)
}

// matching leaves out what a shell would split or expand, because bash puts a completion into the line as it is.
func matching(all []candidate, before, begun string) []candidate {
	var out []candidate
	for _, c := range all {
		if strings.HasPrefix(c.text, begun) && show.Word(c.text) == c.text {
			out = append(out, candidate{before + c.text, c.help})
		}
	}
	return out
}

func flagCandidates(node *kong.Node) []candidate {
	var out []candidate
	for _, group := range node.AllFlags(true) {
		for _, f := range group {
			out = append(out, candidate{"--" + f.Name, f.Help})
			if slices.Contains(f.Aliases, policyFlag) {
				out = append(out, candidate{"--" + policyFlag, f.Help})
			}
		}
	}
	return out
}
