package root

import (
	"cmp"
	"errors"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/alecthomas/kong"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// typed is a command line, read as far as it makes sense. Unlike the parser it never fails, so that it can say what was meant.
type typed struct {
	command   *kong.Node        // the last command that was named, or the root
	arguments []string          // the words after it that are no flags, up to --
	values    map[string]string // of the flags that were understood
	unknown   string            // the first flag that was not, without its value
	early     bool              // such a flag stands before the first argument
	dashes    bool              // the line has --
	open      *kong.Flag        // the last word is this flag, without its value

	contracts func() []*contract.Contract // loads them once, when the whole line is read
}

func readTyped(root *kong.Node, args []string) *typed {
	t := &typed{command: root, values: map[string]string{}}
	t.contracts = sync.OnceValue(t.loadContracts)
	for _, word := range args {
		child := childNamed(t.command, word)
		if child == nil && t.command.DefaultCmd != nil {
			t.command = t.command.DefaultCmd
		}
		switch {
		case word == "--":
			t.dashes = true
			return t
		case word == "=": // for a completion, bash makes three words of --flag=value
		case t.open != nil:
			t.values[t.open.Name] = word
			t.open = nil
		case len(word) > 1 && word[0] == '-':
			t.flag(word)
		case child != nil && len(t.arguments) == 0:
			t.command = child
		case t.positional(len(t.arguments)).Passthrough:
			return t
		default:
			t.arguments = append(t.arguments, word)
		}
	}
	return t
}

func (t *typed) flag(word string) {
	name, value, assigned := strings.Cut(word, "=")
	f := flagNamed(t.command, name)
	spelledOut := flagNamed(t.command, "-"+name) != nil || len(name) > 2 && t.isForeign(name[1:]) // as in Terraform's -out
	if word[1] != '-' && len(word) > 2 && !spelledOut {
		f = flagNamed(t.command, word[:2])
		name = word[:2] // the rest may be a password
		value = word[2:]
		assigned = true
	}
	switch {
	case f == nil:
		t.unknown = cmp.Or(t.unknown, name)
		t.early = t.early || len(t.arguments) == 0
	case assigned || f.IsBool() || f.IsCounter():
		t.values[f.Name] = value
	default:
		t.open = f
	}
}

// isForeign reports whether a name is that of a flag in other tools.
func (t *typed) isForeign(name string) bool {
	return sameFlag[name] != "" || flagHints[t.command.Name+" "+name] != "" || slices.Contains(formats, name)
}

// positional returns what the command takes as its argument number i, or an empty value.
func (t *typed) positional(i int) *kong.Value {
	all := t.command.Positional
	switch {
	case i < len(all):
		return all[i]
	case len(all) > 0 && all[len(all)-1].IsCumulative():
		return all[len(all)-1]
	}
	return &kong.Value{}
}

func (t *typed) tooMany() bool {
	return len(t.arguments) > 0 && t.positional(len(t.arguments)-1).Name == ""
}

func (t *typed) has(flag string) bool { return flagNamed(t.command, "--"+flag) != nil }

// isSwitch reports whether the command has a flag of that name without a value.
func (t *typed) isSwitch(name string) bool {
	return name != "help" && t.has(name) && flagNamed(t.command, "--"+name).IsBool()
}

// given reports whether the line has one of the flags.
func (t *typed) given(flags ...string) bool {
	return slices.ContainsFunc(flags, func(name string) bool {
		_, ok := t.values[name]
		return ok
	})
}

func (t *typed) words() []string { return append(strings.Fields(t.command.Path()), t.arguments...) }

func childNamed(node *kong.Node, name string) *kong.Node {
	return slice.Find(node.Children, func(child *kong.Node) bool { return child.Name == name })
}

// flagNamed returns the flag that word names, or nil.
func flagNamed(node *kong.Node, word string) *kong.Flag {
	long, isLong := strings.CutPrefix(word, "--")
	return slice.Find(slices.Concat(node.AllFlags(false)...), func(f *kong.Flag) bool {
		if isLong {
			return long == f.Name || slices.Contains(f.Aliases, long)
		}
		return f.Short != 0 && word == "-"+string(f.Short)
	})
}

// firstThat returns the first word that fits, or "".
func firstThat(words []string, fits func(string) bool) string {
	return cmp.Or(slice.Filter(words, fits)...)
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, os.ErrNotExist)
}
