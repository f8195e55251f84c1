package cotal_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// Client-side methods must not use ep.Refuse. A handler may return their errors, and its caller would then believe that the handler did not
// run.
func TestOnlyTheServingSideRefuses(t *testing.T) {
	asking := regexp.MustCompile(`^\(\w+ \*?(Conn|Endpoint|Submission|Lease|Issuer|Redeemed|Offer|Membership|Message|party|login)\)`)
	for _, file := range must.Get(filepath.Glob("*.go")) {
		for body := range strings.SplitSeq(string(must.Get(os.ReadFile(file))), "\nfunc ") {
			if head, _, _ := strings.Cut(body, "\n"); asking.MatchString(head) && strings.Contains(body, "ep.Refuse(") {
				t.Errorf("%s: func %s uses ep.Refuse, want declined", file, head)
			}
		}
	}
}
