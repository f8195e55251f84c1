//go:build integration

package changes

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/base/retry"
)

// TestScriptsInEachTarget runs the scripts in testdata/script/targets once for each target of apply, which the conditions [dir], [nsc] and
// [conf] tell apart. The space directory is D, and the configuration nats.conf. These scripts have more commands:
//
//	applies N FILE FLAG…    run apply against the target and compare the exit code; $URL is then the server
//	handout USER [INBOX]    see rig.Deployment.HandOut
//	[!] as USER VERB ARG…   see rig.Deployment.As; with ! the server must refuse, and stderr has its reason
//	holds STREAM N NAME=FILTERS…   the stream has exactly these messages and consumers
//	server stop|start|mqtt  for mqtt, see rig.Deployment.OpenMQTT
//	device USER VERB TOPIC… see deviceCmd
//	moment VAR              set VAR to the present time, for --at
func TestScriptsInEachTarget(t *testing.T) {
	t.Parallel()
	for _, kind := range rig.ApplyTargets {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			params := rig.LiveParams(t, rig.ScriptsDir+"/targets")
			condition := params.Condition
			params.Condition = func(name string) (bool, error) {
				if name != "dir" && name != "nsc" && name != "conf" {
					return condition(name)
				}
				return name == kind, nil
			}
			setup := params.Setup
			params.Setup = func(env *testscript.Env) error {
				env.Values["deployment"] = sync.OnceValue(func() *rig.Deployment { // lazy, so that a skipped script starts no server
					return rig.Deploy(env.T().(testing.TB), kind, env.WorkDir)
				})
				return setup(env)
			}
			maps.Copy(params.Cmds, map[string]func(*testscript.TestScript, bool, []string){
				"applies": appliesCmd, "handout": handOutCmd, "as": asCmd, "holds": holdsCmd, "server": serverCmd, "device": deviceCmd,
				"moment": momentCmd,
			})
			testscript.Run(t, params)
		})
	}
}

func deploymentOf(ts *testscript.TestScript) *rig.Deployment {
	d := ts.Value("deployment").(func() *rig.Deployment)()
	ts.Defer(d.Halt) // before the script's folder is removed
	return d
}

func appliesCmd(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: applies N FILE [flag...]")
	}
	d := deploymentOf(ts)
	code, out, errs := d.Apply(args[1], args[2:]...)
	fmt.Fprint(ts.Stdout(), out)
	fmt.Fprint(ts.Stderr(), errs)
	ts.Setenv("URL", d.URL)
	if fmt.Sprint(code) != args[0] {
		ts.Fatalf("apply exited %d, want %s", code, args[0])
	}
}

func handOutCmd(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) == 0 {
		ts.Fatalf("usage: handout USER [INBOX]")
	}
	deploymentOf(ts).HandOut(args[0], strings.Join(args[1:], ""))
}

func asCmd(ts *testscript.TestScript, neg bool, args []string) {
	if len(args) < 3 {
		ts.Fatalf("usage: as USER VERB ARG...")
	}
	out, err := deploymentOf(ts).As(args[0], args[1], args[2:]...)
	fmt.Fprintln(ts.Stdout(), out)
	if !neg {
		ts.Check(err)
	} else if fmt.Fprintln(ts.Stderr(), err); err == nil {
		ts.Fatalf("the server admitted it")
	}
}

func holdsCmd(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: holds STREAM N [NAME=FILTERS...]")
	}
	ts.Check(retry.For(context.Background(), rig.Patience, 20*time.Millisecond, func() (again bool, err error) { // a copy takes a moment
		got, err := deploymentOf(ts).As("root.r", "state", args[0])
		if err == nil && got != strings.Join(args[1:], " ") {
			return true, fmt.Errorf("got %s", got)
		}
		return false, err
	}))
}

func serverCmd(ts *testscript.TestScript, neg bool, args []string) {
	d := deploymentOf(ts)
	do := map[string]func(){"stop": d.Halt, "start": d.Start, "mqtt": d.OpenMQTT}[strings.Join(args, " ")]
	if neg || do == nil {
		ts.Fatalf("usage: server stop|start|mqtt")
	}
	do()
}

func momentCmd(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: moment VAR")
	}
	ts.Setenv(args[0], time.Now().UTC().Format("2006-01-02T15:04:05.000Z"))
}
