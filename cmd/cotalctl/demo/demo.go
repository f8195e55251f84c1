package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/core/space/embedded"
)

// Document is the JSON form of a demo run.
type Document struct {
	Schema string `json:"schema"`
	Steps  []Step `json:"steps"`
	Failed int    `json:"failed"`
}

type Step struct {
	Title string `json:"title"`
	Lines []Line `json:"lines"`
}

// Line is one attempt: what was tried, the expected result, and the broker's answer.
type Line struct {
	Tried  string `json:"tried"`
	Expect string `json:"expect"` // "accepted", "refused" or "residual"
	Answer string `json:"answer"`
	Pass   bool   `json:"pass"`
}

// Run plays the Cotal scenario for one of [Contracts], in a directory that is removed afterwards. It prints each attempt to text,
// unless text is nil.
func Run(env *space.Env, contract string, text io.Writer) (*Document, error) {
	i := slices.Index(Contracts(), contract)
	if i < 0 {
		return nil, fmt.Errorf("no scenario for the contract %q", contract)
	}
	return play(env, text, func(d *demo) error {
		d.version, d.enrolled = versions[i], map[string]principal{}
		return target.InTurn(d.provision, d.connect, d.join, d.multicast, d.unicast, d.anycast, d.lateJoiner, d.residual)
	})
}

func play(env *space.Env, text io.Writer, scenario func(*demo) error) (*Document, error) {
	dir, err := os.MkdirTemp("", "cotalctl-demo-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	d := &demo{env: env, dir: filepath.Join(dir, "space"), text: text, doc: Document{Schema: "cotalctl/demo/v1", Steps: []Step{}}}
	defer d.close()
	if err := scenario(d); err != nil {
		return nil, err
	}
	d.summary()
	if d.after != nil {
		err = d.after()
	}
	return &d.doc, err
}

// demo is one run: a space in a directory of its own, its broker, and the clients that take part.
type demo struct {
	env     *space.Env
	dir     string
	text    io.Writer // nil if only the document is wanted
	doc     Document
	work    *space.Space
	trust   *keydir.Dir
	broker  *embedded.Server
	cluster *embedded.Cluster // set instead of broker
	urls    []string
	clients []*participant

	version  version
	enrolled map[string]principal // keyed by name

	after    func() error // runs after the summary, if it is set
	cleanups []func()     // run in reverse, after the clients close and before the broker stops
}

func (d *demo) close() {
	for _, c := range d.clients {
		c.nc.Close()
	}
	for _, cleanup := range slices.Backward(d.cleanups) {
		cleanup()
	}
	if d.work != nil {
		d.work.Close()
	}
	if d.broker != nil {
		if err := d.broker.Shutdown(); err != nil {
			fmt.Fprintf(d.env.Notes, "cotalctl: warning: broker: %s\n", err)
		}
	}
}

// attempt runs the steps in order. The first error is recorded as a failed line and ends the run. Only an interruption is returned as an
// error.
func (d *demo) attempt(ctx context.Context, steps ...func(context.Context) error) error {
	for _, step := range steps {
		if err := step(ctx); d.env.Context.Err() != nil {
			return d.env.Context.Err()
		} else if err != nil {
			d.accepted("finish this step", "", err)
			break
		}
	}
	return nil
}

func (d *demo) step(title string) {
	d.doc.Steps = append(d.doc.Steps, Step{Title: title, Lines: []Line{}})
	if d.text != nil {
		fmt.Fprintf(d.text, "\n%s\n", title)
	}
}

// line records one attempt.
func (d *demo) line(expect, tried, answer string, pass bool) {
	s := &d.doc.Steps[len(d.doc.Steps)-1]
	s.Lines = append(s.Lines, Line{Tried: tried, Expect: expect, Answer: answer, Pass: pass})
	verdict := "pass"
	if !pass {
		verdict = "FAIL"
		d.doc.Failed++
	}
	if d.text != nil {
		fmt.Fprintf(d.text, "  %s  %-8s  %s\n                  → %s\n", verdict, expect, tried, answer)
	}
}

// accepted records an operation that must work.
func (d *demo) accepted(tried, answer string, err error) {
	if err != nil {
		answer = err.Error()
	}
	d.line("accepted", tried, answer, err == nil)
}

// refused records an operation that the broker must deny: a timeout or another error is a failure, not a denial.
func (d *demo) refused(tried string, denial string, err error) {
	if err != nil {
		denial = err.Error()
	}
	d.line("refused", tried, denial, err == nil)
}

func (d *demo) summary() {
	if d.text == nil {
		return
	}
	n := 0
	for _, s := range d.doc.Steps {
		n += len(s.Lines)
	}
	fmt.Fprintf(d.text, "\n%d attempts, %d failed\n", n, d.doc.Failed)
}

func (d *demo) provisionSpace(req space.Request) (*space.Change, error) {
	s, err := space.Open(d.env, req, space.ToProvision)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	change, err := space.Provision(s)
	if err != nil {
		return nil, err
	}
	return change, change.Apply()
}

func (d *demo) startBroker() (err error) {
	if d.trust, err = keydir.Open(d.dir); err != nil {
		return err
	}
	d.broker, err = embedded.Start(d.env.Context, embedded.Options{Dir: d.trust, Announce: true, Config: keydir.ServerOptions{Port: -1}})
	if err == nil {
		d.urls = []string{d.broker.ClientURL()}
	}
	return err
}

// check returns err if it is set. Otherwise, if ok is false, it returns an error with the given text.
func check(err error, ok bool, otherwise string) error {
	if err == nil && !ok {
		return errors.New(otherwise)
	}
	return err
}
