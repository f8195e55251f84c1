//go:build integration

package processes

import (
	"encoding/pem"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/broker/cbqs/client/clienttest"
	"github.com/cotalctl/cotalctl/broker/cbqs/keyfile"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// appendToPeer runs cbqs append against a peer that treats the nth append by the nth letter of the plan:
// r is RateLimited, i Internal, l LaneClosed, x no answer, X the end of the connection; all else is stored.
func appendToPeer(t *testing.T, plan, input string, flags ...string) (code int, stored, stdout, stderr string) {
	log := make(chan string, 100)
	s := clienttest.Serve(t, clienttest.Script(func(p *clienttest.Peer, r *cbqs.Request) {
		a, ok := r.Body.(*cbqs.Append)
		if !ok {
			p.Refuse(r, cbqs.VerbDenied)
			return
		}
		step := (plan + ".")[0]
		plan = plan[min(1, len(plan)):]
		switch step {
		case 'r', 'i', 'l':
			p.Refuse(r, map[byte]cbqs.Code{'r': cbqs.RateLimited, 'i': cbqs.Internal, 'l': cbqs.LaneClosed}[step])
		case 'x':
		case 'X':
			p.CloseNow()
		default:
			log <- string(a.Payload)
			p.Reply(r, &cbqs.Appended{Sequence: uint64(len(log))})
		}
	}))
	dir := t.TempDir()
	key, grant, ca := filepath.Join(dir, "key"), filepath.Join(dir, "grant"), filepath.Join(dir, "ca")
	for _, err := range []error{
		keyfile.WriteKey(key, s.Holder), keyfile.WriteGrant(grant, s.Grant),
		os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}), 0o600),
	} {
		natstest.OK(t, err)
	}
	var out, notes strings.Builder
	args := append([]string{"cbqs", "append", "--url", s.Endpoint, "--allow-loopback", "--tlsca", ca, "--key", key, "--grant", grant}, flags...)
	code = root.Run(args, strings.NewReader(input), &out, &notes)
	for len(log) > 0 {
		stored += <-log + ","
	}
	return code, stored, strings.Join(strings.Fields(out.String()), " "), notes.String()
}

func TestCBQSAppendSaysWhatIsStored(t *testing.T) {
	t.Parallel()
	const four = "a\nb\nc\nd\n"
	for name, c := range map[string]struct {
		plan, input    string
		flags          []string
		code           int
		stored, stdout string
		note           string
	}{
		"line ends":           {"", "a\r\n\nb", nil, 0, "a,,b,", "1 2 3", ""},
		"rate limited":        {"..rr", four, nil, 0, "a,b,c,d,", "1 2 3 4", "RateLimited (3913)"},
		"overtaken":           {"..r.", four, nil, 3, "a,b,d,", "1 2 - 3", "marked - are not stored, but later ones are"},
		"one by one":          {"..r.", four, []string{"--window", "1"}, 0, "a,b,c,d,", "1 2 3 4", "waiting"},
		"refused":             {"..ll", four, nil, 3, "a,b,", "1 2", "record 3: LaneClosed (3927)"},
		"larger ends a round": {"..l", "a\nb\nlong\nd\n", nil, 3, "a,b,", "1 2", "it is not stored, nor any after it"},
		"connection lost":     {"..xX", four, nil, 1, "a,b,", "1 2 ? ?", "it is unknown whether"},
		"internal":            {"i", four, nil, 1, "", "?", "none is stored from record 2 on"},
		"line too long":       {"", "a\n" + strings.Repeat("b", 1<<20+1) + "\nc\n", nil, 1, "a,", "1", "record 2: the record is larger than 1 MiB"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			code, stored, stdout, stderr := appendToPeer(t, c.plan, c.input, c.flags...)
			if diff := cmp.Diff([]any{c.code, c.stored, c.stdout}, []any{code, stored, stdout}); diff != "" || !strings.Contains(stderr, c.note) {
				t.Errorf("%s\n%s, want %q", diff, stderr, c.note)
			}
		})
	}
}
