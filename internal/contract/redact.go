package contract

import (
	"regexp"
	"strings"
)

// keyMaterial is what a seed or a JWT looks like, also where it was cut, and a whole seed also inside a longer word. A public key is
// too short to hold one. A seed in a tag is in lower case.
var keyMaterial = regexp.MustCompile(`\bS[OACNUX][A-Z2-7]{24,}|S[OACNUX][A-Z2-7]{56}|s[oacnux]a[a-z2-7]{55}|\beyJ[A-Za-z0-9_-]{8,}[A-Za-z0-9_.-]*`)

// agentSecret is the secret that a plane gives to a managed agent: a prefix, four fields and a MAC.
var agentSecret = regexp.MustCompile(`\w+-secret:(?:\w+:){4}[0-9a-f]+`)

// In URLs a secret stands before the host, or is the content of data:. A password may hold / and @, unless it reads as a port.
var (
	userInfo   = regexp.MustCompile(`(://)(?:[^\s/"'@:\[]*:\d*[^\s\d/"',@][^\s"',]*|[^\s/"'@]+)@`)
	dataOfURLs = regexp.MustCompile(`(?i)(\bdata:[^\s,"']*,)[^\s"']+`)
)

// Redact removes seeds, JWTs and the secrets of URLs from a text that quotes somebody's input: a key file given in the place of another must
// not be read out.
func Redact(text string) string {
	if !mayHoldKeys(text) {
		return text
	}
	text = userInfo.ReplaceAllString(dataOfURLs.ReplaceAllString(text, "${1}[redacted]"), "$1")
	text = agentSecret.ReplaceAllString(text, "[key material]")
	return keyMaterial.ReplaceAllString(text, "[key material]")
}

// mayHoldKeys reports whether some part of a text begins as a secret does. Most texts have none, and a search by the expression
// costs more than all else that is done to them.
func mayHoldKeys(text string) bool {
	for i := 0; i+3 < len(text); i++ {
		switch text[i] {
		case 'S':
			if strings.IndexByte("OACNUX", text[i+1]) >= 0 && seedLetter(text[i+2]) && seedLetter(text[i+3]) {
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

func seedLetter(c byte) bool { return 'A' <= c && c <= 'Z' || '2' <= c && c <= '7' }
