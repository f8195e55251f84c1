package show

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"syscall"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/source"
)

// ErrorLines returns a line for each problem that err holds, or one for any other error.
func ErrorLines(err error) []ErrorLine {
	if problems, ok := errors.AsType[problem.Problems](err); ok {
		out := make([]ErrorLine, 0, min(len(problems), MostLines+1))
		for i, p := range source.CausesFirst(problems) {
			if i == MostLines {
				return append(out, ErrorLine{fmt.Sprintf("and %d more", len(problems)-i), ""})
			}
			out = append(out, ErrorLine{Name(p.Error()), Name(p.Hint)})
		}
		return out
	}
	return []ErrorLine{{Name(strings.ReplaceAll(strings.TrimSpace(err.Error()), "\n", "; ")), Name(HintOf(err))}}
}

// ErrorLine is one line of an error message, with its hint.
type ErrorLine struct{ Text, Hint string }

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

// MostLines limits how many problems are printed.
const MostLines = 200
