// Command gotest is go test for CI. It prints one line for each package and the output of each failure. A skip that is not listed is a
// failure, and so is a run without a test.
//
// Usage: gotest SKIPS REPORT [ARGUMENT OF GO TEST...]
//
// SKIPS is the list of the tests that may skip. gotest adds the events of go test -json to REPORT.json, and the command that repeats each
// failure to REPORT.failed. Exit codes: 0 all passed, 1 a failure, 2 usage.
package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
)

func main() {
	if len(os.Args) < 4 {
		fmt.Fprintln(os.Stderr, "usage: gotest SKIPS REPORT [ARGUMENT OF GO TEST...]")
		os.Exit(2)
	}
	if err := run(os.Args[1], os.Args[2], os.Args[3:], os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "gotest:", err)
		os.Exit(1)
	}
}

func run(skipsFile, report string, args []string, stdout io.Writer) error {
	skips, err := readSkips(skipsFile)
	if err != nil {
		return err
	}
	events, err := appendTo(report + ".json")
	if err != nil {
		return err
	}
	defer events.Close()
	failures, err := appendTo(report + ".failed")
	if err != nil {
		return err
	}
	defer failures.Close()

	cmd := exec.Command("go", slices.Concat([]string{"test"}, args, []string{"-json"})...)
	cmd.Stderr = os.Stderr
	stream, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	r := &results{out: stdout, mayskip: skips, output: map[test][]byte{}}
	readErr := r.read(stream, events)
	stream.Close() // after an error, go test must not wait for a reader
	err = errors.Join(readErr, cmd.Wait())

	for _, t := range r.failed {
		fmt.Fprintln(failures, repeat(t, args))
	}
	fmt.Fprintf(stdout, "%s%d passed, %d failed, %d skipped\n", r.heads, r.passed, len(r.failed), r.skipped)
	switch {
	case len(r.failed) > 0:
		return errors.New("some tests failed")
	case err == nil && r.passed == 0:
		return errors.New("no test ran")
	}
	return err
}

func appendTo(path string) (*os.File, error) {
	return os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
}
