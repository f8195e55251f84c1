package snapshot

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/nats-io/nats-server/v2/server/archive"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
)

// maxEntry limits the size of a snapshot entry that is read into memory: a message header, or a durable with its pending state.
const maxEntry = 64 << 20

// fixSnapshot copies a decompressed 2.15 snapshot, and corrects two things that would go wrong after a restore: see keepStart and originID.
func fixSnapshot(to io.Writer, from io.Reader, s Stream) error {
	r, w := archive.NewReader(from), archive.NewWriter(to)
	sourced, buffer := len(s.Settings().Sources) > 0, make([]byte, 32<<10)
	for {
		entry, err := r.Next()
		if errors.Is(err, io.EOF) {
			return w.Close()
		} else if err != nil {
			return err
		}
		var head []byte
		switch {
		case entry.Sequence == 0 && strings.HasPrefix(entry.Name, "consumers/"):
			if head, err = readEntry(r, entry.PayloadSize); err == nil {
				head, err = keepStart(head, s.State.LastSeq)
			}
			entry.PayloadSize = int64(len(head))
		case entry.Sequence > 0 && sourced:
			head, err = readEntry(r, entry.HeaderSize)
			head = originID().ReplaceAll(head, []byte("$1\r\n"))
			entry.HeaderSize = int64(len(head))
		}
		if err == nil {
			err = w.WriteHeader(entry)
		}
		if err == nil && len(head) > 0 {
			_, err = w.Write(head)
		}
		if err == nil {
			_, err = io.CopyBuffer(w, r, buffer)
		}
		if err != nil {
			return err
		}
	}
}

func readEntry(r io.Reader, size int64) ([]byte, error) {
	if size < 0 || size > maxEntry {
		return nil, fmt.Errorf("an entry of the snapshot has %d bytes, but the limit is %d", size, maxEntry)
	}
	data := make([]byte, size)
	_, err := io.ReadFull(r, data)
	return data, err
}

// originID matches the origin stream's creation id in a Nats-Stream-Source header. A restored origin gets a new id, so a stream that kept
// the old one would source all messages again.
var originID = lazy.Regexp(`(\nNats-Stream-Source: (?:\S+ ){4}\S+) \S+\r\n`)

// keepStart moves a durable back to its configured start. If a durable has acknowledged nothing, a cluster saves its position as zero. The
// durable would then deliver messages from before its start, which it must never see.
func keepStart(durable []byte, lastSeq uint64) ([]byte, error) {
	var d struct {
		Config struct {
			Start uint64 `json:"opt_start_seq"`
		}
		State struct {
			Delivered struct {
				Seq uint64 `json:"stream_seq"`
			}
		}
	}
	if err := json.Unmarshal(durable, &d); err != nil || d.State.Delivered.Seq > 0 || d.Config.Start < 2 {
		return durable, err
	}
	at := map[string]uint64{"stream_seq": min(d.Config.Start-1, lastSeq)}
	return with(durable, map[string]any{"state": map[string]any{"delivered": at, "ack_floor": at}})
}
