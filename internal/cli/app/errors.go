package app

import (
	"context"
	"errors"
	"fmt"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/tool/jobs"
)

// Report prints an error, one line and a hint per problem, and returns its exit code.
func (a *App) Report(err error) int {
	if err == nil {
		return exit.CodeClean
	}
	if a.Ctx.Err() != nil && errors.Is(err, context.Canceled) {
		fmt.Fprintf(a.Stderr, "cotalctl: error: interrupted\ncotalctl: hint: run it again: it continues where it stopped\n")
		return exit.CodeFailed
	}
	code := jobs.CodeOf(err)
	if coded, ok := errors.AsType[*exit.Error](err); ok && coded.Err == nil {
		return code
	}
	for _, line := range show.ErrorLines(err) {
		fmt.Fprintf(a.Stderr, "cotalctl: error: %s\n", textfmt.Escape(problem.Redact(line.Text)))
		if line.Hint != "" {
			fmt.Fprintf(a.Stderr, "cotalctl: hint: %s\n", textfmt.Escape(problem.Redact(line.Hint)))
		}
	}
	return code
}

// PartialAnswer returns an error if some input could not be read, else nil.
func PartialAnswer(missing []string) error {
	if len(missing) == 0 {
		return nil
	}
	return exit.Failed(fmt.Errorf("the answer is partial: %s", textfmt.Clean(missing[0])), "")
}
