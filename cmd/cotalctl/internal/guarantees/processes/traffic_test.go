//go:build integration && unix

package processes

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"time"
)

const (
	resumeWithin = 45 * time.Second
	// mostExcused keeps the deadline on a busy machine far below the four minutes after which any client leaves a silent server.
	mostExcused = 75 * time.Second
	requestWait = 5 * time.Second
	pollEvery   = 500 * time.Millisecond

	staysConnected = "the process stays connected to the lost server"
)

// wantWorking is the positive control. It returns when each job has succeeded, and has had its effect.
func (c *cluster) wantWorking(p *process) {
	for _, j := range p.jobs {
		c.eventually(j.request)
	}
	if wrong := p.wrongEffects(); len(wrong) > 0 {
		c.Fatalf("%s: %q", p.path, wrong)
	}
}

func (j *job) request(ctx context.Context) error {
	if j.answers == nil {
		j.answers = map[string]error{}
	}
	id := rand.Text()
	err := j.do(ctx, id)
	j.answers[id] = err
	if err != nil {
		return fmt.Errorf("%s: %w", j.name, err)
	}
	return nil
}

func (j *job) requestWithin(ctx context.Context, wait time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	return j.request(ctx)
}

// watch follows all jobs after a fault, and returns the violations of each path.
func (k check) watch(c *cluster, processes []*process) map[string][]string {
	since := c.startStopwatch()
	violations := map[string][]string{}
	var mu sync.Mutex
	var watching sync.WaitGroup
	for _, p := range processes {
		for _, j := range p.jobs {
			watching.Go(func() {
				if violation := k.awaitResumed(c, p, j, since); violation != "" {
					mu.Lock()
					defer mu.Unlock()
					violations[p.path] = append(violations[p.path], violation)
				}
			})
		}
	}
	watching.Wait()
	return violations
}

// awaitResumed wants successes in a row, the first of them in time. They count only once the process has left the lost server, because
// leaving may interrupt its work again. It returns a violation, or "".
func (k check) awaitResumed(c *cluster, p *process, j *job, since stopwatch) string {
	state := staysConnected
	var failure error
	var successes int
	var resumed time.Duration
	pace := time.Tick(pollEvery)
	for successes < k.inARow {
		moved := p.balancer.leftBehind() == 0
		if moved && state == staysConnected {
			state = j.name + " do not resume"
		}
		err := j.requestWithin(c.Context(), cmp.Or(k.wait, requestWait))
		if err != nil {
			failure = err
			successes = 0
		}
		if successes == 0 && k.isLate(p.path, state, since) {
			return fmt.Sprintf("%s, %v after the fault; the last failure: %v", state, since.elapsed().Round(time.Second), failure)
		}
		if err == nil && moved {
			state = j.name + " resume only in part"
			successes++
			if successes == 1 {
				resumed = since.elapsed()
			}
		} else {
			<-pace
		}
	}
	c.Logf("%s: %s work again after %.1f s", k.name, j.name, resumed.Seconds())
	return ""
}

// isLate reports whether the time is over. The longest wait of a process for a processor does not count, so that a busy machine breaks no
// guarantee. A known gap gets no such time: some end after a minute, and a busy machine would hide them.
func (k check) isLate(path, state string, since stopwatch) bool {
	over := since.elapsed() - resumeWithin
	if over < 0 {
		return false
	}
	known := k.gaps[path] != "" && regexp.MustCompile(k.gaps[path]).MatchString(state)
	longest, _ := since.waits()
	return known || over > min(longest, mostExcused)
}

// wrongEffects compares all answers since the start with what was stored or executed. It reports each wrong one once.
func (p *process) wrongEffects() (wrong []string) {
	for _, j := range p.jobs {
		if j.effects == nil {
			continue
		}
		effects := strings.Join(j.effects(), "\n")
		for id, err := range j.answers {
			switch count := strings.Count(effects, id); {
			case count > 1:
				wrong = append(wrong, fmt.Sprintf("%s are doubled: %s took effect %d times", j.name, id, count))
			case count == 0 && err == nil:
				wrong = append(wrong, fmt.Sprintf("%s are lost: %s was acknowledged", j.name, id))
			case count == 1 && errors.Is(err, errNotExecuted):
				wrong = append(wrong, fmt.Sprintf("%s take effect after the answer %v", j.name, err))
			default:
				continue
			}
			delete(j.answers, id)
		}
	}
	return wrong
}
