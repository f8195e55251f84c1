// Package wake tells a goroutine that there is something new, without waiting for it.
package wake

// Up sends a signal on c, which must have a buffer of one. If a signal is already waiting there, Up does nothing.
func Up(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
