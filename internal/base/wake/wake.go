// Package wake tells a goroutine that there is something new, without waiting for it.
package wake

// Up sends a signal on c, which must have a buffer of one. If a signal is already waiting there, Up does nothing.
func Up(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Broadcast wakes all who wait for a change of some state. Unlike [sync.Cond] it works in a select. The state's mutex must guard it, and
// the zero value is ready to use.
type Broadcast struct{ next chan struct{} }

// Next returns a channel that the next [Broadcast.Send] closes.
func (b *Broadcast) Next() <-chan struct{} {
	if b.next == nil {
		b.next = make(chan struct{})
	}
	return b.next
}

// Send wakes all who wait.
func (b *Broadcast) Send() {
	if b.next != nil {
		close(b.next)
		b.next = nil
	}
}
