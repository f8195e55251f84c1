package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
)

// crash matches the first line that a dying Go program prints.
var crash = regexp.MustCompile(`(?m)^(panic|fatal error): `)

// headLines is how much of a failure's output is repeated at the end. Its cause comes before the logs of the servers.
const headLines = 12

// test names a test or, without a name, its package.
type test struct{ Package, Test string }

// event is a line of go test -json.
type event struct {
	test
	Action, Output string
}

// results follows the events of one go test.
type results struct {
	out     io.Writer
	mayskip []*regexp.Regexp
	output  map[test][]byte // of the tests that have not ended

	passed, skipped int
	failed          []test // without those that only fail because a subtest does
	heads           []byte // the first lines of each of them
}

// readSkips reads a list whose lines are regular expressions for whole names of tests, each with its reason after a #.
func readSkips(path string) ([]*regexp.Regexp, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var skips []*regexp.Regexp
	for i, line := range strings.Split(string(text), "\n") {
		name, _, _ := strings.Cut(line, "#")
		pattern, err := regexp.Compile("^(" + strings.TrimSpace(name) + ")$")
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", path, i+1, err)
		}
		skips = append(skips, pattern)
	}
	return skips, nil
}

// read copies each event to kept in one write, because several runs may share that file.
func (r *results) read(stream io.Reader, kept io.Writer) error {
	events := json.NewDecoder(stream)
	for {
		var line json.RawMessage
		err := events.Decode(&line)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		var e event
		_, err = kept.Write(append(line, '\n'))
		if err := errors.Join(err, json.Unmarshal(line, &e)); err != nil {
			return err
		}
		r.take(e)
	}
}

func (r *results) take(e event) {
	switch e.Action {
	case "build-output":
		fmt.Fprint(r.out, e.Output)
	case "output":
		if e.Test == "" && strings.HasPrefix(e.Output, "ok ") {
			fmt.Fprint(r.out, e.Output)
		} else if !strings.HasPrefix(e.Output, "=== ") {
			r.output[e.test] = append(r.output[e.test], e.Output...)
		}
	case "pass", "skip", "fail":
		r.end(e)
		if e.Action != "fail" && crash.Match(r.output[e.test]) { // go test ascribes it to the test that has printed last
			return
		}
		delete(r.output, e.test)
	}
}

func (r *results) end(e event) {
	switch {
	case e.Action == "fail":
		r.fail(e.test)
	case e.Test == "":
	case e.Action == "pass":
		r.passed++
	case slices.ContainsFunc(r.mayskip, func(name *regexp.Regexp) bool { return name.MatchString(e.Test) }):
		r.skipped++
	default:
		r.fail(e.test)
		fmt.Fprintf(r.out, "FAIL: %s of %s was skipped, but is not in the list of skips\n", e.Test, e.Package)
	}
}

// fail prints the output of a test, and of the tests below it that have not ended. A panic or a timeout is in one of those.
func (r *results) fail(t test) {
	var open []string
	for other := range r.output {
		if t.contains(other) {
			open = append(open, other.Test)
		}
	}
	slices.Sort(open)
	for _, name := range append(open, t.Test) {
		fmt.Fprintf(r.out, "%s", r.output[test{t.Package, name}])
	}
	if !slices.ContainsFunc(r.failed, t.contains) {
		r.failed = append(r.failed, t)
		if lines := slices.Collect(bytes.Lines(r.output[t])); len(lines) > headLines {
			r.heads = fmt.Appendf(r.heads, "The output of %s began with:\n%s", cmp.Or(t.Test, t.Package), slices.Concat(lines[:headLines]...))
		}
	}
}

func (t test) contains(other test) bool {
	return other != t && other.Package == t.Package && (t.Test == "" || strings.HasPrefix(other.Test, t.Test+"/"))
}
