package cutover

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// The states of a step.
const (
	Done       = "done"
	ToDo       = "to do"
	Failed     = "failed"
	NotChecked = "not checked"
)

// Plan lists the steps of a cutover and the state of each.
type Plan struct {
	Schema   string   `json:"schema"`
	From     string   `json:"from"`
	To       string   `json:"to"`
	Cut      string   `json:"cut"`
	OldSpace string   `json:"old_space"`
	Space    string   `json:"space"`
	Steps    []*Step  `json:"steps"`
	Servers  []Server `json:"servers"`
	Verified bool     `json:"verified"` // all steps but mint are done
}

// Step is one step of a plan.
type Step struct {
	Name     string   `json:"name"`
	State    string   `json:"state"`
	Items    []string `json:"items"`
	Commands []string `json:"commands"`
}

func (s *Step) say(format string, args ...any) {
	s.Items = append(s.Items, fmt.Sprintf(format, args...))
}

func (s *Step) run(words ...string) {
	s.Commands = append(s.Commands, "cotalctl "+strings.Join(slices.DeleteFunc(words, func(w string) bool { return w == "" }), " "))
}

// Failed reports whether a step cannot be done, or was done but has not taken effect.
func (p *Plan) Failed() bool {
	return slices.ContainsFunc(p.Steps, func(s *Step) bool { return s.State == Failed })
}

// Request says which cut to plan.
type Request struct {
	space.Request        // describes the new space
	Beside        string // the old space; "" for a cut in place
	Servers       int    // servers that must answer; 0 uses the count that they report
	DirFlag       string // added to the printed commands
	ServerFlags   string // added to the printed commands
}

type planner struct {
	*Cut
	env                                    *space.Env
	req                                    Request
	dir                                    *keydir.Dir
	old, next                              record.Record
	issued                                 []keydir.Issued // the old credentials on record
	plan                                   *Plan
	delete, provision, revoke, mint, check *Step
}

const besideHint = "for a new space beside an old one: cotalctl cutover plan --space NEW --beside OLD"

// openOld reads the record of the old space. If that space is missing, the error does not suggest creating it, as other commands do.
func openOld(dir, name string) (*keydir.Dir, record.Record, error) {
	if names, err := record.SpacesIn(dir); err == nil && len(names) > 0 && name != "" && !slices.Contains(names, name) {
		return nil, record.Record{},
			exit.Usage(fmt.Errorf("%s has no space %q, only %s", show.Path(dir), name, strings.Join(names, ", ")), besideHint)
	}
	return record.Open(dir, name)
}

// Open loads the old and the new contract for a cutover in place. It works both before and after the cutover.
func Open(choice record.Choice, dir, name string) (*Cut, record.Record, error) {
	_, rec, err := openOld(dir, name)
	if err != nil {
		return nil, rec, err
	}
	c, err := Load(choice, rec)
	if err == nil && !rec.Is(c.From) && rec.CutAt == 0 {
		err = exit.Usage(fmt.Errorf("space %s never had contract %s", rec.Space, c.From), besideHint)
	}
	return c, rec, err
}

// NewPlan reads the directory and the servers, and changes neither.
func NewPlan(env *space.Env, req Request) (*Plan, error) {
	p := &planner{env: env, req: req}
	if err := p.open(); err != nil {
		return nil, err
	}
	p.plan = &Plan{Schema: "cotalctl/cutover-plan/v1", From: p.From, To: p.New.Name, Cut: InPlace, OldSpace: p.old.Space,
		Space: p.next.Space, Servers: []Server{}}
	if req.Beside != "" {
		p.plan.Cut = Beside
	}
	p.delete, p.provision, p.revoke = p.step("delete"), p.step("provision"), p.step("revoke")
	p.mint, p.check = p.step("mint"), p.step("verify")
	for _, part := range []func() error{p.planRevoke, p.planStores, p.planMint} {
		if err := part(); err != nil {
			return nil, err
		}
	}
	p.plan.Verified = !slices.ContainsFunc(p.plan.Steps, func(s *Step) bool { return s != p.mint && s.State != Done })
	if !p.plan.Verified {
		p.check.run("cutover plan --verify --space", p.next.Space, flag("beside", req.Beside), p.everywhere())
	}
	return p.plan, nil
}

func (p *planner) open() (err error) {
	if p.dir, p.old, err = openOld(p.req.Dir, cmp.Or(p.req.Beside, p.req.Name)); err != nil {
		return err
	}
	if p.req.Beside == "" {
		p.Cut, p.next, err = Open(p.req.Choice, p.req.Dir, p.old.Space)
		return err
	}
	if p.next, err = record.Read(p.req.Dir, p.req.Name); err != nil {
		return err
	}
	if p.Cut, err = Load(p.req.Choice, p.next); err != nil {
		return err
	}
	if !p.old.Is(p.From) || p.req.Name == "" || p.next.Is(p.From) {
		return exit.Usage(fmt.Errorf("--beside must name a space of %s, and --space the new one", p.From), besideHint)
	}
	return nil
}

func (p *planner) step(name string) *Step {
	s := &Step{Name: name, State: NotChecked, Items: []string{}, Commands: []string{}}
	p.plan.Steps = append(p.plan.Steps, s)
	return s
}

// flag is a flag with its value, or "" if it has none.
func flag(name, value string) string {
	if value == "" {
		return ""
	}
	return "--" + name + " " + show.Arg(value)
}

// everywhere returns the flags for a command that must reach every server.
func (p *planner) everywhere() string {
	flags := strings.TrimSpace(p.req.DirFlag + " " + p.req.ServerFlags)
	if p.req.Servers > 0 {
		flags += " --servers " + strconv.Itoa(p.req.Servers)
	}
	return strings.TrimSpace(flags)
}

// planStores fills in the steps "delete" and "provision" from what provisioning would do now.
func (p *planner) planStores() error {
	if p.check.State == Failed { // streams may not answer, and that error would hide which server is at fault
		p.delete.say("this step and the next are checked once verify passes")
		return nil
	}
	req, replicas := p.req.Request, ""
	req.Name, req.Contract, req.PlanOnly = p.next.Space, p.Name, true
	if p.plan.Cut == InPlace {
		req.CutFrom = p.From
	} else if p.next.Contract == "" && p.old.Replicas > 1 {
		req.Replicas, replicas = p.old.Replicas, strconv.Itoa(p.old.Replicas)
	}
	s, err := space.Open(p.env, req, space.ToProvision)
	if err != nil {
		return err
	}
	defer s.Close()
	change, err := space.Provision(s)
	if err != nil {
		return err
	}
	p.delete.State, p.provision.State = Done, Done
	if n := change.Plan.Pending(); n > 0 || !p.next.Is(p.New.Name) {
		p.provision.State = ToDo
		p.provision.say("%s; add --plan to list them", textfmt.Count(n, "change"))
		p.provision.run("provision space", req.Name, flag("contract", p.Name), flag("cut-from", req.CutFrom), flag("topology", req.Topology),
			flag("replicas", replicas), p.settings(), p.everywhere())
	}
	p.planDelete(change)
	return nil
}

// settings returns the flags that copy the old space's settings to a new space.
func (p *planner) settings() string {
	var flags []string
	for _, choice := range sorted.Values(p.New.Settings) {
		if was := p.old.Settings[choice.Name]; p.next.Contract == "" && was != choice.Default && choice.Values[was] != nil {
			flags = append(flags, flag(choice.Name, was))
		}
	}
	return strings.Join(flags, " ")
}

func (p *planner) planDelete(change *space.Change) {
	for _, a := range change.Plan.Refused() {
		if a.Reason == space.InTheWay {
			p.delete.State = ToDo
			p.delete.say("durable %s", a.Name)
		} else {
			p.provision.State = Failed
			p.provision.say("refused: %s %s: %s", a.Kind, a.Name, a.Reason)
		}
	}
	if p.delete.State == ToDo {
		p.delete.say("stop the old programs first; stored messages stay")
		p.delete.run("cutover delete --space", p.old.Space, flag("contract", p.req.Contract), p.req.DirFlag, p.req.ServerFlags)
	} else if p.plan.Cut == Beside {
		p.delete.say("nothing: space %s keeps its data, and none is copied", p.old.Space)
	}
}
