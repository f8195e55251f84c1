package batchcmd

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"iter"
	"reflect"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/mintcmd"
	"github.com/cotalctl/cotalctl/internal/cli/spacecmd"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/revoke"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/tool/batch"
	"github.com/cotalctl/cotalctl/internal/tool/jobs"
)

const (
	holdersAtOnce  = 500         // maximum number of lines whose credentials are written together
	mostRemembered = 100_000     // maximum number of files and spaces remembered while reading standard input
	rememberTime   = time.Minute // how long contracts and the doctor's results are cached
)

// batchRun runs a batch. Within a round, spaces run concurrently, and the lines of each space run in steps.
type batchRun struct {
	*BatchCmd
	app     *app.App
	servers connect.Servers
	shared  *space.Batch
	report  *batch.Report
	ends    map[ending]int // the number of the line that revokes or retires the key; nil for standard input

	files   map[string]writtenBy
	paths   files.Paths
	earlier map[string]earlierLines // keyed by space
}

type writtenBy struct {
	line, n int
	digest  [sha256.Size]byte
}

// earlierLines are the latest line that provisions a space, and the latest that provisions a principal or endpoint in it.
type earlierLines struct{ space, holder *batchLine }

func (r *batchRun) run(rounds iter.Seq[[]batch.Line]) {
	n, bad, since := 0, 0, time.Now()
	for round := range rounds {
		if now := r.report.Tally().Bad(); now > bad || time.Since(since) > rememberTime { // a server may have been fixed or restarted
			r.shared.Forget()
			bad, since = now, time.Now()
		}
		if r.files == nil || r.ends == nil && len(r.files)+len(r.earlier) > mostRemembered {
			r.files, r.earlier = map[string]writtenBy{}, map[string]earlierLines{}
		}
		if len(round) == 0 {
			r.shared.Rest()
		}
		r.round(round, n)
		if n += len(round); r.stopped() && (r.ends == nil || r.app.Ctx.Err() != nil) {
			return
		}
	}
}

func (r *batchRun) stopped() bool {
	tally := r.report.Tally()
	return r.app.Ctx.Err() != nil || tally.Err != nil || r.StopOnError && tally.Bad() > 0
}

// round runs its lines together. A line that uses a file of an earlier line first waits for all earlier lines.
func (r *batchRun) round(round []batch.Line, n int) {
	var lines []*batchLine
	first := n
	for i, line := range round {
		l, err := parseBatchLine(line)
		l.n = n + i
		after := -1
		if err == nil {
			after, err = r.relate(l, line.Text)
		}
		if after >= first || err != nil && r.StopOnError {
			r.spaces(lines)
			lines, first = nil, l.n
		}
		if err != nil {
			r.finish(l, false, l.problems(err))
		} else {
			lines = append(lines, l)
		}
	}
	r.spaces(lines)
}

// relate links a line to earlier ones. It returns the index of the last line that writes one of its files, or -1.
func (r *batchRun) relate(l *batchLine, text []byte) (after int, err error) {
	if err := l.check(); err != nil {
		return -1, err
	}
	if err := r.checkTwins(l); err != nil {
		return -1, err
	}
	after, earlier := -1, r.earlier[l.result.Space]
	switch c := l.cmd.(type) {
	case *spacecmd.ProvisionSpaceCmd:
		earlier = earlierLines{space: l}
	case holderCmd:
		earlier.holder = l
	case *mintcmd.RevokeCmd:
		_, l.ahead = r.files[fileID(c.User)]
	case *mintcmd.MintCmd:
		if by, ok := r.files[fileID(c.Key)]; ok && c.Key != "" {
			after, l.ahead = by.n, true
		}
		if l.needs = []*batchLine{earlier.space}; earlier.holder != nil && sameHolder(earlier.holder, l) {
			l.needs = append(l.needs, earlier.holder)
		}
	}
	r.earlier[l.result.Space] = earlier
	for key, file := range l.outputs() {
		id, digest := fileID(file), sha256.Sum256(text)
		if by, ok := r.files[id]; ok && (by.digest != digest || by.n == l.n) { // a stream may repeat a line, which renews its file
			return -1, l.sameFile(key, by.line)
		} else if ok {
			after = max(after, by.n)
		}
		r.files[id] = writtenBy{l.pos.Line, l.n, digest}
	}
	return after, nil
}

// sameHolder reports whether two lines have parameters in common, and no parameter that differs.
func sameHolder(a, b *batchLine) bool {
	same := len(a.params.Params) > 0 && slices.Equal(a.params.Params, b.params.Params)
	for name, value := range a.params.Inline.Values {
		if other, ok := b.params.Inline.Values[name]; ok && !reflect.DeepEqual(value, other) {
			return false
		} else if ok {
			same = true
		}
	}
	return same
}

func (r *batchRun) spaces(lines []*batchLine) {
	batch.Schedule[*batchLine]{InOrder: r.StopOnError, Space: func(l *batchLine) string { return l.result.Space }, Joins: joins, Step: r.step}.Run(lines)
}

func joins(step []*batchLine, l *batchLine) bool {
	if l.result.Space != step[0].result.Space {
		return false
	}
	switch c := step[0].cmd.(type) {
	case holderCmd, *mintcmd.MintCmd:
		_, holds := l.cmd.(holderCmd)
		return len(step) < holdersAtOnce && (holds || l.result.Command == "mint")
	case *mintcmd.RevokeCmd:
		next, ok := l.cmd.(*mintcmd.RevokeCmd)
		return ok && next.Account == c.Account
	case *spacecmd.ProvisionSpaceCmd:
		return false
	}
	return l.result.Command == step[0].result.Command
}

func (r *batchRun) step(lines []*batchLine) {
	_, makes := lines[0].cmd.(*spacecmd.ProvisionSpaceCmd)
	unmade := false
	if r.Plan && !makes && r.earlier[lines[0].result.Space].space != nil {
		record, err := record.Read(r.Dir, lines[0].result.Space)
		unmade = err == nil && record.Contract == ""
	}
	lines = slices.DeleteFunc(slices.Clone(lines), func(l *batchLine) bool {
		if r.Plan && (unmade || l.ahead && !r.isThere(l)) && !r.stopped() {
			r.finish(l, true, nil)
			return true
		}
		return r.skips(l)
	})
	if len(lines) == 0 {
		return
	}
	switch c := lines[0].cmd.(type) {
	case *spacecmd.ProvisionSpaceCmd:
		r.provisionSpace(lines[0], c)
	case holderCmd, *mintcmd.MintCmd:
		r.holders(lines)
	case *mintcmd.RevokeCmd:
		r.revoke(lines, c.Account)
	default:
		r.askPlane(lines)
	}
}

// skips reports whether the line is already finished. If the batch has stopped, it marks the line as skipped.
func (r *batchRun) skips(l *batchLine) bool {
	if r.stopped() {
		l.result.Status = batch.Skipped
		r.report.Add(l.n, l.result)
	}
	return l.result.Status != ""
}

// finish reports the result of a line.
func (r *batchRun) finish(l *batchLine, changed bool, err error) {
	result := &l.result
	switch {
	case errors.Is(err, revoke.ErrStopped) || err != nil && r.app.Ctx.Err() != nil:
		result.Status = batch.Skipped
	case err != nil:
		*result = batch.Result{Line: result.Line, Status: batch.Failed, Command: result.Command, Space: result.Space, Out: result.Out}
		if jobs.CodeOf(err) == exit.CodeFindings {
			result.Status = batch.Refused
		}
		first := show.ErrorLines(err)[0]
		result.Error, result.Hint = problem.Redact(first.Text), problem.Redact(first.Hint)
		r.tell(l)
	case !changed:
		result.Status = batch.Unchanged
	case r.Plan:
		result.Status = batch.Planned
	default:
		result.Status = batch.Done
	}
	result.Space = problem.Redact(result.Space)
	r.report.Add(l.n, *result)
}

// mostTold limits how many errors are also printed on standard error.
const mostTold = 20

func (r *batchRun) tell(l *batchLine) {
	if r.report.Tally().Bad() >= mostTold {
		return
	}
	text := fmt.Sprintf("cotalctl: error: line %d: %s\n", l.pos.Line, textfmt.Escape(l.result.Error))
	if l.result.Hint != "" {
		text += "cotalctl: hint: " + textfmt.Escape(l.result.Hint) + "\n"
	}
	fmt.Fprint(r.app.Stderr, text)
}
