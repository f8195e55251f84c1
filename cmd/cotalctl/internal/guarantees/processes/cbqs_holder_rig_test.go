//go:build integration && unix

package processes

import (
	"bytes"
	"crypto/ed25519"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/broker/cbqs/client"
	"github.com/cotalctl/cotalctl/broker/cbqs/keyfile"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cbqstest"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// cbqsUser runs a holder's commands on a stream of its own.
type cbqsUser struct {
	*testing.T
	space  *cbqstest.Space
	broker *cbqstest.Instance
	stream *cbqstest.Stream
	grant  *cbqs.Grant
	key    ed25519.PrivateKey
	dir    string
}

// newCBQSSpace starts a space in which no test reaches a rate, and records may have 1 MiB.
func newCBQSSpace(t *testing.T, o cbqstest.Options) *cbqstest.Space {
	space := cbqstest.New(t, o)
	space.SetParam("cbqs.max_message_bytes", 1<<20)
	space.SetParam("cbqs.max_append_bytes_per_sec", 1<<30)
	space.SetParam("cbqs.max_delivered_bytes_per_sec", 1<<30)
	return space
}

func newCBQSUser(t *testing.T, space *cbqstest.Space, broker *cbqstest.Instance) *cbqsUser {
	u := &cbqsUser{T: t, space: space, broker: broker, stream: space.Stream(t), dir: t.TempDir()}
	u.grant, u.key = u.stream.Grant()
	natstest.OK(t, keyfile.WriteKey(filepath.Join(u.dir, "key"), u.key))
	natstest.OK(t, keyfile.WriteGrant(filepath.Join(u.dir, "grant"), u.grant))
	return u
}

// withCBQSUsers runs tests in parallel on one broker.
func withCBQSUsers(t *testing.T, tests map[string]func(*cbqsUser)) {
	t.Parallel()
	space := newCBQSSpace(t, cbqstest.Options{})
	broker := space.Serve()
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(newCBQSUser(t, space, broker))
		})
	}
}

func (u *cbqsUser) args(command string) []string {
	return append(strings.Fields("cbqs "+command), "--url", u.broker.Endpoint, "--allow-loopback", "--tlsca", u.space.CertFile,
		"--key", filepath.Join(u.dir, "key"), "--grant", filepath.Join(u.dir, "grant"))
}

// run runs a command that must exit with code, and must write each of the notes to standard error.
func (u *cbqsUser) run(code int, command string, notes ...string) (stdout string) {
	u.Helper()
	var out, stderr strings.Builder
	u.ended(command, root.Run(u.args(command), nil, &out, &stderr), stderr.String(), code, notes...)
	return out.String()
}

func (u *cbqsUser) ended(command string, got int, stderr string, code int, notes ...string) {
	u.Helper()
	if got != code || slices.ContainsFunc(notes, func(note string) bool { return !strings.Contains(stderr, note) }) {
		u.Fatalf("%s: got exit code %d and %q, want %d and %q", command, got, stderr, code, notes)
	}
}

// cbqsCommand is a command in a process of its own.
type cbqsCommand struct {
	*exec.Cmd
	user   *cbqsUser
	stderr natstest.Log
}

func (u *cbqsUser) start(command string, stdout io.Writer) *cbqsCommand {
	c := &cbqsCommand{Cmd: exec.CommandContext(u.Context(), "cotalctl", u.args(command)...), user: u}
	c.Stdout, c.Stderr = stdout, &c.stderr
	natstest.OK(u, c.Start())
	return c
}

// work starts a worker of group 1 whose job is a shell script, in the user's folder.
func (u *cbqsUser) work(flags, job string) *cbqsCommand {
	args := append(u.args("consume --group 1 "+flags), "--", "sh", "-c", job)
	c := &cbqsCommand{Cmd: exec.CommandContext(u.Context(), "cotalctl", args...), user: u}
	c.Dir, c.Stderr = u.dir, &c.stderr
	natstest.OK(u, c.Start())
	return c
}

func (c *cbqsCommand) awaitNote(note string) {
	c.user.Helper()
	natstest.Await(c.user, func() string {
		if notes := c.stderr.String(); !strings.Contains(notes, note) {
			return fmt.Sprintf("%q in %q", note, notes)
		}
		return ""
	})
}

func (c *cbqsCommand) exits(code int, notes ...string) {
	c.user.Helper()
	_ = c.Wait()
	c.user.ended(strings.Join(c.Args[1:3], " "), c.ProcessState.ExitCode(), c.stderr.String(), code, notes...)
}

func (u *cbqsUser) session() *client.Session { return u.broker.Session(u, u.grant, u.key) }

// append stores n records of a size.
func (u *cbqsUser) append(lane uint64, n, size int) {
	u.Helper()
	_, err := appendAtOnce(u.T, u.session(), lane, n, size)
	natstest.OK(u, err)
}

// appendAtOnce returns the sequences that the broker has confirmed, and its last refusal.
func appendAtOnce(t *testing.T, s *client.Session, lane uint64, n, size int) (confirmed []uint64, failure error) {
	var calls []*client.Call
	for len(calls) < n {
		call, err := s.Send(t.Context(), &cbqs.Append{LaneID: lane, Payload: bytes.Repeat([]byte("x"), size)})
		if err != nil {
			failure = err
			break
		}
		calls = append(calls, call)
	}
	for _, call := range calls {
		response, err := call.Wait(t.Context())
		if err != nil {
			failure = err
			continue
		}
		confirmed = append(confirmed, response.(*cbqs.Appended).Sequence)
	}
	return confirmed, failure
}

// lease takes n records of a group as another holder, which does not answer for them.
func (u *cbqsUser) lease(lane, group uint64, n int) (*client.Session, []cbqs.ID) {
	u.Helper()
	grant, key := u.stream.Grant()
	s := u.broker.Session(u, grant, key)
	open := cbqs.OpenSubscription{Group: &cbqs.GroupSource{LaneID: lane, GroupID: group}}
	sub := natstest.Must(s.SubscribeWindow(u.Context(), open, 0))(u)
	defer sub.Close()
	var leases []cbqs.ID
	for range n {
		leases = append(leases, *natstest.Must(sub.Next(u.Context()))(u).Lease)
	}
	return s, leases
}

// shows checks the backlog that group show prints as text.
func (u *cbqsUser) shows(group string, waiting, leased, resting int) {
	u.Helper()
	_, got, _ := strings.Cut(u.run(0, "group show "+group), "\nwaiting")
	got, _, _ = strings.Cut(got, "\ngiven_up")
	want := fmt.Sprint(waiting, " leased ", leased, " resting ", resting)
	if got = strings.Join(strings.Fields(got), " "); got != want {
		u.Errorf("group %s: got waiting %s, want waiting %s", group, got, want)
	}
}

func (u *cbqsUser) givenUp() []uint64 { return u.printed(u.run(0, "group show 1 --given-up")) }

// printed returns the sequences of the lines that consume has printed, sorted.
func (u *cbqsUser) printed(stdout string) (sequences []uint64) {
	for line := range strings.Lines(stdout) {
		first, _, _ := strings.Cut(strings.TrimSpace(line), "\t")
		sequences = append(sequences, natstest.Must(strconv.ParseUint(first, 10, 64))(u))
	}
	slices.Sort(sequences)
	return sequences
}

// hasOnce checks that stdout has each record from first to last once, and no other.
func (u *cbqsUser) hasOnce(stdout string, first, last uint64) {
	u.Helper()
	var want []uint64
	for sequence := first; sequence <= last; sequence++ {
		want = append(want, sequence)
	}
	if got := u.printed(stdout); !slices.Equal(want, got) {
		u.Errorf("got %d records, want %d to %d once:\n%s", len(got), first, last, cmp.Diff(want, got))
	}
}
