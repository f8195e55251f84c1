//go:build integration && clients && linux

package signers_test

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"sync"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/sshagent"
)

// signRequest is SSH_AGENTC_SIGN_REQUEST of the agent's protocol.
const signRequest = 13

// proxy stands in front of a real agent.
type proxy struct {
	listener net.Listener

	mu    sync.Mutex
	asked int
	dead  bool
}

// newProxy calls pass before each signature, with its number from 1. Once that returns false, the agent is gone as after a kill: the
// request gets no answer, and the socket accepts no connection.
func newProxy(t *testing.T, socket string, pass func(n int) bool) *proxy {
	p := &proxy{}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.listener = sshagent.Listen(t, func(client net.Conn) {
		agent, err := net.Dial("unix", socket)
		if err != nil {
			return
		}
		defer agent.Close()
		go io.Copy(client, agent)
		for {
			var message bytes.Buffer
			if _, err := io.CopyN(&message, client, 4); err != nil {
				return
			}
			if _, err := io.CopyN(&message, client, int64(binary.BigEndian.Uint32(message.Bytes()))); err != nil {
				return
			}
			if !p.admits(message.Bytes()[4], pass) {
				return
			}
			if _, err := message.WriteTo(agent); err != nil {
				return
			}
		}
	})
	return p
}

func (p *proxy) admits(kind byte, pass func(n int) bool) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if kind == signRequest && !p.dead {
		p.asked++
		if p.dead = !pass(p.asked); p.dead {
			p.listener.Close()
		}
	}
	return !p.dead
}

func (p *proxy) socket() string { return p.listener.Addr().String() }

func (p *proxy) ended() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.dead
}
