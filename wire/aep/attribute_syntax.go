package aep

import (
	"net/netip"
	"slices"
	"strings"
	"time"
)

// alphabet is a set of bytes.
type alphabet [256]bool

func newAlphabet(letters string) *alphabet {
	var a alphabet
	for i := range len(letters) {
		a[letters[i]] = true
	}
	return &a
}

// span returns how many bytes at the start of text are in the alphabet.
func (a *alphabet) span(text string) int {
	for i := range len(text) {
		if !a[text[i]] {
			return i
		}
	}
	return len(text)
}

// spells reports whether text is non-empty and consists only of the alphabet's bytes.
func (a *alphabet) spells(text string) bool { return text != "" && a.span(text) == len(text) }

const (
	digits  = "0123456789"
	lower   = "abcdefghijklmnopqrstuvwxyz"
	letters = lower + "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
)

var (
	digitBytes     = newAlphabet(digits)
	hexBytes       = newAlphabet(digits + "abcdef")
	letterBytes    = newAlphabet(letters)
	extensionBytes = newAlphabet(lower + digits)
	typeBytes      = newAlphabet(lower + digits + "_")
	vendorBytes    = newAlphabet(lower + digits + "_-")
	wordBytes      = newAlphabet(letters + digits + "_-")
	schemeBytes    = newAlphabet(letters + digits + "+-.")
)

// categories lists all event categories of AEP-0002 §3.
var categories = []string{
	"tool", "run", "session", "progress", "attention", "agent", "control", "delegation", "resource", "error", "state", "assessment", "message",
}

func isExtensionName(name string) bool { return len(name) <= 20 && extensionBytes.spells(name) }

func isType(text string) bool {
	first, rest, _ := strings.Cut(text, ".")
	if first == "x" {
		var vendor string
		if vendor, rest, _ = strings.Cut(rest, "."); !vendorBytes.spells(vendor) || !strings.Contains(rest, ".") {
			return false
		}
	} else if !slices.Contains(categories, first) {
		return false
	}
	for token := range strings.SplitSeq(rest, ".") {
		if !typeBytes.spells(token) {
			return false
		}
	}
	return true
}

func isTraceparent(text string) bool {
	return len(text) == 55 && text[2] == '-' && text[35] == '-' && text[52] == '-' &&
		hexBytes.spells(text[:2]) && hexBytes.spells(text[3:35]) && hexBytes.spells(text[36:52]) && hexBytes.spells(text[53:])
}

// fits reports whether text has the form of a pattern in which 0 stands for any digit.
func fits(text, pattern string) bool {
	if len(text) != len(pattern) {
		return false
	}
	for i := range len(text) {
		if text[i] != pattern[i] && (pattern[i] != '0' || !digitBytes[text[i]]) {
			return false
		}
	}
	return true
}

func isTime(text string) bool {
	_, ok := parseTime(text)
	return ok
}

// Timestamp parses Time. A leap second becomes the preceding second. Do not use timestamps to order events (AEP-0001 §7).
func (e *Event) Timestamp() time.Time {
	t, _ := parseTime(e.Time)
	return t
}

// parseTime parses RFC 3339. time.Parse alone would refuse a lower-case t or z and leap seconds, and accept a comma or an offset of 24:60.
func parseTime(text string) (time.Time, bool) {
	const start = "0000-00-00T00:00:00"
	if text = strings.ToUpper(text); len(text) <= len(start) || !fits(text[:len(start)], start) || text[len(start)] == ',' {
		return time.Time{}, false
	}
	if offset := text[len(text)-5:]; offset[4] != 'Z' && (!fits(offset, "00:00") || offset[:2] > "23" || offset[3:] > "59") {
		return time.Time{}, false
	}
	leap := text[17:19] == "60"
	if leap {
		text = text[:17] + "59" + text[19:]
	}
	t, err := time.Parse(time.RFC3339, text)
	return t, err == nil && (!leap || t.UTC().Hour() == 23 && t.UTC().Minute() == 59)
}

// isURI checks the scheme, the escapes and the host's brackets and port (RFC 3986). Other characters, even spaces, may be unescaped,
// because adapters copy vendors' session ids into the source unchanged.
func isURI(text string) bool {
	scheme, rest, ok := strings.Cut(text, ":")
	if !ok || !schemeBytes.spells(scheme) || !letterBytes[scheme[0]] {
		return false
	}
	for i := range len(rest) {
		if rest[i] < ' ' || rest[i] == 0x7f || rest[i] == '%' && (i+2 >= len(rest) || !hexBytes.spells(strings.ToLower(rest[i+1:i+3]))) {
			return false
		}
	}
	authority, ok := strings.CutPrefix(rest, "//")
	if end := strings.IndexAny(authority, "/?#"); end >= 0 {
		authority = authority[:end]
	}
	return !ok || isHost(authority[strings.LastIndexByte(authority, '@')+1:])
}

func isHost(text string) bool {
	if colon := strings.LastIndexByte(text, ':'); colon >= 0 && digitBytes.span(text[colon+1:]) == len(text)-colon-1 {
		text = text[:colon]
	}
	if strings.HasPrefix(text, "[") && strings.HasSuffix(text, "]") {
		address, err := netip.ParseAddr(text[1 : len(text)-1])
		return err == nil && address.Is6() && address.Zone() == ""
	}
	return !strings.ContainsAny(text, ":[ \\^`{|}")
}
