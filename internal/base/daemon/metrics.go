package daemon

// Bit is the value of a gauge that says yes or no.
func Bit(yes bool) float64 {
	if yes {
		return 1
	}
	return 0
}
