package program

import "syscall"

// canPassFile reports whether descriptor 3 is free in a child. It is not if the user passes a file there, as in 3<secrets.
func canPassFile() bool {
	flags, _, errno := syscall.Syscall(syscall.SYS_FCNTL, 3, syscall.F_GETFD, 0)
	return errno != 0 || flags&syscall.FD_CLOEXEC != 0
}
