package root

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/cotalctl/cotalctl/docs"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/tool/manual"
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

// complete returns the completions of the last word. It returns none for a word that the command tree cannot complete, such as a file name.
func complete(node *kong.Node, words []string) []candidate {
	if len(words) == 0 {
		words = []string{""}
	}
	if len(words) > 1 && words[0] == "help" { // the arguments of help name a command
		words = words[1:]
	}
	last := words[len(words)-1]
	arguments := 0
	var open *kong.Flag // the flag that waits for its value
	for _, word := range words[:len(words)-1] {
		child := childNamed(node, word)
		switch {
		case word == "=": // bash makes three words of --flag=value
		case open != nil:
			open = nil
		case strings.HasPrefix(word, "-"):
			open = flagNamed(node, word)
		case child != nil && arguments == 0:
			node = child
		default:
			arguments++
		}
	}
	name, value, assigned := strings.Cut(last, "=")
	switch {
	case open != nil:
		return matching(values(open.Value), "", strings.TrimPrefix(last, "="))
	case strings.HasPrefix(last, "--") && assigned:
		if f := flagNamed(node, name); f != nil {
			return matching(values(f.Value), name+"=", value)
		}
		return nil
	case strings.HasPrefix(last, "-"):
		return matching(flagCandidates(node), "", last)
	case node.Name == "explain":
		return matching(pageNames(), "", last)
	}
	var out []candidate
	for _, child := range node.Children {
		if !child.Hidden {
			out = append(out, candidate{child.Name, child.Help})
		}
	}
	if arguments < len(node.Positional) {
		out = append(out, values(node.Positional[arguments])...)
	}
	return matching(out, "", last)
}

// pageNames returns the names of the pages that the explain command can print.
func pageNames() []candidate {
	pages, _ := manual.Read(docs.Files) // completion cannot show errors; explain reports this one
	out := make([]candidate, len(pages.Pages))
	for i, page := range pages.Pages {
		out[i] = candidate{page.Name, textfmt.Shorten(page.Title, app.ListedTitle)}
	}
	return out
}

func matching(all []candidate, before, begun string) []candidate {
	var out []candidate
	for _, c := range all {
		if strings.HasPrefix(c.text, begun) {
			out = append(out, candidate{before + c.text, c.help})
		}
	}
	return out
}

func childNamed(node *kong.Node, name string) *kong.Node {
	return slice.Find(node.Children, func(child *kong.Node) bool { return child.Name == name })
}

// flagNamed returns the flag that word names, or nil if there is none or it takes no value.
func flagNamed(node *kong.Node, word string) *kong.Flag {
	for _, group := range node.AllFlags(false) {
		for _, f := range group {
			if (word == "--"+f.Name || f.Short != 0 && word == "-"+string(f.Short)) && !f.IsBool() {
				return f
			}
		}
	}
	return nil
}

func flagCandidates(node *kong.Node) []candidate {
	var out []candidate
	for _, group := range node.AllFlags(true) {
		for _, f := range group {
			out = append(out, candidate{"--" + f.Name, f.Help})
		}
	}
	return out
}

func values(v *kong.Value) []candidate {
	var out []candidate
	if v.Enum != "" {
		for _, word := range slices.Sorted(maps.Keys(v.EnumMap())) {
			out = append(out, candidate{text: word})
		}
	}
	return out
}
