package cutovercmd

import (
	"cmp"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/tool/cutover"
	"github.com/cotalctl/cotalctl/internal/tool/state"
)

const exampleOldSpace = "cotalctl provision space main --contract cotal-v0.3 --dir old"

// cutServerFlags are flags.ServerFlags without --offline: a cutover needs the servers.
type cutServerFlags struct {
	//lint:ignore SA5008 kong reads each set
	flags.OwnServerFlags `set:"server_help=Server URLs. Default: the broker that runs on the directory, else those that it remembers, else an embedded one." set:"timeout_help=Longest wait for a server. Default: 10s."`
}

// again returns the given flags as text, for a suggested command line.
func (f cutServerFlags) again(a *app.App) string {
	var words []string
	for _, flag := range [][2]string{{"server", connect.Redacted(f.Server)}, {"context", f.Context}, {"timeout", f.Timeout.Duration().String()},
		{"tlsca", f.TLSCA}, {"tlscert", f.TLSCert}, {"tlskey", f.TLSKey}} {
		if a.Given[flag[0]] && flag[1] != "" {
			words = append(words, "--"+flag[0], show.Arg(flag[1]))
		}
	}
	if f.TLSFirst {
		words = append(words, "--tlsfirst")
	}
	return strings.Join(words, " ")
}

type cutoverPlanCmd struct {
	cutFlags
	Beside   string `help:"The old space, if --space is a new one beside it. Default: a cutover in place." placeholder:"NAME"`
	Topology string `help:"With --beside: topology of the new space. Default: the contract's." placeholder:"NAME"`
	Verify   bool   `help:"Exit with code 3 unless the cutover is done and every server has the revocation."`
	Servers  int    `help:"Minimum number of servers that must answer. Default: as many as they report." placeholder:"N"`
	cutServerFlags
	flags.OutputFlag
}

func (cutoverPlanCmd) Help() string {
	return app.Examples(exampleOldSpace, "cotalctl cutover plan --dir old") + "\n\n" +
		"It changes nothing. Run it again at any time to see what is left. See cotalctl explain upgrade#cut-over-to-v05."
}

func (c *cutoverPlanCmd) Run(a *app.App) error {
	return c.Use(a, flags.Need{Access: state.Reads, Paths: []*string{&c.Contract}}, c.run)
}

func (c *cutoverPlanCmd) run(a *app.App) error {
	if err := flags.CheckCounts(a.Given["servers"], c.Servers, nil); err != nil {
		return err
	}
	servers, err := a.Work.Servers(a.Ctx, c.AskAll(c.Servers, nil))
	if err != nil {
		return err
	}
	req := cutover.Request{Request: space.On(servers, c.Dir, c.Space), Beside: c.Beside, Servers: servers.Expected, ServerFlags: c.again(a)}
	if req.Choice = c.choice(c.Topology); a.Given["dir"] {
		req.DirFlag = "--dir " + show.Arg(c.Dir)
	}
	plan, err := cutover.NewPlan(a.Env(), req)
	if err != nil {
		return err
	}
	return cmp.Or(a.Print(c.JSON(), plan, func() { plan.Write(app.Escaped{To: a.Stdout}) }), app.FindingsIf(plan.Failed() || c.Verify && !plan.Verified))
}
