//go:build integration

package layouts

import (
	"bytes"
	"fmt"
	"math/bits"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/dev/test/audittest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
)

// A side is a set of servers, with a bit for each.
type side uint

func everyone(servers int) side    { return 1<<servers - 1 }
func (s side) has(server int) bool { return s>>server&1 == 1 }
func (s side) size() int           { return bits.OnesCount(uint(s)) }

// candidates returns the servers of a side for which its votes are enough. sizes has the size of the group that each server expects.
func (s side) candidates(sizes []int) (able side) {
	for i, size := range sizes {
		if s.has(i) && 2*s.size() > size {
			able |= 1 << i
		}
	}
	return able
}

// splits tries every cut.
func splits(sizes []int) bool {
	whole := everyone(len(sizes))
	for s := range whole {
		if s.candidates(sizes) != 0 && (whole^s).candidates(sizes) != 0 {
			return true
		}
	}
	return false
}

// read parses the files as a server does, and counts the peers that each expects. The tests that start servers check this count.
func read(t *testing.T, texts []string) (options []*server.Options, sizes []int) {
	t.Helper()
	dir := t.TempDir()
	for i, text := range texts {
		file := filepath.Join(dir, serverName(i)+".conf")
		audittest.WriteFile(t, file, []byte(natstest.Limited(text)))
		opts := natstest.Must(server.ProcessConfigFile(file))(t)
		size := len(opts.Routes)
		for _, remote := range opts.Gateway.Gateways {
			if remote.Name != opts.Cluster.Name {
				size += len(remote.URLs)
			}
		}
		options = append(options, opts)
		sizes = append(sizes, max(size, 2))
	}
	return options, sizes
}

// findings returns the messages of A077 for the files.
func findings(t *testing.T, texts []string) []string {
	t.Helper()
	files := map[string]string{}
	for i, text := range texts {
		files[serverName(i)+".conf"] = text
	}
	return audittest.Messages(audittest.JudgedFiles(t, audit.Config{Now: audittest.Now()}, t.TempDir(), files), "A077")
}

// TestAuditOfLayouts wants A077 for exactly those layouts in which two sets of servers can each reach a quorum.
func TestAuditOfLayouts(t *testing.T) {
	t.Parallel()
	const layouts = 200
	refused := 0
	for n := range layouts {
		t.Run(strconv.Itoa(n), func(t *testing.T) {
			l := draw(rand.New(rand.NewPCG(tier.Seed(), uint64(n))))
			if wantVerdict(t, l) {
				refused++
			}
		})
	}
	t.Logf("seed %d: %d of %d layouts can split", tier.Seed(), refused, layouts)
}

// wantVerdict compares the audit with the search for a cut, and reports whether there is one.
func wantVerdict(t *testing.T, l layout) bool {
	t.Helper()
	texts := l.files(unstarted(len(l)))
	_, sizes := read(t, texts)
	want := splits(sizes)
	got := findings(t, texts)
	if len(got) > 0 != want {
		t.Errorf("the servers expect groups of %v, so two leaders are possible: %t; A077: %q\n%s", sizes, want, got, strings.Join(texts, "\n"))
	}
	return want
}

// TestPrintedLayouts draws flags of broker config. If it prints the files of all servers, neither the audit nor the search finds a cut.
func TestPrintedLayouts(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), ".cotal")
	rig.Command(t, 0, "apply", rig.KeptFile(t, "policy.yaml", "policy: shop\nprofiles: {web: {publish: a}}\n"), "--dir", dir, "--yes", "--offline")
	layouts := 40
	if tier.Long {
		layouts = 200
	}
	printed := 0
	for n := range layouts {
		t.Run(strconv.Itoa(n), func(t *testing.T) {
			commands := drawFlags(rand.New(rand.NewPCG(tier.Seed(), uint64(n))))
			texts := printAll(t, dir, commands)
			if texts == nil {
				return
			}
			printed++
			_, sizes := read(t, texts)
			got := findings(t, texts)
			if len(got) > 0 || splits(sizes) {
				t.Errorf("the servers expect groups of %v; A077: %q\n%s", sizes, got, strings.Join(commands, "\n"))
			}
		})
	}
	t.Logf("seed %d: %d of %d layouts were printed", tier.Seed(), printed, layouts)
	if printed == 0 {
		t.Error("broker config has refused every layout")
	}
}

// drawFlags returns the flags of each server. Either all are told the true number of servers, or none.
func drawFlags(r *rand.Rand) (commands []string) {
	clusters, servers := drawClusters(r)
	if servers == 1 {
		return drawFlags(r)
	}
	addresses := func(port int, servers ...int) string {
		var list []string
		for _, i := range servers {
			list = append(list, fmt.Sprintf("%s.example.com:%d", serverName(i), port))
		}
		return strings.Join(list, ",")
	}
	shared := []string{"", " --listen 0.0.0.0:4222"}[r.IntN(2)] + " --peer-password-file PASSWORD"
	if r.IntN(2) == 0 {
		shared += fmt.Sprint(" --total-servers ", servers)
	}
	for c, members := range clusters {
		var gateways string
		for other, theirs := range clusters {
			if other != c || r.IntN(2) == 0 {
				gateways += fmt.Sprintf(" --gateway %s=%s", clusterNames[other], addresses(7222, pick(r, []int{all, all, some, one}[r.IntN(4)], theirs)...))
			}
		}
		for _, i := range members {
			flags := fmt.Sprintf("--name %s --cluster-name %s --route-address %s --routes %s", serverName(i), clusterNames[c], addresses(6222, i),
				addresses(6222, members...))
			if len(clusters) > 1 {
				flags += " --gateway-address " + addresses(7222, i) + gateways
			}
			commands = append(commands, flags+shared)
		}
	}
	return commands
}

// printAll returns nil if broker config refuses the layout of a server.
func printAll(t *testing.T, dir string, commands []string) (texts []string) {
	t.Helper()
	password := rig.KeptFile(t, "password", "example\n")
	for _, flags := range commands {
		args := append([]string{"broker", "config", "--dir", dir, "--store", t.TempDir()}, strings.Fields(flags)...)
		args[slices.Index(args, "PASSWORD")] = password
		var stdout, stderr bytes.Buffer
		code := root.Run(args, strings.NewReader(""), &stdout, &stderr)
		if code == 3 {
			return nil
		}
		if code != 0 {
			t.Fatalf("%s: exit %d\n%s", flags, code, &stderr)
		}
		texts = append(texts, stdout.String())
	}
	return texts
}
