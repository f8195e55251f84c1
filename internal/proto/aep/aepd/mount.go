package aepd

import (
	"net/http"

	"github.com/cotalctl/cotalctl/broker/aep/calls"
	"github.com/cotalctl/cotalctl/broker/aep/control"
	"github.com/cotalctl/cotalctl/broker/aep/danger"
	"github.com/cotalctl/cotalctl/broker/aep/endpoint"
	"github.com/cotalctl/cotalctl/broker/aep/hooks"
	"github.com/cotalctl/cotalctl/broker/aep/inbox"
	"github.com/cotalctl/cotalctl/broker/aep/page"
	"github.com/cotalctl/cotalctl/broker/aep/rules"
	"github.com/cotalctl/cotalctl/broker/aep/socket"
	"github.com/cotalctl/cotalctl/broker/aep/subscription"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// mount starts the instance's handlers and registers their routes. i.stopping ends when the instance begins to stop, and
// i.onStop closes a handler after the last request.
func (i *Instance) mount(mux *http.ServeMux) error {
	mux.Handle("/", page.Handler())
	i.mountHTTP(mux)
	if err := i.mountSocket(mux); err != nil {
		return err
	}
	i.mountHooks(mux)
	i.mountInbox(mux)
	return nil
}

func (i *Instance) mountHTTP(mux *http.ServeMux) {
	handler := endpoint.New(endpoint.Config{Context: i.stopping, Space: i.Space, Logins: i.Logins, Store: i.Log, Buffer: i.config.Replay,
		Subscribe: endpoint.SubscribeTo(subscription.Source{Log: i.Log, Buffer: i.config.Replay}), Logger: i.log, Limits: i.config.HTTPLimits})
	for _, path := range []string{"/events", "/stream", "/.well-known/aep"} {
		mux.Handle(path, handler)
	}
}

// mountSocket mounts the WebSocket handler. It also starts the command router, which the other handlers use.
func (i *Instance) mountSocket(mux *http.ServeMux) (err error) {
	i.Router, err = control.New(control.Config{Space: i.Space, Conn: i.Relay, Log: i.Log, Logger: i.log})
	if err != nil {
		return err
	}
	i.onStop(i.Router.Close)
	i.Sockets = socket.New(socket.Config{Context: i.stopping, Logins: i.Logins, Router: i.Router, Logger: i.log,
		Source: subscription.Source{Log: i.Log, Buffer: i.config.Replay}, Limits: i.config.SocketLimits})
	i.onStop(i.Sockets.Close)
	i.metrics.gauge("sockets_open", "Open WebSocket connections.", func() float64 { return float64(i.Sockets.Open()) })
	mux.Handle("/socket", i.Sockets)
	return nil
}

// mountHooks mounts the hook receiver, and opens the rule book.
func (i *Instance) mountHooks(mux *http.ServeMux) {
	i.Book = rules.Open(rules.Config{Log: i.Log, List: danger.NewList(i.config.Dangerous), Maker: i.maker, Logger: i.log})
	i.onStop(i.Book.Close)
	receiver := hooks.New(hooks.Config{Context: i.stopping, Space: i.Space, Logins: i.Logins, Log: i.Log, Router: i.Router,
		Rules: i.Book, Logger: i.log, Policy: i.config.Hooks})
	i.onStop(receiver.Close)
	mux.Handle("/hooks/", receiver)
}

// mountInbox mounts the inbox, and starts the notifications.
func (i *Instance) mountInbox(mux *http.ServeMux) {
	i.Inbox = inbox.New(inbox.Config{Stopping: i.stopping, Log: i.Log, Logins: i.Logins, Router: i.Router, Rules: i.Book, Logger: i.log,
		Redactor: aep.Redactor{Secrets: i.config.Hooks.Secrets, KeepPII: i.config.Hooks.KeepPII}})
	i.onStop(i.Inbox.Close)
	i.onStop(calls.Start(i.config.Calls, i.Log, i.Inbox, i.log).Close)
	mux.Handle("/inbox/", i.Inbox)
}
