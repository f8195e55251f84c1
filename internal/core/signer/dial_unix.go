//go:build unix

package signer

import (
	"io"
	"net"
)

// defaultAgent is the agent's address if SSH_AUTH_SOCK is not set.
const defaultAgent = ""

func dialAgent(address string) (io.ReadWriteCloser, error) {
	return net.DialTimeout("unix", address, patience)
}
