//go:build bench && unix

package bench

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"maps"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/timing"
	"github.com/cotalctl/cotalctl/matrix"
)

const childVariable = "BENCH_CHILD"

// TestMain lets the test binary do a job in a process of its own, for child.
func TestMain(m *testing.M) {
	job := map[string]interface{ run() timing.Figures }{"audit": &auditJob{}, "logins": &loginJob{}, "constant": &constantJob{}}[os.Getenv(childVariable)]
	if job == nil {
		os.Exit(m.Run())
	}
	must.OK(json.NewDecoder(os.Stdin).Decode(job))
	must.OK(json.NewEncoder(os.Stdout).Encode(job.run()))
}

func child(kind string, job any, env ...string) *exec.Cmd {
	cmd := exec.Command(must.Get(os.Executable()))
	cmd.Env, cmd.Stdin = append(os.Environ(), append(env, childVariable+"="+kind)...), bytes.NewReader(must.Get(json.Marshal(job)))
	return cmd
}

func inChild(b *testing.B, kind string, job any, env ...string) (figures timing.Figures) {
	natstest.OK(b, json.Unmarshal(output(b, child(kind, job, env...)), &figures))
	return figures
}

// output runs a program that must succeed.
func output(b *testing.B, cmd *exec.Cmd) []byte {
	var errs bytes.Buffer
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		b.Fatalf("%s: %v\n%s", cmd, err, &errs)
	}
	return out
}

// cpuSeconds is the user and system time of this process so far.
func cpuSeconds() float64 {
	var usage syscall.Rusage
	must.OK(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano()).Seconds()
}

// measured is the contract of all benchmarks, and agent its measured profile.
var measured = sync.OnceValue(func() *contract.Contract { return must.Get(matrix.Embedded("cotal-v0.5")) })

func agent() *contract.Profile { return measured().Profiles["agent"] }

func topology() *contract.Topology {
	t, _ := measured().Topology("")
	return t
}

// agentParams returns the parameters of the measured user, changed by more.
func agentParams(more map[string]any) map[string]any {
	params := map[string]any{"space": "main", "owner": "u_aaaaaaaaaaaaaaaaaaaaaaaaaa", "actor": "alice", "uid": "aaaaaaaaaaaaaaaaaaaaaaaaaa",
		"allowSubscribe": []any{"team.>"}, "allowPublish": []any{"team.backend"}}
	maps.Copy(params, more)
	return params
}

func scopeOf(p *contract.Profile, params map[string]any, userKey string) *compile.Scope {
	return must.Get(compile.NewScope(measured(), topology(), p, compile.Input{Values: params, UserKey: userKey}))
}

// request compiles an agent for a new user key.
func request(params map[string]any) mint.Request {
	seed := newSeed()
	key := must.Get(nkeys.FromRawSeed(nkeys.PrefixByteUser, seed))
	scope := scopeOf(agent(), params, must.Get(key.PublicKey()))
	return mint.Request{Set: must.Get(compile.Compile(scope, "")), Profile: agent(), Name: "agent", UserSeed: seed,
		Tags: must.Get(scope.Tags()), Now: time.Now()}
}

func newSeed() []byte {
	seed := make([]byte, 32)
	rand.Read(seed) // never fails
	return seed
}

// newIssuer returns an issuer for a new account, and its signing key.
func newIssuer() (*mint.Issuer, nkeys.KeyPair) {
	account, key := must.Get(nkeys.CreateAccount()), must.Get(nkeys.CreateAccount())
	return must.Get(mint.NewIssuer(must.Get(key.Seed()), must.Get(account.PublicKey()))), key
}

func entries(set *compile.PermissionSet) int {
	return len(set.Pub.Allow) + len(set.Pub.Deny) + len(set.Sub.Allow) + len(set.Sub.Deny)
}
