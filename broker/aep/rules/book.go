// Package rules holds the rules by which people approve alike commands for a while.
package rules

import (
	"context"
	"time"
)

// Rule approves a command in a scope until it ends.
type Rule struct {
	ID    string // of the event that made it: the value of cotalctlrule, and the cause of the answer
	By    string // the party that made it, as the broker proved it
	Owner string // the party whose requests it answers
	Ends  time.Time
}

// Request is what an agent asks to run.
type Request struct {
	Owner, Session string
	Host           string // as in the event's source
	Cwd            string // as in the event: cotalctl.cwd
	Command        string // as in the event: the prompt, after redaction
	Shell, Whole   bool   // as in the event; a rule answers only if both are true
}

// Book has the rules in force. The process opens one, for the hook receiver and the inbox.
type Book struct{}

// Match returns the rule that approves r. It first catches up with the log; if it cannot, or if b is nil, no rule answers.
func (b *Book) Match(ctx context.Context, r Request) (Rule, bool) { return Rule{}, false }
