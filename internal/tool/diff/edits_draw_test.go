package diff

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
)

// topics are the first tokens of subjects. Each has a stream of its name.
var topics = []string{"orders", "billing"}

type drawer struct{ *rand.Rand }

func (r drawer) one(from ...string) string { return from[r.IntN(len(from))] }

// design draws a small shop. The result may be a policy that is refused.
func (r drawer) design(policy bool) design {
	d := design{policy, []clause{{op: "stream", store: "ARCHIVE"}, {op: "bucket", store: "sessions"}}}
	for _, topic := range topics {
		store := strings.ToUpper(topic)
		d = d.plus(clause{op: "stream", store: store})
		for tail := range strings.FieldsSeq(r.one(".>", ".>", ".eu.> .us.>")) {
			d = d.plus(clause{op: "subject", store: store, subject: topic + tail})
		}
		d = d.plus(clause{op: "source", store: "ARCHIVE", text: strings.ToUpper(r.one(topics...))})
	}
	if r.IntN(3) == 0 {
		d = d.plus(clause{op: "export", subject: r.one(topics...) + ".>"})
	}
	if !policy && r.IntN(3) == 0 {
		d = d.plus(clause{op: "default", subject: "api.>"}).plus(clause{op: "profile", who: "guest"})
	}
	for _, who := range []string{"web", "worker", "reports", "mailer"}[:2+r.IntN(3)] {
		d = d.plus(clause{op: "profile", who: who})
		for range 2 + r.IntN(4) {
			line := r.line(who, policy && who == "web")
			if !line.is("consume durable") || len(d.of(who).of(line.store).all("consume durable")) == 0 {
				d = d.plus(line)
			}
		}
		for _, name := range []string{"alice", "bob"}[:r.IntN(3)] {
			if policy {
				d = d.plus(clause{op: "user", who: who, text: name})
			}
		}
	}
	return d
}

func (r drawer) line(who string, parameter bool) clause {
	c := clause{op: r.one("publish", "subscribe", "queue", "request", "serve", "read", "read", "consume", "durable", "kv", "kv"), who: who}
	topic := r.one(topics...)
	tail := r.one(">", ">", "eu.>", "us.>", "*.new", "eu.paid")
	if parameter {
		tail = r.one(tail, "{user}.>")
	}
	switch {
	case c.is("request serve"):
		c.subject = "api." + tail
	case c.is("kv"):
		c.store = "sessions"
		c.subject = r.one("", tail, tail)
		c.text = r.one("read", "write")
	case c.is("read consume durable"):
		c.store = r.one(strings.ToUpper(topic), strings.ToUpper(topic), "ARCHIVE")
		c.subject = r.one("", topic+"."+tail)
	default:
		c.subject = topic + "." + tail
	}
	return c
}

// narrower returns a part of what a clause names, or the same for a literal subject.
func (r drawer) narrower(c clause) string {
	switch {
	case c.is("kv") && (c.subject == "" || c.subject == ">"):
		return r.one("eu.>", "us.new")
	case c.is("source") && c.subject == "":
		return strings.ToLower(c.text) + ".eu.>"
	case c.subject == "":
		return strings.Replace(strings.ToLower(c.store), "archive", r.one(topics...), 1) + ".eu.>"
	case strings.Count(c.subject, ".") == 1 && !c.is("kv"):
		return strings.Replace(c.subject, ">", r.one("eu.>", "*.new", "us.*"), 1)
	}
	return strings.NewReplacer("*", "eu", ">", "new").Replace(c.subject)
}

// editKind changes a design at a clause with one of some ops.
type editKind struct {
	name, ops string
	apply     func(r drawer, d design, at clause) design
}

func removeClause(_ drawer, d design, at clause) design { return d.minus(at) }

func narrowClause(r drawer, d design, at clause) design {
	clauses := slices.Clone(d.clauses)
	clauses[slices.Index(clauses, at)].subject = r.narrower(at)
	return design{d.policy, clauses}
}

// replaceInPolicy leaves a configuration as it is.
func (d design) replaceInPolicy(old, next clause) design {
	if !d.policy {
		return d
	}
	return d.minus(old).plus(next)
}

func addSetting(settings ...string) func(drawer, design, clause) design {
	return func(r drawer, d design, at clause) design {
		return d.plus(clause{op: "setting", store: at.store, text: r.one(settings...)})
	}
}

// narrowings only take something away. Their reverses are the gains.
var narrowings = []editKind{
	{"remove a profile or login", "profile", removeClause},
	{"remove a listed user", "user", removeClause},
	{"remove a subject line", "publish subscribe queue request serve", removeClause},
	{"remove a store line", "read kv", removeClause},
	{"remove a consumer", "consume durable", removeClause},
	{"remove a store", "stream bucket", removeClause},
	{"remove a source", "source", removeClause},
	{"remove a stream's subject", "subject", removeClause},
	{"remove an export", "export", removeClause},
	{"narrow a subject", "publish subscribe queue request serve default", narrowClause},
	{"narrow a stream", "subject source", narrowClause},
	{"narrow an export", "export", narrowClause},
	{"narrow a reader's filter", "read", narrowClause},
	{"narrow a consumer's filter", "consume durable", narrowClause},
	{"let apply create the consumer", "consume", func(_ drawer, d design, at clause) design {
		declared := at
		declared.op = "durable"
		return d.replaceInPolicy(at, declared)
	}},
	{"let apply create the consumer, for two filters", "consume", func(r drawer, d design, at clause) design {
		stem, open := strings.CutSuffix(cmp.Or(at.subject, r.narrower(at)), ">")
		if !open {
			return d
		}
		split := at
		split.subject = stem + "new " + stem + "paid"
		return d.replaceInPolicy(at, split)
	}},
	{"narrow keys", "kv", narrowClause},
	{"narrow to a parameter", "publish subscribe request read kv", func(_ drawer, d design, at clause) design {
		own := at
		own.subject = strings.Replace(at.subject, "*", "{user}", 1)
		if own == at {
			own.subject = strings.Replace(at.subject, ">", "{user}.>", 1)
		}
		if !d.policy || at.who != "web" || own == at {
			return d
		}
		return d.minus(at).plus(own)
	}},
	{"narrow to a queue group", "subscribe", func(_ drawer, d design, at clause) design {
		return d.minus(at).plus(clause{op: "queue", who: at.who, subject: at.subject})
	}},
	{"add a deny", "profile", func(r drawer, d design, at clause) design {
		return d.plus(clause{op: "deny", who: at.who, subject: r.one("orders", "billing", "api") + r.one(".eu.>", ".*.new")})
	}},
	{"restrict a stream", "stream", addSetting("deny_delete: true", "deny_purge: true")},
	{"restrict a login", "profile", func(r drawer, d design, at clause) design {
		text := r.one("allowed_connection_types: [STANDARD]", "proxy_required: true")
		if d.policy {
			text = r.one("connection_types: standard", "source_networks: 10.0.0.0/8", "expires: 1d", "max_payload: 512")
		}
		return d.plus(clause{op: "restriction", who: at.who, text: text})
	}},
}

// otherEdits give nobody more than the design meant to.
var otherEdits = []editKind{
	{"reorder", "profile", func(r drawer, d design, _ clause) design {
		return design{d.policy, slice.Map(r.Perm(len(d.clauses)), func(i int) clause { return d.clauses[i] })}
	}},
	{"rename a profile or login", "profile", func(_ drawer, d design, at clause) design { return d.rename(at.who) }},
	{"rename a store", "stream bucket", func(_ drawer, d design, at clause) design { return d.rename(at.store) }},
	{"set a limit", "stream bucket", addSetting("max_age: 24h", "max_bytes: 1048576", "max_msg_size: 4096")},
	{"change storage", "stream bucket", addSetting("storage: memory", "num_replicas: 3", "compression: s2")},
	{"describe a store", "stream bucket", addSetting("description: text")},
	{"add a redundant subject line", "publish subscribe request serve", addRedundant},
	{"add a redundant store line", "read kv", addRedundant},
	{"split a wildcard", "publish subscribe subject", func(_ drawer, d design, at clause) design {
		d = d.minus(at)
		for _, tail := range []string{"*", "*.>"} {
			part := at
			part.subject = strings.Replace(at.subject, ">", tail, 1)
			d = d.plus(part)
		}
		return d
	}},
}

func addRedundant(r drawer, d design, at clause) design {
	at.subject = r.narrower(at)
	return d.plus(at)
}

func (d design) rename(name string) design {
	names := strings.NewReplacer(name, name+"2")
	return design{d.policy, slice.Map(d.clauses, func(c clause) clause {
		return clause{c.op, names.Replace(c.who), names.Replace(c.store), c.subject, names.Replace(c.text)}
	})}
}
