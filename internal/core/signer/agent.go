package signer

import (
	"bytes"
	"cmp"
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/ssh/agent"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
)

// What OpenSSH's agent signs at most, in bytes, rounded down. A longer text for a PKCS#11 token ends the agent's helper process, after
// which the token signs nothing until it is added again. So a limit is never found by trying.
const (
	TokenLimit = 10_000
	AgentLimit = 260_000
)

// patience is how long an agent may take for an answer. It may be waiting for a touch or a PIN.
const patience = time.Minute

// AgentError is the failure of an agent to sign with a key, or to have it.
type AgentError struct {
	Key ed25519.PublicKey
	Err error
}

func (e *AgentError) Error() string { return "key " + Fingerprint(e.Key) + ": " + e.Err.Error() }

func (e *AgentError) Unwrap() error { return e.Err }

// waits has the patience of the process. A signature has no context of its own, because the JWT library asks for it.
var waits atomic.Pointer[context.Context]

// AnnounceWaits makes each later wait for the agent known, as [retry.Announce] does in ctx.
func AnnounceWaits(ctx context.Context) { waits.Store(&ctx) }

// inAgent calls use with a new connection to the agent.
func inAgent(use func(agent.Agent) error) error {
	const hint = "start it, and add the key with ssh-add"
	socket := cmp.Or(os.Getenv("SSH_AUTH_SOCK"), defaultAgent)
	if socket == "" {
		return exit.Failed(errors.New("there is no ssh-agent: SSH_AUTH_SOCK is not set"), hint)
	}
	if ctx := waits.Load(); ctx != nil {
		defer retry.Announce(*ctx, "the ssh-agent, which may need a touch or a PIN", patience)()
	}
	conn, err := dialAgent(socket)
	if err != nil {
		return exit.Failed(fmt.Errorf("the ssh-agent of SSH_AUTH_SOCK does not answer: %w", err), hint)
	}
	defer conn.Close()
	defer time.AfterFunc(patience, func() { conn.Close() }).Stop()
	return use(agent.NewClient(conn))
}

func signInAgent(raw ed25519.PublicKey, text []byte) (signature []byte, err error) {
	err = inAgent(func(a agent.Agent) error {
		made, err := a.Sign(asSSH(raw), text)
		if err != nil {
			return whyUnsigned(a, raw, len(text))
		}
		signature = made.Blob
		return nil
	})
	if err != nil {
		return nil, &AgentError{raw, err}
	}
	return signature, nil
}

// whyUnsigned finds out why an agent has not signed. The protocol gives no reason.
func whyUnsigned(a agent.Agent, raw ed25519.PublicKey, size int) error {
	held, err := a.List()
	switch {
	case size > AgentLimit:
		return exit.Failed(fmt.Errorf("an ssh-agent signs at most %d bytes, and this text has %d", AgentLimit, size), "see cotalctl explain signers")
	case err != nil:
		return exit.Failed(errors.New("the ssh-agent has ended, or took over a minute"), "start it again if ssh-add -l fails, and run this again")
	case !holds(held, raw):
		return notHeld(held)
	case size > TokenLimit:
		return exit.Failed(fmt.Errorf("the ssh-agent refused to sign %d bytes, and a key in a token signs at most %d", size, TokenLimit),
			"such a token must now be added again, with ssh-add -e and ssh-add -s; see cotalctl explain signers")
	}
	return exit.Failed(errors.New("the ssh-agent has the key, but refused to sign"),
		"confirm the request or touch the token; or add the token again, with ssh-add -e and ssh-add -s")
}

func holds(held []*agent.Key, raw ed25519.PublicKey) bool {
	blob := asSSH(raw).Marshal()
	return slices.ContainsFunc(held, func(k *agent.Key) bool { return bytes.Equal(k.Blob, blob) })
}

func notHeld(held []*agent.Key) error {
	if len(held) == 0 { // a locked agent lists nothing
		return exit.Failed(errors.New("the ssh-agent is locked, or has no keys"), "unlock it with ssh-add -X, or add the key with ssh-add")
	}
	return exit.Failed(errors.New("the ssh-agent has other keys, but not this one"), "add it with ssh-add; ssh-add -l lists what the agent has")
}

// FirstHeld returns the first of some keys that can sign now. It fails if none can.
func FirstHeld(keys ...ed25519.PublicKey) (found ed25519.PublicKey, err error) {
	if i := slices.IndexFunc(keys, func(raw ed25519.PublicKey) bool { return lentFor(raw) != nil }); i >= 0 {
		return keys[i], nil
	}
	err = inAgent(func(a agent.Agent) error {
		held, err := a.List()
		if err != nil {
			return exit.Failed(fmt.Errorf("the ssh-agent does not list its keys: %w", err), "start it again if ssh-add -l fails")
		}
		i := slices.IndexFunc(keys, func(raw ed25519.PublicKey) bool { return holds(held, raw) })
		if i < 0 {
			return notHeld(held)
		}
		found = keys[i]
		return nil
	})
	if err != nil {
		return nil, &AgentError{keys[0], err}
	}
	return found, nil
}

// Ready fails unless the key's holder is there. It asks for no signature.
func (k *Key) Ready() error {
	_, err := FirstHeld(k.raw)
	return err
}
