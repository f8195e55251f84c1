//go:build !linux && !darwin

package yamledit

func lock(string) (unlock func()) { return func() {} }
