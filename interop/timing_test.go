package interop

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

var timing = flag.String("timing", "", "run the measurements, and write their figures into this file")

// The doctor's time targets on a cluster of three.
const (
	roundTrips  = 3                      // a complete report may take this many VARZ round trips
	beside      = 20 * time.Millisecond  // time allowed on top of the round trips
	silence     = 2 * time.Second        // the timeout when a server is missing
	afterwards  = 100 * time.Millisecond // how long the report may take after the timeout
	heading     = "## Doctor\n"          // heading of the section with the results
	doctorInbox = "_INBOX_doctor"
)

// timed is one way to check three servers, with its duration in each round.
type timed struct {
	name string
	op   func() error
	took []time.Duration
}

func (w *timed) quantile(q float64) time.Duration {
	sorted := slices.Sorted(slices.Values(w.took))
	return sorted[int(q*float64(len(sorted)-1)+0.5)]
}

// clinic is a cluster of three stock servers with the clients that check it.
type clinic struct {
	t     *testing.T
	fleet *natstest.Fleet
	nc    *nats.Conn
	in    chan *nats.Msg // answers to fan-out requests
	creds string         // file of the doctor's credential
	wide  string         // file of an unrestricted credential, which the nats command needs
}

func newClinic(t *testing.T) *clinic {
	t.Helper()
	c := &clinic{t: t, fleet: natstest.StartProcesses(t, 3), in: make(chan *nats.Msg, 16)}
	var perms jwt.Permissions
	for _, z := range []string{"VARZ", "JSZ", "ROUTEZ", "GATEWAYZ", "LEAFZ", "ACCOUNTZ", "CONNZ", "STATSZ"} {
		perms.Pub.Allow.Add("$SYS.REQ.SERVER.PING." + z)
	}
	perms.Pub.Allow.Add(doctor.SubjectUserInfo, "$SYS.REQ.ACCOUNT.*.CLAIMS.LOOKUP")
	user := c.fleet.System.User(t, perms, func(u *jwt.UserClaims) {
		u.Sub.Allow.Add(doctorInbox+".>", "_INBOX_"+u.Subject+".>")
		u.Expires = time.Now().Add(time.Hour).Unix()
		u.AllowedConnectionTypes.Add(jwt.ConnectionTypeStandard)
	})
	c.creds, c.wide = user.File(t), c.fleet.System.User(t, jwt.Permissions{}).File(t)
	c.nc = c.fleet.Server(t, "n1").Connect(t, user, nats.CustomInboxPrefix(doctorInbox))
	if _, err := c.nc.ChanSubscribe(doctorInbox+".varz", c.in); err != nil {
		t.Fatal(err)
	}
	return c
}

// varz is one fan-out request with its three answers.
func (c *clinic) varz() error {
	if err := c.nc.PublishRequest("$SYS.REQ.SERVER.PING.VARZ", doctorInbox+".varz", nil); err != nil {
		return err
	}
	for range 3 {
		select {
		case <-c.in:
		case <-time.After(patience):
			return fmt.Errorf("no three answers")
		}
	}
	return nil
}

// look runs the same checks as cotalctl doctor, on an open connection.
func (c *clinic) look(timeout time.Duration, accounts ...doctor.Account) (*doctor.Report, error) {
	s, err := doctor.Gather(context.Background(), c.nc, doctor.Options{Timeout: timeout, Servers: 3, Identify: true, Accounts: accounts})
	if err != nil {
		return nil, err
	}
	return doctor.Judge(s, doctor.Floors{Version: "2.12", Hardened: "2.15.3", ControlLine: 20000, Payload: 1 << 20}, doctor.Expect{Servers: 3}), nil
}

// process runs a program and fails unless it exits with code, or code is anyCode.
func (c *clinic) process(code int, name string, args ...string) func() error {
	return func() error {
		out, err := exec.Command(name, args...).CombinedOutput()
		if got := exitCode(err); got != code && code != anyCode {
			return fmt.Errorf("%s %v: exit %d, want %d: %s", filepath.Base(name), args, got, code, out)
		}
		return nil
	}
}

const anyCode = -2

func exitCode(err error) int {
	if err == nil {
		return 0
	}
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
		return exit.ExitCode()
	}
	return -1
}

// TestDoctorTiming measures in one run how long it takes to learn that three servers are fit, and that one of them is missing.
func TestDoctorTiming(t *testing.T) {
	if *timing == "" {
		t.Skip("only with -timing FILE: the figures are those of a machine with nothing else to do")
	}
	p := build(t)
	c := newClinic(t)
	n1 := c.fleet.Server(t, "n1").URL()
	accounts := []doctor.Account{{Name: "space", Key: c.fleet.Account.PublicKey()}, {Name: "system", Key: c.fleet.System.PublicKey()}}
	expect := func(complete bool, accounts ...doctor.Account) func() error {
		return func() error {
			r, err := c.look(silence, accounts...)
			if err == nil && r.Complete != complete {
				err = fmt.Errorf("complete %v, want %v: %+v", r.Complete, complete, r.Checks)
			}
			return err
		}
	}
	stock := func(code int, args ...string) func() error {
		return c.process(code, p.nats, append([]string{"--server", n1, "--creds", c.wide, "--timeout", silence.String()}, args...)...)
	}
	ours := func(code int) func() error {
		return c.process(code, p.product, "doctor", "--server", n1, "--creds", c.creds, "--contract", "cotal-v0.5", "--servers", "3",
			"--timeout", silence.String())
	}
	meta := []string{"server", "check", "meta", "--expect", "3", "--lag-critical", "100", "--seen-critical", "60s"}
	healthy := []*timed{
		{name: "one VARZ request, three answers", op: c.varz},
		{name: "doctor: Gather and Judge, dialing each server's address", op: expect(true)},
		{name: "doctor: also checking two accounts on every server", op: expect(true, accounts...)},
		{name: "`cotalctl doctor --servers 3`", op: ours(0)},
		{name: "`nats server list 3`", op: stock(0, "server", "list", "3")},
		{name: "`nats server check connection`", op: stock(0, "server", "check", "connection")},
		{name: "`nats server check meta --expect 3`", op: stock(0, meta...)},
	}
	c.rounds(40, healthy)
	c.fleet.Server(t, "n3").Kill()
	missing := []*timed{
		{name: "doctor: Gather and Judge", op: expect(false)},
		{name: "doctor: also checking two accounts on every server", op: expect(false, accounts...)},
		{name: "`cotalctl doctor --servers 3 --timeout 2s`", op: ours(3)},
		{name: "`nats server list 3 --timeout 2s`", op: stock(0, "server", "list", "3")},
		{name: "`nats server check meta --expect 3`", op: stock(anyCode, meta...)},
	}
	c.rounds(5, missing)
	text := timingReport(healthy, missing)
	t.Log("\n" + text)
	if err := replaceSection(*timing, text); err != nil {
		t.Fatal(err)
	}
}

// rounds runs every way once in each round; the first one is not recorded.
func (c *clinic) rounds(n int, ways []*timed) {
	c.t.Helper()
	for round := range n + 1 {
		for k := range ways {
			w := ways[(round+k)%len(ways)]
			start := time.Now()
			if err := w.op(); err != nil {
				c.t.Fatalf("%s: %v", w.name, err)
			}
			if round > 0 {
				w.took = append(w.took, time.Since(start))
			}
		}
	}
}

func timingReport(healthy, missing []*timed) string {
	var b strings.Builder
	ms := func(d time.Duration) string { return fmt.Sprintf("%.1f", float64(d)/float64(time.Millisecond)) }
	table := func(ways []*timed) {
		b.WriteString("| what | ms | 10th to 90th percentile, ms | runs |\n|---|---:|---|---:|\n")
		for _, w := range ways {
			fmt.Fprintf(&b, "| %s | %s | %s to %s | %d |\n", w.name, ms(w.quantile(0.5)), ms(w.quantile(0.1)), ms(w.quantile(0.9)), len(w.took))
		}
	}
	b.WriteString(heading + "\nThe doctor and the `nats` command of natscli v0.5.0 take turns to check a cluster of three stock nats-server processes\n" +
		"on loopback. The first three rows use a connection that is already open; the other rows time a whole process.\n" +
		"To measure only this section, run `cd interop && go test -run TestDoctorTiming -timing ../docs/performance.md .`\n\n")
	table(healthy)
	got, bound := healthy[1].quantile(0.5), roundTrips*healthy[0].quantile(0.5)+beside
	all := healthy[2].quantile(0.5)
	fmt.Fprintf(&b, "\nTarget: a complete report takes at most %d round trips plus %s ms, which is %s ms here. Got %s ms: **%s**.\n"+
		"With the two accounts, it took %s ms: **%s**.\n\n",
		roundTrips, ms(beside), ms(bound), ms(got), met(got <= bound), ms(all), met(all <= bound))
	b.WriteString("For the next table one server is killed, and the doctor is timed until it reports that server as missing.\n" +
		"`nats server list` prints a shorter list and exits with 0. `nats server check meta` answers at once: it exits with 0 until the\n" +
		"killed server has been silent for 10 s, and with 2 after that.\n\n")
	table(missing)
	got, bound = missing[1].quantile(0.9), silence+afterwards
	whole := missing[2].quantile(0.9)
	fmt.Fprintf(&b, "\nTarget: the doctor reports the missing server within %s ms, at the 90th percentile. Counted from the first request,\n"+
		"and with the two accounts, it took %s ms: **%s**. The whole process, whose startup counts towards `--timeout`, took %s ms: **%s**.\n",
		ms(bound), ms(got), met(got <= bound), ms(whole), met(whole <= bound))
	return b.String()
}

func met(yes bool) string {
	if yes {
		return "met"
	}
	return "not met"
}

// replaceSection puts the section at the end of the file, in place of an earlier one.
func replaceSection(path, section string) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	title, _, _ := strings.Cut(section, "\n")
	kept, rest, _ := strings.Cut(string(data), "\n"+title+"\n")
	if next := strings.Index(rest, "\n## "); next >= 0 {
		kept += rest[next:]
	}
	return os.WriteFile(path, []byte(strings.TrimRight(kept, "\n")+"\n\n"+section), 0o644)
}
