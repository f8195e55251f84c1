// Package programs provides the manager's dependencies: it reads the programs file (file.go), starts processes (process.go), and calls the
// plane (plane.go).
package programs

import (
	"cmp"
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/broker/services/manager"
	"github.com/cotalctl/cotalctl/broker/services/registration"
	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire"
)

const (
	defaultMax, mostAgents = 16, 1024
	defaultIdle            = time.Minute
)

// How an endpoint's program is run.
const (
	runServe = "serve" // runs through "cotalctl serve"
	runLines = "lines" // runs through "cotalctl serve --lines"
	runSelf  = "self"  // runs directly: the program reads the credential file itself, like an agent
)

var validName = lazy.Regexp(`^[A-Za-z0-9_]{1,64}$`) // a program's name is also its default actor

// Program is an entry of the file.
type Program struct {
	manager.Program
	Command []string
	Dir     string
	Env     []string // NAME=VALUE
	Run     string

	Params map[string]any // parameters of the profile agent
	Calls  []api.Call
}

// Load reads a programs file, and reports all its errors. Relative paths in the file start at its directory.
func Load(ctx context.Context, path string) ([]Program, error) {
	text, err := (&source.Files{Context: ctx}).Read(path, source.MaxBytes)
	if err != nil {
		return nil, err
	}
	dir, err := filepath.Abs(filepath.Dir(path))
	if err != nil {
		return nil, err
	}
	var report source.Report
	var list []Program
	for _, f := range source.Parse(&report, path, text).Map("programs").Need("programs").Entries() {
		p := readProgram(f, dir)
		if i := slices.IndexFunc(list, func(q Program) bool { return q.Endpoint == p.Endpoint && q.Instance == p.Instance }); i >= 0 && p.Endpoint != "" {
			f.Key.Reject("the programs "+list[i].Name+" and "+p.Name+" run the same instance", "name another instance with the key instance")
		}
		list = append(list, p)
	}
	slices.SortFunc(list, func(a, b Program) int { return cmp.Compare(a.Name, b.Name) })
	return list, report.Err()
}

func readProgram(f source.Field, dir string) Program {
	p := Program{Program: manager.Program{Name: f.Name}, Dir: dir, Run: runSelf}
	if !validName().MatchString(f.Name) {
		f.Key.Reject("the program name "+quoted(f.Name)+" must be 1 to 64 characters from A-Z a-z 0-9 _", "")
	}
	var m source.Map
	switch agent, endpoint := f.Value.Has("agent"), f.Value.Has("endpoint"); {
	case agent && !endpoint:
		m = f.Value.Map("command", "env", "renews", "agent", "calls", "max")
		p.readAgent(m)
	case endpoint && !agent:
		m = f.Value.Map("command", "env", "renews", "endpoint", "instance", "run", "idle")
		p.readInstance(m)
	default:
		f.Value.Map("command", "env", "renews", "agent", "calls", "max", "endpoint", "instance", "run", "idle") // reports a misspelt key
		f.Key.Reject("a program needs exactly one of the keys agent and endpoint", "an agent without grants has agent: {}")
		return p
	}
	p.Renews = p.Run != runSelf || m.Get("renews").Bool()
	p.readCommand(m.Need("command"))
	for _, variable := range m.Get("env").Entries() {
		if variable.Name == "" || strings.Contains(variable.Name, "=") {
			variable.Key.Reject(quoted(variable.Name)+" is not a valid name for an environment variable", "a name cannot be empty or contain =")
		}
		p.Env = append(p.Env, variable.Name+"="+variable.Value.Text())
	}
	return p
}

func (p *Program) readCommand(n source.Node) {
	words := n.Items()
	for _, word := range words {
		p.Command = append(p.Command, word.Text())
	}
	if len(words) == 0 || !words[0].IsText() {
		return
	}
	if name := p.Command[0]; filepath.Base(name) != name && !filepath.IsAbs(name) {
		p.Command[0] = filepath.Join(p.Dir, name)
	}
	if _, err := exec.LookPath(p.Command[0]); err != nil {
		words[0].Reject("command "+quoted(words[0].Text())+" is not an executable file", "a path is relative to this file; a bare name is looked up in PATH")
	}
}

func (p *Program) readAgent(m source.Map) {
	p.Max = cmp.Or(int(m.Get("max").Int(1, mostAgents)), defaultMax)
	m.Get("agent").Map("role", "subscribe", "allowSubscribe", "allowPublish", "reads", "capabilities", "readers")
	p.Params, _ = m.Get("agent").Params()
	for _, n := range m.Get("calls").Elements() {
		call := n.Map("endpoint", "commands")
		p.Calls = append(p.Calls, api.Call{Endpoint: readEndpoint(call.Need("endpoint")), Commands: call.Get("commands").Strings()})
	}
}

func (p *Program) readInstance(m source.Map) {
	p.Endpoint = readEndpoint(m.Get("endpoint"))
	if wire.ValidEndpoint(p.Endpoint) && registration.Reserved(p.Endpoint) {
		m.Get("endpoint").Reject("endpoint must be a name such as com.acme.dice, not "+quoted(p.Endpoint), "names of one label are reserved")
	}
	if p.Instance = cmp.Or(m.Get("instance").Text(), registration.FirstInstance); !wire.ValidCommand(p.Instance) {
		m.Get("instance").Reject("instance "+quoted(p.Instance)+" must be 1 to 25 characters from a-z 0-9 -", "")
	}
	p.Run = cmp.Or(m.Get("run").OneOf(runServe, runLines, runSelf), runServe)
	p.Idle = cmp.Or(m.Get("idle").Duration(), defaultIdle)
}

func readEndpoint(n source.Node) string {
	name := n.Text()
	if n.IsText() && !wire.ValidEndpoint(name) {
		n.Reject("endpoint must be a name such as com.acme.dice, not "+quoted(name), "")
	}
	return name
}

func quoted(text string) string { return fmt.Sprintf("%.80q", text) }
