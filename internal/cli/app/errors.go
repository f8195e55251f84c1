package app

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"syscall"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/core/provision"
)

// Report prints an error, one line and a hint per problem, and returns its exit code.
func (a *App) Report(err error) int {
	if err == nil {
		return exit.CodeClean
	}
	if a.Ctx.Err() != nil && errors.Is(err, context.Canceled) {
		fmt.Fprintf(a.Stderr, "cotalctl: error: interrupted\ncotalctl: hint: run it again: it goes on from what is there\n")
		return exit.CodeFailed
	}
	code := CodeOf(err)
	var coded *exit.Error
	if errors.As(err, &coded) && coded.Err == nil {
		return code
	}
	for _, line := range Lines(err) {
		fmt.Fprintf(a.Stderr, "cotalctl: error: %s\n", textfmt.Escape(problem.Redact(line.Text)))
		if line.Hint != "" {
			fmt.Fprintf(a.Stderr, "cotalctl: hint: %s\n", textfmt.Escape(problem.Redact(line.Hint)))
		}
	}
	return code
}

func CodeOf(err error) int {
	var (
		coded  *exit.Error
		gate   *mint.GateError
		sealed *mint.SealedError
		life   *mint.LifetimeError
		plan   *provision.RefusedError
		merge  *keydir.ConflictError
	)
	switch {
	case errors.As(err, &coded):
		return coded.Code
	case errors.As(err, &gate), errors.As(err, &sealed), errors.As(err, &plan), errors.As(err, &merge), errors.Is(err, keydir.ErrTooLarge):
		return exit.CodeFindings
	case errors.As(err, &life):
		return exit.CodeUsage
	}
	return exit.CodeFailed
}

// MostLines limits how many problems are printed.
const MostLines = 200

type messageLine struct{ Text, Hint string }

func Lines(err error) []messageLine {
	var problems problem.Problems
	if errors.As(err, &problems) {
		out := make([]messageLine, 0, min(len(problems), MostLines+1))
		for i, p := range source.CausesFirst(problems) {
			if i == MostLines {
				return append(out, messageLine{fmt.Sprintf("and %d more", len(problems)-i), ""})
			}
			out = append(out, messageLine{p.Error(), p.Hint})
		}
		return out
	}
	return []messageLine{{strings.ReplaceAll(strings.TrimSpace(err.Error()), "\n", "; "), HintOf(err)}}
}

// HintOf returns the hint attached to err, else a standard hint for its kind.
func HintOf(err error) string {
	var (
		coded   *exit.Error
		problem *problem.Problem
		hinted  interface{ Hint() string }
		path    *fs.PathError
	)
	switch {
	case errors.As(err, &coded) && coded.Hint != "":
		return coded.Hint
	case errors.As(err, &problem) && problem.Hint != "":
		return problem.Hint
	case exit.HintOf(err) != "":
		return exit.HintOf(err)
	case errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT):
		return "the file system is full: free some space and run it again"
	case errors.Is(err, syscall.EFBIG):
		return "a file is larger than this process may write: raise the limit (ulimit -f) and run it again"
	case errors.As(err, &hinted):
		return hinted.Hint()
	case errors.As(err, &path):
		return "check the path and its permissions"
	}
	return ""
}

// ExitWith returns an error that sets the exit code and prints nothing, or nil for code 0.
func ExitWith(code int) error {
	if code == exit.CodeClean {
		return nil
	}
	return &exit.Error{Code: code}
}

// PartialAnswer returns an error if some input could not be read, else nil.
func PartialAnswer(missing []string) error {
	if len(missing) == 0 {
		return nil
	}
	return exit.Failed(fmt.Errorf("the answer is partial: %s", textfmt.Clean(missing[0])), "")
}
