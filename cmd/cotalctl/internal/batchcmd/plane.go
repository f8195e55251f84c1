package batchcmd

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"
	"golang.org/x/sync/errgroup"

	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/core/minting"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/cotalcmd"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
)

// Limits on concurrent calls to a plane. A retirement mostly waits, so more of them can run at once.
const (
	activationsAtOnce = 4
	retirementsAtOnce = 32
)

// batchPlane calls the authority plane of one space, for the lines of one step of the batch.
type batchPlane struct {
	*batchRun
	client   *api.Client
	mints    *minting.Batch
	contract *contract.Contract
}

// askPlane runs lines that share one command. Lines of different actors run concurrently.
func (r *batchRun) askPlane(lines []*batchLine) {
	p, err := r.plane(lines[0].result.Space)
	var calls errgroup.Group
	calls.SetLimit(map[bool]int{false: activationsAtOnce, true: retirementsAtOnce}[lines[0].result.Command == "principal retire"])
	running := map[string]bool{}
	for _, l := range lines {
		actor := "" // endpoints may refer to each other, so they run in order
		if name, ok := actorOf(l.cmd); ok && !r.StopOnError {
			actor = name
		}
		if running[actor] {
			_ = calls.Wait()
			clear(running)
		}
		running[actor] = true
		calls.Go(func() error {
			if r.skips(l) {
				return nil
			}
			changed, err := false, err
			if err == nil {
				changed, err = p.do(l)
			}
			r.finish(l, changed, err)
			return nil
		})
	}
	_ = calls.Wait() // each line has its own error
}

func (r *batchRun) plane(name string) (p *batchPlane, err error) {
	p = &batchPlane{batchRun: r}
	if p.mints, err = minting.OpenBatch(r.shared, r.Dir, name); err != nil {
		return nil, err
	}
	flags := cotalcmd.PlaneFlags{Space: name, DirFlag: r.DirFlag}
	flags.Await(r.app)
	p.contract = p.mints.Contract()
	p.client, err = flags.Client(r.app)
	return p, err
}

func (p *batchPlane) do(l *batchLine) (changed bool, err error) {
	l.result.Out = l.outputs()["out"]
	if err := p.makeFolders(l); err != nil {
		return false, err
	}
	switch c := l.cmd.(type) {
	case *cotalcmd.PrincipalActivateCmd:
		return p.activate(l, c)
	case *cotalcmd.PrincipalRetireCmd:
		return p.retire(l, c)
	}
	return p.addEndpoint(l, l.cmd.(*cotalcmd.EndpointAddCmd))
}

// show returns the principals that match a name; there may be none.
func (p *batchPlane) show(who api.Who) ([]api.Principal, error) {
	list, err := api.Show.Call(p.app.Ctx, p.client, who)
	if cotalcmd.NotFound(err) {
		return nil, nil
	}
	return list, err
}

func isActive(p api.Principal) bool { return p.State == "active" && p.Pending == "" }

func (p *batchPlane) activate(l *batchLine, c *cotalcmd.PrincipalActivateCmd) (bool, error) {
	in, err := c.Activation(api.Operation{}, p.contract, l.result.Space, l.params)
	if err != nil {
		return false, err
	}
	held, retiredLater := heldIn(c.Out), p.ends[ending{l.result.Space, "principal", principalID(c.PrincipalFlags)}] != 0
	var list []api.Principal
	if held != nil || retiredLater || p.Plan {
		if list, err = p.show(c.Who()); err != nil {
			return false, err
		}
	}
	if retiredLater && len(list) > 0 && !slices.ContainsFunc(list, func(one api.Principal) bool { return isActive(one) || one.Pending == "activation" }) {
		return false, nil
	}
	if held != nil && slices.ContainsFunc(list, func(one api.Principal) bool { return ended(one, held) }) {
		if p.endsLater(l, held.Subject, "") {
			return false, nil
		}
		return false, minting.Revoked(c.Out, held.Subject)
	}
	kept, err := p.keeps(l, held, c.TTL, list...)
	if err != nil || p.Plan {
		return !slices.ContainsFunc(list, isActive) || c.Out != "" && !kept, err
	}
	if in.Operation, err = c.Operation(c.Who()); err != nil {
		return false, err
	}
	in.Creds = in.Creds && !kept
	out, err := api.Activate.Call(p.app.Ctx, p.client, in)
	if err != nil {
		return false, err
	}
	return p.store(l, c.IssueFlags, out, held)
}

// heldIn returns the claims of the first user in a credential file, or nil if the file or any of its users is unreadable.
func heldIn(path string) *jwt.UserClaims {
	data, err := source.ReadFile(path)
	if path == "" || err != nil {
		return nil
	}
	var first *jwt.UserClaims
	for _, text := range mint.SplitUsers(data) {
		user, err := mint.ReadCreds(text)
		if err != nil {
			return nil
		}
		first = cmp.Or(first, user.Claims)
	}
	return first
}

// ended reports whether the plane has revoked the credential, or retired its principal.
func ended(p api.Principal, held *jwt.UserClaims) bool {
	return !isActive(p) && p.UID != "" && slices.ContainsFunc(held.Tags, func(tag string) bool { return strings.HasSuffix(tag, p.UID) }) ||
		rowOf(held, p) == "revoked"
}

// rowOf returns the state of a credential in the ledger, or "".
func rowOf(held *jwt.UserClaims, list ...api.Principal) string {
	for _, p := range list {
		for _, row := range p.Credentials {
			if row.ID == held.Subject {
				return row.State
			}
		}
	}
	return ""
}

// keeps reports whether the credential in the line's file is still current.
func (p *batchPlane) keeps(l *batchLine, held *jwt.UserClaims, ttl flags.LifetimeFlag, list ...api.Principal) (bool, error) {
	if held == nil || rowOf(held, list...) != "active" {
		return false, nil
	}
	l.result.User, l.result.Expires = held.Subject, time.Unix(held.Expires, 0).UTC()
	return p.mints.Current(held, time.Duration(ttl))
}

// store writes what the plane has issued, and reports whether anything has changed.
func (p *batchPlane) store(l *batchLine, files cotalcmd.IssueFlags, out api.Outcome, held *jwt.UserClaims) (bool, error) {
	l.result.Principal, l.result.UID = out.Principal.Principal, out.Principal.UID
	if old, _ := source.ReadFile(files.SecretOut); bytes.Equal(old, []byte(out.Secret+"\n")) {
		files.SecretOut = ""
	}
	if out.Creds == "" {
		files.Out = ""
	}
	if err := files.Store(p.app, out); err != nil || files.Out == "" {
		return out.Changed || files.SecretOut != "", err
	}
	if held != nil {
		l.result.Replaced = held.Subject
	}
	written, err := credential.Credential(files.Out)
	l.result.User, l.result.Expires, l.result.Inbox = written.User, out.Expires.UTC(), out.Inbox
	return true, err
}

func (p *batchPlane) retire(l *batchLine, c *cotalcmd.PrincipalRetireCmd) (bool, error) {
	if p.Plan {
		list, err := p.show(c.Who())
		return len(list) == 0 || slices.ContainsFunc(list, func(one api.Principal) bool { return one.State != "retired" }), err
	}
	out, err := api.Retire.Call(p.app.Ctx, p.client, api.Operation{Who: c.Who(), UID: c.UID})
	if l.result.Principal, l.result.UID = out.Principal.Principal, out.Principal.UID; err == nil {
		err = cotalcmd.PlaneFlags{Space: l.result.Space, DirFlag: p.DirFlag}.CheckGap(p.app, l.result.Principal)
	}
	return out.Changed, err
}

func (p *batchPlane) addEndpoint(l *batchLine, c *cotalcmd.EndpointAddCmd) (bool, error) {
	in, err := c.Registration(&app.App{Files: &source.Files{}}) // a.files is not safe for the other spaces' goroutines
	if err != nil {
		return false, err
	}
	held := heldIn(c.Out)
	if p.Plan {
		list, err := api.ShowEndpoints.Call(p.app.Ctx, p.client, api.InstanceName{Endpoint: in.Definition.Endpoint})
		if cotalcmd.NotFound(err) {
			return true, nil
		}
		return c.Out != "" && held == nil || !slices.ContainsFunc(list, func(e api.Endpoint) bool {
			return slices.ContainsFunc(e.Instances, func(i api.Instance) bool { return i.Name == cmp.Or(c.Instance, "main") || i.ID == c.Instance })
		}), err
	}
	if _, err := c.Issue().Operation(api.Who{}); err != nil {
		return false, err
	}
	in.Creds = in.Creds && held == nil // the existing file may stay valid; that is checked below
	out, err := api.AddEndpoint.Call(p.app.Ctx, p.client, in)
	if err != nil {
		return false, err
	}
	for _, other := range out.Others {
		fmt.Fprintf(p.app.Stderr, "cotalctl: note: line %d: instance %s needs a new file\n", l.pos.Line, other)
	}
	kept, err := p.keeps(l, held, c.TTL, out.Principal)
	if in.Creds = true; err == nil && held != nil && !kept {
		out, err = api.AddEndpoint.Call(p.app.Ctx, p.client, in)
	}
	if err != nil {
		return false, err
	}
	return p.store(l, c.Issue(), out.Outcome, held)
}
