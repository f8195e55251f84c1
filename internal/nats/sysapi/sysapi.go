// Package sysapi is the only one that sends a request that every server answers, such as those below $SYS.REQ. It asks for compressed
// answers, and recognizes a subject that a server denied.
package sysapi

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/retry"
)

// Ping begins the subjects of the monitoring requests to all servers.
const Ping = "$SYS.REQ.SERVER.PING."

// Lookup returns the subject on which each full resolver answers with its JWT of an account.
func Lookup(account string) string { return "$SYS.REQ.ACCOUNT." + account + ".CLAIMS.LOOKUP" }

// ToServer returns a monitoring request that only the server with a name answers. body is a JSON object with at least one field.
func ToServer(name string, body []byte) []byte {
	quoted, _ := json.Marshal(name) // a string always encodes
	return fmt.Appendf(nil, `{"server_name":%s,"exact_match":true,%s`, quoted, body[1:])
}

// bulky are the requests whose answers grow with what a server holds.
var bulky = []string{"ACCOUNTZ", "CONNZ", "HEALTHZ", "JSZ", "LEAFZ"}

// Bulky reports whether [Send] asks for compressed answers to a request.
func Bulky(subject string) bool {
	return slices.Contains(bulky, subject[strings.LastIndexByte(subject, '.')+1:])
}

// SendPlain is [Send] for servers that are known to have no leaf node connection. Compressing costs a server a millisecond for each answer.
func SendPlain(nc *nats.Conn, subject, reply string, body []byte) error {
	return nc.PublishRequest(subject, reply, body)
}

// Send publishes a request. Read its answers with [Body]. They are compressed if they can be large, because a server closes a leaf node
// connection over which more than max_payload arrives.
func Send(nc *nats.Conn, subject, reply string, body []byte) error {
	msg := &nats.Msg{Subject: subject, Reply: reply, Data: body}
	if Bulky(subject) && nc.HeadersSupported() {
		msg.Header = nats.Header{"Accept-Encoding": {"gzip"}}
	}
	return nc.PublishMsg(msg)
}

// maxBody limits an answer after decompression.
const maxBody = 64 << 20

// Body returns the text of an answer. One that cannot be decompressed is returned as it is, and so fails to parse.
func Body(msg *nats.Msg) []byte {
	if msg.Header.Get("Content-Encoding") != "gzip" {
		return msg.Data
	}
	r, err := gzip.NewReader(bytes.NewReader(msg.Data))
	if err != nil {
		return msg.Data
	}
	text, err := io.ReadAll(io.LimitReader(r, maxBody))
	if err != nil {
		return msg.Data
	}
	return text
}

// Denied reports whether err is a server's refusal to publish or subscribe to the subject. The call itself does not return such an error. It
// arrives at the error handler, or as the connection's last error.
func Denied(err error, subject string) bool {
	return errors.Is(err, nats.ErrPermissionViolation) && strings.Contains(err.Error(), strconv.Quote(subject))
}

// Broadcast sends one request and passes each answer to take, until take says that it has enough, take fails, or ctx ends. ctx must have a
// deadline. If the server denies the subject, the error says so at once: see [Denied].
func Broadcast(ctx context.Context, nc *nats.Conn, subject string, body []byte, take func(*nats.Msg) (enough bool, err error)) error {
	defer retry.Mention(ctx, "the servers to answer")()
	sub, err := nc.SubscribeSync(nc.NewInbox() + rand.Text()) // the library's inboxes are predictable
	if err != nil {
		return err
	}
	defer sub.Unsubscribe()
	before := nc.LastError()
	if err := errors.Join(sub.SetPendingLimits(-1, -1), Send(nc, subject, sub.Subject, body)); err != nil {
		return err
	}
	if err := nc.FlushWithContext(ctx); err != nil {
		return err
	}
	if last := nc.LastError(); last != before && (Denied(last, subject) || Denied(last, sub.Subject)) { // it arrives before the flush returns
		return last
	}
	for {
		msg, err := sub.NextMsgWithContext(ctx)
		if last := nc.LastError(); err != nil && !errors.Is(err, nats.ErrNoResponders) && Denied(last, subject) {
			return last
		} else if err != nil {
			return err
		}
		msg.Data = Body(msg)
		if enough, err := take(msg); enough || err != nil {
			return err
		}
	}
}

// Gather is [Broadcast] for servers of which some may be silent. It waits for the first answer up to the connection's timeout, and then
// up to wait for the others. That the others are late is no error.
func Gather(ctx context.Context, nc *nats.Conn, subject string, body []byte, wait time.Duration, take func([]byte) (bool, error)) error {
	bounded, cancel := context.WithTimeout(ctx, nc.Opts.Timeout)
	defer cancel()
	var quiet *time.Timer
	err := Broadcast(bounded, nc, subject, body, func(msg *nats.Msg) (bool, error) {
		if quiet == nil {
			quiet = time.AfterFunc(wait, cancel)
		}
		return take(msg.Data)
	})
	if quiet == nil {
		return err
	}
	quiet.Stop()
	if ctx.Err() == nil && errors.Is(err, bounded.Err()) {
		return nil
	}
	return err
}
