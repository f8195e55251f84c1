package subject

import (
	"slices"
	"strings"
)

// Subject prefixes with a special meaning to nats-server and its clients.
const (
	Inbox       = "_INBOX"
	API         = "$JS.API."
	DomainAPI   = "$JS.*.API."
	Ack         = "$JS.ACK."
	LongAck     = Ack + "*.*." // the domain and an account hash come before the stream
	FlowControl = "$JS.FC."
	NoDomain    = "_" // the domain in a long acknowledgement of a server that has none
)

// ShortAck reports whether a pattern is "$JS.ACK.<stream>.>" or "$JS.ACK.<stream>.<consumer>.>".
func ShortAck(p Pattern) bool {
	if !strings.HasPrefix(string(p), Ack) {
		return false
	}
	t := p.Tokens()
	return len(t) >= 4 && len(t) <= 5 && t[2] != NoDomain && t[len(t)-1] == ">" && !strings.ContainsAny(strings.Join(t[2:len(t)-1], ""), "*>")
}

// OfDomain reports whether a pattern reaches the API of a JetStream domain. $JS.FC.> is flow control, not a domain called FC.
func OfDomain(p Pattern) bool {
	if p[0] != '$' && p[0] != '*' && p[0] != '>' || !Overlaps(p, DomainAPI+">") {
		return false
	}
	t := p.Tokens()
	return len(t) < 3 || t[2] == "API" || !IsSubtree(t[1])
}

// IsSubtree reports whether the token after $JS has a meaning of its own, and so is not taken for a domain.
func IsSubtree(token string) bool {
	return slices.Contains([]string{"API", "ACK", "FC", "EVENT", "SNAPSHOT"}, token)
}

// otherTree reports whether p overlaps family only in theory: a JetStream domain would need the name of a stream or of a $JS subtree.
func otherTree(p, family Pattern) bool {
	switch {
	case strings.HasPrefix(string(family), LongAck):
		return ShortAck(p)
	case strings.HasPrefix(string(family), DomainAPI):
		return !OfDomain(p)
	}
	return false
}
