package wire

import (
	"regexp"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
)

// tokenGrammar describes the allowed form of a string in a signed artifact (§2, §13.1, §13.2).
type tokenGrammar struct {
	name string
	re   func() *regexp.Regexp
	most int // maximum length in bytes; 0 if the expression bounds it
	want string
}

func (g tokenGrammar) fits(s string) bool {
	return (g.most == 0 || len(s) <= g.most) && g.re().MatchString(s)
}

const label = `[a-z0-9]([a-z0-9-]*[a-z0-9])?`

// The grammars of a handle. The contract declares the same grammars, and a test compares the two.
var (
	ownerGrammar    = tokenGrammar{"owner", lazy.Regexp(`^(local|u_[a-z2-7]{26})$`), 0, "u_ and 26 characters from a-z 2-7, or local in open mode"}
	actorGrammar    = tokenGrammar{"actor", lazy.Regexp(`^[A-Za-z0-9_]{1,64}$`), 0, "1 to 64 characters from A-Z a-z 0-9 _"}
	uidGrammar      = tokenGrammar{"uid", lazy.Regexp(`^[a-z0-9]{26,32}$`), 0, "26 to 32 characters from a-z 0-9"}
	instanceGrammar = tokenGrammar{"instance", lazy.Regexp(`^[a-z0-9]{26,32}$`), 0, "26 to 32 characters from a-z 0-9"}
	endpointGrammar = tokenGrammar{"endpoint", lazy.Regexp(`^` + label + `(\.` + label + `)*$`), 64,
		"a core name such as manager, or reverse-DNS such as com.acme.deploy: labels of a-z 0-9 and inner -, at most 64 bytes"}
	commandGrammar = tokenGrammar{"command", lazy.Regexp(`^[a-z0-9-]{1,32}$`), 0, "1 to 32 characters from a-z 0-9 -"}
	idGrammar      = tokenGrammar{"id", lazy.Regexp(`^[A-Za-z0-9_-]{1,64}$`), 0, "1 to 64 characters from A-Z a-z 0-9 _ -"}
	keyIDGrammar   = tokenGrammar{"keyId", lazy.Regexp(`^[A-Za-z0-9_-]{1,64}$`), 0, "1 to 64 characters from A-Z a-z 0-9 _ -"}
	spaceGrammar   = tokenGrammar{"space", lazy.Regexp(`^[A-Za-z0-9_-]{1,32}$`), 0, "1 to 32 characters from A-Z a-z 0-9 _ -"}
	digestGrammar  = tokenGrammar{"digest", lazy.Regexp(`^sha256:[0-9a-f]{64}$`), 0, "sha256: and 64 of 0-9 a-f"}
	sigGrammar     = tokenGrammar{"signature", lazy.Regexp(`^[A-Za-z0-9_-]{1,128}$`), 0, "base64url without padding"}
	// A subtree has no inner wildcards (§13.6 "exact"), so that subtrees can be compared by prefix.
	subtreeGrammar = tokenGrammar{"subtree", lazy.Regexp(`^[A-Za-z0-9_-]+(\.[A-Za-z0-9_-]+)*(\.>)?$`), maxSubtree,
		"literal tokens of A-Z a-z 0-9 _ - joined by '.', with an optional final '>' that matches only what is below; at most 512 bytes"}
)

// Bounds on the depth of a read subtree. A subject has at most 16 tokens, including the prefix "cotal.<space>.epe.<endpoint>.*.*." or
// "$KV.<bucket>.".
const (
	maxSubtree       = 512
	maxSubtreeTokens = maxSubjectTokens - 2
	maxEventTokens   = maxSubjectTokens - 6
	maxSubjectTokens = 16
)

// tooDeep returns the token limit for a subtree, and whether the pattern for everything below it exceeds that limit.
func tooDeep(subtree string) (most int, deep bool) {
	patterns := subtreePatterns(subtree)
	most = maxSubtreeTokens
	if _, ok := eventTopic(subtree); ok {
		most = maxEventTokens
	}
	return most, strings.Count(patterns[len(patterns)-1], ".") >= most
}

// eventRoot is the first token of a cluster event's topic (§13.2 Reserved event topics); every other subtree is of record keys.
const eventRoot = "ev"

// eventTopic returns the part of a subtree after "ev", and whether the subtree names event topics.
func eventTopic(subtree string) (below string, ok bool) {
	if subtree == eventRoot {
		return "", true
	}
	return strings.CutPrefix(subtree, eventRoot+".")
}

// subtreePatterns returns the patterns for a subtree of §13.6: the key and everything below it, or only the latter if it ends in ">".
func subtreePatterns(subtree string) []string {
	switch {
	case subtree == "":
		return []string{">"}
	case strings.HasSuffix(subtree, ">"):
		return []string{subtree}
	}
	return []string{subtree, subtree + ".>"}
}

// ValidEndpoint reports whether name is an endpoint's: labels of a-z, 0-9 and inner '-', joined by '.', at most 64 bytes (§13.2).
func ValidEndpoint(name string) bool { return endpointGrammar.fits(name) }

// ValidCommand reports whether name is a command token (§13.2).
func ValidCommand(name string) bool { return commandGrammar.fits(name) }
