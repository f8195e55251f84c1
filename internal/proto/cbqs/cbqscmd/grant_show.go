package cbqscmd

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/tool/jobs"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

type cbqsGrantShowCmd struct {
	File string `arg:"" optional:"" default:"holder.grant" help:"The grant. Default: holder.grant."`
	cbqsChainFlag
	Offline bool `help:"Only say what the grant claims; do not check it."`
	flags.OutputFlag
}

func (cbqsGrantShowCmd) Help() string {
	return "It makes the checks that a broker makes when a session opens, by this machine's clock. Exit 3 if one fails.\n\n" +
		app.Examples("cotalctl cbqs grant show", "cotalctl cbqs grant show holder.grant --offline -o json")
}

// cbqsGrantReport is the JSON of a grant. A scope is null for all lanes or groups.
type cbqsGrantReport struct {
	Schema               string   `json:"schema"`
	ID                   cbqs.ID  `json:"grant_id"`
	ChainInstanceID      cbqs.ID  `json:"chain_instance_id"`
	StreamID             cbqs.ID  `json:"stream_id"`
	Generation           uint64   `json:"authorization_generation"`
	Holder               cbqs.Key `json:"holder_signing_key"`
	Verbs                []string `json:"verbs"`
	Lanes                []uint64 `json:"lanes"`
	Groups               []uint64 `json:"groups"`
	NotBeforeMS          uint64   `json:"not_before_ms"`
	ExpiresAtMS          uint64   `json:"expires_at_ms"`
	MaxMessageBytes      uint32   `json:"max_message_bytes"`
	MaxAppendBytesPerSec uint64   `json:"max_append_bytes_per_sec"`
	Verdict              string   `json:"verdict"` // valid, refused or unchecked
	Code                 uint16   `json:"code,omitzero"`
}

func (c *cbqsGrantShowCmd) Run(a *app.App) error {
	g, err := cbqsGrantFlag{c.File}.grant()
	if err != nil {
		return err
	}
	verdict, detail := "unchecked", "the signature was not verified, so the grant could be forged"
	var refusal error
	if !c.Offline {
		s, err := c.snapshot(a.Ctx, g.StreamID)
		if err != nil {
			return &exit.Error{Code: jobs.CodeOf(err), Err: err, Hint: show.HintOf(err) + "; --offline shows the grant without a chain"}
		}
		verdict, detail = "valid", fmt.Sprint("a broker accepts it now, according to the chain at height ", s.Height)
		if refusal = cmp.Or(g.Verify(s, uint64(a.Now().UnixMilli())), s.CheckAccount()); refusal != nil {
			verdict, detail = "refused", refusal.Error()
		}
	}
	if c.JSON() {
		err = app.WriteJSON(a.Stdout, reportCBQSGrant(g, verdict, refusal))
	} else {
		err = writeFacts(a.Stdout, append(describeCBQSGrant(g), fact{verdict, detail}))
	}
	switch {
	case err != nil || refusal == nil:
		return err
	case cbqs.CodeOf(refusal) == cbqs.AccountSuspended:
		return exit.Refused(refusal, "the grant is valid again after cotalctl cbqs stream topup")
	case cbqs.CodeOf(refusal) == cbqs.StreamNotActive:
		return exit.Refused(refusal, "a closed stream never opens again")
	case cbqs.CodeOf(refusal) == cbqs.AuthorizationGenerationStale:
		return exit.Refused(refusal, "the owner has revoked all grants, or the snapshot is older than the grant")
	}
	return exit.Refused(refusal, "the stream's owner signs a new grant with cotalctl cbqs grant")
}

func reportCBQSGrant(g *cbqs.Grant, verdict string, refusal error) cbqsGrantReport {
	id, _ := g.ID() // cannot fail for a grant that was decoded
	r := cbqsGrantReport{"cotalctl/cbqs-grant/v1", id, g.ChainInstanceID, g.StreamID, g.AuthorizationGeneration, g.HolderKey, []string{},
		g.Lanes.IDs, g.Groups.IDs, g.NotBeforeMS, g.ExpiresAtMS, g.MaxMessageBytes, g.MaxAppendBytesPerSec, verdict, uint16(cbqs.CodeOf(refusal))}
	if g.Lanes.Kind != cbqs.Any && r.Lanes == nil { // an empty set must not be null, which means all
		r.Lanes = []uint64{}
	}
	for _, row := range cbqsVerbTable {
		if g.Verbs&row.verb != 0 {
			r.Verbs = append(r.Verbs, row.name)
		}
	}
	return r
}

func describeCBQSGrant(g *cbqs.Grant) []fact {
	facts := []fact{{"stream", g.StreamID}, {"generation", g.AuthorizationGeneration}, {"holder", g.HolderKey}}
	label := "may"
	for _, row := range cbqsVerbTable {
		if g.Verbs&row.verb != 0 {
			facts, label = append(facts, fact{label, row.name + ": " + row.allows}), ""
		}
	}
	if label != "" {
		facts = append(facts, fact{label, "nothing"})
	}
	facts = append(facts, fact{"lanes", describeCBQSScope(g.Lanes)}, fact{"groups", describeCBQSScope(g.Groups)})
	if g.Verbs&cbqs.VerbAppend != 0 {
		facts = append(facts, fact{"limits", fmt.Sprintf("%d bytes a record and %d a second, or the stream's settings if those are lower",
			g.MaxMessageBytes, g.MaxAppendBytesPerSec)})
	}
	return append(facts, fact{"time", describeCBQSTime(g.NotBeforeMS) + " to " + describeCBQSTime(g.ExpiresAtMS)})
}

func describeCBQSScope(s cbqs.Scope) string {
	if s.Kind == cbqs.Any {
		return "all"
	}
	return cmp.Or(strings.Trim(fmt.Sprint(s.IDs), "[]"), "none")
}

func describeCBQSTime(ms uint64) string {
	const year10000 = 253_402_300_800_000
	if ms >= year10000 {
		return "after the year 9999"
	}
	return textfmt.Stamp(time.UnixMilli(int64(ms)))
}
