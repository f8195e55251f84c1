// Package wake tells a goroutine that there is something new, without waiting for it.
package wake

// Up puts a signal into c, which has room for one. If a signal is already waiting, that one stands for both.
func Up(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
