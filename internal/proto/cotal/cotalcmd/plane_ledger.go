package cotalcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/core/space/doctorinput"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/access"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/overview"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
)

// Plane implements [app.Plane] for Cotal's authority plane.
type Plane struct{}

// Runs implements [app.Plane].
func (Plane) Runs(a *app.App, dir, space string) bool {
	return api.Operator(dir, space).Listening(a.Ctx)
}

// EnterHosts implements [app.Plane].
func (Plane) EnterHosts(env *space.Env, r space.Request) error {
	if r.Server == "" {
		w := workspace.Local(r.Dir)
		servers, err := w.Servers(env.Context, workspace.Ask{Sources: workspace.Remembered, Timeout: r.Timeout})
		if err != nil {
			return err
		}
		r.Options = servers.Options
		if r.Server = cmp.Or(servers.URLs, w.Known(env.Context)); r.Server == "" {
			return errors.New("neither the plane nor a broker runs here")
		}
	}
	return plane.EnterHosts(env, r)
}

// Processes implements [app.Plane].
func (Plane) Processes(ctx context.Context, r *servicehandle.Resident, seen doctorinput.Seen, flags string) []doctor.Service {
	return overview.Processes(ctx, r, seen, flags)
}

// Ledger implements [app.Plane].
func (Plane) Ledger(a *app.App, dir, space string) access.Plane {
	return planeLedger{PlaneFlags{space, flags.DirFlag{Dir: dir}}, a}
}

// ledgerResource is the bucket of Cotal's credential entries.
const ledgerResource = "auth"

// planeLedger is Cotal's plane as an [access.Plane].
type planeLedger struct {
	PlaneFlags
	app *app.App
}

func (planeLedger) ServiceProfiles() []string { return plane.ServiceProfiles() }

func (planeLedger) StaticRows(userKey string, tags []string) []login.Ref {
	for _, tag := range tags {
		if uid, ok := strings.CutPrefix(tag, "uid:"); ok {
			return []login.Ref{{Resource: ledgerResource, Key: "cred." + uid + "." + userKey}}
		}
	}
	return nil
}

func (p planeLedger) Revoke(ctx context.Context, name string, refs []login.Ref) (_ string, rows []access.Row, _ error) {
	client, err := p.Client(p.app)
	if err != nil {
		return "", nil, err
	}
	in := api.LoginRevocation{Name: name}
	for _, ref := range refs {
		in.Rows = append(in.Rows, ref.Key)
	}
	out, err := api.RevokeLogin.Call(ctx, client, in)
	for _, key := range sorted.Keys(out.Rows) {
		rows = append(rows, access.Row{Ref: login.Ref{Resource: ledgerResource, Key: key}, Changed: out.Rows[key]})
	}
	return out.Principal, rows, err
}

// CheckNotOwned refuses to change the durables and ACL entry of a lifecycle that the plane owns. It allows lifecycles that predate the plane.
func (Plane) CheckNotOwned(a *app.App, dir, space string, values map[string]any) error {
	f := PlaneFlags{space, flags.DirFlag{Dir: dir}}
	list, err := askPlane(a, f, api.Show, api.Who{Name: fmt.Sprintf("%v.%v", values["owner"], values["actor"])})
	if NotFound(err) {
		return nil
	}
	for _, p := range list {
		if p.UID == fmt.Sprint(values["uid"]) {
			return exit.Refused(fmt.Errorf("lifecycle %s of %s belongs to the authority plane", p.UID, p.Principal),
				"remove it with cotalctl principal retire; to change its grants, activate it again afterwards")
		}
	}
	return err
}

// Renew implements [input.Plane].
func (Plane) Renew(principal, file string) string {
	return "cotalctl principal activate " + show.Word(principal) + " -o " + file
}

// Grant implements [input.Plane].
func (p Plane) Grant(principal, param, value string, refused subject.Pattern, file string) string {
	flag := map[string]string{"allowPublish": "--channel", "allowSubscribe": "--read", "role": "--role"}[param]
	switch {
	case param == "capabilities":
		return p.GrantCall(principal, callOf(refused.Tokens()), file)
	case flag == "":
		flag = "--set " + param + "=VALUE"
	default:
		flag += " " + show.Word(cmp.Or(value, "NAME"))
	}
	return "cotalctl principal grant " + show.Word(principal) + " " + flag + " -o " + file
}

// GrantCall implements [input.Plane].
func (Plane) GrantCall(principal, call, file string) string {
	return "cotalctl principal grant " + show.Word(principal) + " --call " + show.Word(call) + " -o " + file
}

// callOf returns the value of --call for a subject of the endpoint planes (§13.2): the endpoint, with the command if the subject names one.
func callOf(tokens []string) string {
	const afterSpace = 2
	rest := tokens[min(afterSpace, len(tokens)):]
	endpoint, command := "ENDPOINT", ""
	switch {
	case len(rest) > 4 && rest[0] == "ep" && rest[1] == "inst":
		endpoint, command = rest[2]+"@"+rest[3], ":"+rest[4]
	case len(rest) > 3 && rest[0] == "ep":
		endpoint, command = rest[2], ":"+rest[3]
	case len(rest) > 2 && rest[0] == "epj":
		endpoint, command = rest[1], ":"+rest[2]
	case len(rest) > 1:
		endpoint = rest[1]
	}
	if command == ":describe" { // it comes with any other command
		command = ""
	}
	return strings.ReplaceAll(endpoint, "_", ".") + command
}

// Logins implements [app.Plane].
func (Plane) Logins(c *contract.Contract, t *contract.Topology, space string) []byte {
	return plane.LoginsFor(c, t, space)
}
