package problem_test

import (
	"crypto/rand"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/base/problem"
)

func TestRedact(t *testing.T) {
	t.Parallel()
	seed := "SU" + strings.Repeat("A", 56)
	for text, want := range map[string]string{
		"open " + seed + ": no such file":                      "open [key material]: no such file",
		"a JWT eyJhbGciOiJub25lIn0.eyJzdWIiOiJVIn0.c2ln":       "a JWT [key material]",
		"open data:;base64,c2VjcmV0: no":                       "open data:;base64,[redacted] no",
		"DATA:text/plain;base64,c2VjcmV0":                      "DATA:text/plain;base64,[redacted]",
		`parse "nats://ops:secret@n1:4222": bad`:               `parse "nats://n1:4222": bad`,
		"nats://secret@n1,tls://ops:secret@n2":                 "nats://n1,tls://n2",
		"socks5://ops:secret@127.0.0.1:1":                      "socks5://127.0.0.1:1",
		"see https://example.com/a@b, or write to ops@n1":      "see https://example.com/a@b, or write to ops@n1",
		"owner:" + strings.ToLower(seed):                       "owner:[key material]",
		"nats://ops:se/cr@et@n1:4222":                          "nats://n1:4222",
		"http://n1:80/a@b http://[::1]/a@b":                    "http://n1:80/a@b http://[::1]/a@b",
		"metadata: a, b":                                       "metadata: a, b",
		"user U" + strings.Repeat("A", 55) + " of nats://n1:1": "user U" + strings.Repeat("A", 55) + " of nats://n1:1",
	} {
		if diff := cmp.Diff(want, problem.Redact(text)); diff != "" {
			t.Error(diff)
		}
	}
}

func TestRedactLeavesRandomIDs(t *testing.T) {
	t.Parallel()
	for _, kind := range "OACNUX" {
		id := "S" + string(kind) + rand.Text()[2:]
		if diff := cmp.Diff(id+" [key material]", problem.Redact(id+" "+id+"A")); diff != "" {
			t.Error(diff)
		}
	}
}
