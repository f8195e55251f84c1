package explaincmd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/tool/explain/crossaccount"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
)

// borderFlags ask what a call needs to reach another account or server.
type borderFlags struct {
	From      string `group:"Across accounts or a leaf node:" help:"Where the call is made: an account, leaf or hub." placeholder:"SIDE"`
	To        string `group:"Across accounts or a leaf node:" help:"Where the call must arrive: another account, hub or leaf." placeholder:"SIDE"`
	Domain    string `group:"Across accounts or a leaf node:" help:"JetStream domain of the hub or leaf that --to names." placeholder:"NAME"`
	APIPrefix string `group:"Across accounts or a leaf node:" name:"api-prefix" help:"Prefix under which --from imports the JetStream API." placeholder:"PREFIX"`
	Deliver   string `group:"Across accounts or a leaf node:" help:"With --from: deliver subject of a push consumer, or delivery prefix of a mirror." placeholder:"SUBJECT"`
	LongAcks  bool   `group:"Across accounts or a leaf node:" help:"With --from: the other JetStream runs with js_ack_fc_v2."`
	Nsc       bool   `group:"Across accounts or a leaf node:" help:"With --from: print nsc commands, not configuration lines."`
}

const borderHint = "cotalctl explain explain#across-accounts-and-leaf-nodes has examples"

func (c *ExplainCmd) explainBorder(a *app.App) error {
	q, err := c.borderQuestion(a)
	if err != nil {
		return err
	}
	plan, err := crossaccount.Explain(q)
	if err != nil {
		return exit.Usage(err, borderHint)
	}
	if c.Live && plan.Cannot == "" {
		if plan.Live, err = c.probeBorder(a, plan); err != nil {
			return err
		}
	}
	if err := a.Print(c.JSON(), plan, func() { plan.Write(a.Screen()) }); err != nil {
		return err
	}
	if through := a.Work.NscThrough(); through != "" {
		app.PrintLines(a.Stderr, "cotalctl: note: the store is in a shared state, so run nsc as "+through+"nsc")
	}
	if len(plan.Partial) > 0 {
		return exit.Failed(errors.New("the answer is incomplete"), "name readable files of both sides with --in")
	}
	return app.FindingsIf(plan.Fails())
}

func (c *ExplainCmd) borderQuestion(a *app.App) (q crossaccount.Question, err error) {
	if err := refuseFor(a, "--from and --to", "tried", "client", "set", "contract", "topology", "space", "dir"); err != nil {
		return q, err
	}
	if c.From == "" || c.To == "" {
		return q, exit.Usage(errors.New("--from and --to must name two different accounts, or leaf and hub"),
			"--domain, --api-prefix, --deliver, --long-acks and --nsc need both; "+borderHint)
	}
	if c.Live && !c.NamesServers() || !c.Live && a.FirstGiven("server", "context") != "" {
		return q, exit.Usage(errors.New("--live and --server must be used together"), "name the server that the caller connects to")
	}
	if c.User != "" && (len(c.In) == 0 || c.Creds != "") {
		return q, exit.Usage(errors.New("--user needs --in, and cannot be used with --creds"), borderHint)
	}
	words := c.What
	if len(words) == 1 {
		words = strings.Fields(words[0])
	}
	q = crossaccount.Question{From: c.From, To: c.To, Domain: c.Domain, Deliver: c.Deliver, LongAcks: c.LongAcks, Nsc: c.Nsc, Now: a.Now()}
	if q.Call, err = crossaccount.ParseCall(words); err != nil {
		return q, exit.Usage(err, borderHint)
	}
	q.Call.API, q.Call.Inbox, q.Call.Queue = c.APIPrefix, c.InboxPrefix, cmp.Or(c.Queue, q.Call.Queue)
	err = c.readBorderFiles(a, &q)
	return q, err
}

// readBorderFiles reads --in and --creds, and finds the calling user.
func (c *ExplainCmd) readBorderFiles(a *app.App, q *crossaccount.Question) error {
	paths := c.In
	if c.Creds != "" {
		paths = append([]string{c.Creds}, paths...)
	}
	if len(paths) == 0 {
		return nil
	}
	estate, err := inventory.Read(inventory.Options{Stream: a.Files.Read}, paths...)
	if err != nil {
		return err
	}
	if estate.Documents == 0 && len(estate.Unread) > 0 {
		return estate.Unread.Err()
	}
	if len(c.In) > 0 {
		q.Estate = estate
	}
	if c.User == "" && c.Creds == "" {
		return nil
	}
	found := slices.DeleteFunc(slices.Clone(estate.Users), func(u *inventory.User) bool {
		if c.Creds != "" {
			return u.At.File != show.Name(c.Creds) && !slices.Contains(u.Copies, show.Name(c.Creds))
		}
		return u.Label != c.User || !q.OnCallingSide(u)
	})
	if len(found) != 1 {
		return exit.Failed(fmt.Errorf("%q matches %d users of %q, but must match exactly one", cmp.Or(c.User, c.Creds), len(found), c.From),
			"cotalctl users PATH lists them")
	}
	q.User = found[0]
	return nil
}

// probeBorder logs in as the caller and sends one request that changes nothing.
func (c *ExplainCmd) probeBorder(a *app.App, plan *crossaccount.Plan) (*crossaccount.Live, error) {
	if plan.Probe == "" {
		return nil, exit.Usage(errors.New("--live asks the other JetStream, and this call does not use its API"), "leave --live out")
	}
	more := []nats.Option{connect.Quiet(), nats.NoReconnect()}
	if plan.InboxPrefix != "" {
		more = append(more, nats.CustomInboxPrefix(plan.InboxPrefix))
	}
	servers, err := a.Work.Servers(a.Ctx, c.Ask(workspace.Named, c.Timeout))
	if err != nil {
		return nil, err
	}
	opts, err := servers.As(c.Creds, time.Now(), more...)
	if err != nil {
		return nil, err
	}
	nc, err := connect.To(a.Ctx, servers.URLs, opts...)
	if err != nil {
		return nil, connect.Explained(connect.Redacted(servers.URLs), err)
	}
	defer nc.Close()
	ctx, cancel := context.WithTimeout(a.Ctx, c.Timeout.Duration())
	defer cancel()
	reply, err := nc.RequestWithContext(ctx, plan.Probe, nil)
	if err != nil {
		return &crossaccount.Live{Text: fmt.Sprintf("No answer on %s: %v.", plan.Probe, cmp.Or(nc.LastError(), err))}, a.Ctx.Err()
	}
	return judgeProbe(plan.Probe, reply.Data), nil
}

func judgeProbe(probe string, data []byte) *crossaccount.Live {
	// The server rejects an empty request to create a consumer, either as invalid JSON or because it names no stream.
	expected := []nats.ErrorCode{10025, 10056}
	var reply struct {
		Type  string
		Error *nats.APIError
	}
	switch err := json.Unmarshal(data, &reply); {
	case err == nil && reply.Error != nil && !slices.Contains(expected, reply.Error.ErrorCode):
		return &crossaccount.Live{Text: fmt.Sprintf("JetStream answers on %s with an error: %s.", probe, reply.Error.Description)}
	case err != nil || !strings.HasPrefix(reply.Type, "io.nats.jetstream."):
		return &crossaccount.Live{Text: "Something other than JetStream answers on " + probe + "."}
	}
	return &crossaccount.Live{OK: true, Text: "JetStream answers on " + probe + ". No other subject was tried."}
}
