package program

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	restartWait = 250 * time.Millisecond // minimum time between two starts of a program in line mode
	maxProgress = 16                     // progress reports queued per request; further ones are dropped
)

// process is a running program in line mode.
type process struct {
	config  *Config
	stdin   io.WriteCloser
	kill    func()
	started time.Time
	turn    chan struct{} // a lock for writing one line
	done    chan struct{} // closed when the process has ended and its output is read

	mu      sync.Mutex
	lastID  uint64
	waiting map[uint64]chan answer
	heard   time.Time // time of the last answer
	hanging *time.Timer
}

// answer is one line of the program's output.
type answer struct {
	ID     uint64          `json:"id"`
	Result json.RawMessage `json:"result"`
	Error  *ep.Error       `json:"error"`

	Progress json.RawMessage `json:"progress"` // set instead of a result or an error; the final answer follows
}

// process returns the running process, or starts one.
func (r *Runner) process(ctx context.Context) (*process, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if p := r.current; p != nil {
		select {
		case <-p.done:
		default:
			return p, nil
		}
		if err := retry.Sleep(ctx, time.Until(p.started.Add(restartWait))); err != nil {
			return nil, err
		}
	}
	life, kill := context.WithCancel(r.life)
	p := &process{config: &r.config, kill: kill, started: time.Now(), turn: make(chan struct{}, 1), done: make(chan struct{}),
		waiting: map[uint64]chan answer{}}
	wait, err := p.start(life, &r.watchdog)
	if err != nil {
		kill()
		return nil, err
	}
	r.current = p
	r.running.Go(wait)
	return p, nil
}

func (p *process) start(life context.Context, w *watchdog) (wait func(), err error) {
	cmd := p.config.Command(life)
	if p.stdin, err = cmd.StdinPipe(); err != nil {
		return nil, err
	}
	awaitOutput, err := startReading(cmd, func(stdout io.Reader) {
		p.read(stdout)
		time.AfterFunc(pipeWait, p.kill) // a process that closed its output can no longer answer
	})
	if err != nil {
		return nil, err
	}
	forget := w.watch(cmd)
	return func() {
		_ = cmd.Wait()
		_ = killAll(cmd)
		forget()
		awaitOutput()
		p.config.Log.Info("ended", "state", cmd.ProcessState.String())
		close(p.done)
	}, nil
}

// finish closes the input, and gives the process a moment to end.
func (p *process) finish() {
	p.stdin.Close()
	select {
	case <-p.done:
	case <-time.After(pipeWait):
	}
}

// request writes a request and waits for the line with its id.
func (r *Runner) request(ctx context.Context, in request, progress func(json.RawMessage)) (json.RawMessage, *ep.Error) {
	p, err := r.process(ctx)
	if err != nil {
		return nil, r.notStarted(err)
	}
	answers, asked := make(chan answer, maxProgress+1), time.Now()
	p.mu.Lock()
	p.lastID++
	in.ID, p.waiting[p.lastID] = p.lastID, answers
	p.mu.Unlock()
	defer p.forget(in.ID)
	if failure := p.write(ctx, in.ID, in); failure != nil {
		return nil, failure
	}
	for {
		select {
		case a := <-answers:
			if a.Progress == nil {
				return a.Result, a.Error
			}
			progress(a.Progress)
		case <-ctx.Done():
			if !graceful(ctx) || r.config.Grace == 0 {
				p.suspect(in.ID, asked)
				return nil, late(ctx, ep.Unknown)
			}
			return p.cancel(in.ID, answers, late(ctx, ep.Unknown))
		case <-p.done:
			if len(answers) == 0 {
				return nil, ep.Errorf(ep.Internal, ep.Unknown, "the program exited without an answer")
			}
		}
	}
}

// cancel tells the program that a request is cancelled, and waits for its answer. Only a result counts as a success.
func (p *process) cancel(id uint64, answers <-chan answer, cancelled *ep.Error) (json.RawMessage, *ep.Error) {
	ctx, stop := context.WithTimeout(context.Background(), p.config.Grace)
	defer stop()
	if p.write(ctx, id, json.RawMessage(fmt.Sprintf(`{"id":%d,"cancel":true}`, id))) != nil {
		return nil, cancelled
	}
	for {
		select {
		case a := <-answers:
			if a.Progress != nil {
				continue
			} else if a.Error == nil && string(a.Result) != "null" {
				return a.Result, nil
			}
		case <-ctx.Done():
		case <-p.done:
		}
		return nil, cancelled
	}
}

// write sends a line without waiting for the program to read it. The whole line is written even if its request is cancelled.
func (p *process) write(ctx context.Context, id uint64, in any) *ep.Error {
	line, err := ep.Marshal(in)
	if err != nil {
		return ep.Refuse(ep.BadRequest, "args: %v", err)
	}
	select {
	case p.turn <- struct{}{}:
	case <-ctx.Done():
		p.suspect(id, time.Now())
		return late(ctx, ep.NotExecuted)
	case <-p.done:
		return ep.Refuse(ep.Unavailable, "the program has exited")
	}
	go func() {
		defer func() { <-p.turn }()
		if n, err := p.stdin.Write(append(line, '\n')); err != nil {
			if n == 0 {
				p.answer(answer{ID: id, Error: ep.Refuse(ep.Unavailable, "the program does not read its input")})
			}
			p.kill()
		}
	}()
	return nil
}

func (p *process) forget(id uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.waiting, id)
}

// suspect kills a process that let a request time out and then answers nothing for Patience. The delay keeps a caller from killing the
// process with a short deadline. If the process is busy with an earlier request, that request's deadline decides.
func (p *process) suspect(id uint64, asked time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for other := range p.waiting {
		if other < id {
			return
		}
	}
	if p.hanging == nil {
		if p.heard.After(asked) {
			asked = p.heard
		}
		p.hanging = time.AfterFunc(time.Until(asked.Add(p.config.Patience)), func() {
			p.config.Log.Error("killed", "error", "the program has answered nothing for "+p.config.Patience.String())
			p.kill()
		})
	}
}

func (p *process) read(stdout io.Reader) {
	lines := bufio.NewReaderSize(stdout, MaxAnswer)
	for {
		line, err := lines.ReadSlice('\n')
		if err == bufio.ErrBufferFull {
			p.fail(line, tooLarge(ep.Unknown))
			for skipped := 0; err == bufio.ErrBufferFull && skipped < maxOutput; skipped += len(line) {
				line, err = lines.ReadSlice('\n')
			}
		} else if line = trim(line); len(line) > 0 {
			p.deliver(line)
		}
		if err != nil {
			return
		}
	}
}

func (p *process) deliver(line []byte) {
	var a answer
	err := ep.Unmarshal(line, &a)
	if err == nil && a.Result == nil && a.Error == nil && a.Progress == nil {
		err = ep.UnmarshalClosed(line, &a) // a misspelled "result" or "error" must not be read as a null result
	}
	if err == nil && a.ID == 0 {
		err = errors.New("it has no id")
	}
	if err != nil {
		p.fail(line, ep.Errorf(ep.Internal, ep.Unknown, "the program wrote a line that is not an answer: %s", ep.Unreadable(err)))
		return
	}
	if a.Error != nil {
		a = answer{ID: a.ID, Error: stated(a.Error)}
	} else if a.Result != nil {
		a.Progress = nil
	} else {
		a.Result = json.RawMessage("null")
	}
	p.answer(a)
}

func (p *process) answer(a answer) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.heard = time.Now(); p.hanging != nil {
		p.hanging.Stop()
		p.hanging = nil
	}
	if a.ID > p.lastID {
		p.config.Log.Warn("ignored", "error", "the program has answered with an id that no request had", "id", a.ID)
	} else if answers := p.waiting[a.ID]; answers != nil && (a.Progress == nil || len(answers) < maxProgress) {
		if answers <- a; a.Progress == nil {
			delete(p.waiting, a.ID)
		}
	}
}

var leadingID = lazy.Regexp(`^\s*\{\s*["']id["']\s*:\s*(\d{1,18})\b`)

// fail fails the request whose id starts the bad line. Without such an id it fails the waiting request, if there is only one.
// The outcome is always unknown (§13.3): the line may have been a result, a refusal, or progress of work that is still running.
func (p *process) fail(line []byte, failure *ep.Error) {
	var id uint64
	if found := leadingID().FindSubmatch(line[:min(len(line), 64)]); found != nil {
		id, _ = strconv.ParseUint(string(found[1]), 10, 64) // cannot fail: 18 digits fit in a uint64
	} else {
		p.mu.Lock()
		for only := range p.waiting {
			if len(p.waiting) == 1 {
				id = only
			}
		}
		p.mu.Unlock()
	}
	if id == 0 {
		p.config.Log.Warn("ignored", "error", failure.Message)
		return
	}
	p.answer(answer{ID: id, Error: failure})
}
