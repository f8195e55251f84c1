package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"time"
)

// Upper limits with many spaces, as ratios.
const (
	startTarget  = 1.5 // broker run to a stock server on the same files
	besideTarget = 1.2 // maximum ratio of a command's time to its time in a directory with one space
)

// manyCase is how many spaces one directory has, and how often each way is measured.
type manyCase struct{ Spaces, Rounds int }

// manyFigures are the times of whole processes on a directory with many spaces, and on one with a single space.
type manyFigures struct {
	spaces                  int
	ours, stock             sample // until clients can connect
	provision, provisionOne sample
	mint, mintOne           sample
}

// many measures commands in a directory with many spaces and in a directory with one.
type many struct {
	command
	manyCase
}

// measureMany makes a directory with many spaces and uses it as an operator does.
func measureMany(ctx context.Context, s *subject) (f manyFigures, err error) {
	dir, err := os.MkdirTemp("", "bench-")
	if err != nil {
		return f, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	m := many{command{dir, s}, s.many}
	if err := m.prepare(ctx); err != nil { // creates the directory with one space
		return f, err
	}
	if err := m.build(ctx, "nats-server", "github.com/nats-io/nats-server/v2"); err != nil {
		return f, err
	}
	if err := m.fill(ctx); err != nil {
		return f, err
	}
	f.spaces = m.Spaces
	if err := m.starts(ctx, &f); err != nil {
		return f, err
	}
	return f, m.commands(ctx, &f)
}

// fill provisions the many spaces beside a running broker.
func (m many) fill(ctx context.Context) error {
	if _, err := m.run(ctx, "provision", "space", m.subject.space, "--dir", m.path("many")); err != nil {
		return err
	}
	b, _, err := m.broker(ctx, "many")
	if err != nil {
		return err
	}
	for i := 1; i < m.Spaces; i++ {
		if _, err := m.run(ctx, "provision", "space", fmt.Sprintf("s%d", i), "--dir", m.path("many")); err != nil {
			return errors.Join(err, b.stop())
		}
	}
	return b.stop()
}

// server is a running broker process.
type server struct {
	*exec.Cmd
	url string
}

// stop sends SIGTERM and waits for the process to exit.
func (s server) stop() error {
	if err := s.Process.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	err := s.Wait()
	var exit *exec.ExitError
	if errors.As(err, &exit) { // a stock server ends with 1 after a signal
		return nil
	}
	return err
}

// serve starts a process and returns how long it took until a line of its output matches.
func serve(cmd *exec.Cmd, ready *regexp.Regexp) (server, time.Duration, error) {
	out, in, err := os.Pipe()
	if err != nil {
		return server{}, 0, err
	}
	defer in.Close()
	cmd.Stdout, cmd.Stderr = in, in
	began := time.Now()
	if err := cmd.Start(); err != nil {
		return server{}, 0, errors.Join(err, out.Close())
	}
	in.Close()
	var said bytes.Buffer
	lines := bufio.NewScanner(out)
	for lines.Scan() {
		if ready.MatchString(lines.Text()) {
			took := time.Since(began)
			go func() {
				for lines.Scan() { // drain the pipe so that the server never blocks
				}
				out.Close()
			}()
			return server{cmd, strings.TrimSpace(lines.Text())}, took, nil
		}
		said.WriteString(lines.Text() + "\n")
	}
	return server{}, 0, errors.Join(fmt.Errorf("%s ended before it was ready: %s", cmd.Path, said.Bytes()), cmd.Wait(), out.Close())
}

var (
	oursReady  = regexp.MustCompile(`^nats://`)
	stockReady = regexp.MustCompile(`Server is ready`)
)

func (m many) broker(ctx context.Context, dir string) (server, time.Duration, error) {
	return serve(exec.CommandContext(ctx, m.path("cotalctl"), "broker", "run", "--dir", m.path(dir), "--listen", "127.0.0.1:-1"), oursReady)
}

// starts compares the start of the tool's broker with that of a stock server on the same files.
func (m many) starts(ctx context.Context, f *manyFigures) error {
	config, err := exec.CommandContext(ctx, m.path("cotalctl"), "broker", "config", "--dir", m.path("many"), "--listen", "127.0.0.1:-1").Output()
	if err == nil {
		err = os.WriteFile(m.path("nats.conf"), config, 0o600)
	}
	if err != nil {
		return err
	}
	f.ours.name, f.stock.name = "`cotalctl broker run`", "a stock nats-server on the same files"
	for round := range m.Rounds + 1 {
		ours, tookOurs, err := m.broker(ctx, "many")
		if err == nil {
			err = ours.stop()
		}
		if err != nil {
			return err
		}
		stock, tookStock, err := serve(exec.CommandContext(ctx, m.path("nats-server"), "-c", m.path("nats.conf")), stockReady)
		if err == nil {
			err = stock.stop()
		}
		if err != nil {
			return err
		}
		if round > 0 { // round 0 is a warm-up
			f.ours.add(tookOurs)
			f.stock.add(tookStock)
		}
	}
	return nil
}

// commands times the same commands in the directory with many spaces and in the directory with one.
func (m many) commands(ctx context.Context, f *manyFigures) error {
	f.provision.name, f.provisionOne.name = "`provision --server`, among many spaces", "`provision --server`, with one space"
	f.mint.name, f.mintOne.name = "`mint`, among many spaces", "`mint`, with one space"
	for _, d := range []struct {
		dir             string
		provision, mint *sample
	}{{"many", &f.provision, &f.mint}, {"space", &f.provisionOne, &f.mintOne}} {
		b, _, err := m.broker(ctx, d.dir)
		if err != nil {
			return err
		}
		err = m.inTurn(ctx, d.dir, b.url, d.provision, d.mint)
		if err = errors.Join(err, b.stop()); err != nil {
			return err
		}
	}
	return nil
}

func (m many) inTurn(ctx context.Context, dir, url string, provision, mint *sample) error {
	s := m.subject
	for round := range 4*m.Rounds + 1 {
		for _, w := range []struct {
			args []string
			to   *sample
		}{
			{[]string{"provision", "space", s.space, "--dir", m.path(dir), "--server", url}, provision},
			{[]string{"mint", s.profile.Name, "--space", s.space, "--dir", m.path(dir), "-f", m.path("params.json"), "-o", m.path("out.creds")}, mint},
		} {
			took, err := m.run(ctx, w.args...)
			if err != nil {
				return err
			}
			if round > 0 {
				w.to.add(took)
			}
		}
	}
	return nil
}

func (f figures) manyTable(b *bytes.Buffer) {
	m := f.many
	fmt.Fprintf(b, "\n## Many spaces\n\nThe space directory contains %d spaces. They have no agents, so the figures show only the cost of cotalctl;\n"+
		"[another table](#spaces-and-agents-on-a-broker) shows the load on a server. A broker's start is timed until clients can connect.\n"+
		"For `provision` and `mint`, the figure is CPU time.\n\n"+
		"| what | ms | 10th to 90th percentile, ms | runs |\n|---|---:|---|---:|\n", m.spaces)
	millisRows(b, m.ours, m.stock, m.provision, m.provisionOne, m.mint, m.mintOne)
	times := func(a, of sample) float64 { return a.median().Seconds() / of.median().Seconds() }
	start, provision, mint := times(m.ours, m.stock), times(m.provision, m.provisionOne), times(m.mint, m.mintOne)
	fmt.Fprintf(b, "\n- Target: `broker run` takes at most %.1f times as long to start as the stock server: **%s** (%.2f).\n"+
		"- Target: a command takes at most %.1f times as long as with one space: `provision` **%s** (%.2f), `mint` **%s** (%.2f).\n", startTarget, verdict(start <= startTarget), start, besideTarget, verdict(provision <= besideTarget), provision,
		verdict(mint <= besideTarget), mint)
}
