//go:build !linux && !darwin

package move

func freeBytes(string) (free uint64, known bool) { return 0, false }
