package daemon

// Bit converts a boolean to the value of a gauge: 1 for true and 0 for false.
func Bit(yes bool) float64 {
	if yes {
		return 1
	}
	return 0
}
