// Package natserr says what an error of a NATS connection or request means, and what to do about it.
package natserr

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"io/fs"
	"net"
	"strings"

	"github.com/nats-io/nats.go"
)

// Cause is what happened, in one line that never shows a credential.
type Cause struct {
	What string
	Hint string // what to do; "" for an unknown error
}

// NoServer is the cause of a connection that reached no server.
var NoServer = Cause{"no server is reachable at the given URLs", "check --server, and that the broker runs"}

// Of returns the cause of an error. For an unknown error it is the error's text.
func Of(err error) Cause {
	for _, e := range explanations() {
		if e.match(err) {
			return Cause{e.what, e.hint}
		}
	}
	return Cause{What: strings.Join(strings.Fields(err.Error()), " ")}
}

type explanation struct {
	match      func(error) bool
	what, hint string
}

// Is matches an error of nats.go by value, or by text for errors that come from the server.
func Is(err, target error) bool {
	return errors.Is(err, target) || says(strings.TrimPrefix(target.Error(), "nats: "))(err)
}

func is(target error) func(error) bool { return func(err error) bool { return Is(err, target) } }

func says(text string) func(error) bool {
	return func(err error) bool { return strings.Contains(strings.ToLower(err.Error()), text) }
}

func as[T error](err error) bool {
	var target T
	return errors.As(err, &target)
}

func untrusted(err error) bool {
	return as[*tls.CertificateVerificationError](err) || as[x509.UnknownAuthorityError](err) || as[x509.HostnameError](err)
}

// ExpiredCertificate reports whether a server's certificate was refused because of its dates.
func ExpiredCertificate(err error) bool {
	invalid, ok := errors.AsType[x509.CertificateInvalidError](err)
	return ok && invalid.Reason == x509.Expired
}

// explanations are tried in order, so specific ones come first.
func explanations() []explanation {
	return append(credentialErrors(), networkErrors()...)
}

func credentialErrors() []explanation {
	return []explanation{
		{says("maximum control line exceeded"), "the credential is larger than the broker's max_control_line",
			"raise max_control_line in every server's configuration to the largest CONNECT line plus 1024 bytes, and max_connect_line where it is set"},
		{is(nats.ErrAccountAuthExpired), "the account of the credential has expired", "renew the account JWT and push it to the resolver"},
		{is(nats.ErrAuthExpired), "the credential has expired", "mint a new one"},
		{is(nats.ErrAuthRevoked), "the credential was revoked", "mint a new one, if the user may still connect"},
		{is(nats.ErrAuthorization), "the broker refuses the credential (authorization violation)",
			"it may be expired, revoked, not yet valid, of another operator or account, or not allowed on this connection type"},
		{is(nats.ErrPermissionViolation), "the credential lacks a permission for this operation", "use a credential of the profile that may do it"},
		{is(nats.ErrMaxAccountConnectionsExceeded), "the account has reached its connection limit",
			"if its space is being moved or restored, wait; if it has moved, connect to the new broker; else close connections, or raise the limit"},
		{is(nats.ErrMaxConnectionsExceeded), "the server has reached its connection limit", "close connections, or raise max_connections"},
		{func(err error) bool { return errors.Is(err, fs.ErrNotExist) }, "a credential or certificate file does not exist",
			"check the paths that were given"},
	}
}

func networkErrors() []explanation {
	return []explanation{
		{is(nats.ErrSecureConnRequired), "the server requires TLS", "use a tls:// URL, and --tlsca with the server's certificate authority"},
		{is(nats.ErrSecureConnWanted), "TLS was asked for and the server offers none", "use a nats:// URL, or turn on TLS at the server"},
		{ExpiredCertificate, "the server's TLS certificate has expired, or is not yet valid",
			"renew the certificate of the server, then reload it; if it is new, check the clocks"},
		{as[x509.HostnameError], "the server's TLS certificate is not for this host name or address",
			"connect by a name that the certificate has, or give the server one with this name"},
		{untrusted, "the server's TLS certificate is not trusted", "pass its certificate authority with --tlsca, and use the host name of the certificate"},
		{LeftAfterHandshake, "the server hung up after the TLS handshake, as it does if it wants a client certificate and gets none that it trusts",
			"give a certificate of an authority that the server trusts for clients, with --tlscert and --tlskey; the server's log has the reason"},
		{is(nats.ErrNoServers), NoServer.What, NoServer.Hint},
		{is(nats.ErrNoResponders), "nothing answers this request in the account of the credential",
			"use a credential of the right account, and check that JetStream is on"},
		{SlowLogin, "the server did not decide on the login in time",
			"if it has an auth callout, check that the service runs and answers; else check the server's load"},
		{func(err error) bool {
			return errors.Is(err, nats.ErrTimeout) || errors.Is(err, context.DeadlineExceeded) || TimedOut(err)
		},
			"the server did not answer in time", "run it again; if that does not help, check that the server is up and not overloaded, or raise --timeout"},
		{says("no such host"), "no address is known for the host name", "check the spelling in --server, and the name service of this machine"},
		{says("connection refused"), NoServer.What, NoServer.Hint},
		// The server's error message is lost if it closes the connection while the client is still writing CONNECT.
		{ClosedWhileWriting, "the server hung up while the client was writing",
			"a credential larger than max_control_line looks like this: compare its CONNECT line with that of the server"},
		{closed, "the server closed the connection", "check its log, and try again"},
	}
}

// ClosedWhileWriting reports whether a server has closed a connection before it read all that the client sent.
func ClosedWhileWriting(err error) bool {
	onUnix := says("connection reset by peer")(err) || says("broken pipe")(err)
	onWindows := says("forcibly closed by the remote host")(err) || says("connection was aborted")(err)
	return onUnix || onWindows
}

func closed(err error) bool {
	return errors.Is(err, nats.ErrConnectionClosed) || errors.Is(err, io.EOF)
}

// HungUp reports whether a server has ended a connection without a reason that the client could read.
func HungUp(err error) bool { return err != nil && (ClosedWhileWriting(err) || closed(err)) }

// LeftAfterHandshake reports whether a server has ended a TLS connection at once. With TLS 1.3, a client finishes its handshake before the
// server has looked at its certificate, so the server's reason may be lost.
func LeftAfterHandshake(err error) bool {
	return says("closed by remote after tls handshake")(err) || says("tls: certificate required")(err)
}

// SlowLogin reports whether nats.go has given up on a login because the server sent a PING in place of a verdict. A server does that if it
// has not decided after about two seconds (docs/broker-facts.md#a-login-that-takes-two-seconds-fails-in-natsgo).
func SlowLogin(err error) bool { return err != nil && says("expected 'pong', got 'ping'")(err) }

// TimedOut reports whether err is a timeout of the network, or a [SlowLogin].
func TimedOut(err error) bool {
	var t interface{ Timeout() bool }
	return errors.As(err, &t) && t.Timeout() || SlowLogin(err)
}

// Unanswered reports whether a server has accepted a connection, and then kept the client waiting until it gave up. A login that the server
// sends to a silent auth callout ends like this.
func Unanswered(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "read" && op.Timeout() || SlowLogin(err)
}
