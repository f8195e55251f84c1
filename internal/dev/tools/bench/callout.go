package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"time"

	"github.com/nats-io/nats.go"
	"golang.org/x/sync/errgroup"

	"github.com/cotalctl/cotalctl/broker/callout"
	"github.com/cotalctl/cotalctl/internal/login/identity/local"
)

const (
	calloutTotal   = 100_000 // logins over which memory must be flat
	calloutRounds  = 31
	calloutSamples = 100 // heap samples
)

type calloutFigures struct {
	speeds, withRows          []calloutSpeed
	logins                    int
	heap                      []float64 // MiB, live
	goroutines, subscriptions int       // left after the drain
}

// calloutSpeed holds a value per round for the constant handler (index 0), the service (1) and their ratio (2).
type calloutSpeed struct {
	profile   string
	clients   int
	p50, rate [3][]float64
	cpu       [2]float64 // this process's CPU milliseconds per login
}

// runCallout prints only the callout's section.
func runCallout(c *subject, o options, stdout io.Writer) error {
	if o.callout < 0 || o.out != "" || o.audit != 0 {
		return errors.New("-callout needs a positive number, and cannot be combined with -o or -audit")
	}
	f, err := measureCallout(c, o.callout, calloutRounds, calloutSamples)
	if err != nil {
		return fmt.Errorf("callout: %w", err)
	}
	var text bytes.Buffer
	f.table(&text)
	_, err = text.WriteTo(stdout)
	return err
}

func measureCallout(of *subject, logins, rounds, samples int) (f calloutFigures, err error) {
	cases, err := calloutCases(of)
	if err != nil {
		return f, err
	}
	issuer, err := local.Start()
	if err != nil {
		return f, err
	}
	defer issuer.Close()
	for _, c := range cases {
		for _, clients := range []int{1, 16} {
			err := withCalloutSite(issuer, c, func(s *calloutSite) error {
				speed, err := s.compare(clients, rounds, min(max(logins/rounds, 1), 64+16*clients))
				speed.profile = "`" + c.profile + "` of " + c.contract.Name
				if c.rows == nil {
					f.speeds = append(f.speeds, speed)
				} else {
					f.withRows = append(f.withRows, speed)
				}
				return err
			})
			if err != nil {
				return f, err
			}
		}
	}
	err = withCalloutSite(issuer, cases[0], func(s *calloutSite) error { return s.soak(&f, samples, max(logins/samples, 1)) })
	return f, err
}

// compare gives both handlers the same tokens in each round, in alternating order. Round 0 warms up.
func (s *calloutSite) compare(clients, rounds, block int) (calloutSpeed, error) {
	speed, logIn := calloutSpeed{clients: clients}, s.logIn
	if s.buckets != nil {
		logIn = s.logInFromChild
	}
	for round := range rounds + 1 {
		tokens, err := s.tokens(block)
		if err != nil {
			return speed, err
		}
		var p50, rate [3]float64
		for _, side := range []int{round % 2, 1 - round%2} {
			running, err := callout.Start(s.conn, []callout.Config{s.constant, s.real}[side])
			if err != nil {
				return speed, err
			}
			before := processorTime()
			p50[side], rate[side], err = logIn(tokens, clients)
			if round > 0 {
				speed.cpu[side] += 1000 * (processorTime() - before) / float64(rounds*block)
			}
			if err = errors.Join(err, running.Drain()); err != nil {
				return speed, err
			}
		}
		p50[2], rate[2] = p50[1]/p50[0], rate[1]/rate[0]
		for i := 0; round > 0 && i < len(p50); i++ {
			speed.p50[i], speed.rate[i] = append(speed.p50[i], p50[i]), append(speed.rate[i], rate[i])
		}
	}
	return speed, nil
}

// logIn connects once with each token. It returns the median in milliseconds and the logins per second.
func (s *calloutSite) logIn(tokens []string, clients int) (p50, rate float64, err error) {
	var group errgroup.Group
	group.SetLimit(clients)
	times, start := make([]time.Duration, len(tokens)), time.Now()
	for i, token := range tokens {
		group.Go(func() error {
			began := time.Now()
			conn, err := s.Login(s.url, token, nats.UserInfo(calloutClientID, ""))
			times[i] = time.Since(began)
			conn.Close()
			return err
		})
	}
	err = group.Wait()
	return quantile(times, 0.5).Seconds() * 1000, float64(len(tokens)) / time.Since(start).Seconds(), err
}

// soak samples the heap while one instance answers, and counts what its drain leaves.
func (s *calloutSite) soak(f *calloutFigures, samples, block int) error {
	before := settledGoroutines()
	running, err := callout.Start(s.conn, s.real)
	if err != nil {
		return err
	}
	for range samples {
		tokens, err := s.tokens(block)
		if err != nil {
			return err
		}
		if _, _, err := s.logIn(tokens, 16); err != nil {
			return err
		}
		var memory runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&memory)
		f.logins, f.heap = f.logins+block, append(f.heap, float64(memory.HeapAlloc)/(1<<20))
	}
	err = running.Drain()
	f.goroutines, f.subscriptions = max(settledGoroutines()-before, 0), s.conn.NumSubscriptions()
	return err
}

// settledGoroutines returns the number of goroutines once it has stopped changing.
func settledGoroutines() int {
	for {
		n := runtime.NumGoroutine()
		time.Sleep(200 * time.Millisecond)
		if runtime.NumGoroutine() == n {
			return n
		}
	}
}

func (f calloutFigures) table(b *bytes.Buffer) {
	b.WriteString("\n## Logins through the auth callout\n\n" +
		"The server runs in operator mode and encrypts callouts with an xkey. Server, callout service and clients share one process.\n" +
		"Each login is a new user with an RS256 token. The baseline, \"constant\", is a handler that signs fixed permissions of the same size\n" +
		"and does not verify, log or count anything. The users differ only in their names, so the service checks the invariants\n" +
		"only once ([ADR 60](adr/0060-required-rows.md)).\n\n" +
		"| profile | clients | p50 ms, constant | service | ratio (at most 1.2) | logins/s, constant | service | ratio (at least 0.85) |\n" +
		"|---|---|---|---|---|---|---|---|\n")
	median := func(values []float64) float64 { return quantile(values, 0.5) }
	for _, s := range f.speeds {
		p50, rate := median(s.p50[2]), median(s.rate[2])
		fmt.Fprintf(b, "| %s | %d | %.2f | %.2f | %.2f, %s | %.0f | %.0f | %.2f, %s |\n", s.profile, s.clients,
			median(s.p50[0]), median(s.p50[1]),
			p50, verdict(p50 <= 1.2), median(s.rate[0]), median(s.rate[1]), rate, verdict(rate >= 0.85))
	}
	first, second := slices.Max(f.heap[:len(f.heap)/2]), slices.Max(f.heap[len(f.heap)/2:])
	fmt.Fprintf(b, "\n- Target: the heap grows by at most 10%% over %d logins of `web`. Its peak was %.1f MiB in the first half and %.1f MiB in the second: %s.\n",
		f.logins, first, second, verdict(second <= 1.1*first))
	fmt.Fprintf(b, "- Target: the service leaves nothing behind after it drains. It left %d goroutines, %d subscriptions: %s.\n", f.goroutines, f.subscriptions,
		verdict(f.goroutines+f.subscriptions == 0))
	f.rowsTable(b)
}
