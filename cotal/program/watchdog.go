package program

import (
	"fmt"
	"io"
	"log/slog"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// watchScript reads lists of process groups. When its input ends, it kills those of the last list, and the other groups of their sessions.
const watchScript = `trap '' HUP INT TERM
while read -r line; do groups=$line; done
[ -n "$groups" ] || exit
for g in $groups; do kill -s KILL -- "-$g"; done
for file in /proc/[0-9]*/stat; do
  read -r line <"$file" || continue
  case $line in *") "*) set -- ${line##*") "} ;; *) continue ;; esac
  [ $# -gt 20 ] && [ "$3" -gt 1 ] || continue
  case " $groups " in *" $4 "*) kill -s KILL -- "-$3" ;; esac
done`

// watchdog kills the programs if this process dies without doing so. Their work runs again, and must not meet its first run. Only another
// process can do that for a whole group.
type watchdog struct {
	log *slog.Logger

	mu     sync.Mutex
	cmd    *exec.Cmd
	input  io.WriteCloser // nil while none runs
	groups []string
}

func (w *watchdog) start() {
	if !hasGroups {
		return
	}
	w.cmd = exec.Command("/bin/sh", "-c", watchScript)
	w.cmd.Env = []string{}
	ownGroup(w.cmd)
	input, err := w.cmd.StdinPipe()
	if err == nil {
		err = w.cmd.Start()
	}
	if err != nil {
		w.log.Warn("programs go on running if this process is killed", "error", err)
		return
	}
	w.input = input
}

// watch adds a started program. Call forget once its group is killed.
func (w *watchdog) watch(cmd *exec.Cmd) (forget func()) {
	group := strconv.Itoa(cmd.Process.Pid)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.groups = append(w.groups, group)
	if !w.tell() { // somebody has killed it
		w.stop()
		w.start()
		w.tell()
	}
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.groups = slices.DeleteFunc(w.groups, func(g string) bool { return g == group })
		w.tell()
	}
}

func (w *watchdog) tell() bool {
	if w.input == nil {
		return true
	}
	_, err := fmt.Fprintln(w.input, strings.Join(w.groups, " "))
	return err == nil
}

func (w *watchdog) stop() {
	if w.input != nil {
		w.input.Close()
		_ = w.cmd.Wait() // it has nothing to report
		w.input = nil
	}
}

func (w *watchdog) close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stop()
}
