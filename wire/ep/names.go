package ep

import (
	"fmt"
	"strings"

	"github.com/cotalctl/cotalctl/wire"
)

// alphabet is a set of characters. Each constant below includes the characters of the earlier ones.
type alphabet int

const (
	hexChars alphabet = iota // 0-9 a-f
	uidChars                 // 0-9 a-z
	idChars                  // 0-9 a-z A-Z _ -
)

func fits(s string, chars alphabet, least, most int) bool {
	for _, c := range []byte(s) {
		if !('0' <= c && c <= '9' || 'a' <= c && c <= 'f' || chars >= uidChars && 'g' <= c && c <= 'z' ||
			chars >= idChars && ('A' <= c && c <= 'Z' || c == '_' || c == '-')) {
			return false
		}
	}
	return len(s) >= least && len(s) <= most
}

// ValidID reports whether s is the id of a request, a goal, a timer, a checkpoint or a session.
func ValidID(s string) bool { return fits(s, idChars, 1, 64) }

// ValidUID reports whether s is a lifecycle UID or an instance id.
func ValidUID(s string) bool { return fits(s, uidChars, 26, 32) }

// ValidDigest reports whether s has the form of a [Digest].
func ValidDigest(s string) bool {
	sum, ok := strings.CutPrefix(s, "sha256:")
	return ok && fits(sum, hexChars, 64, 64)
}

// Token returns an endpoint's name as it appears in subjects, keys and durable names: com.acme.dice becomes com_acme_dice.
func Token(endpoint string) string { return strings.ReplaceAll(endpoint, ".", "_") }

// Name is the inverse of [Token].
func Name(token string) string { return strings.ReplaceAll(token, "_", ".") }

// Join joins tokens with dots, to make a subject or a key.
func Join(tokens ...string) string { return strings.Join(tokens, ".") }

// Space is the name of a space.
type Space string

// Valid reports whether the name fits its grammar.
func (s Space) Valid() bool { return fits(string(s), idChars, 1, 32) }

// Subject is cotal.<space> and the tokens.
func (s Space) Subject(tokens ...string) string { return "cotal." + string(s) + "." + Join(tokens...) }

// Stream names the space's stream of a kind such as "EPF".
func (s Space) Stream(kind string) string { return kind + "_" + string(s) }

// Bucket names the space's bucket of a kind such as "records".
func (s Space) Bucket(kind string) string { return "cotal_" + kind + "_" + string(s) }

// Artifact is the subject of the contract artifact with that digest.
func (s Space) Artifact(digest string) string {
	return s.Subject("epc", strings.TrimPrefix(digest, "sha256:"))
}

// Caller is a principal in one lifecycle.
type Caller struct {
	ID  string `json:"id"` // owner.actor
	UID string `json:"lifecycleUid"`
}

// Tokens returns owner.actor.uid, the form used in subjects and keys.
func (c Caller) Tokens() string { return c.ID + "." + c.UID }

// Dash returns owner-actor-uid, the form used in durable names and ACL keys.
func (c Caller) Dash() string { return strings.Replace(c.ID, ".", "-", 1) + "-" + c.UID }

// Principal splits the id.
func (c Caller) Principal() wire.Principal {
	owner, actor, _ := strings.Cut(c.ID, ".")
	return wire.Principal{Owner: owner, Actor: actor}
}

// Valid reports whether all three tokens fit their grammars.
func (c Caller) Valid() bool {
	p := c.Principal()
	return wire.ValidOpenOwner(p.Owner) && p.Validate() == nil && ValidUID(c.UID)
}

// Incarnation is an instance of an endpoint between two takeovers.
type Incarnation struct {
	Instance string `json:"instanceId"`
	Epoch    uint64 `json:"epoch"`
}

func (i Incarnation) String() string {
	return fmt.Sprintf("instance %s at epoch %d", i.Instance, i.Epoch)
}
