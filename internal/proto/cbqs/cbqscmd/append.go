package cbqscmd

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

type cbqsAppendCmd struct {
	Records []string `arg:"" optional:"" name:"record" help:"The records. Default: each line of standard input."`
	File    string   `help:"Append this whole file as one record; - is standard input." placeholder:"FILE"`
	Lane    *uint64  `help:"The lane. Default: the grant's only lane, else 0." placeholder:"N"`
	Window  uint16   `default:"1024" help:"How many records may be unconfirmed at once. With 1, no record is stored after a failed one. Default: 1024." placeholder:"N"`
	cbqsSessionFlags
}

func (cbqsAppendCmd) Help() string {
	return "It prints the sequence of each record once that is durable, in the order of the input. It keeps below the stream's rate, " +
		"retries after RateLimited, and stops at any other failure. Then ? marks a record that may be stored, and - one that is " +
		"not stored while a later one may be. The exit code is 3 for a refusal, and 1 if an outcome is unknown.\n\n" +
		app.Examples("cotalctl cbqs append hello", "seq 1000 | cotalctl cbqs append")
}

func (c *cbqsAppendCmd) Run(a *app.App) error {
	switch {
	case c.File != "" && len(c.Records) > 0:
		return exit.Usage(errors.New("--file cannot be used with records as arguments"), "cotalctl cbqs append --help")
	case c.Window == 0:
		return exit.Usage(errors.New("--window must be at least 1"), "cotalctl cbqs append --help")
	}
	return c.withSession(a, func(h *cbqsHolder) error {
		w := &cbqsAppender{cbqsHolder: h, lane: h.lane(c.Lane), window: int(c.Window), rate: h.Grant().MaxAppendBytesPerSec, largest: -1}
		if h.Grant().Authorize(&cbqs.GetStreamSettings{}) == nil {
			if s, err := cbqsAsk[*cbqs.Settings](h, &cbqs.GetStreamSettings{}); err == nil { // on failure, the appends report the cause
				_, w.rate = h.Grant().Limits(s.Settings)
			}
		}
		chunks := make(chan [][]byte)
		read := make(chan error, 1)
		go func() { read <- c.read(a, chunks) }()
		for {
			select {
			case records := <-chunks:
				if err := w.appendAll(records); err != nil {
					return err
				}
			case err := <-read:
				if err != nil {
					return fmt.Errorf("record %d: %w", w.stored+1, err)
				}
				return nil
			case <-a.Ctx.Done():
				return w.interrupted()
			}
		}
	})
}

// lane returns the lane that the flag names, or else the grant's first lane, or else 0.
func (h *cbqsHolder) lane(flag *uint64) uint64 {
	if flag != nil {
		return *flag
	}
	if lanes := h.Grant().Lanes; lanes.Kind == cbqs.Exact {
		return lanes.IDs[0]
	}
	return 0
}

var errCBQSRecordSize = errors.New("the record is larger than 1 MiB, which no stream accepts")

// read sends the input records to chunks, as many at a time as are available.
func (c *cbqsAppendCmd) read(a *app.App, chunks chan<- [][]byte) error {
	if c.File == "" && len(c.Records) == 0 {
		return cbqsReadLines(a.Stdin, chunks)
	}
	var records [][]byte
	for _, text := range c.Records {
		records = append(records, []byte(text))
	}
	if c.File != "" {
		in := a.Stdin
		if c.File != source.StdinPath {
			file, err := os.Open(c.File)
			if err != nil {
				return err
			}
			defer file.Close()
			in = file
		}
		data, err := io.ReadAll(io.LimitReader(in, cbqs.MaxPayloadBytes+1))
		if err != nil {
			return err
		}
		if len(data) > cbqs.MaxPayloadBytes {
			return errCBQSRecordSize
		}
		records = [][]byte{data}
	}
	chunks <- records
	return nil
}

func cbqsReadLines(in io.Reader, chunks chan<- [][]byte) error {
	r := bufio.NewReaderSize(in, cbqs.MaxPayloadBytes+len("\r\n"))
	var records [][]byte
	for {
		line, err := r.ReadSlice('\n')
		record, whole := bytes.CutSuffix(line, []byte("\n"))
		if whole {
			record = bytes.TrimSuffix(record, []byte("\r"))
		}
		if len(record) > cbqs.MaxPayloadBytes {
			err = errCBQSRecordSize
		} else if whole || err == io.EOF && len(record) > 0 {
			records = append(records, bytes.Clone(record))
		}
		if rest, _ := r.Peek(r.Buffered()); err != nil || !bytes.Contains(rest, []byte("\n")) {
			chunks <- records
			records = nil
		}
		if err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
	}
}
