package login

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

const linesPerSecond = 20

// throttle bounds the lines that clients can cause. The next line that is written counts those left out.
type throttle struct {
	log *slog.Logger

	mu               sync.Mutex
	second           int64
	written, dropped int
}

func (t *throttle) write(level slog.Level, message string, attrs ...any) {
	if !t.log.Enabled(context.Background(), level) {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if now := time.Now().Unix(); now != t.second {
		t.second, t.written = now, 0
	}
	if t.written++; t.written > linesPerSecond {
		t.dropped++
		return
	}
	if t.dropped > 0 {
		attrs, t.dropped = append(attrs, "lines_left_out", t.dropped), 0
	}
	t.log.Log(context.Background(), level, message, attrs...)
}
