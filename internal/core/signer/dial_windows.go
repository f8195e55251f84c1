package signer

import (
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/windows"
)

const (
	pipes = `\\.\pipe\`
	// defaultAgent is the agent's address if SSH_AUTH_SOCK is not set: the pipe of the service OpenSSH Authentication Agent.
	defaultAgent = pipes + "openssh-ssh-agent"
)

func dialAgent(address string) (io.ReadWriteCloser, error) {
	address = filepath.FromSlash(address)
	if !strings.HasPrefix(strings.ToLower(address), pipes) {
		return net.DialTimeout("unix", address, patience)
	}
	name, err := windows.UTF16PtrFromString(address)
	if err != nil {
		return nil, err
	}
	// Overlapped, so that Close ends a read. Anybody can create a pipe of this name, so the other flags forbid impersonation.
	const flags = windows.FILE_FLAG_OVERLAPPED | windows.SECURITY_SQOS_PRESENT | windows.SECURITY_IDENTIFICATION
	const pause = 10 * time.Millisecond
	for left := patience; ; left -= pause {
		pipe, err := windows.CreateFile(name, windows.GENERIC_READ|windows.GENERIC_WRITE, 0, nil, windows.OPEN_EXISTING, flags, 0)
		if err == nil {
			return os.NewFile(uintptr(pipe), address), nil
		}
		if !errors.Is(err, windows.ERROR_PIPE_BUSY) || left <= 0 {
			return nil, &os.PathError{Op: "open", Path: address, Err: err}
		}
		time.Sleep(pause)
	}
}
