//go:build long

package tier

// Long makes a test try every kill point, and run its long differential runs.
const Long = true
