package diff

import (
	"fmt"
	"strings"
	"testing"

	"github.com/nats-io/jwt/v2"
)

// wantUnknownIsGain adds and changes a key that no release knows. side gets the key and its value as YAML, or "".
func wantUnknownIsGain(t *testing.T, side func(entry string) *Side) {
	t.Helper()
	wantVerdicts(t, "unchanged", side("later: a"), side("later: a"), neitherWay)
	for _, pair := range [][2]string{
		{"", "later: true"},
		{"later: 1", "later: 2"},
		{"later: [a]", "later: [a, b]"},
		{"later: {a: b}", "later: {a: c}"},
	} {
		wantVerdicts(t, fmt.Sprintf("%q", pair), side(pair[0]), side(pair[1]), bothWays)
		if t.Failed() {
			return
		}
	}
}

func unknownKeysAreGains(t *testing.T) {
	for format, places := range map[string][]string{
		"JSON": {"%s", "mirror: {name: T, %s}", "sources: [{name: T, %s}]", "sources: [{name: T, external: {api: a, %s}}]",
			"sources: [{name: T, subject_transforms: [{src: a, dest: b, %s}]}]", "republish: {dest: x.>, %s}",
			"subject_transform: {dest: x.>, %s}", "placement: {cluster: a, %s}", "consumer_limits: {max_ack_pending: 5, %s}"},
		"Stream": {"%s", "mirror: {name: T, %s}", "sources: [{name: T, %s}]", "sources: [{name: T, subjectTransforms: [{source: a, dest: b, %s}]}]",
			"republish: {destination: x.>, %s}", "subjectTransform: {dest: x.>, %s}", "placement: {cluster: a, %s}",
			"consumerLimits: {maxAckPending: 5, %s}"},
		"KeyValue":    {"%s", "mirror: {name: T, %s}", "sources: [{name: T, %s}]", "republish: {destination: x.>, %s}"},
		"ObjectStore": {"%s"},
		"Consumer":    {"%s"},
	} {
		for _, place := range places {
			t.Run(format+" "+place, func(t *testing.T) {
				wantUnknownIsGain(t, func(entry string) *Side {
					settings := objectOf(fmt.Sprintf(place, entry))
					if format == "JSON" {
						return jsonSide(t, with(objectOf("name: S, retention: limits, storage: file"), settings))
					}
					return nackSide(t, format, settings)
				})
			})
		}
	}
}

// laterClaims are claims with more keys, which follow the first occurrence of a text in their JSON.
type laterClaims struct {
	knownClaims
	after string
	more  object
}

type knownClaims = jwt.Claims

func (c laterClaims) MarshalJSON() ([]byte, error) {
	text := jsonOf(c.knownClaims)
	if !strings.Contains(text, c.after) {
		return nil, fmt.Errorf("no %s in %s", c.after, text)
	}
	for key, value := range c.more {
		text = strings.Replace(text, c.after, fmt.Sprintf("%s%q:%s,", c.after, key, jsonOf(value)), 1)
	}
	return []byte(text), nil
}

func unknownClaimsAreGains(t *testing.T) {
	h := newHierarchy()
	c := h.claims(false)
	c.Account.Exports.Add(&jwt.Export{Subject: "e", Type: jwt.Stream}, &jwt.Export{Subject: "f", Type: jwt.Stream})
	c.Account.Imports.Add(&jwt.Import{Subject: "i", Account: h.otherAccount, Type: jwt.Stream})
	side := func(t *testing.T, file string, claims laterClaims) *Side {
		files := h.files(c)
		files[file] = signAsIs(claims, h.keys)
		return sideOf(t, files)
	}
	for _, tt := range []struct {
		file   string
		claims jwt.Claims
		places string
	}{
		{"o.jwt", c.Operator, `{ "nats":{`},
		{"a.jwt", c.Account, `{ "nats":{ "limits":{ "exports":[{ "imports":[{ "signing_keys":[{ "template":{ "default_permissions":{`},
		{"u.jwt", c.User, `{ "nats":{ "pub":{ "times":[{`},
	} {
		for place := range strings.FieldsSeq(tt.places) {
			t.Run(tt.file+" "+place, func(t *testing.T) {
				wantUnknownIsGain(t, func(entry string) *Side { return side(t, tt.file, laterClaims{tt.claims, place, objectOf(entry)}) })
			})
		}
	}
	first := side(t, "a.jwt", laterClaims{c.Account, `"subject":"e",`, objectOf("later: true")})
	second := side(t, "a.jwt", laterClaims{c.Account, `"subject":"f",`, objectOf("later: true")})
	wantVerdicts(t, "the key moves to another export", first, second, bothWays)
}
