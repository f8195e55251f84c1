package root

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/tool/state"
	"github.com/cotalctl/cotalctl/matrix"
)

const (
	localSpaceDir = ".cotal"
	maxOpened     = 200 // maximum number of files that start opens, so that it is quick in any folder
	maxNamed      = 3   // maximum number of files named on one line
)

// folder is what the working directory holds. Subfolders are not searched.
type folder struct {
	policies, configs, creds []string
	usersConfig              string   // the first configuration that lists its users itself, without JWTs
	unreadable               []string // credentials and configurations with errors
	unopened                 int      // candidates beyond maxOpened
	contract, nscStore       bool

	dir    *keydir.Dir // nil without a space directory
	spaces []string
	shared *state.Pointer // nil without a shared state, which is not opened
}

// start runs when cotalctl has no arguments. It describes the files in the working directory, and suggests one command to run next.
// It changes nothing, and its exit code is that of a missing command.
func start(a *app.App) error {
	f, err := readFolder()
	if err != nil {
		return err
	}
	why, command := f.advice(a)
	lines := append([]string{"cotalctl: who may do what on your NATS.", ""}, f.contents()...)
	app.PrintLines(a.Stderr, append(lines, "", why+":", "", "    cotalctl "+command, "", "All commands: cotalctl --help")...)
	return &exit.Error{Code: exit.CodeUsage}
}

func readFolder() (*folder, error) {
	entries, err := os.ReadDir(".")
	if err != nil {
		return nil, exit.Usage(fmt.Errorf("cannot list the working directory: %w", err), "cotalctl --help lists the commands")
	}
	f := &folder{}
	var candidates []string
	for _, e := range entries {
		name := e.Name()
		f.contract, f.nscStore = f.contract || name == "contract.yaml", f.nscStore || name == ".nsc"
		switch {
		case source.Junk(name) || !matrix.IsPolicyName(name) && !inventory.Suggestive(name):
		case len(candidates) >= maxOpened && name != flags.LocalPolicy:
			f.unopened++
		default:
			// A broken link is listed as unreadable. Anything named policy.yaml counts, because init would refuse that name.
			if info, err := os.Stat(name); err != nil || info.Mode().IsRegular() || name == flags.LocalPolicy {
				candidates = append(candidates, name)
			}
		}
	}
	f.classify(candidates)
	if f.shared, err = state.ReadPointer(localSpaceDir); f.shared == nil && err == nil {
		f.dir, err = record.OpenIfMade(localSpaceDir)
	}
	if f.dir != nil {
		f.spaces, err = f.dir.Spaces()
	}
	if err != nil {
		return nil, exit.Usage(err, show.HintOf(err))
	}
	return f, nil
}

// classify sorts files by kind, with the readers that apply and audit use.
func (f *folder) classify(names []string) {
	var others []string
	for _, name := range names {
		if name == flags.LocalPolicy || policyfiles.IsMain(name) {
			f.policies = append(f.policies, name)
		} else {
			others = append(others, name)
		}
	}
	found, unreadable := inventory.ReadFound(others...)
	f.unreadable = unreadable
	for _, name := range others {
		server := slices.IndexFunc(found.Servers, func(s *inventory.Server) bool { return s.At.File == name })
		switch {
		case slices.Contains(unreadable, name):
		case server >= 0:
			f.configs = append(f.configs, name)
			if f.usersConfig == "" && !found.Servers[server].OperatorMode {
				f.usersConfig = name
			}
		case found.Files[name] && inventory.Ext(name) != ".conf": // a .conf without a server is an include file
			f.creds = append(f.creds, name)
		}
	}
}

func (f *folder) contents() []string {
	var lines []string
	row := func(kind string, names ...string) {
		if len(names) > 0 {
			lines = append(lines, fmt.Sprintf("  %-14s %s", kind, textfmt.Some(names, maxNamed)))
		}
	}
	row("policy", f.policies...)
	if f.contract {
		row("contract", "contract.yaml")
	}
	row("space", f.spaces...)
	if f.shared != nil {
		row("shared state", f.shared.String())
	}
	row("configuration", f.configs...)
	row("credentials", f.creds...)
	if f.nscStore {
		row("nsc store", ".nsc")
	}
	row("unreadable", f.unreadable...)
	if f.unopened > 0 {
		row("not opened", textfmt.Count(f.unopened, "more file"))
	}
	if lines == nil {
		return []string{"This folder has no policy, credential or server configuration."}
	}
	return append([]string{"This folder has:"}, lines...)
}

// advice picks the next command, without the program's name. It prefers a command for a policy file, because that is what users edit.
func (f *folder) advice(a *app.App) (why, command string) {
	files := slices.Concat(f.configs, f.creds, f.unreadable)
	switch {
	case f.shared != nil:
		return "See how to work with a shared state", "explain team"
	case len(f.policies) > 0:
		return f.policyAdvice(a)
	case len(f.spaces) > 0:
		return f.spaceAdvice(a, f.spaces[0])
	case f.contract:
		return "Check the contract for risky permissions", "audit --contract ."
	case f.nscStore || len(files) > maxNamed || f.unopened > 0:
		return "See what they really allow", "audit ."
	case len(files) > 0:
		return "See what they really allow", "audit " + fileArgs(files...)
	}
	return "Write a policy to start from", "init " + flags.LocalPolicy
}

func (f *folder) policyAdvice(a *app.App) (why, command string) {
	file := f.policies[max(0, slices.Index(f.policies, flags.LocalPolicy))]
	if len(record.EnvironmentsOf(file)) > 0 {
		return "Check every environment of the policy", "matrix check " + fileArgs(file)
	}
	policy, err := matrix.LoadFile(file)
	if err != nil {
		return file + " has errors. See them", "matrix check " + fileArgs(file)
	}
	apply := "apply " + fileArgs(file)
	if !slices.Contains(f.spaces, policy.Name) {
		if f.usersConfig != "" {
			return "See what the policy would change in the configuration", apply + " --conf " + fileArgs(f.usersConfig) + " --plan"
		}
		return "Apply the policy; the command shows its plan and asks first", apply
	}
	applied, _, _, err := record.Choice{}.LoadFor(record.Place{Dir: localSpaceDir, Space: policy.Name}, record.MustExist)
	if err != nil || !flags.SameStatements(policy, applied) {
		return file + " has changed since it was applied. Apply it again", apply
	}
	if f.usersConfig != "" {
		return "The policy is applied in " + localSpaceDir + ", which " + f.usersConfig + " does not use. See what that server allows",
			"audit --contract none " + fileArgs(f.usersConfig)
	}
	if len(f.creds) == 0 && policy.Users == nil {
		for _, name := range slices.Sorted(maps.Keys(policy.Profiles)) {
			if p := policy.Profiles[name]; !p.Builtin {
				return "The policy is applied. Make a credential", app.MintCommand(p) + f.spaceFlag(policy.Name)
			}
		}
	}
	return f.spaceAdvice(a, policy.Name)
}

func (f *folder) spaceFlag(name string) string {
	if len(f.spaces) == 1 {
		return ""
	}
	return " --space " + name
}

func (f *folder) spaceAdvice(a *app.App, name string) (why, command string) {
	which := f.spaceFlag(name)
	record, _ := record.Read(localSpaceDir, name) // doctor reports a broken record
	servers, err := f.dir.Servers()
	switch running := f.dir.Announced(a.Ctx); {
	case running != nil && record.Plane:
		return "A broker is running at " + running.URL + ". See who is in the space", "principal show" + which
	case running != nil:
		return "A broker is running at " + running.URL + ", and clients can connect. To check it at any time", "doctor" + which
	case len(servers) > 0 || err != nil || record.Contract == "":
		return "Check your servers", "doctor" + which
	case record.Contract == "aep-0.1":
		return "No broker is running. Start one with the AEP endpoint", "aep serve" + which
	case record.Contract == "cbqs-v2":
		return "No broker is running. Start one with the CBQS provider", "cbqs serve" + which
	case record.Plane:
		return "No broker is running. Start one with the plane and the services", "up" + which
	}
	return "No broker is running. Start the built-in one", "broker run"
}

// fileArgs returns file names as arguments that a shell passes on unchanged and that no command takes for flags.
func fileArgs(names ...string) string {
	args := make([]string, len(names))
	for i, name := range names {
		if args[i] = show.Arg(name); strings.HasPrefix(name, "-") {
			args[i] = "./" + args[i]
		}
	}
	return strings.Join(args, " ")
}
