package native

import (
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/broker/cbqs/keyfile"
	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

const (
	// inboxes is the prefix of all holders' inboxes. The holder's key follows it.
	inboxes = "_INBOX_holder."
	// chainBytes is how many bytes of the chain instance a subject contains. A prefix is enough, because the stream id hashes the whole
	// instance.
	chainBytes = 8
	// maxTermsBytes is the longest terms token that the contract's grammar allows.
	maxTermsBytes = 512
)

// Prefixes are the subject prefixes that a holder uses with its credential.
type Prefixes struct {
	Do    string // the prefix of requests
	Live  string // the prefix of feeds
	Inbox string // the prefix of answers
}

// PrefixesOf returns the prefixes of a grant in a space.
func PrefixesOf(space string, g *cbqs.Grant) Prefixes {
	holder := keyfile.UserKey(g.HolderKey)
	access := fmt.Sprintf("%x.%d.%s.%s", g.StreamID[:], g.AuthorizationGeneration, holder, termsOf(g))
	return Prefixes{Do: "cbqs." + space + ".do." + access, Live: "cbqs." + space + ".live." + access, Inbox: inboxes + holder}
}

// termsOf encodes all of a grant except its stream, generation and holder as one subject token.
func termsOf(g *cbqs.Grant) string {
	return fmt.Sprintf("%x-%d-%d-%d-%d-%d-%s-%s", g.ChainInstanceID[:chainBytes], uint16(g.Verbs), g.NotBeforeMS, g.ExpiresAtMS,
		g.MaxMessageBytes, g.MaxAppendBytesPerSec, scopeText(g.Groups), scopeText(g.Lanes))
}

func scopeText(s cbqs.Scope) string {
	if s.Kind == cbqs.Any {
		return "any"
	}
	ids := make([]string, len(s.IDs))
	for i, id := range s.IDs {
		ids[i] = strconv.FormatUint(id, 10)
	}
	return strings.Join(ids, "_")
}

// splitSubject splits the subject of a request after the terms token.
func splitSubject(subject string) (prefix, method string) {
	const prefixTokens = 7
	tokens := strings.SplitN(subject, ".", prefixTokens+1)
	if len(tokens) <= prefixTokens {
		return subject, ""
	}
	method = tokens[prefixTokens]
	return subject[:len(subject)-len(method)-1], method
}

var prefixForm = lazy.Regexp(`^cbqs\.([a-z0-9_-]+)\.do\.(\w{64})\.(\d+)\.(\w{56})\.(\w{16})-(\d+)-(\d+)-(\d+)-(\d+)-(\d+)-(any|\d+)-(\w+)$`)

// ParseSubject reads the space and the grant from the subject of a request. The grant has no nonce and no signature, and only the first
// 8 bytes of its chain instance.
func ParseSubject(subject string) (space string, g *cbqs.Grant, err error) {
	prefix, _ := splitSubject(subject)
	if m := prefixForm().FindStringSubmatch(prefix); m != nil {
		// Parse errors can be ignored: a field that does not round-trip fails the comparison below.
		g = &cbqs.Grant{AuthorizationGeneration: number(m[3]), Verbs: cbqs.Verbs(number(m[6])), NotBeforeMS: number(m[7]), ExpiresAtMS: number(m[8]),
			MaxMessageBytes: uint32(number(m[9])), MaxAppendBytesPerSec: number(m[10]), Groups: scope(m[11]), Lanes: scope(m[12])}
		_, _ = hex.Decode(g.StreamID[:], []byte(m[2]))
		_, _ = hex.Decode(g.ChainInstanceID[:], []byte(m[5]))
		g.HolderKey, _ = keyfile.ParseKey(m[4])
		if PrefixesOf(m[1], g).Do == prefix {
			return m[1], g, nil
		}
	}
	return "", nil, cbqs.Errorf(cbqs.InvalidGrant, "the subject does not encode a valid grant")
}

// number parses a decimal number. It returns 0 for a text that is not a number.
func number(text string) uint64 {
	n, _ := strconv.ParseUint(text, 10, 64)
	return n
}

func scope(text string) cbqs.Scope {
	if text == "any" {
		return cbqs.AnyScope()
	}
	var ids []uint64
	for id := range strings.SplitSeq(text, "_") {
		ids = append(ids, number(id))
	}
	return cbqs.ScopeOf(ids...)
}
