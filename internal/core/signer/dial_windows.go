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
	const pause = 10 * time.Millisecond
	for left := patience; ; left -= pause {
		pipe, err := os.OpenFile(address, os.O_RDWR|windows.O_FILE_FLAG_OVERLAPPED, 0) // overlapped, so that Close ends a read
		if !errors.Is(err, windows.ERROR_PIPE_BUSY) || left <= 0 {
			return pipe, err
		}
		time.Sleep(pause)
	}
}
