package record

import (
	"slices"
	"strings"
)

const (
	digits    = "0123456789"
	upper     = "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
	lower     = "abcdefghijklmnopqrstuvwxyz"
	hexDigits = digits + "abcdefABCDEF"
)

func only(s, set string) bool { return s != "" && strings.TrimLeft(s, set) == "" }

// Classify returns the class of a token that looks like an id, and "" for any other.
func Classify(t string) Class {
	switch n := len(t); {
	case n == 0 || n < 16 && t[0] > '9':
		return ""
	case only(t, digits):
		return Number
	case n == 36 && t[8] == '-' && t[13] == '-' && t[18] == '-' && t[23] == '-' && only(t, hexDigits+"-"):
		return UUID
	case n >= 10 && t[4] == '-' && t[7] == '-' && only(t, digits+"-+:TZ"):
		return Date
	case n >= 16 && only(t, hexDigits):
		return Hex
	case n == 26 && t[0] <= '7' && (only(t, digits+upper) || only(t, digits+lower)):
		return ULID
	case nuidShaped(t) && !camelCase(t):
		return NUID
	}
	return ""
}

func nuidShaped(t string) bool { return len(t) == 22 && only(t, digits+upper+lower) }

// camelCase reports whether t reads like words, as "CustomerAddressChanged" and "OrderShipmentCreatedV2" do.
func camelCase(t string) bool {
	others := 0
	for _, c := range []byte(t) {
		if c < 'a' {
			others++
		}
	}
	return others <= 6 && !strings.ContainsAny(strings.TrimRight(t, digits), digits)
}

// namedInbox reports whether the first token marks subject as an inbox. The server uses _R_ for replies between accounts.
func namedInbox(subject string) bool {
	return strings.HasPrefix(subject, "_INBOX") || strings.HasPrefix(subject, "_R_.") || strings.HasPrefix(subject, "_GR_.")
}

// inboxPrefix returns what precedes the random part of a reply subject, or "" if there is no such part.
func inboxPrefix(subject string) string {
	first, rest, found := strings.Cut(subject, ".")
	if !found {
		return ""
	}
	if first == "_INBOX" || first == "_R_" || first == "_GR_" {
		return first
	}
	prefix, end := "", len(first)
	for token := range strings.SplitSeq(rest, ".") {
		if nuidShaped(token) {
			return subject[:end]
		}
		if namedInbox(first) {
			prefix = subject[:end]
		}
		end += 1 + len(token)
	}
	return prefix
}

// fold replaces the tokens of subject that change from run to run. It never folds the first token or the name of a store.
func (p *program) fold(subject string) (string, []Fold) {
	var buffer [16]string
	tokens := buffer[:0]
	for token := range strings.SplitSeq(subject, ".") {
		tokens = append(tokens, token)
	}
	tokens, shortened := shortAck(tokens)
	consumer, data := layout(tokens)
	var folds []Fold
	if consumer > 0 && p.ephemeral(tokens[consumer-1], tokens[consumer]) {
		tokens[consumer], folds = "*", []Fold{{consumer, Ephemeral}}
	}
	text := make([]byte, 0, 256)
	for i, token := range tokens {
		if i >= data && token != "*" && token != ">" && !p.record.keep[token] {
			if class := p.classify(text, token); class != "" {
				token, folds = "*", append(folds, Fold{i, class})
			}
		}
		text = append(append(text, token...), '.')
	}
	if folds == nil && !shortened {
		return subject, nil
	}
	return string(text[:len(text)-1]), slices.Clip(folds)
}

// classify is Classify with one addition: once maxWords different tokens have followed prefix, each new one is classed as Many.
func (p *program) classify(prefix []byte, token string) Class {
	words := p.words[string(prefix)]
	if words[token] {
		return ""
	}
	if class := Classify(token); class != "" {
		return class
	}
	if len(words) >= maxWords {
		return Many
	}
	if p.reserve(len(prefix) + len(token)) {
		if words == nil {
			words = map[string]bool{}
			p.words[string(prefix)] = words
		}
		words[strings.Clone(token)] = true
	}
	return ""
}

// TokenBit returns the bit of a token in [Operation.Varied].
func TokenBit(i int) uint64 { return 1 << min(i, 63) }

// differing returns the bits of the tokens in which two subjects differ.
func differing(a, b string) (bits uint64) {
	for i := 0; a != b; i++ {
		var x, y string
		x, a, _ = strings.Cut(a, ".")
		y, b, _ = strings.Cut(b, ".")
		if x != y {
			bits |= TokenBit(i)
		}
	}
	return bits
}
