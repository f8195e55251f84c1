package cbqscmd

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/cotalctl/cotalctl/broker/cbqs/evidence"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

type cbqsVerifyCmd struct {
	File string `arg:"" optional:"" name:"evidence" help:"A file that --save wrote. Default: ask the provider."`

	Save         string  `help:"Keep the receipts and records in this new file, whatever the verdict." placeholder:"FILE"`
	Anchor       string  `help:"Continue from the receipt saved in this file: check that the chain contains it, and fetch only later records. If the chain is valid, save its last receipt there." placeholder:"FILE"`
	All          bool    `help:"Also fetch what is before the anchor."`
	ReceiptsOnly bool    `help:"Check only the receipts; missing records are not a fault."`
	Stream       cbqs.ID `help:"The stream that the evidence must belong to. Default: the one that it names." placeholder:"ID"`
	cbqsJSONFlag
	cbqsSessionFlags

	newAnchor bool // the file of --anchor does not exist: a first run, or a typo
}

func (cbqsVerifyCmd) Help() string {
	return "It checks every receipt's signature, that the receipts form one chain without a gap, and that the records are those that " +
		"were signed for. The provider's keys come from the chain alone. Checking a file needs no provider, grant or key; with a snapshot " +
		"file it also works offline. The exit code is 0 for valid, 3 for invalid, and 1 for unverifiable or if it could not run.\n\n" +
		app.Examples("cotalctl cbqs verify --save evidence.jsonl --anchor stream.anchor", "cotalctl cbqs verify evidence.jsonl")
}

func (c *cbqsVerifyCmd) Run(a *app.App) error {
	if flag := a.FirstGiven("save", "all", "url", "grant", "key"); flag != "" && c.File != "" {
		return exit.Usage(fmt.Errorf("--%s is for asking the provider, not for a file", flag), "cotalctl cbqs verify --help")
	}
	if c.Anchor != "" && (filepath.Clean(c.Anchor) == filepath.Clean(c.Save) || filepath.Clean(c.Anchor) == filepath.Clean(c.File)) {
		return exit.Usage(errors.New("--anchor names the file of the evidence, which it would replace"), "give the anchor a file of its own")
	}
	if _, err := c.location(); errors.Is(err, errNoCBQSChain) {
		return exit.Usage(errNoCBQSChain, "the provider's keys come from --chain: a node's URL, or a file of cotalctl cbqs stream show -o json")
	} else if err != nil {
		return err
	}
	o := evidence.Options{All: c.All, ReceiptsOnly: c.ReceiptsOnly, Patience: c.Timeout.Duration()}
	var err error
	if o.Anchor, err = c.readAnchor(); err != nil {
		return err
	}
	path := c.File
	if path == "" {
		var remove func()
		if path, remove, err = c.fetch(a, o); err != nil {
			return err
		}
		defer remove()
	}
	result, err := c.check(a, path, o)
	if err != nil {
		return err
	}
	if err := c.saveAnchor(result); err != nil { // first, because a reader that leaves early ends the process
		return err
	}
	if err := c.printResult(a.Stdout, result); err != nil {
		return err
	}
	switch result.Verdict {
	case cbqs.Valid:
		return nil
	case cbqs.Invalid:
		return exit.ErrFindings
	}
	return &exit.Error{Code: exit.CodeFailed}
}

func (c *cbqsVerifyCmd) readAnchor() (*evidence.Receipt, error) {
	if c.Anchor == "" {
		return nil, nil
	}
	text, err := source.ReadFile(c.Anchor)
	if errors.Is(err, fs.ErrNotExist) {
		c.newAnchor = true
		return nil, nil
	}
	var anchor evidence.Receipt
	if err == nil {
		err = anchor.UnmarshalText(bytes.TrimSpace(text))
	}
	if err != nil {
		return nil, exit.Failed(fmt.Errorf("the anchor %s: %w", c.Anchor, err), "name a file that --anchor wrote, or a new one")
	}
	return &anchor, nil
}

// fetch writes the evidence to a temporary file, and renames it to --save once it is complete.
func (c *cbqsVerifyCmd) fetch(a *app.App, o evidence.Options) (path string, remove func(), err error) {
	dir := ""
	if c.Save != "" {
		if _, err := os.Lstat(c.Save); err == nil {
			return "", nil, exit.Failed(fmt.Errorf("%s: %w", c.Save, fs.ErrExist), "evidence is never replaced: name a new file")
		}
		dir = filepath.Dir(c.Save)
	}
	file, err := os.CreateTemp(dir, ".cbqs-evidence-")
	if err != nil {
		return "", nil, err
	}
	remove = func() { os.Remove(file.Name()) }
	err = c.withSession(a, func(h *cbqsHolder) error {
		if o.Anchor != nil && o.Anchor.StreamID != h.Grant().StreamID {
			return exit.Failed(fmt.Errorf("the anchor %s is for the stream %s", c.Anchor, o.Anchor.StreamID), "keep one anchor for each stream")
		}
		if !o.ReceiptsOnly && !evidence.ReadsAll(h.Grant()) {
			h.note("only receipts are fetched: checking records needs a grant with replay on all lanes")
		}
		return evidence.Fetch(a.Ctx, file, h.Session, o)
	})
	if err == nil && c.Save != "" {
		err = file.Sync()
	}
	if err = errors.Join(err, file.Close()); err == nil && c.Save != "" {
		defer remove()
		return c.Save, func() {}, files.Rename(file.Name(), c.Save)
	}
	if err != nil {
		remove()
	}
	return file.Name(), remove, err
}

// check verifies the evidence. It reads the chain only after the fetch, so that the snapshot has every key that signed the evidence.
func (c *cbqsVerifyCmd) check(a *app.App, path string, o evidence.Options) (*evidence.Result, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	var head bytes.Buffer
	stream, err := evidence.StreamOf(io.TeeReader(file, &head))
	if err != nil {
		return nil, exit.Failed(fmt.Errorf("%s: %w", path, err), "cotalctl cbqs verify --save FILE writes evidence")
	}
	if a.Given["stream"] && stream != c.Stream {
		return nil, exit.Refused(fmt.Errorf("the evidence is for the stream %s, not %s", stream, c.Stream), "")
	}
	s, err := c.snapshot(a.Ctx, stream)
	if err != nil {
		return nil, exit.Failed(err, show.HintOf(err)) // exit code 3 would mean "invalid"
	}
	return evidence.Check(io.MultiReader(&head, file), s, o)
}

func (c *cbqsVerifyCmd) saveAnchor(r *evidence.Result) error {
	if r.Verdict != cbqs.Valid || c.Anchor == "" {
		return nil
	}
	text, err := r.Latest.MarshalText()
	if err != nil {
		return err
	}
	return files.Replace(c.Anchor, append(text, '\n'))
}

func (c *cbqsVerifyCmd) printResult(w io.Writer, r *evidence.Result) error {
	if c.json() {
		return app.WriteJSON(w, struct {
			Schema string `json:"schema"`
			*evidence.Result
		}{"cotalctl/cbqs-verify/v1", r})
	}
	switch {
	case r.Verdict == cbqs.Valid:
		fmt.Fprintf(w, "valid: the provider signed for the sequences %d to %d\n", r.First, r.Last)
	case r.Sequence > 0:
		fmt.Fprintf(w, "%s: at the sequence %d, %s\n", r.Verdict, r.Sequence, r.Reason)
	default:
		fmt.Fprintf(w, "%s: %s\n", r.Verdict, r.Reason)
	}
	row := func(name, format string, args ...any) {
		fmt.Fprintf(w, "  %-12s %s\n", name, fmt.Sprintf(format, args...))
	}
	if r.Blame != "" {
		row("to blame", "%s", c.culprit(r.Blame))
	}
	for _, receipt := range r.Proof {
		row("proof", "the receipt %s for the sequences %d to %d", receipt.ID(), receipt.FirstSequence, receipt.LastSequence)
	}
	row("stream", "%s, according to the chain at height %d", r.Stream, r.Height)
	row("checked", "receipts: %d, records: %d", r.Receipts, r.Records)
	switch {
	case r.Anchored:
		row("anchor", "the chain passes through it")
	case c.newAnchor:
		row("anchor", "%s did not exist, so no earlier history was compared", c.Anchor)
	}
	for _, gap := range r.Gaps {
		row("not checked", "the records %d to %d: %s", gap.First, gap.Last, cbqsGapText(gap.Cause))
	}
	if next := c.nextStep(r); next != "" {
		row("next", "%s", next)
	}
	return nil
}

func (c *cbqsVerifyCmd) culprit(blame cbqs.Blame) string {
	switch {
	case blame == cbqs.BlameProvider:
		return "the provider: its own signatures prove it to anyone"
	case blame == cbqs.BlameUnknown:
		return "unknown: the snapshot lacks the key that is needed to decide"
	case c.File == "":
		return "the endpoint, which served this; no signature proves that to others"
	}
	return "the source of the file: the party that served, fetched or stored it; no signature shows which"
}

func cbqsGapText(cause evidence.Cause) string {
	switch cause {
	case evidence.BeforeAnchor:
		return "the run began after an anchor"
	case evidence.NotRetained:
		return "they are gone, presumably dropped by retention"
	case evidence.SplitBatch:
		return "retention dropped a part of their batch, and a receipt covers only a whole batch"
	}
	return "only their receipts are there"
}

func (c *cbqsVerifyCmd) nextStep(r *evidence.Result) string {
	var steps []string
	if r.Verdict == cbqs.Invalid && c.File == "" && c.Save == "" {
		steps = append(steps, "run it again with --save FILE, to keep the evidence")
	}
	if r.Verdict == cbqs.Unverifiable && c.Anchor != "" && !r.Anchored && r.First > 1 {
		steps = append(steps, "name a new --anchor to start from here")
	}
	if r.Verdict == cbqs.Unverifiable && r.Unchecked > 0 && !c.ReceiptsOnly {
		steps = append(steps, "--receipts-only checks only the receipts")
	}
	if r.Verdict == cbqs.Valid && c.File == "" && c.Anchor == "" {
		steps = append(steps, "--anchor FILE lets later runs find a history that was rewritten")
	}
	return strings.Join(steps, "; ")
}
