package root

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
	"github.com/cotalctl/cotalctl/matrix"
)

// forFailure returns a further hint for a line that was parsed and has failed, if a word of it looks like something else in this folder.
// The protocols' commands get none, because their arguments can be any text.
func (t *typed) forFailure() string {
	top := t.command
	for top.Depth() > 0 {
		top = top.Parent
	}
	isPolicy := func(c *contract.Contract) bool { return c.Policy }
	switch {
	case top.Name == "status" && !t.given("creds", "dir") && slices.ContainsFunc(t.contracts(), isPolicy):
		return "status is for a Cotal space; " + toDoctor + ", and " + toPlan
	case !top.Tag.Has("brief") && top.Name != "log":
		return ""
	case top.Name == "diff" && len(t.arguments) < 2 && t.values["env"] == "":
		return homonyms["diff"]
	}
	hint := cmp.Or(t.forValues(), t.forArguments())
	for i, word := range t.arguments {
		switch kind := t.positional(i).Name; {
		case hint != "":
		case exists(word):
			hint = t.forKindOfFile(word)
		case takesFile(kind):
			hint = cmp.Or(t.forOwnName(word), t.forMissingFile(word))
		case kind == "profile":
			hint = t.forProfile(word)
		case kind == "user", top.Name == "log":
			hint = t.forUser(word)
		}
	}
	return hint
}

// forValues looks for a flag whose value belongs to another flag, or is an argument.
func (t *typed) forValues() string {
	policy := cmp.Or(t.values["contract"], t.values[policyFlag])
	switch {
	case isAudited(policy) && t.takesPaths():
		return fmt.Sprintf("%[1]s is no policy: give it as an argument, as in cotalctl audit --contract none %[1]s", show.Arg(policy))
	case isAudited(policy):
		return t.forFile(policy)
	case filepath.Ext(t.values["creds"]) == ".json":
		return t.forKindOfFile(t.values["creds"])
	case policyfiles.IsMain(t.values["conf"]):
		return "--conf takes the configuration of nats-server, not the policy"
	}
	for _, name := range []string{"dir", "servers", "space", "context", "env"} {
		value := t.values[name]
		if flag := firstThat(flagsFor(value), t.has); flag != "" && flag != "set" && !exists(value+"/.") {
			return fmt.Sprintf("the value of --%s looks like one for --%s", name, flag)
		}
	}
	return ""
}

func (t *typed) takesPaths() bool { return t.positional(len(t.command.Positional)).Name == "paths" }

func takesFile(argument string) bool {
	return slices.Contains([]string{"file", "path", "paths", "before", "after", "what", "logins"}, argument)
}

// forKindOfFile is for a file of a kind that the command does not take there.
func (t *typed) forKindOfFile(file string) string {
	command := t.command.Path()
	wantsPolicy := slices.Contains([]string{"init", "apply", "matrix check", "probe"}, command)
	inside := filepath.Join(file, flags.LocalPolicy)
	credential := strings.TrimSuffix(file, ".json") + ".creds"
	switch extension := filepath.Ext(file); {
	case extension == ".conf" && wantsPolicy:
		return fmt.Sprintf("for a server configuration: cotalctl init policy.yaml --from %[1]s describes it, "+
			"cotalctl apply policy.yaml --conf %[1]s changes it, and cotalctl audit %[1]s checks it", show.Arg(file))
	case extension == ".json" && exists(credential):
		return fmt.Sprintf("%s is a context for the nats command; the credential is %s", show.Path(file), show.Arg(credential))
	case extension == ".creds" && (wantsPolicy || command == "compile"):
		return "cotalctl explain " + show.Arg(file) + " describes a credential, and " + t.forFile(file)
	case wantsPolicy && command != "init" && policyfiles.IsMain(inside):
		return "name the file: " + t.command.FullPath() + " " + show.Arg(inside)
	case command == "explain" && policyfiles.IsMain(file) && len(t.arguments) == 1:
		return "cotalctl matrix show --policy " + show.Arg(file) + " lists what each profile may do"
	case t.command.Parent.Name == "fixtures" && matrix.IsPolicyName(file):
		return "write --policy " + show.Arg(file)
	}
	return ""
}

// forOwnName is for the name of a contract, a space, a profile or a user in the place of a file.
func (t *typed) forOwnName(word string) string {
	switch {
	case t.command.Name == "init", t.positional(0).Name == "what" && len(t.arguments) > 1, t.policy() != "":
	case slices.Contains(matrix.EmbeddedNames(), word) && t.command.Name == "apply":
		return "cotalctl provision space NAME --contract " + word + " sets up a contract"
	case slices.Contains(matrix.EmbeddedNames(), word) && t.has("topology"):
		return "write --contract " + word
	case t.command.Name == "apply" || t.command.Name == "check":
	case slices.Contains(t.spaces(), word) && t.has("space"):
		return "write --space " + word
	case slices.Contains(t.profiles(), word):
		return fmt.Sprintf("%[1]s is a profile: cotalctl compile %[1]s lists its permissions", word)
	case slices.Contains(t.users(), word) || t.forUser(word) != "":
		return show.Word(word) + " is a user: name its .creds file, or see cotalctl users"
	}
	return ""
}

// forMissingFile looks for a file of a similar name.
func (t *typed) forMissingFile(path string) string {
	makesIt := slices.Contains(makers, t.command.Path())
	if makesIt || t.positional(0).Name == "what" || t.command.Name == "diff" {
		return ""
	}
	folder, name := filepath.Split(path)
	entries, _ := os.ReadDir(cmp.Or(folder, ".")) // the command has reported the path
	names := slice.Map(entries, os.DirEntry.Name)
	completed := firstThat([]string{name + ".yaml", name + ".creds"}, func(name string) bool { return slices.Contains(names, name) })
	if near := cmp.Or(completed, nearest(name, names)); near != "" {
		return "did you mean " + show.Arg(folder+near) + "?"
	}
	if t.command.Name == "apply" && slices.Contains(t.spaces(), name) && exists(flags.LocalPolicy) && !t.given("previous", "stored") {
		return "name the file: cotalctl apply " + flags.LocalPolicy
	}
	return ""
}

// forProfile is for a user in the place of its profile, or a profile of a policy that is not applied.
func (t *typed) forProfile(word string) string {
	profiles := t.profiles()
	if profile, user, dotted := strings.Cut(word, "."); dotted && slices.Contains(profiles, profile) {
		return fmt.Sprintf("name the profile and its parameters, as in %s %s --set %s", t.command.FullPath(), profile, show.Word("user="+user))
	}
	local, err := matrix.LoadFile(flags.LocalPolicy)
	applied := len(t.spaces()) > 0 && slices.Contains(profiles, word)
	elsewhere := t.policy() != "" || t.given("dir", "space") || len(t.spaces()) == 0 && exists(localSpaceDir)
	switch {
	case err != nil || applied || elsewhere || t.command.Name == "probe":
		return ""
	case local.Profiles[word] == nil && (!slices.Contains(t.spaces(), local.Name) || nearest(word, profiles) != ""):
		return ""
	case local.Profiles[word] == nil:
		return "the argument is a profile, and its parameters name the user, as in " + t.command.FullPath() + " PROFILE --set user=NAME"
	case t.has(policyFlag):
		return fmt.Sprintf("%s is a profile of %[2]s: add --policy %[2]s", word, flags.LocalPolicy)
	}
	return fmt.Sprintf("%s is a profile of %[2]s: run cotalctl apply %[2]s first", word, flags.LocalPolicy)
}

// forUser is for a part of a user's name.
func (t *typed) forUser(word string) string {
	const most = 3
	users := sorted.Set(t.users())
	similar := slice.Filter(users, func(name string) bool { return slices.Contains(strings.Split(name, "."), word) })
	if len(similar) == 0 || slices.Contains(users, word) {
		return ""
	}
	return "did you mean " + strings.Join(similar[:min(most, len(similar))], ", or ") + "?"
}
