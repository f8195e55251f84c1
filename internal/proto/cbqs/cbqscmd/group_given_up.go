package cbqscmd

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

var errNoGivenUp = exit.Failed(errors.New("the provider keeps no list of given-up records"), "ask the provider to upgrade its broker")

// givenUp returns the first page from a sequence on, or nil if the provider does not know the request.
func (h *cbqsHolder) givenUp(g cbqs.GroupConfig, from uint64) (*cbqs.GivenUp, error) {
	for counted := uint64(math.MaxUint64); ; {
		page, err := cbqsAsk[*cbqs.GivenUp](h, &cbqs.ListGivenUp{LaneID: g.LaneID, GroupID: g.GroupID, From: from})
		if errors.Is(err, cbqs.UnknownMethod) {
			return nil, nil
		}
		if err != nil || !page.Unfinished || page.Listed+page.Gone == counted {
			return page, err
		}
		counted = page.Listed + page.Gone
	}
}

// noteGivenUp says which records a group has given up, if any.
func (h *cbqsHolder) noteGivenUp(g cbqs.GroupConfig, u *cbqs.GivenUp) {
	const shown = 8
	if u.Listed > 0 {
		some := slice.Map(u.Runs[:min(len(u.Runs), shown)], func(r cbqs.Run) string { return cbqsRun(r).String() })
		if len(u.Runs) > shown {
			some = append(some, "…")
		}
		h.note("the group has given up %s (%s); to deliver them again: cotalctl cbqs group redeliver %d --lane %d",
			textfmt.Count(u.Listed, "record"), strings.Join(some, ", "), g.GroupID, g.LaneID)
	}
	h.noteGone(u)
}

func (h *cbqsHolder) noteGone(u *cbqs.GivenUp) {
	if u.Gone > 0 {
		h.note("given-up records that the group cannot deliver again, as after their retention: %d", u.Gone)
	}
}

func (c *cbqsGroupShowCmd) listGivenUp(h *cbqsHolder, g cbqs.GroupConfig) error {
	all := cbqs.GivenUp{Runs: []cbqs.Run{}}
	for from := uint64(1); ; {
		page, err := h.givenUp(g, from)
		if page == nil {
			return cmp.Or(err, errNoGivenUp)
		}
		all.Runs, all.Gone = append(all.Runs, page.Runs...), page.Gone
		if len(page.Runs) < cbqs.MaxRuns || page.Runs[cbqs.MaxRuns-1].Last < from {
			break
		}
		from = page.Runs[cbqs.MaxRuns-1].Last + 1
	}
	if c.json() {
		return c.print(h.app.Stdout, "cotalctl/cbqs-given-up/v1", []fact{{"group_id", g.GroupID}, {"runs", all.Runs}, {"gone", all.Gone}})
	}
	h.noteGone(&all)
	out := bufio.NewWriter(h.app.Stdout)
	for _, run := range all.Runs {
		for sequence := run.First; sequence <= run.Last; sequence++ {
			if _, err := fmt.Fprintln(out, sequence); err != nil {
				return err
			}
		}
	}
	return out.Flush()
}

// cbqsRun is a sequence, or a range such as 7-12.
type cbqsRun cbqs.Run

// UnmarshalText parses an argument.
func (r *cbqsRun) UnmarshalText(text []byte) error {
	first, last, isRange := strings.Cut(string(text), "-")
	if !isRange {
		last = first
	}
	var badFirst, badLast error
	r.First, badFirst = strconv.ParseUint(first, 10, 63)
	r.Last, badLast = strconv.ParseUint(last, 10, 63)
	if badFirst != nil || badLast != nil || r.First == 0 || r.Last < r.First {
		return fmt.Errorf("a record must be a sequence of at least 1, or a range such as 7-12, not %q", text)
	}
	return nil
}

func (r cbqsRun) String() string {
	if r.First == r.Last {
		return fmt.Sprint(r.First)
	}
	return fmt.Sprintf("%d-%d", r.First, r.Last)
}

type cbqsGroupRedeliverCmd struct {
	cbqsGroupArg
	Records []cbqsRun `arg:"" optional:"" help:"Sequences, or ranges such as 7-12. Default: all that are given up."`
	cbqsSessionFlags
}

func (cbqsGroupRedeliverCmd) Help() string {
	return "Each record gets all its attempts again, and no deadline but the stream's retention. Other groups do not see it again. It prints " +
		"the number of records. The exit code is 3 if an argument names none that is given up.\n\n" + app.Examples("cotalctl cbqs group redeliver 1")
}

func (c *cbqsGroupRedeliverCmd) Run(a *app.App) error {
	return c.withSession(a, func(h *cbqsHolder) error {
		g := cbqs.GroupConfig{LaneID: h.lane(c.Lane), GroupID: c.Group}
		list, err := h.givenUp(g, 1) // this also makes the broker notice the records that are past their deadline
		if list == nil {
			return cmp.Or(err, errNoGivenUp)
		}
		runs := c.Records
		if len(runs) == 0 {
			runs = []cbqsRun{{First: 1, Last: math.MaxInt64}}
		}
		var total uint64
		var empty []string
		for _, run := range runs {
			n, err := h.redeliver(g, cbqs.Run(run))
			total += n
			if err != nil && total > 0 {
				return fmt.Errorf("after %s: %w", textfmt.Count(total, "record"), err)
			} else if err != nil {
				return err
			} else if n == 0 && len(c.Records) > 0 {
				empty = append(empty, run.String())
			}
		}
		fmt.Fprintln(a.Stdout, total)
		h.noteGone(list)
		if len(empty) > 0 {
			return exit.Refused(fmt.Errorf("no record is given up at %s", textfmt.Some(empty, 8)), "cotalctl cbqs group show --given-up lists them")
		}
		return nil
	})
}

func (h *cbqsHolder) redeliver(g cbqs.GroupConfig, among cbqs.Run) (total uint64, _ error) {
	for among.First <= among.Last {
		done, err := cbqsAsk[*cbqs.Redelivered](h, &cbqs.Redeliver{LaneID: g.LaneID, GroupID: g.GroupID, Among: among})
		if err != nil || done.Records == 0 || done.Last < among.First {
			return total, err
		}
		total += done.Records
		among.First = done.Last + 1
	}
	return total, nil
}
