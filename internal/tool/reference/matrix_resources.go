package reference

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/matrix"
)

// streamsFirst returns the streams, then the buckets, each sorted by id.
func streamsFirst(c *contract.Contract) []*contract.Resource {
	var streams, buckets []*contract.Resource
	for _, r := range sorted.Values(c.Resources) {
		if r.Bucket {
			buckets = append(buckets, r)
		} else {
			streams = append(streams, r)
		}
	}
	return append(streams, buckets...)
}

func (p *matrixPage) resources() {
	p.line("*Floor* lists the settings that may never be weakened: provisioning refuses such a plan. *Other settings* omits those that")
	p.line("have the broker's default value.")
	for _, r := range streamsFirst(p.c) {
		p.resource(r)
	}
}

func (p *matrixPage) resource(r *contract.Resource) {
	p.heading(3, "Resource "+r.ID)
	kind, subjects := "Stream", templates(r.Subjects)
	if r.Bucket {
		kind, subjects = "Bucket", []string{"$KV." + r.Name.String() + ".>"}
	}
	change := "Created or verified, never updated"
	if r.Update {
		change = "Created, and updated by provisioning"
	}
	remove := "no row may delete it"
	if r.Delete {
		remove = "a row may delete it"
	}
	p.line("- %s %s captures %s%s.", kind, code(r.Name.String()), codes(subjects), cited(r.Cite))
	p.line("- %s; %s.", change, remove)
	if r.FormerRetention != "" {
		p.line("- A stream that was made with `retention %s` keeps it.", r.FormerRetention)
	}
	if r.SourcesUnder != nil {
		p.line("- It copies %s, and stores those messages under %s.", codes(r.Sources), code(r.SourcesUnder.String()))
	}
	if r.WhenFull != "" {
		p.line("- `--max-bytes` bounds it; it then %s.",
			map[string]string{contract.DropOldest: "drops its oldest messages", contract.RefuseNew: "refuses new messages",
				contract.Trim: "drops its oldest messages, with a plane only those of the largest senders"}[r.WhenFull])
	}
	if r.Sync != "" {
		p.line("- `sync: %s`: a message is on the disk before it is acknowledged.", r.Sync)
	}
	for _, record := range r.Initial {
		p.line("- Initial record %s.", code(record.Key.String()))
	}
	floor, rest := settings(r)
	if len(floor) > 0 {
		p.line("- Floor: %s.", codes(floor))
	}
	if len(rest) > 0 {
		p.line("- Other settings: %s.", codes(rest))
	}
}

// settings returns a resource's protected settings (floor), and the others that differ from the server's default (rest). A protected key
// without a value, such as mirror, must stay unset.
func settings(r *contract.Resource) (floor, rest []string) {
	for _, k := range matrix.StreamKeys() {
		v, given := r.Config[k.Name]
		switch protected := slices.Contains(r.Protect, k.Name); {
		case protected && !given:
			floor = append(floor, k.Name)
		case protected:
			floor = append(floor, setting(k, v))
		case given && v != k.Default:
			rest = append(rest, setting(k, v))
		}
	}
	return floor, rest
}

func setting(k matrix.ConfigKey, v any) string {
	if n, ok := v.(int64); ok && k.Kind == matrix.KeyDuration {
		v = duration(time.Duration(n))
	}
	return k.Name + " " + flow(v)
}

// flow writes a value as a policy does. The only list of numbers is a backoff.
func flow(v any) string {
	switch v := v.(type) {
	case map[string]any:
		return "{" + strings.Join(slice.Map(sorted.Keys(v), func(key string) string { return key + ": " + flow(v[key]) }), ", ") + "}"
	case []any:
		items := slice.Map(v, func(item any) string {
			if n, ok := item.(int64); ok {
				return duration(time.Duration(n))
			}
			return flow(item)
		})
		return "[" + strings.Join(items, ", ") + "]"
	}
	return fmt.Sprint(v)
}

// templates returns the source text of each template.
func templates(list []contract.Template) []string {
	out := make([]string, len(list))
	for i, t := range list {
		out[i] = t.String()
	}
	return out
}
