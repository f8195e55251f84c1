//go:build integration

package traffic_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/explaincmd"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/tool/whocan"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
)

type question struct {
	op string
	place
	accountName string
}

func (q question) String() string {
	return fmt.Sprintf("who-can %s '%s' --account %s", q.op, q.name, q.accountName)
}

// answer is the JSON of who-can.
type answer struct {
	Holders []struct {
		User, Profile string
		Ways          []struct{ Kind, How string }
	}
	Partial  []string
	Complete *bool // earlier releases do not have it
}

func (a *answer) incomplete() bool { return len(a.Partial) > 0 || a.Complete != nil && !*a.Complete }

func newApp() (*app.App, *bytes.Buffer) {
	out := &bytes.Buffer{}
	return &app.App{Ctx: context.Background(), Stdin: strings.NewReader(""), Stdout: out, Stderr: io.Discard, Now: time.Now, Rand: rand.Reader,
		Files: &source.Files{Context: context.Background()}}, out
}

func binary() string { return os.Getenv("ESTATE_BINARY") }

// runBinary returns the output of a command, and its error output as the error if it fails.
func runBinary(dir string, args ...string) ([]byte, error) {
	cmd := exec.Command(binary(), append(args, "-o", "json")...)
	cmd.Dir = dir
	out, err := cmd.Output()
	if failed, ok := errors.AsType[*exec.ExitError](err); ok {
		return out, fmt.Errorf("%w: %s", err, failed.Stderr)
	}
	must.OK(err)
	return out, nil
}

// pathOf returns what a user would give the product: the policy file, or the directory with all files.
func pathOf(e *estate, dir string) string {
	if e.Form == asPolicy {
		return filepath.Join(dir, policyFile)
	}
	return dir
}

// noSpace names a space directory that does not exist.
func noSpace(path string) flags.DirFlag {
	return flags.DirFlag{Dir: filepath.Join(filepath.Dir(path), ".cotal")}
}

// whoCan returns a function that asks about the files at a path. It reads them once.
func whoCan(path string) func(question) (*answer, error) {
	decode := func(out []byte, err error) (*answer, error) {
		var a answer
		if len(out) == 0 {
			return nil, err
		}
		return &a, json.Unmarshal(out, &a)
	}
	if binary() != "" {
		return func(q question) (*answer, error) {
			return decode(runBinary(filepath.Dir(path), "who-can", q.op, q.name, path, "--account", q.accountName))
		}
	}
	a, _ := newApp()
	a.Work = workspace.Local("")
	input, errOpen := flags.InputFlags{DirFlag: noSpace(path)}.Open(a, path)
	return func(q question) (*answer, error) {
		if errOpen != nil {
			return nil, errOpen
		}
		parsed := must.Get(whocan.Parse(q.op, q.name))
		parsed.Account, parsed.NoRows = q.accountName, true
		holders, err := whocan.Can(input, parsed)
		if err != nil {
			return nil, err
		}
		return decode(json.Marshal(holders))
	}
}

// diffPasses reports whether diff --no-new-access exits with 0.
func diffPasses(before, after string) bool {
	if binary() != "" {
		_, err := runBinary(filepath.Dir(before), "diff", before, after, "--no-new-access")
		return err == nil
	}
	a, _ := newApp()
	cmd := &explaincmd.DiffCmd{Before: before, After: after, NoNewAccess: true, View: "auto", DirFlag: noSpace(before), Output: "json"}
	return cmd.Run(a) == nil
}
