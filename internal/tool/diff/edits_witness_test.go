package diff

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// deployment is what a server gets from a design.
type deployment struct {
	design
	side    *Side
	options *server.Options
	streams map[string]*server.StreamConfig
}

func (d design) read(t *testing.T) *Side {
	if d.policy {
		return policySide(t, d.files()["p.yaml"])
	}
	return sideOf(t, d.files())
}

// deploy returns nil for a policy that does not compile. Each profile gets a user of its own name, with the parameter alice.
func deploy(t *testing.T, d design) *deployment {
	out := &deployment{d, d.read(t), &server.Options{}, map[string]*server.StreamConfig{}}
	if d.policy && len(out.side.Unknown) > 0 {
		return nil
	}
	for _, c := range d.all("stream bucket") {
		settings := design{false, d.clauses}.streamJSON(c)
		if d.policy {
			settings["allow_rollup_hdrs"] = out.side.contracts[0].Resources[c.store].Config["allow_rollup_hdrs"]
		}
		config := &server.StreamConfig{Storage: server.MemoryStorage}
		natstest.OK(t, json.Unmarshal([]byte(jsonOf(settings)), config))
		out.streams[config.Name] = config
	}
	if !d.policy {
		natstest.OK(t, out.options.ProcessConfigString(d.asConfiguration()))
		return out
	}
	policy := out.side.contracts[0]
	for _, c := range d.all("profile user") {
		values := map[string]string{}
		if d.hasParameter(c.who) {
			values["user"] = cmp.Or(c.text, "alice")
		}
		may, _, err := apply.Grants(policy, policy.Profiles[c.who], "main", values, "")
		if err != nil {
			return nil
		}
		permissions := &server.Permissions{Publish: &server.SubjectPermission{Allow: may.Pub.Allow, Deny: may.Pub.Deny},
			Subscribe: &server.SubjectPermission{Allow: may.Sub.Allow, Deny: may.Sub.Deny}}
		name := strings.TrimSuffix(c.who+"."+c.text, ".")
		out.options.Users = append(out.options.Users, &server.User{Username: name, Password: "secret", Permissions: permissions})
	}
	return out
}

// ability is one thing that a user or stream does with a subject.
type ability struct{ who, verb, store, subject string }

// probes has a subject for each case that the designs tell apart.
var probes = func() []string {
	subjects := []string{"ORDERS", "BILLING", "ARCHIVE", "_INBOX_web.carol.1", "elsewhere"}
	for _, start := range []string{"orders.", "billing.", "api.", "$KV.sessions."} {
		for _, middle := range []string{"eu", "us", "alice"} {
			subjects = append(subjects, start+middle+".new", start+middle+".paid")
		}
	}
	return subjects
}()

func matchesAny(text string, filters ...string) bool {
	return slices.ContainsFunc(filters, func(f string) bool { return server.SubjectMatchesFilter(text, f) })
}

// permits decides on a literal subject outside any queue group.
func permits(p *server.SubjectPermission, text string) bool {
	if p == nil {
		return true
	}
	return (p.Allow == nil || matchesAny(text, p.Allow...)) && !matchesAny(text, p.Deny...)
}

// inAnyGroup reports whether a subject reaches a queue group that no entry names. An entry with a group refuses only the subscriptions
// that it covers, so a wider one still gets the messages.
func inAnyGroup(p *server.SubjectPermission, text string) bool {
	if p == nil || p.Allow == nil {
		return permits(p, text)
	}
	var grouped []string
	for _, entry := range p.Allow {
		filter, _, named := strings.Cut(entry, " ")
		if named {
			grouped = append(grouped, filter)
		}
	}
	open := slice.Filter(p.Allow, func(entry string) bool { return !matchesAny(entry, grouped...) })
	return permits(p, text) && matchesAny(text, open...)
}

func (d *deployment) stores(stream *server.StreamConfig, text string) bool {
	if len(stream.Subjects)+len(stream.Sources) == 0 {
		return text == stream.Name
	}
	return matchesAny(text, stream.Subjects...) || slices.ContainsFunc(stream.Sources, func(s *server.StreamSource) bool {
		return matchesAny(text, cmp.Or(s.FilterSubject, ">")) && d.stores(d.streams[s.Name], text)
	})
}

// abilities tries all probes with the server's subject matching. consumers are those that exist.
func (d *deployment) abilities(consumers []clause) map[ability]bool {
	can := map[ability]bool{}
	exports := slice.Map(d.all("export"), func(c clause) string { return c.subject })
	for _, text := range probes {
		can[ability{"partner", "imports", "", text}] = matchesAny(text, exports...)
		for name, stream := range d.streams {
			can[ability{"", "stores", name, text}] = d.stores(stream, text)
		}
		for _, u := range slice.Filter(d.options.Users, func(u *server.User) bool { return u.Username != "partner" }) {
			may := cmp.Or(u.Permissions, &server.Permissions{})
			publish := may.Publish
			if may.Response != nil && (publish == nil || publish.Allow == nil) {
				publish = &server.SubjectPermission{Allow: []string{}}
			}
			publishes := permits(publish, text)
			can[ability{u.Username, "publishes", "", text}] = publishes
			can[ability{u.Username, "subscribes", "", text}] = permits(may.Subscribe, text)
			can[ability{u.Username, "joins any group", "", text}] = inAnyGroup(may.Subscribe, text)
			for name, stream := range d.streams {
				if can[ability{"", "stores", name, text}] {
					can[ability{u.Username, "rolls up", name, text}] = publishes && stream.AllowRollup
					can[ability{u.Username, "reads", name, text}] = readsStored(u.Username, publish, name, text, consumers)
				}
			}
		}
	}
	return can
}

func readsStored(user string, publish *server.SubjectPermission, stream, text string, consumers []clause) bool {
	who, _, _ := strings.Cut(user, ".")
	create := "CONSUMER.CREATE." + stream
	requests := []string{"DIRECT.GET." + stream + "." + text, create, create + "." + who, create + "." + who + "." + text,
		create + "." + who + "__alice." + text}
	for _, c := range consumers {
		if c.store == stream && matchesAny(text, c.filters()...) {
			requests = append(requests, "CONSUMER.MSG.NEXT."+stream+"."+c.who)
		}
	}
	return slices.ContainsFunc(requests, func(r string) bool { return permits(publish, "$JS.API."+r) })
}

// revision is a design before and after an edit.
type revision struct{ before, after *deployment }

func (r revision) verdict() string { return verdictOn(r.before.side, r.after.side) }

// leftOver returns the consumers that only the old policy has. They may stay on the server.
func (r revision) leftOver() []clause {
	return slice.Filter(r.before.all("consume durable"), func(c clause) bool {
		return r.before.policy && len(r.after.of(c.who).of(c.store).all("consume durable")) == 0
	})
}

// witnesses returns what works only after the edit.
func (r revision) witnesses() []ability {
	was := r.before.abilities(r.before.all("consume durable"))
	is := r.after.abilities(append(r.leftOver(), r.after.all("consume durable")...))
	maps.DeleteFunc(is, func(a ability, works bool) bool { return !works || was[a] })
	return slices.Collect(maps.Keys(is))
}
