//go:build unix

package program

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const patience = time.Minute

func start(t *testing.T, c Config, script string) *Runner {
	t.Helper()
	c.Args, c.Dir = []string{"sh", "-c", script, "sh"}, t.TempDir()
	r, err := Start(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.Close)
	return r
}

// call returns the result, or the code and the outcome.
func call(ctx context.Context, r *Runner, command, args string) string {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	result, err := r.Handle(ctx, &cotal.Request{Request: ep.Request{Args: json.RawMessage(args)}, Caller: ep.Caller{ID: "local.alice"}, Key: "k1",
		Command: &ep.Command{Declaration: ep.Declaration{Name: command, Class: "ephemeral"}}})
	if failure, ok := errors.AsType[*ep.Error](err); ok {
		return fmt.Sprint(failure.Code, " ", failure.Outcome)
	}
	return fmt.Sprintf("%s", result)
}

func want(t *testing.T, what, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %.200s, want %s", what, got, want)
	}
}

// hang calls the command "hang", whose child keeps the pipe "held" open, and returns when that child runs. The pipe ends with it.
func hang(ctx context.Context, t *testing.T, r *Runner) (result <-chan string, awaitEnd func()) {
	path := filepath.Join(r.config.Dir, "held")
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	got := make(chan string, 1)
	go func() { got <- call(ctx, r, "hang", "") }()
	held, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	return got, func() {
		defer held.Close()
		began := time.Now()
		if _, err := io.Copy(io.Discard, held); err != nil || time.Since(began) > patience {
			t.Errorf("the child has not been killed: %v", err)
		}
	}
}

const onceScript = `case $1 in
	echo) echo "[$(cat), \"$COTAL_CALLER\", \"$COTAL_KEY\", ${#COTAL_DEADLINE}]" ;;
	quiet) ;;
	marked) printf '\357\273\2774\r\n' ;;
	exit) echo 1; exit 7 ;;
	refuse) echo '{"error": {"code": "not-found", "message": "no die", "outcome": "not-executed"}}'; exit 1 ;;
	fail) echo '{"error": {"code": "jammed"}}'; exit 1 ;;
	crash) kill -9 $$ ;;
	text) echo four ;;
	two) echo 1; echo 2 ;;
	large) head -c 2000000 /dev/zero | tr '\0' 1 ;;
	endless) cat /dev/zero ;;
	hang) sleep 100 > held & wait ;;
esac`

func TestOneProcessForEachRequest(t *testing.T) {
	r := start(t, Config{}, onceScript)
	ctx, giveUp := context.WithCancel(t.Context())
	hung, awaitEnd := hang(ctx, t, r)
	for command, result := range map[string]string{"echo": `[{"a":1}, "local.alice", "k1", 13]`, "quiet": "null", "exit": "internal executed",
		"refuse": "not-found not-executed", "fail": "internal executed", "crash": "internal unknown", "text": "internal executed",
		"two": "internal executed", "marked": "4", "large": "resource-exhausted executed", "endless": "resource-exhausted unknown"} {
		want(t, command, call(t.Context(), r, command, `{"a":1}`), result)
	}
	want(t, "input that is not read", call(t.Context(), r, "quiet", `"`+strings.Repeat("a", 500_000)+`"`), "null")
	giveUp()
	want(t, "hang", <-hung, "cancelled unknown")
	awaitEnd()
}

func TestBoundedProcesses(t *testing.T) {
	r := start(t, Config{Max: 1}, onceScript)
	hung, awaitEnd := hang(t.Context(), t, r)
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if got := call(ctx, r, "quiet", ""); got != "deadline-exceeded not-executed" { // on a busy machine both timeouts can expire together
		want(t, "no place", got, "resource-exhausted not-executed")
	}
	r.Close()
	want(t, "hang", <-hung, "cancelled unknown")
	awaitEnd()
	want(t, "after Close", call(t.Context(), r, "quiet", ""), "unavailable not-executed")
}

func TestProgramThatCannotStart(t *testing.T) {
	path := filepath.Join(t.TempDir(), "program")
	for _, lines := range []bool{false, true} {
		if _, err := Start(Config{Args: []string{path}, Lines: lines}); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("lines %v: got %v", lines, err)
		}
	}
	r := start(t, Config{}, onceScript)
	r.config.Args = []string{path}
	want(t, "removed later", call(t.Context(), r, "quiet", ""), "unavailable not-executed")
}

const linesScript = `while read -r line; do
	id=${line#*:}; id=${id%%,*}
	case $line in
	*'"echo"'*) echo "{\"id\": $id, \"result\": $line}" ;;
	*'"pid"'*) echo "{\"id\": $id, \"result\": $$}" ;;
	*'"pair"'*) if [ "$first" ]; then echo "{\"id\": $id, \"result\": 2}"; echo "{\"id\": $first, \"result\": 1}"; first=; else first=$id; fi ;;
	*'"refuse"'*) echo "{\"id\": $id, \"error\": {\"code\": \"not-found\", \"outcome\": \"not-executed\"}}" ;;
	*'"steps"'*) for step in $(seq 40); do echo "{\"id\": $id, \"progress\": $step}"; done; echo "{\"id\": $id, \"result\": 40}" ;;
	*'"broken"'*) echo "{\"id\": $id, \"result\": four}" ;;
	*'"text"'*) echo four ;;
	*'"large"'*) printf '{"id": %s, "result": ' $id; head -c 2000000 /dev/zero | tr '\0' 1; echo '}' ;;
	*'"exit"'*) exit 0 ;;
	*'"hang"'*) sleep 100 > held & wait ;;
	*'"skip"'*) ;;
	esac
done`

func TestLines(t *testing.T) {
	r := start(t, Config{Lines: true, Patience: patience}, linesScript)
	line, _, _ := strings.Cut(call(t.Context(), r, "echo", "{\n\"a\": 1}"), `,"deadline":`)
	want(t, "echo", line, `{"id":1,"command":"echo","args":{"a":1},"caller":"local.alice","key":"k1"`)
	pid := call(t.Context(), r, "pid", "")
	for command, result := range map[string]string{"refuse": "not-found not-executed", "broken": "internal unknown", "text": "internal unknown",
		"large": "resource-exhausted unknown", "steps": "40"} {
		want(t, command, call(t.Context(), r, command, ""), result)
	}
	var pair [2]string
	var both sync.WaitGroup
	for i := range pair {
		both.Go(func() { pair[i] = call(t.Context(), r, "pair", "") })
	}
	both.Wait()
	want(t, "answers out of order", min(pair[0], pair[1])+max(pair[0], pair[1]), "12")
	short, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	code, _, _ := strings.Cut(call(short, r, "skip", ""), " ")
	want(t, "a short deadline", code, "deadline-exceeded")
	want(t, "the same process", call(t.Context(), r, "pid", ""), pid)
	want(t, "exit", call(t.Context(), r, "exit", ""), "internal unknown")
	if next := call(t.Context(), r, "pid", ""); next == pid || strings.Contains(next, " ") {
		t.Errorf("after the exit of %s: got %s", pid, next)
	}
}

func TestLinesNameTheFault(t *testing.T) {
	for line, text := range map[string]string{
		`{"id": 1}`:                           "null",
		"\uFEFF" + `{"id": 1, "result": 4}`:   "4",
		`{"id": 1, "result": 4, "took": 2}`:   "4",
		`{"id": 1, "reslt": 4}`:               `not an answer: unknown key "reslt"`,
		`{"id": 1, "error": "jam"}`:           "not an answer: error: the value must be an object, not a string",
		`{"id": 1, "result": NaN}`:            "not an answer: invalid character 'N'",
		`{"id": "1", "result": 4}`:            "not an answer: id: the value must be a number, not a string",
		`{"result": 4}`:                       "not an answer: it has no id",
		`{"id": 1, "progress": half}`:         "not an answer: invalid character 'h'",
		`{"id": 1, "error": {"code": "jam"}}`: `its code "jam" is neither`,
	} {
		r := start(t, Config{Lines: true, Env: []string{"LINE=" + line}}, `read -r _; echo "$LINE"; read -r _`)
		result, failure := r.request(t.Context(), request{Args: json.RawMessage("null")}, nil)
		if failure == nil && string(result) != text || failure != nil && (len(text) < 5 || !strings.Contains(failure.Message, text)) {
			t.Errorf("%s: got %s and %v, want %s", line, result, failure, text)
		}
		if strings.Contains(text, "answer:") && failure != nil && failure.Outcome != ep.Unknown {
			t.Errorf("%s: got the outcome %s, want unknown: a bad line does not say whether the program has acted", line, failure.Outcome)
		}
	}
}

func TestLinesThatHang(t *testing.T) {
	r := start(t, Config{Lines: true, Patience: time.Millisecond}, linesScript)
	first := r.current
	ctx, giveUp := context.WithCancel(t.Context())
	hung, awaitEnd := hang(ctx, t, r)
	giveUp()
	want(t, "hang", <-hung, "cancelled unknown")
	awaitEnd()
	<-first.done
	want(t, "the next process", call(t.Context(), r, "refuse", ""), "not-found not-executed")
}
