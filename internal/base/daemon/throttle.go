package daemon

import (
	"context"
	"log/slog"
	"sync"
)

const linesPerSecond = 5

// Throttled limits how often each message is logged, because clients can trigger most messages. The next logged line reports how many were
// dropped. A nil log discards all lines.
func Throttled(log *slog.Logger) *slog.Logger {
	if log == nil {
		return slog.New(slog.DiscardHandler)
	}
	return slog.New(&throttle{Handler: log.Handler(), counts: map[string]lineCount{}})
}

type throttle struct {
	slog.Handler

	mu     sync.Mutex
	counts map[string]lineCount
}

type lineCount struct {
	second           int64
	written, dropped int
}

func (t *throttle) Handle(ctx context.Context, line slog.Record) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	count := t.counts[line.Message]
	defer func() { t.counts[line.Message] = count }()
	if second := line.Time.Unix(); second != count.second {
		count.second, count.written = second, 0
	}
	if count.written++; count.written > linesPerSecond {
		count.dropped++
		return nil
	}
	if count.dropped > 0 {
		line.Add("lines_left_out", count.dropped)
		count.dropped = 0
	}
	return t.Handler.Handle(ctx, line)
}
