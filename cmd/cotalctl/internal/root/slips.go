package root

import (
	"cmp"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/matrix"
)

// explain turns the parser's error into one that leads to the right command.
func (t *typed) explain(refusal error) error {
	switch {
	case len(t.command.Children) > 0:
		return t.noCommand(refusal)
	case t.unknown != "":
		return exit.Usage(fmt.Errorf("unknown flag %s", t.unknown), cmp.Or(t.forProgram(), t.forFlag(), t.usage()))
	}
	return exit.Usage(refusal, cmp.Or(t.forValues(), t.forArguments(), t.forFileAsFormat(), t.usage()))
}

// forFileAsFormat is for -o FILE in a command whose -o is a format.
func (t *typed) forFileAsFormat() string {
	file := t.values["output"]
	format, isFile := strings.CutPrefix(filepath.Ext(file), ".")
	if !isFile {
		return ""
	}
	hint := "here -o is the format, and the result goes to standard output: write "
	if flagNamed(t.command, "--output").EnumMap()[format] {
		hint += "-o " + format + " "
	}
	return hint + "> " + show.Arg(file)
}

// usage is the hint for a slip that nothing else explains.
func (t *typed) usage() string {
	path := t.command.Path()
	hint := "the form is cotalctl " + t.command.Summary()
	if example := exampleOf(t.command); example != "" {
		hint += ", such as " + example
	}
	if other := homonyms[path]; other != "" && !t.given("creds", "key") {
		hint = other + "; here " + hint
	}
	return hint + "; cotalctl help " + path + " has more"
}

// homonyms are commands whose name means something else in other tools.
var homonyms = map[string]string{
	"serve":   "cotalctl broker run starts a NATS server",
	"diff":    "diff compares two files or commits; " + toPlan + " against what is applied",
	"history": "cotalctl log shows who changed what",
	"sign":    "cotalctl mint PROFILE -o FILE.creds signs a credential",
}

func (t *typed) noCommand(refusal error) error {
	listed := slice.Filter(t.command.Children, func(child *kong.Node) bool { return !child.Hidden })
	names := slice.Map(listed, func(child *kong.Node) string { return child.Name })
	all := "cotalctl --help lists the commands"
	if t.command.Parent != nil {
		all = "the commands are " + strings.Join(slice.Map(listed, form), "; ")
	}
	named := firstThat(t.arguments, func(word string) bool { return slices.Contains(names, word) })
	switch {
	case t.unknown == "-v" && t.command.Parent == nil && len(t.arguments) == 0, t.unknown == "-V", t.unknown == "-version":
		return exit.Usage(refusal, "cotalctl version prints the version")
	case t.early && named != "":
		return exit.Usage(refusal, fmt.Sprintf("flags come after the command: put %s after %s", t.unknown, childNamed(t.command, named).FullPath()))
	case len(t.arguments) == 0:
		return exit.Usage(refusal, all)
	}
	word := t.arguments[0]
	return exit.Usage(fmt.Errorf("%s has no command %q", t.command.FullPath(), word), cmp.Or(t.forCommand(word, names), all))
}

// form returns a command with the arguments that it needs.
func form(command *kong.Node) string {
	return "cotalctl " + strings.TrimSuffix(command.Summary(), " [flags]")
}

// forCommand guesses which command an unknown word stands for. names are those that could stand there.
func (t *typed) forCommand(word string, names []string) string {
	root := t.command
	for root.Parent != nil {
		root = root.Parent
	}
	var reordered, withoutParent []*kong.Node
	for _, leaf := range root.Leaves(true) {
		path := strings.Fields(leaf.Path())
		complete := !slices.ContainsFunc(path, func(name string) bool { return !slices.Contains(t.words(), name) })
		if complete && len(path) > 1 {
			reordered = append(reordered, leaf)
		}
		if leaf.Name == word && strings.HasPrefix(leaf.Path(), t.command.Path()) || complete && leaf.Name != "help" {
			withoutParent = append(withoutParent, leaf)
		}
	}
	var misspelt []*kong.Node
	if near := nearest(word, names); near != "" {
		misspelt = append(misspelt, childNamed(t.command, near))
	}
	if t.command != root {
		synonyms := slice.Filter(t.command.Children, func(child *kong.Node) bool { return means(word, cmp.Or(sameWord[child.Name], child.Name)) })
		return cmp.Or(meant(synonyms), forPhrase(t.words(), 2), meant(misspelt), meant(reordered), t.forFile(word), meant(withoutParent),
			t.forUserAsCommand(word))
	}
	words := strings.FieldsFunc(strings.Join(t.arguments, " "), func(r rune) bool { return strings.ContainsRune(" -_:", r) }) // add-user
	return cmp.Or(meant(reordered), t.forFile(word), forPhrase(append(words, word), 2), t.forKnownVerb(word), meant(withoutParent),
		meant(misspelt), forPhrase(t.arguments, 1))
}

// forUserAsCommand is for a line such as rotate web.alice.
func (t *typed) forUserAsCommand(word string) string {
	if !slices.Contains(append(t.users(), t.profiles()...), word) {
		return ""
	}
	return forPhrase([]string{t.command.Name, "user"}, 2)
}

// forKnownVerb explains a line whose first word is that of another tool.
func (t *typed) forKnownVerb(word string) string {
	if forPhrase([]string{word}, 1) == "" {
		return ""
	}
	return forPhrase(t.arguments, 1)
}

// forFile is for a file in the place of a command.
func (t *typed) forFile(word string) string {
	switch {
	case matrix.IsPolicyName(word) && t.command.Name != "callout":
		return fmt.Sprintf("cotalctl apply %[1]s applies a policy, and cotalctl matrix check %[1]s only checks it", show.Arg(word))
	case isAudited(word):
		return "cotalctl audit " + show.Arg(word) + " shows what it allows"
	}
	return ""
}

// isAudited reports whether a file is named like a credential or a server configuration.
func isAudited(file string) bool {
	return slices.Contains([]string{".creds", ".jwt", ".conf"}, filepath.Ext(file))
}

func meant(commands []*kong.Node) string {
	if len(commands) == 0 {
		return ""
	}
	return "did you mean " + strings.Join(slice.Map(commands, form), ", or ") + "?"
}

// nearest returns the name that word misspells or begins, or "".
func nearest(word string, names []string) string {
	word = strings.ToLower(word)
	letters := func(text string) string { return string(slices.Sorted(slices.Values([]rune(text)))) }
	swapped := firstThat(names, func(name string) bool { return letters(name) == letters(word) })
	begun := firstThat(names, func(name string) bool { return len(word) > 2 && strings.HasPrefix(name, word) })
	if swapped == "" && begun == "" && len(word) > 2 && source.Suggest(word, names) != "" {
		return source.Nearest(word, names)[0]
	}
	return cmp.Or(swapped, begun)
}

// forProgram is for the words of a program that the command is to start.
func (t *typed) forProgram() string {
	starts := slices.Contains([]string{"learn", "serve", "cbqs consume", "state run"}, t.command.Path())
	if t.command.Name == "learn" && !t.given("profile", "unused") {
		profiles := t.profiles()
		if name := firstThat(t.arguments, func(word string) bool { return slices.Contains(profiles, word) }); name != "" {
			return "the form is cotalctl learn --server URL --profile " + name + " -- PROGRAM"
		}
	}
	if !starts || t.early || len(t.arguments) == 0 || t.dashes {
		return ""
	}
	if _, err := exec.LookPath(t.arguments[0]); err != nil {
		return ""
	}
	return fmt.Sprintf("put -- before the program: %s FLAGS -- %s ARGUMENTS", t.command.FullPath(), show.Word(t.arguments[0]))
}

// forFlag guesses what the unknown flag stands for.
func (t *typed) forFlag() string {
	name := strings.TrimLeft(t.unknown, "-")
	use := func(flag string) string {
		hint := "use " + t.command.FullPath() + " with --" + flag
		if f := flagNamed(t.command, "--"+flag); !f.IsBool() {
			hint += " " + cmp.Or(strings.ReplaceAll(f.Enum, ",", "|"), f.FormatPlaceHolder())
		}
		return hint
	}
	output := flagNamed(t.command, "--output")
	isArgument := slices.ContainsFunc(t.command.Positional, func(p *kong.Value) bool { return p.Name == name })
	same := firstThat(strings.Split(sameFlag[name], ","), t.has)
	switch {
	case flagNamed(t.command, t.unknown) != nil:
		return "flags come after the command: put " + t.unknown + " after " + t.command.FullPath()
	case flagHints[t.command.Name+" "+name] != "":
		return flagHints[t.command.Name+" "+name]
	case t.takesPaths() && !t.has(name) && slices.Contains([]string{"conf", "config", "c", "f", "file", "nsc", "from", "path"}, name):
		return "leave out " + t.unknown + ": " + t.command.FullPath() + " takes files as arguments"
	case name == "out" && t.has("plan") && t.has("output"):
		return noSavedPlan
	case t.has(name):
		return use(name) + "; a long flag has two dashes"
	case output != nil && output.EnumMap()[name]:
		return "use " + t.command.FullPath() + " with -o " + name
	case slices.Contains([]string{"user", "name", "username", "n"}, name) && t.has("set"):
		return t.toNameUser("NAME")
	case strings.HasPrefix(name, "allow-") || strings.HasPrefix(name, "deny-"):
		return "a user has the permissions of its profile: " + toApply
	case (name == "policy" || name == "contract") && t.has("dir") && t.command.Name != "diff":
		return t.takesNoPolicy()
	case t.command.Path() == "broker run" && (name == "conf" || strings.HasPrefix(sameFlag[name], "conf")):
		return "the built-in server runs on a space directory; for your own configuration, run nats-server -c FILE"
	case (name == "n" || name == "name" || name == "u") && t.positional(0).Name != "" && len(t.arguments) == 1,
		isArgument && len(t.arguments) <= len(t.command.Positional):
		return "that is an argument: " + t.usage()
	case same == "output" && name == "out":
		return "the result goes to standard output, so write > FILE; for its format, " + use(same)
	case same != "":
		return use(same)
	case slices.Contains([]string{"y", "yes", "force", "auto-approve"}, name):
		return t.command.FullPath() + " does not ask, so leave that out"
	}
	listed := slices.Concat(t.command.AllFlags(true)...)
	if near := nearest(name, append(slice.Map(listed, func(f *kong.Flag) string { return f.Name }), policyFlag)); t.has(near) {
		return "did you mean --" + near + "? cotalctl help " + t.command.Path() + " lists the flags"
	}
	return ""
}

const noSavedPlan = "a plan is not saved to be applied later; to keep a copy, write --plan -o json > FILE"

func (t *typed) takesNoPolicy() string {
	return "this command works on what is applied, so name no policy: run cotalctl apply FILE first, and then " + form(t.command)
}

// forArguments looks for an argument that is the value of a flag, or a word of another tool.
func (t *typed) forArguments() string {
	for i, word := range t.arguments {
		extra := t.positional(i).Name == ""
		switch flag := firstThat(flagsFor(word), t.has); {
		case t.positional(i).Name == "thing": // a subject
		case t.positional(i).Name == "profile" && t.positional(i).IsCumulative() && flag == policyFlag:
		case flag == "server" && t.positional(i).Name != "what":
			return "give the URL as --server URL"
		case t.isSwitch(word) && !exists(word) && (extra || t.command.Name == "apply"):
			return "that is a flag: write --" + word
		case takesFile(t.positional(i).Name):
		case t.command.Path() == "provision space" && matrix.IsPolicyName(word):
			return t.forFile(word)
		case flag == policyFlag && t.values["contract"] == "" && t.positional(0).Name != "file", flag != "" && flag != policyFlag && extra:
			return fmt.Sprintf("write --%s %s", flag, show.Word(word))
		case t.tooMany() && t.has("space") && slices.Contains(t.spaces(), word):
			return "write --space " + word
		case matrix.IsPolicyName(word) && !t.has(policyFlag) && t.has("dir") && (extra || t.positional(i).Name == "profile"):
			return t.takesNoPolicy()
		}
	}
	return cmp.Or(t.forProgram(), t.forVerb(), t.forName())
}

var hostAndPort = lazy.Regexp(`^(localhost|\d+(\.\d+){3}):\d+$`)

// flagsFor returns the flags of which a word looks like a value.
func flagsFor(word string) []string {
	scheme, _, isURL := strings.Cut(word, "://")
	switch extension := filepath.Ext(word); {
	case isURL && slices.Contains([]string{"nats", "tls", "ws", "wss"}, scheme), hostAndPort().MatchString(word):
		return []string{"server", "listen"}
	case matrix.IsPolicyName(word), slices.Contains(matrix.EmbeddedNames(), word):
		return []string{policyFlag}
	case strings.Contains(word, "="):
		return []string{"set"}
	case extension == ".creds":
		return []string{"creds", "out"}
	case extension == ".conf":
		return []string{"conf", "from"}
	}
	return nil
}

// forVerb is for a command without subcommands that was given one, as in users list.
func (t *typed) forVerb() string {
	if len(t.arguments) == 0 || exists(t.arguments[0]) {
		return ""
	}
	switch first := t.arguments[0]; {
	case first == "help":
		return "cotalctl help " + t.command.Path() + " prints the help"
	case t.command.Name == "revoke" && means(first, "list"):
		return toRevocations
	case t.command.Name == "users", t.tooMany() && (means(first, "delete") || means(first, "list")):
		return forPhrase(t.words(), 2)
	case t.command.Name == "explain" && len(t.arguments) == 1 && readWhole(t.arguments).command.Parent != nil:
		return "cotalctl help " + first + " prints the help of that command"
	case t.command.Name == "report" && filepath.Ext(first) == ".html":
		return "write -o " + show.Arg(first)
	case t.tooMany() && forPhrase(t.arguments[:1], 1) != "":
		return fmt.Sprintf("leave out %q: %s", first, t.usage())
	}
	return ""
}

// toNameUser says how a user of the line's profile gets a name.
func (t *typed) toNameUser(name string) string {
	parameter := "user"
	for _, c := range t.contracts() {
		profile := c.Profiles[cmp.Or(t.arguments...)]
		if profile == nil {
			continue
		}
		own := slice.Filter(profile.Params, func(p *contract.Param) bool { return p.Name != "space" && p.Default == nil && !p.Optional })
		if len(own) == 0 {
			return "profile " + profile.Name + " has no parameter for a name, so leave it out; a policy can list named users under users:"
		}
		parameter = own[0].Name
	}
	return "the profile's parameters name the user, as in --set " + show.Word(parameter+"="+name)
}

// forName is for one argument too many, which may name a user or a space.
func (t *typed) forName() string {
	last := len(t.arguments) - 1
	switch {
	case !t.tooMany():
	case t.positional(0).Name == "profile" && slices.Contains(t.profiles(), t.arguments[last]):
		return "name one profile in each run: " + t.usage()
	case t.positional(0).Name == "profile":
		return t.toNameUser(t.arguments[last])
	case t.command.Path() == "broker config":
		return "it prints a configuration for the space directory, and reads none; " + cmp.Or(t.forFile(t.arguments[last]), t.usage())
	case last == 0 && t.has("profile"):
		return "write --profile " + show.Word(t.arguments[0])
	case last == 0 && t.has("space"):
		return "for a space, write --space " + show.Word(t.arguments[0]) + "; " + t.usage()
	}
	return ""
}
