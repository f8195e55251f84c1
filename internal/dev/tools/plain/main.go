// Command plain refuses two ways of hiding a statement, in the Go lines that were added or changed since a commit:
//
//	if count++; name == "" {          an if whose first statement has nothing to do with its condition
//	a, b = open(x), open(y)           a parallel assignment with several calls
//
// Usage, in the root of a clone: plain COMMIT. It exits with 1 if it finds one, or cannot run.
package main

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: plain COMMIT")
		os.Exit(2)
	}
	if err := run(os.Stdout, os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "plain:", err)
		os.Exit(1)
	}
}

var errFound = errors.New("write one statement a line")

func run(w io.Writer, base string) error {
	changed, err := changedSince(base)
	if err != nil {
		return err
	}
	var verdict error
	for _, file := range slices.Sorted(maps.Keys(changed)) {
		findings, err := check(file, nil)
		if err != nil {
			return err
		}
		for _, f := range findings {
			if slices.ContainsFunc(changed[file], f.overlaps) {
				fmt.Fprintf(w, "%s:%d: %s\n", file, f.first, f.text)
				verdict = errFound
			}
		}
	}
	return verdict
}

type lines struct{ first, last int }

func (l lines) overlaps(other lines) bool { return l.first <= other.last && other.first <= l.last }

// diffHeader matches the line that names a file, or that of a hunk.
var diffHeader = regexp.MustCompile(`(?m)^\+\+\+ b/([^\t\n]+)|^@@ \S+ \+(\d+)(?:,(\d+))? @@`)

// changedSince returns the new lines of each Go file in the working tree. A change of indentation makes no line new.
func changedSince(base string) (map[string][]lines, error) {
	diff, err := git("diff", "--no-ext-diff", "--no-color", "--dst-prefix=b/", "--unified=0", "--inter-hunk-context=0", "--find-renames",
		"--ignore-all-space", "--output-indicator-new=>", base)
	if err != nil {
		return nil, err
	}
	changed := map[string][]lines{}
	var file string
	for _, header := range diffHeader.FindAllStringSubmatch(diff, -1) {
		if header[1] != "" {
			file = header[1]
			continue
		}
		first, _ := strconv.Atoi(header[2])
		count, omitted := strconv.Atoi(header[3])
		if omitted != nil {
			count = 1
		}
		if count > 0 {
			changed[file] = append(changed[file], lines{first, first + count - 1})
		}
	}
	untracked, err := git("ls-files", "--others", "--exclude-standard")
	for file := range strings.Lines(untracked) {
		changed[strings.TrimSuffix(file, "\n")] = []lines{{1, math.MaxInt}}
	}
	return changed, err
}

func git(args ...string) (string, error) {
	out, err := exec.Command("git", slices.Concat([]string{"-c", "core.quotePath=false"}, args, []string{"--", "*.go"})...).Output()
	if failure, ok := errors.AsType[*exec.ExitError](err); ok {
		return "", fmt.Errorf("git %s: %s; a shallow clone needs git fetch --unshallow", args[0], strings.TrimSpace(string(failure.Stderr)))
	}
	return string(out), err
}
