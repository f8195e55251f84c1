package api

import (
	"crypto/rand"

	"github.com/nats-io/nats.go"
)

// Login returns the options of one connection with the bearer, and its inbox prefix (§10).
func (b Bearer) Login() (inbox string, options []nats.Option) {
	id := rand.Text()
	inbox = "_INBOX_" + id
	return inbox, []nats.Option{nats.UserCredentialBytes([]byte(b.Sentinel)), nats.UserInfo(id, b.Token), nats.CustomInboxPrefix(inbox)}
}
