package queue

import (
	"slices"
	"sync"
	"time"
)

const (
	secondMS = 1000
	minuteMS = 60 * secondMS
)

// window limits appends in windows of one second. A refused append is charged to its own window only, so a producer that never slows down
// still gets its rate.
type window struct {
	startMS           uint64
	rate              uint64 // rate at the last accepted append; a later, lower rate does not prolong the debt
	accepted, refused uint64 // bytes; accepted ones beyond the rate carry over
}

// admits reports whether an append fits the rate. An oversized append passes if at most a quarter of the window is used; otherwise a
// message larger than the rate could never pass.
func (w *window) admits(nowMS, rate, bytes uint64) bool {
	w.roll(nowMS, max(w.rate, rate))
	spent := w.accepted + w.refused
	return rate > 0 && (spent+bytes <= rate || spent <= rate/4)
}

func (w *window) charge(rate, bytes uint64, accepted bool) {
	if accepted {
		w.rate, w.accepted = rate, w.accepted+bytes
	} else {
		w.refused += bytes
	}
}

func (w *window) roll(nowMS, rate uint64) {
	w.startMS = min(w.startMS, nowMS)
	seconds := (nowMS - w.startMS) / secondMS
	if seconds == 0 {
		return
	}
	w.startMS, w.refused = w.startMS+seconds*secondMS, 0
	if w.accepted -= min(w.accepted, seconds*rate); w.accepted == 0 {
		w.startMS = nowMS
	}
}

func (w *window) idle(nowMS uint64) bool {
	w.roll(nowMS, w.rate)
	return w.accepted+w.refused == 0
}

// bucket is a token bucket for the delivered rate, with a capacity of one second. A large frame can leave it in debt.
type bucket struct {
	mu    sync.Mutex
	spent float64 // bytes missing from a full bucket
	rate  float64
	at    time.Time
}

// take charges a frame if the bucket holds at least need, or is half full. Otherwise it returns when to ask again.
func (b *bucket) take(now time.Time, rate, need uint64, bytes int) (wait time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	perSecond := float64(rate)
	b.spent = max(0, b.spent-max(0, now.Sub(b.at).Seconds())*b.rate)
	if perSecond < b.rate {
		b.spent *= perSecond / b.rate // rescale, so that traffic allowed by the old rate does not become debt
	}
	b.rate, b.at = perSecond, now
	if lack := min(float64(need), perSecond/2) - (perSecond - b.spent); lack > 0 {
		// Wait at least 5 ms to avoid a wake-up per frame, and at most 1 s to notice a new setting.
		return time.Duration(min(max(lack/perSecond, 0.005), 1) * float64(time.Second))
	}
	b.spent += float64(bytes)
	return 0
}

// Spend charges a Response, an Error or a DeliveryState to the delivered rate (§13) and returns 0.
// If the budget is exhausted, it charges nothing and returns when to ask again.
func (q *Queue) Spend(frameBytes int) (wait time.Duration) {
	return q.delivered.take(q.qs.config.Now(), q.durableSettings().MaxDeliveredBytesPerSec, uint64(frameBytes), frameBytes)
}

// spendOnDelivery charges a delivery. It reserves half of the bucket for answers, so that a replay does not delay acknowledgements. All
// deliveries wait for the same level, so small ones cannot starve a large one.
func (q *Queue) spendOnDelivery(now time.Time, rate uint64, frameBytes int) (wait time.Duration) {
	return q.delivered.take(now, rate, rate, frameBytes)
}

// creations holds the creation times of the lanes or groups that were created in the last minute.
type creations []uint64

func (c *creations) admits(nowMS, perMinute uint64) bool {
	for i, at := range *c {
		(*c)[i] = min(at, nowMS) // the clock may have stepped back
	}
	*c = slices.DeleteFunc(*c, func(at uint64) bool { return nowMS-at >= minuteMS })
	return uint64(len(*c)) < perMinute
}
