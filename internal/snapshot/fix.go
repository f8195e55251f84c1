package snapshot

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
	"sync"

	"github.com/nats-io/nats-server/v2/server/archive"
)

// maxEntry bounds what is read at once of a snapshot: the header of a message, or a durable with all that it has pending.
const maxEntry = 64 << 20

// fixSnapshot copies an unpacked snapshot of 2.15, and puts right the two things that a server would get wrong after a restore.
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
		return nil, fmt.Errorf("entry, got %d bytes, want at most %d", size, maxEntry)
	}
	data := make([]byte, size)
	_, err := io.ReadFull(r, data)
	return data, err
}

// originID finds when the origin of a message was made. A restored origin is made anew, so a stream that remembers this would take all
// its messages a second time.
var originID = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(\nNats-Stream-Source: (?:\S+ ){4}\S+) \S+\r\n`) })

// keepStart has a durable stand where it was made to start. A cluster writes one whose first message is not acknowledged yet as standing
// at zero, and it would then deliver what it must never see.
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
