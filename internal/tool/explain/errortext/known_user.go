package errortext

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/calls"
	"github.com/cotalctl/cotalctl/internal/tool/explain/decision"
)

// Settle narrows down the causes for a known user. login is the decision about its login, and decide checks one of its calls.
func (a Answer) Settle(login decision.Decision, decide func(calls.Call) decision.Decision) decision.Decision {
	d := a.Decision
	switch {
	case a.Verdict == decision.NotPermissions:
	case login.Verdict == decision.LoginRefused && a.Verdict == decision.LoginRefused:
		d = login
		d.Partial = slices.Concat(a.Partial, login.Partial)
	case login.Verdict != decision.Allow:
		d.Cause += "\nThe user's permissions were not compared: " + login.Cause
	case a.Verdict == decision.LoginRefused:
		d.Cause += "\nThe given files show no reason to refuse this user."
		d.Partial = slices.Concat(a.Partial, login.Partial)
	default:
		d = a.settleCall(login, decide)
	}
	return d
}

func (a Answer) settleCall(login decision.Decision, decide func(calls.Call) decision.Decision) decision.Decision {
	d, c := a.Decision, a.Call
	if a.Verdict == decision.UnreachableReply {
		c.Inbox = cmp.Or(c.Inbox, subject.Inbox)
	}
	known := slices.DeleteFunc([]calls.Call{c, a.refused}, func(c calls.Call) bool {
		_, err := calls.Parse(strings.Fields(c.String()))
		return err != nil || strings.Contains(c.Args(), "<")
	})
	if a.Verdict == decision.UnreachableReply && (len(known) == 0 || known[0] != c) &&
		decide(calls.New(subscribe, c.Inbox+".id.*")).Verdict == decision.Deny {
		d.Cause, d.Mend, d.Also = "The user may not receive replies on the inbox prefix "+c.Inbox+".", login.Mend, nil
		return d
	}
	for _, c := range known {
		if settled := decide(c); settled.Verdict != decision.Allow {
			settled.Partial = slices.Concat(a.Partial, settled.Partial)
			return settled
		}
	}
	switch {
	case len(known) == 0:
		d.Cause += "\nThe user's permissions were not checked, because the whole call is not known."
	case len(a.beyond) > 0:
		d.Cause, d.Mend = "The user has all grants of the call. "+a.beyond[0].Cause, a.beyond[0].Mend
		d.Also, d.WouldNeed = a.beyond[1:], nil
	default:
		d.Cause = "It was refused, but the given files allow it. The client used another credential, or the server has other permissions."
		d.Mend, d.Also, d.WouldNeed = "Check which credential the client loads, and reconnect. --live asks the server.", nil, nil
	}
	return d
}
