package rig

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// PolicyDir is a directory to which versions of the policy shop are applied.
type PolicyDir struct {
	*testing.T
	Dir string
}

// NewPolicyDir names a directory that the first apply makes.
func NewPolicyDir(t *testing.T) PolicyDir { return PolicyDir{t, filepath.Join(t.TempDir(), "D")} }

func (p PolicyDir) Check(err error) { p.Helper(); natstest.OK(p.T, err) }

// Apply applies a policy, checks the exit code, and matches the output against the regular expressions.
func (p PolicyDir) Apply(code int, policy, flags string, want ...string) {
	p.Helper()
	file := p.Dir + ".yaml"
	p.Check(os.WriteFile(file, []byte("policy: shop\n"+policy), 0o600))
	out, _ := Command(p, code, append([]string{"apply", file, "--dir", p.Dir, "--out", p.Out(), "--timeout", Patience.String()},
		strings.Fields(flags)...)...)
	for _, line := range want {
		if !regexp.MustCompile("(?m)" + line).MatchString(out) {
			p.Errorf("want %s in:\n%s", line, out)
		}
	}
}

func (p PolicyDir) Mint(args ...string) string {
	p.Helper()
	file := filepath.Join(p.TempDir(), "user.creds")
	Command(p, 0, append([]string{"mint", "--dir", p.Dir, "-o", file}, args...)...)
	return file
}

// Publishes checks that the server admits one subject and refuses another.
func (p PolicyDir) Publishes(nc *nats.Conn, admitted, refused string) {
	p.Helper()
	for _, subject := range []string{admitted, refused} {
		p.Check(nc.Publish(subject, nil))
		if got := RefusedBy(p, nc, subject); got != (subject == refused) {
			p.Errorf("publish %s: refused is %t", subject, got)
		}
	}
}

// FullProfile returns a profile that cannot be a scoped key's template, because it has both a queue entry and a placeholder.
func FullProfile(publish string) string {
	return `full: {publish: ` + publish + `, subscribe: "in.{user}", rows: [{serve: {subject: jobs, queue: q}}]}`
}

func (p PolicyDir) Out() string { return p.Dir + "-creds" }

// Below returns the pattern of a plan's line in the group with this heading.
func Below(heading, line string) string {
	return "^" + regexp.QuoteMeta(heading) + `\n( .*\n)* +` + line
}
