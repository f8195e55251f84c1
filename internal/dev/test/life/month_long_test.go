//go:build integration && long && linux

package life_test

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// TestMonth runs a Cotal space for 30 days on the clock of TestLife, with 50 agents and 100,000 posts of 200 bytes of text.
//
// Every 50th post goes to a channel of all agents, and the others to the sender's team, one of 17 with two or three agents. Half of the agents
// subscribe, and the others have only their durable copies. On most days ten agents are away, each for three days at a time, and one more is
// away from day 4 to the end. Time jumps by four hours. Agents and an endpoint fetch their credentials, which last a day, with their secrets.
// Each day an action starts in cotalctl serve, and runs for 28 hours. The process of cotalctl up is stopped or killed four times while
// the agents post.
//
// No confirmed post may be missing at a member, beyond the numbers in its notices of gaps. No connection may end, and each action must start
// once and succeed. At the end the stores may take twice the disk space of the chat stream. One process runs the space from day 6 to day 29.
// Around day 16 the senders reach their 1,000 posts in CHAT, and the broker caches its old blocks to drop posts from them. Its median memory may
// rise by the size of that stream and a quarter, and afterwards by a tenth.
func TestMonth(t *testing.T) {
	if os.Getenv("LIFE_CLOCK") == "" {
		runOnTheClock(t)
		return
	}
	m := longMonth(t)
	m.live()
	early, full, late := m.medianMemory(7, 13), m.medianMemory(18, 23), m.medianMemory(24, 29)
	t.Logf("memory of the space's process: %d MB on days 7 to 13, %d MB on days 18 to 23, %d MB on days 24 to 29", early>>10, full>>10, late>>10)
	if chat := int(m.streamBytes()["CHAT_main"] >> 10); full > early*5/4+chat || late > full*11/10 {
		t.Error("the memory keeps growing")
	}
}

// TestFloodedMonth is TestMonth with one more member, which floods the space in the first shift of each day. The median delays of the others may
// at most double meanwhile, so it needs a quiet machine. The flood may store up to 5 GiB.
func TestFloodedMonth(t *testing.T) {
	if os.Getenv("LIFE_CLOCK") == "" {
		runOnTheClock(t)
		return
	}
	m := longMonth(t)
	m.flood = &flood{length: 15 * time.Second, quiet: 2 * time.Second, large: 256 << 10, worstRatio: 2}
	m.live()
}

func longMonth(t *testing.T) *month {
	clock := openClock(os.Getenv("LIFE_CLOCK"))
	return &month{machine: newMachine(t, filepath.Join(filepath.Dir(os.Args[0]), "cotalctl")), days: 30, shifts: 6, agents: 50, teams: 17,
		posts: 100_000, padding: 200,
		restarts: map[int]syscall.Signal{2: syscall.SIGTERM, 4: syscall.SIGKILL, 6: syscall.SIGKILL, 30: syscall.SIGKILL},
		away: func(agent, day int) bool {
			return agent == 40 && day >= 4 || agent < 40 && day > 1 && (day+1)/3%4 == agent/10
		},
		pass: func() { clock.jump(day / 6) }}
}

func (m *month) medianMemory(first, last int) int {
	var all []int
	for day := first; day <= last; day++ {
		all = append(all, m.memory[day]...)
	}
	slices.Sort(all)
	return all[len(all)/2]
}

// runOnTheClock builds cotalctl and these tests with the overlay, and runs the calling test there. So the agents' time jumps too.
func runOnTheClock(t *testing.T) {
	dir := t.TempDir()
	overlay := writeOverlay(t, dir, strings.TrimSpace(goCommand(t, ".", "env", "GOROOT")))
	bin := must.Get(filepath.Abs(cmp.Or(os.Getenv("LIFE_BIN"), dir)))
	flags := []string{"-trimpath", "-buildvcs=false", "-overlay", overlay, "-ldflags=-s -w", "-o", bin + "/"}
	goCommand(t, ".", slices.Concat([]string{"build"}, flags, []string{"../../../../cmd/cotalctl"})...)
	goCommand(t, ".", slices.Concat([]string{"test", "-c", "-tags", "integration,long"}, flags)...)

	clock := newClock(filepath.Join(dir, "clock"))
	defer clock.close()
	child := exec.Command(filepath.Join(bin, "life.test"), "-test.v", "-test.run", "^"+t.Name()+"$")
	child.Env, child.Stdout, child.Stderr = append(os.Environ(), "LIFE_CLOCK="+clock.path), t.Output(), t.Output()
	child.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	natstest.OK(t, child.Run())
}
