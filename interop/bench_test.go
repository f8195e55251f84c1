//go:build bench && unix

package interop

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/spaces"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/timing"
)

const (
	silence     = 2 * time.Second // the timeout when a server is missing
	doctorInbox = "_INBOX_doctor"
)

// clinic is a cluster of three stock servers with the clients that check it.
type clinic struct {
	fleet *natstest.Fleet
	nc    *nats.Conn
	in    chan *nats.Msg // answers to fan-out requests
	creds string         // file of the doctor's credential
	wide  string         // file of an unrestricted credential, which the nats command needs
}

func newClinic(t testing.TB) *clinic {
	t.Helper()
	c := &clinic{fleet: natstest.StartProcesses(t, 3), in: make(chan *nats.Msg, 16)}
	var perms jwt.Permissions
	for _, z := range []string{"VARZ", "JSZ", "ROUTEZ", "GATEWAYZ", "LEAFZ", "ACCOUNTZ", "CONNZ", "STATSZ", "HEALTHZ"} {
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
	floors := doctor.Floors{Version: "2.12", Hardened: "2.15.3", ControlLine: 20000, Payload: 1 << 20}
	return doctor.Judge(s, floors, doctor.Expect{Servers: 3}), nil
}

// process is a benchmark of a program that must exit with one of the codes.
func process(codes []int, name string, args ...string) func(*testing.B) {
	return func(b *testing.B) {
		for b.Loop() {
			if r := finish(b, exec.Command(name, args...)); !slices.Contains(codes, r.code) {
				b.Fatalf("%s %v: exit %d, want one of %d: %s%s", filepath.Base(name), args, r.code, codes, r.stdout, r.stderr)
			}
		}
	}
}

// BenchmarkDoctor measures how long it takes to learn that three servers are fit, and that one of them is missing.
func BenchmarkDoctor(b *testing.B) {
	p, c := build(b), newClinic(b)
	n1 := c.fleet.Server(b, "n1").URL()
	accounts := []doctor.Account{{Name: "space", Key: c.fleet.Account.PublicKey()}, {Name: "system", Key: c.fleet.System.PublicKey()}}
	expect := func(complete bool, accounts ...doctor.Account) func(*testing.B) {
		return timing.Loop(func() error {
			r, err := c.look(silence, accounts...)
			if err == nil && r.Complete != complete {
				err = fmt.Errorf("complete %v, want %v: %+v", r.Complete, complete, r.Checks)
			}
			return err
		})
	}
	stock := func(line string, codes ...int) func(*testing.B) {
		return process(codes, p.nats, append(strings.Fields(line), "--server", n1, "--creds", c.wide, "--timeout", silence.String())...)
	}
	ours := func(codes ...int) func(*testing.B) {
		return process(codes, p.product, "doctor", "--server", n1, "--creds", c.creds, "--contract", "cotal-v0.5", "--servers", "3",
			"--timeout", silence.String())
	}
	const list, meta = "server list 3", "server check meta --expect 3 --lag-critical 100 --seen-critical 60s"
	timing.Turns(b, 40, timing.Ways{"varz": timing.Loop(c.varz), "gather": expect(true), "accounts": expect(true, accounts...),
		"command": ours(0), "list": stock(list, 0), "connection": stock("server check connection", 0), "meta": stock(meta, 0)})
	c.fleet.Server(b, "n3").Kill()
	timing.Turns(b, 5, timing.Ways{"missing/gather": expect(false), "missing/accounts": expect(false, accounts...),
		"missing/command": ours(3), "missing/list": stock(list, 0), "missing/meta": stock(meta, 0, 1, 2)})
}

// BenchmarkDoctorStreams measures the doctor on one stock server with few and with many streams, which have a consumer each.
func BenchmarkDoctorStreams(b *testing.B) {
	p := build(b)
	with := func(streams int) func(*testing.B) {
		s := natstest.StartProcesses(b, 1)
		server := s.Server(b, "n1")
		js := natstest.Must(natstest.JetStream(server.Connect(b, s.Account.User(b, jwt.Permissions{}))))(b)
		for i := range streams {
			stream := natstest.Must(js.CreateStream(b.Context(), jetstream.StreamConfig{Name: fmt.Sprint("S", i), Storage: jetstream.MemoryStorage}))(b)
			natstest.Must(stream.CreateConsumer(b.Context(), jetstream.ConsumerConfig{Durable: "c"}))(b)
		}
		creds := s.System.User(b, jwt.Permissions{}).File(b)
		return process([]int{0}, p.product, "doctor", "--contract", "none", "--server", server.URL(), "--creds", creds)
	}
	timing.Turns(b, 10, timing.Ways{"few": with(timing.Size(500, 5)), "many": with(timing.Size(5000, 50))})
}

// installed returns a copy of a program. On Linux, a file that the linker has just written can start a tenth slower than a copy.
func installed(b *testing.B, program string) string {
	path := filepath.Join(b.TempDir(), filepath.Base(program))
	check(b, os.WriteFile(path, must(os.ReadFile(program))(b), 0o700))
	return path
}

// BenchmarkMintCommand measures one process that makes one credential: of a space, of a policy, and with the stock nsc.
func BenchmarkMintCommand(b *testing.B) {
	built := build(b)
	built.product = installed(b, built.product)
	built.nsc = installed(b, built.nsc)
	d := deploy(b, built, "nsc store", "APP")
	d.write(b, "policy.yaml", "policy: shop\nprofiles: {web: {subscribe: \"in.{user}.>\"}}")
	d.call(b, built.product, "provision", "space", "main", "--dir", "space", "--offline")
	d.call(b, built.product, "apply", "policy.yaml", "--dir", "policy", "--yes")
	users := 0
	each := func(program, line string) func(*testing.B) {
		return func(b *testing.B) {
			for b.Loop() {
				users++
				d.call(b, program, strings.Fields(strings.ReplaceAll(line, "NAME", fmt.Sprint("u", users)))...)
			}
		}
	}
	dir := must(spaces.Open(spaces.Config{Dir: filepath.Join(d.home, "library")}))(b)
	must(dir.Apply(b.Context(), spaces.Policy{File: filepath.Join(d.home, "policy.yaml")}))(b)
	library := func(b *testing.B) {
		syscall.Sync() // otherwise the first record would also flush what nsc has written
		for b.Loop() {
			users++
			must(dir.Mint(b.Context(), "shop", spaces.User{Profile: "web", Params: map[string]any{"user": fmt.Sprint("u", users)}}))(b)
		}
	}
	record := func(b *testing.B) {
		syscall.Sync()
		for b.Loop() {
			users++
			check(b, files.Replace(filepath.Join(d.home, fmt.Sprint("record", users)), make([]byte, 400)))
		}
	}
	timing.Turns(b, 40, timing.Ways{
		"library": library,
		"record":  record,
		"space":   each(built.product, "mint observer --dir space -o NAME.creds"),
		"policy":  each(built.product, "mint web --set user=NAME --dir policy -o NAME.creds"),
		"nsc":     each(built.nsc, "add user NAME --allow-sub in.NAME.>"),
	})
}

// BenchmarkApply measures apply with many users in each target, and the time to write as many files.
func BenchmarkApply(b *testing.B) {
	users := timing.Size(1000, 2)
	built, policy := build(b), string(natstest.Must(os.ReadFile("../examples/shop.yaml"))(b))+"users:\n  web:\n"
	for i := range users {
		policy += fmt.Sprintf("    - u%d\n", i)
	}
	ways := timing.Ways{}
	for _, target := range targetNames {
		ways[target] = func(b *testing.B) {
			for b.Loop() {
				d := deploy(b, built, target, "APP")
				d.write(b, "policy.yaml", policy)
				timing.Figures{
					"files-s": timing.Seconds(func() { syncFiles(b, users) }),
					"first-s": timing.Seconds(func() { equal(b, "credentials", len(d.apply(b)), users) }),
					"again-s": timing.Seconds(func() { equal(b, "credentials", len(d.apply(b)), 0) }),
				}.Report(b)
			}
		}
	}
	timing.Turns(b, 3, ways)
}

func syncFiles(b *testing.B, n int) {
	dir := b.TempDir()
	for range n {
		f := natstest.Must(os.CreateTemp(dir, ""))(b)
		natstest.Must(f.Write(make([]byte, 1024)))(b)
		check(b, errors.Join(f.Sync(), f.Close()))
	}
}

// BenchmarkAddUsers measures the CPU time to make the credentials of 200 users, with apply into a new directory and with the stock nsc.
func BenchmarkAddUsers(b *testing.B) {
	users, built := timing.Size(200, 2), build(b)
	measured := func(add func(*testing.B, *deployment)) func(*testing.B) {
		return func(b *testing.B) {
			for b.Loop() {
				d := deploy(b, built, "nsc store", "APP")
				before := childrenCPU(b)
				add(b, d)
				timing.Figures{"cpu-s": (childrenCPU(b) - before).Seconds()}.Report(b)
			}
		}
	}
	timing.Turns(b, 3, timing.Ways{
		"nsc": measured(func(b *testing.B, d *deployment) {
			for i := range users {
				d.call(b, built.nsc, "add", "user", fmt.Sprint("u", i), "--allow-sub", fmt.Sprintf("in.u%d.>", i))
			}
		}),
		"apply": measured(func(b *testing.B, d *deployment) {
			policy := "policy: shop\nprofiles: {web: {subscribe: \"in.{user}.>\"}}\nusers:\n  web:\n"
			for i := range users {
				policy += fmt.Sprintf("    - u%d\n", i)
			}
			d.write(b, "policy.yaml", policy)
			d.must(b, "apply", "policy.yaml", "--yes", "--out", "credentials")
		}),
	})
}

// childrenCPU is the CPU time of the child processes that have ended.
func childrenCPU(b *testing.B) time.Duration {
	var usage syscall.Rusage
	check(b, syscall.Getrusage(syscall.RUSAGE_CHILDREN, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
