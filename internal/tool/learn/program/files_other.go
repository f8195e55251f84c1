//go:build !linux

package program

func canPassFile() bool { return false }
