package problem

import (
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
)

// keyMaterial matches a seed or a JWT, even a truncated one. It also matches a whole seed inside a longer word, and a lower-case seed, as
// in a tag. A public key is too short to contain a seed. A word of 26 letters is left, because the random ids of messages have that form.
var keyMaterial = lazy.Regexp(`\bS[OACNUX][A-Z2-7]{25,}|S[OACNUX][A-Z2-7]{56}|s[oacnux]a[a-z2-7]{55}|\beyJ[A-Za-z0-9_-]{8,}[A-Za-z0-9_.-]*`)

// agentSecret matches the secret that a plane gives to a managed agent: a prefix, four fields and a MAC.
var agentSecret = lazy.Regexp(`\w+-secret:(?:\w+:){4}[0-9a-f]+`)

// A URL can carry a secret before the host, or as the content of a data: URL. A password may contain / and @, unless it looks like a port.
var (
	userInfo   = lazy.Regexp(`(://)(?:[^\s/"'@:\[]*:\d*[^\s\d/"',@][^\s"',]*|[^\s/"'@]+)@`)
	dataOfURLs = lazy.Regexp(`(?i)(\bdata:[^\s,"']*,)[^\s"']+`)
)

// Redact removes seeds, JWTs and URL secrets from a text that quotes user input. A key file that was passed by mistake must not be echoed.
func Redact(text string) string {
	if !mayHoldKeys(text) {
		return text
	}
	text = userInfo().ReplaceAllString(dataOfURLs().ReplaceAllString(text, "${1}[redacted]"), "$1")
	text = agentSecret().ReplaceAllString(text, "[key material]")
	return keyMaterial().ReplaceAllString(text, "[key material]")
}

// mayHoldKeys quickly checks whether a text contains the start of any secret. Most texts do not, and can skip the slow regular expressions.
func mayHoldKeys(text string) bool {
	for i := 0; i+3 < len(text); i++ {
		switch text[i] {
		case 'S':
			if strings.IndexByte("OACNUX", text[i+1]) >= 0 && startsAsSeed(text[i+2:]) {
				return true
			}
		case 's':
			if text[i+2] == 'a' && strings.IndexByte("oacnux", text[i+1]) >= 0 {
				return true
			}
		case 'e':
			if text[i+1] == 'y' && text[i+2] == 'J' {
				return true
			}
		case ':':
			if text[i+1] == '/' && text[i+2] == '/' || i >= 4 && strings.EqualFold(text[i-4:i], "data") || strings.HasSuffix(text[:i], "-secret") {
				return true
			}
		}
	}
	return false
}

// startsAsSeed reports whether a text starts with as many letters of a seed as keyMaterial needs. Fewer would let in words such as CONSUMER.
func startsAsSeed(text string) bool {
	const least = 25
	return len(text) >= least && !strings.ContainsFunc(text[:least], func(c rune) bool { return (c < 'A' || c > 'Z') && (c < '2' || c > '7') })
}
