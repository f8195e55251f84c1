package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/cotalctl/cotalctl/internal/answer"
	"github.com/cotalctl/cotalctl/internal/answer/calls"
	"github.com/cotalctl/cotalctl/internal/answer/pasted"
	"github.com/cotalctl/cotalctl/internal/exit"
)

// explainError explains each different error in a pasted text.
func (c *explainCmd) explainError(a *app, text io.Reader) error {
	flags, err := c.errorFlags(a)
	if err != nil {
		return err
	}
	answers, err := pasted.Explain(text, c.Tried)
	if err != nil {
		return exit.Failed(err, "paste the client's whole error or the server's [ERR] lines; cotalctl explain explain-errors has examples")
	}
	partial := slices.ContainsFunc(answers, func(p pasted.Answer) bool { return len(p.Partial) > 0 })
	if c.namesUser() {
		u, err := c.asked(a)
		if errors.Is(err, exit.ErrFindings) { // the credential is unusable, and that answer is printed
			return nil
		} else if err != nil {
			return err
		}
		login := u.Describe().Decision
		for i, p := range answers {
			p.Call.Client, p.Call.Inbox = cmp.Or(flags.Client, p.Call.Client), cmp.Or(p.Call.Inbox, flags.Inbox)
			answers[i].Decision = p.Settle(login, u.Decide)
		}
		partial = partial || u.Incomplete()
	}
	if err := c.printAnswers(a, answers); err != nil || !partial {
		return err
	}
	return exit.Failed(errors.New("the answer is partial"), "")
}

// errorFlags checks --client and --inbox-prefix, and returns them in a call.
func (c *explainCmd) errorFlags(a *app) (calls.Call, error) {
	flags, err := c.parseCall([]string{"account", "info"})
	if err != nil {
		return flags, exit.Usage(err, "")
	}
	if !c.namesUser() {
		err = refuseFlags(a, "an error without --creds or --user", "client", "inbox-prefix")
	}
	return flags, err
}

// printAnswers prints the answers in order. JSON is one document: the first decision, with the others under "more".
func (c *explainCmd) printAnswers(a *app, answers []pasted.Answer) error {
	if c.json() {
		doc := struct {
			answer.Decision
			More []answer.Decision `json:"more,omitempty"`
		}{Decision: answers[0].Document()}
		for _, p := range answers[1:] {
			doc.More = append(doc.More, p.Document())
		}
		return writeJSON(a.stdout, doc)
	}
	s := a.screen()
	if len(answers) > 1 {
		s.Line(answer.Bold, fmt.Sprintf("%d different errors", len(answers)))
	}
	for _, p := range answers {
		if len(answers) > 1 {
			fmt.Fprintln(s)
		}
		p.Write(s)
	}
	return nil
}
