package explaincmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/tool/calls"
	"github.com/cotalctl/cotalctl/internal/tool/explain"
	"github.com/cotalctl/cotalctl/internal/tool/explain/decision"
	"github.com/cotalctl/cotalctl/internal/tool/explain/errortext"
	"github.com/cotalctl/cotalctl/internal/tool/explain/evidence"
	"github.com/cotalctl/cotalctl/internal/tool/input"
)

// explainError explains each different error in a pasted text.
func (c *ExplainCmd) explainError(a *app.App, text io.Reader) error {
	flags, err := c.errorFlags(a)
	if err != nil {
		return err
	}
	named, server := &explain.User{}, (*evidence.Server)(nil)
	if c.asksAboutUser() {
		named, server, err = c.asked(a, errortext.Tried(c.Tried))
	} else if len(c.In) > 0 {
		named.Input, err = c.Open(a, c.In...)
	}
	if errors.Is(err, exit.ErrFindings) { // the credential is unusable, and c.asked has already printed why
		return nil
	} else if err != nil {
		return err
	}
	defer server.Close()
	answers, err := errortext.Explain(text, c.Tried, named.Spelt()...)
	if errors.Is(err, errortext.ErrUnknown) && server != nil {
		answers, err = c.unexplained(named, server, err)
	}
	if err != nil {
		return exit.Failed(err, "paste the client's whole error or the server's [ERR] lines; cotalctl explain explain#errors has examples")
	}
	partial := slices.ContainsFunc(answers, func(p errortext.Answer) bool { return len(p.Partial) > 0 })
	for i, p := range answers {
		if named.Input == nil {
			answers[i].Decision = (&evidence.Case{Call: p.Call}).Weigh(p.Decision, nil)
			continue
		}
		answers[i].Decision = c.settle(p, named, server, flags)
		partial = partial || named.Unread()
		if why := server.Unasked(); why != "" && !concernsConnection(answers[i].Decision) {
			answers[i].Partial, partial = append(answers[i].Partial, why), true
		}
	}
	if err := c.printAnswers(a, distinctAnswers(answers)); err != nil || !partial {
		return err
	}
	return exit.Failed(errors.New("the answer is incomplete"), "")
}

// concernsConnection reports whether an answer is about a login or has used a failure to connect.
func concernsConnection(d decision.Decision) bool {
	return d.Verdict == decision.LoginRefused || d.Verdict == decision.DoesNotStart ||
		slices.ContainsFunc(d.Causes(), func(cause decision.Other) bool { return cause.Basis == decision.Server })
}

// unexplained returns what the server shows to be wrong, for a text that says nothing known. If it shows nothing, it returns unknown.
func (c *ExplainCmd) unexplained(u *explain.User, server *evidence.Server, unknown error) ([]errortext.Answer, error) {
	facts := evidence.Case{Call: errortext.Tried(c.Tried), Files: u.Input, User: u.InFiles(), Server: server}
	causes := facts.Faults()
	if causes == nil {
		return nil, unknown
	}
	d := decision.Decision{Op: facts.Call.Op, Subject: facts.Call.Args(), Verdict: decision.NotKnown}.WithCauses(causes)
	d.Cause, d.Basis = "The text was not understood, so this may not be its cause.\n"+d.Cause, ""
	return []errortext.Answer{{Decision: d}}, nil
}

// errorFlags checks --client and --inbox-prefix, and returns a Call that carries their values.
func (c *ExplainCmd) errorFlags(a *app.App) (calls.Call, error) {
	flags, err := c.parseCall([]string{"account", "info"})
	if err != nil {
		return flags, exit.Usage(err, "")
	}
	if !c.asksAboutUser() {
		err = refuseFor(a, "an error without --creds or --user", "client", "inbox-prefix")
	}
	return flags, err
}

// printAnswers prints the answers in order. JSON is one document: the first decision, with the others under "more".
func (c *ExplainCmd) printAnswers(a *app.App, answers []errortext.Answer) error {
	if c.JSON() {
		doc := struct {
			decision.Decision
			More []decision.Decision `json:"more,omitempty"`
		}{Decision: answers[0].Document()}
		for _, p := range answers[1:] {
			doc.More = append(doc.More, p.Document())
		}
		return app.WriteJSON(a.Stdout, doc)
	}
	s := a.Screen()
	if len(answers) > 1 {
		s.Line(textfmt.Bold, fmt.Sprintf("%d different errors", len(answers)))
	}
	for _, p := range answers {
		if len(answers) > 1 {
			fmt.Fprintln(s)
		}
		p.Write(s)
	}
	return nil
}

// settle compares an error with a user's permissions, and tests the causes that remain. The user is the one named in the log line, or else
// the one named by the flags.
func (c *ExplainCmd) settle(p errortext.Answer, named *explain.User, server *evidence.Server, flags calls.Call) decision.Decision {
	facts := evidence.Case{Call: p.Call, Files: named.Input, Server: server}
	if shown := serverCauses(named.Input, p); shown != nil {
		return p.Behind(shown)
	}
	if p.Verdict == decision.DoesNotStart || p.Verdict == decision.NotKnown || p.By == errortext.Route || p.By == errortext.Gateway {
		return p.Decision // no user is concerned
	}
	if c.Creds != "" && p.Verdict == decision.LoginRefused && strings.HasPrefix(p.By, jwt.ConnectionTypeMqtt) {
		p.User = "" // the JWT is the password, and the name is arbitrary
	}
	u := explain.Logged(named.Input, p.User)
	if named.User != nil && (p.User == "" || named.LoggedAs(p.User)) {
		u, p.Call.Client, p.Call.Inbox = named, cmp.Or(flags.Client, p.Call.Client), cmp.Or(p.Call.Inbox, flags.Inbox)
	} else if p.Verdict == decision.LoginRefused {
		facts.Server = nil // its login is not the one that was refused
	}
	if p.Verdict == decision.LoginRefused && server != nil && server.Foreign {
		facts.Server = nil
	}
	if u == nil {
		d := facts.Weigh(p.Decision, p.Checks)
		if p.Verdict != decision.NotPermissions {
			d.Cause += "\nNo permissions were compared: the line does not identify one user of the given files."
		}
		return d
	}
	if shown := u.WithoutJetStream(); shown != nil && p.NoJetStream() && server == nil {
		return p.WithCauses([]decision.Other{{Cause: shown.Cause, Mend: shown.Mend, Basis: decision.Files}})
	}
	login := u.Describe().Decision
	login.Also, facts.User = u.Suspects(p.By), u.InFiles()
	d := facts.Weigh(p.Settle(login, u.Decide), p.Checks)
	if p.Verdict == decision.LoginRefused && p.User == "" && u.Login.ID != nil && len(login.Also) == 0 && login.Verdict == decision.Allow {
		expected := map[string]string{"user": "the name " + u.Called + " and its password", "nkey": "the seed of " + u.Called}[u.Login.ID.Name]
		d.Mend += "\nThe configuration expects " + cmp.Or(expected, "its token") + "."
		if checks.IsBcrypt(u.Login.Secret.Text()) {
			d.Mend += " It has a bcrypt hash: the client must send the password itself."
		}
	}
	if p.User != "" && !strings.HasPrefix(d.Cause, u.Called+" ") {
		d.Cause += "\nThe line is about " + u.Called + "."
	}
	return d
}

// serverCauses returns the findings about the servers' configurations that can cause an error.
func serverCauses(in *input.Input, a errortext.Answer) []decision.Other {
	switch a.Verdict {
	case decision.DoesNotStart:
		return explain.OfServers(in, func(h checks.Hit) bool { return h.Code == checks.DoesNotStart })
	case decision.LoginRefused:
		listener := strings.TrimSuffix(a.By, "_WS")
		return explain.OfServers(in, func(h checks.Hit) bool { return h.Code == checks.LacksLogin && h.Listener == listener })
	}
	return nil
}

// distinctAnswers drops repeats, which arise where several errors have one cause.
func distinctAnswers(answers []errortext.Answer) (out []errortext.Answer) {
	for _, p := range answers {
		if !slices.ContainsFunc(out, func(o errortext.Answer) bool { return reflect.DeepEqual(o.Decision, p.Decision) }) {
			out = append(out, p)
		}
	}
	return out
}
