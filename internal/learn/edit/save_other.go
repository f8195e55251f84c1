//go:build !linux && !darwin

package edit

func lock(string) (unlock func()) { return func() {} }
