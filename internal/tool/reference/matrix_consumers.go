package reference

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/matrix"
)

func (p *matrixPage) kinds() {
	var rows [][]string
	for _, k := range sorted.Values(p.c.Kinds) {
		halves := "one key"
		if k.Split {
			halves = "spec and status"
		}
		rows = append(rows, []string{k.Name, code(k.Key.String()), halves, textIf(k.Readable, "yes"), textIf(k.NeverDeleted, "yes"), escape(k.Cite)})
	}
	p.table([]string{"kind", "key", "halves", "callers may read", "never deleted", "clause"}, rows)
}

// textIf returns text if holds is true, and "" otherwise.
func textIf(holds bool, text string) string {
	if holds {
		return text
	}
	return ""
}

// consumers lists the consumer name templates, each with the reason why its names are unique.
func (p *matrixPage) consumers() {
	p.line("Every consumer pulls. *Unique because* says why different parameter values cannot give the same name.")
	p.line("")
	var rows [][]string
	for _, d := range sorted.Values(p.c.Consumers) {
		filter := "the row's"
		if d.Filter != nil {
			filter = code(d.Filter.String())
		}
		life := "durable"
		switch {
		case d.Standing:
			life = "durable, made with the space"
		case d.Ephemeral:
			life = "ephemeral"
		}
		rows = append(rows, []string{d.ID, code(d.Name.String()), link("Resource", d.Resource), filter, life, string(d.Start),
			codes(consumerSettings(d)), escape(d.Unique), escape(d.Cite)})
	}
	p.table([]string{"id", "name", "of", "filter", "life", "starts", "settings", "unique because", "clause"}, rows)
}

// consumerSettings returns the ack policy and the settings that differ from the server's defaults. The start has its own column.
func consumerSettings(d *contract.Consumer) []string {
	var out []string
	if ack, given := d.Config["ack_policy"]; given {
		out = append(out, fmt.Sprintf("ack %v", ack))
	}
	for _, k := range matrix.ConsumerKeys() {
		if v, given := d.Config[k.Name]; given && k.Name != "ack_policy" && k.Name != "deliver_policy" && v != k.Default {
			out = append(out, setting(k, v))
		}
	}
	if d.Replicas > 0 {
		out = append(out, fmt.Sprintf("replicas %d", d.Replicas))
	}
	return out
}

// lifecycles lists the resources that are created and removed for one holder of a profile.
func (p *matrixPage) lifecycles() {
	var rows [][]string
	for _, l := range sorted.Values(p.c.Lifecycles) {
		var durables, records []string
		for _, d := range l.Durables {
			durables = append(durables, durable(&d))
		}
		for _, r := range l.Records {
			records = append(records, code(r.Key.String())+" in "+link("Resource", r.Bucket))
		}
		rows = append(rows, []string{l.Name, link("Profile", l.Profile), link("Profile", l.By), cmp.Or(link("Profile", l.RemovedBy), "nobody"),
			strings.Join(durables, ", "), strings.Join(records, ", "), textIf(l.Once, "once"), escape(l.Cite)})
	}
	p.table([]string{"lifecycle", "of", "made by", "removed by", "durables", "records", "begun again", "clause"}, rows)
}

func durable(d *contract.LifecycleDurable) string {
	return code(d.Consumer) + forEachIf(d.Each, d.When) + textIf(d.Keep, " (kept)")
}
