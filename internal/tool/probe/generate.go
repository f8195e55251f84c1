package probe

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Neighbours returns operations like an entry, first a matching subject. Each token of that subject and of the pattern is changed, made a
// wildcard, split in two or dropped; a token is added at each place; the queue of a subscription is removed, changed or added.
func Neighbours(g subject.Grant) (ops []Op) {
	add := func(tokens ...string) {
		ops = append(ops, Op{Dir: g.Dir, Subject: strings.Join(tokens, "."), Queue: g.Queue})
	}
	for _, text := range []string{g.Pattern.Witness(), string(g.Pattern)} {
		tokens := strings.Split(text, ".")
		add(text)
		for i := range tokens {
			for _, other := range []string{"zz" + tokens[i], "*", "a.b", ">"} {
				add(slices.Concat(tokens[:i], []string{other}, tokens[i+1:])...)
			}
			add(append(tokens[:i:i], ">")...)
			add(slices.Concat(tokens[:i], []string{"x"}, tokens[i:])...)
			if len(tokens) > 1 {
				add(slices.Concat(tokens[:i], tokens[i+1:])...)
			}
		}
		for _, more := range []string{"x", ">", "*"} {
			add(text, more)
		}
	}
	if g.Dir == subject.Sub {
		for _, queue := range []string{"", "other", g.Queue + "x", "*"} {
			ops = append(ops, Sub(g.Pattern.Witness(), queue), Sub(string(g.Pattern), queue))
		}
	}
	return ops
}

// Near returns the neighbours of every entry once, publishes first. Some are not [Op.Valid].
func Near(may subject.Permissions) (ops []Op) {
	for g := range may.Written() {
		ops = append(ops, Neighbours(g)...)
	}
	return Distinct(ops)
}

// Around returns the valid operations that follow from one permission set: the neighbours of its entries, their subjects in the other
// direction, and every API verb on the streams and consumers that they name.
func Around(may subject.Permissions) []Op {
	return valid(slices.Concat(Near(may), witnesses(may), verbsOn(Call{})))
}

// witnesses returns a user's typical operations: one subject of each allow entry in both directions, its subscriptions as written, and
// every API verb on its streams and consumers.
func witnesses(may subject.Permissions) (ops []Op) {
	for g := range may.Allows(subject.Pub, subject.Sub) {
		ops = append(ops, Pub(g.Pattern.Witness()), Sub(g.Pattern.Witness(), g.Queue))
		if g.Dir == subject.Sub {
			ops = append(ops, Sub(string(g.Pattern), g.Queue))
		}
	}
	for _, target := range Targets(may) {
		ops = append(ops, verbsOn(target)...)
	}
	return ops
}

// APIReplies returns JetStream API subjects to use as reply subjects. The server's answer to one would itself be an API request.
func APIReplies(stream, consumer string) (replies []string) {
	for _, verb := range []string{"STREAM.PURGE", Ack, "CONSUMER.DELETE"} {
		replies = append(replies, Call{Verb: verb, Stream: stream, Consumer: consumer, Seq: 1}.Subject())
	}
	return replies
}

// Fill makes a literal subject of a pattern by putting token in place of each wildcard.
func Fill(pattern, token string) string {
	tokens := strings.Split(pattern, ".")
	for i := range tokens {
		if tokens[i] == "*" || tokens[i] == ">" {
			tokens[i] = token
		}
	}
	return strings.Join(tokens, ".")
}

func valid(ops []Op) []Op {
	return slices.DeleteFunc(Distinct(ops), func(o Op) bool { return !o.Valid() })
}

// Distinct sorts operations in place and drops repeats.
func Distinct(ops []Op) []Op {
	slices.SortFunc(ops, func(a, b Op) int {
		return cmp.Or(cmp.Compare(a.Dir, b.Dir), strings.Compare(a.Subject, b.Subject), strings.Compare(a.Queue, b.Queue),
			strings.Compare(a.Reply, b.Reply))
	})
	return slices.Compact(ops)
}
