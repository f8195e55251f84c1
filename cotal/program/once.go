package program

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"strconv"
	"time"

	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// maxOutput is how much of an oversized answer is read and discarded, so that the program can exit by itself and its outcome is known.
const maxOutput = 16 << 20

// run starts a process for one request. ended is [cotal.Request.Ended].
func (r *Runner) run(ctx context.Context, in request, ended <-chan struct{}) (json.RawMessage, *ep.Error) {
	if ctx.Err() != nil {
		return nil, late(ctx, ep.NotExecuted)
	}
	life, kill := context.WithCancel(r.life)
	defer kill()
	cmd, out := r.config.Command(life, in.Command), &output{kill: kill}
	deadline := ""
	if in.Deadline != 0 {
		deadline = strconv.FormatInt(in.Deadline, 10)
	}
	cmd.Env = append(cmd.Env, "COTAL_CALLER="+in.Caller, "COTAL_TARGET="+in.Target, "COTAL_KEY="+in.Key, "COTAL_DEADLINE="+deadline)
	cmd.Stdin = io.MultiReader(bytes.NewReader(in.Args), bytes.NewReader([]byte("\n")))
	if !r.admit() {
		return nil, ep.Refuse(ep.Unavailable, "the instance is stopping")
	}
	defer r.running.Done()
	awaitOutput, err := startReading(cmd, func(stdout io.Reader) { _, _ = io.Copy(out, stdout) }) // it fails only if the wait gives up
	if err != nil && life.Err() != nil {
		return nil, late(ctx, ep.NotExecuted)
	} else if err != nil {
		return nil, r.notStarted(err)
	}
	defer r.watchdog.watch(cmd)()
	defer context.AfterFunc(ctx, func() {
		defer kill()
		if graceful(ctx) && life.Err() == nil && terminate(cmd) == nil {
			select {
			case <-time.After(cmp.Or(r.config.Grace, DefaultGrace)):
			case <-ended:
			case <-life.Done():
			}
		}
	})()
	_ = cmd.Wait() // cmd.ProcessState has the outcome
	// A wrapper such as sh -c dies of the signal at once, while its children still clean up.
	for graceful(ctx) && life.Err() == nil && groupRuns(cmd) {
		_ = retry.Sleep(life, 20*time.Millisecond)
	}
	awaitOutput()
	if ctx.Err() == nil {
		_ = Kill(cmd)
		return out.result(life, cmd)
	}
	_ = killAll(cmd)
	return out.result(ctx, cmd)
}

func graceful(ctx context.Context) bool { return context.Cause(ctx) == cotal.ErrCancelled }

// admit adds a process to r.running, and reports false instead if the runner is closed.
func (r *Runner) admit() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.life.Err() != nil {
		return false
	}
	r.running.Add(1)
	return true
}

// output keeps the start of what a process writes.
type output struct {
	data    []byte
	written int
	kill    func()
}

// startReading starts a process, and has its output read until await returns. A pipe of cmd itself would be closed soon after the process has ended,
// which kills a child that prints while it cleans up.
func startReading(cmd *exec.Cmd, readAll func(io.Reader)) (await func(), err error) {
	stdout, writeEnd, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer writeEnd.Close()
	cmd.Stdout = writeEnd
	if err := cmd.Start(); err != nil {
		stdout.Close()
		return nil, err
	}
	read := make(chan struct{})
	go func() {
		defer close(read)
		defer stdout.Close()
		readAll(stdout)
	}()
	return func() {
		held := time.AfterFunc(pipeWait, func() { stdout.Close() }) // a child that left the process group may keep the pipe open
		defer held.Stop()
		<-read
	}, nil
}

// Write implements io.Writer.
func (o *output) Write(p []byte) (int, error) {
	if o.written += len(p); o.written <= MaxAnswer {
		o.data = append(o.data, p...)
	} else if o.data = nil; o.written > maxOutput {
		o.kill()
	}
	return len(p), nil
}

func (o *output) result(ctx context.Context, cmd *exec.Cmd) (json.RawMessage, *ep.Error) {
	state, data := cmd.ProcessState, trim(o.data)
	var failure struct {
		Error *ep.Error `json:"error"`
	}
	switch {
	case o.written > maxOutput:
		return nil, tooLarge(ep.Unknown)
	case ctx.Err() != nil && (state == nil || !state.Success()), graceful(ctx) && len(data) == 0:
		return nil, late(ctx, ep.Unknown)
	case state == nil || !state.Exited():
		return nil, ep.Errorf(ep.Internal, ep.Unknown, "the program was killed: %v", state)
	case !state.Success() && ep.Unmarshal(data, &failure) == nil && failure.Error != nil:
		return nil, stated(failure.Error)
	case !state.Success():
		return nil, ep.Errorf(ep.Internal, ep.Executed, "the program has failed with exit code %d", state.ExitCode())
	case o.written > MaxAnswer:
		return nil, tooLarge(ep.Executed)
	case len(data) == 0:
		return json.RawMessage("null"), nil
	}
	if _, err := ep.Measure(data); err != nil {
		return nil, ep.Errorf(ep.Internal, ep.Executed, "the program's output is not JSON: %v", err)
	}
	return data, nil
}
