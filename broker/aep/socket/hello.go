package socket

import (
	"context"
	"fmt"
	"slices"

	"github.com/coder/websocket"

	"github.com/cotalctl/cotalctl/broker/aep/control"
	"github.com/cotalctl/cotalctl/broker/aep/endpoint"
	"github.com/cotalctl/cotalctl/wire/aep"
)

const (
	emitter  = "emitter"
	consumer = "consumer"
	both     = "both"
)

// greeting is a client's hello.
type greeting struct {
	role     string
	declared control.Declared
	sessions []string
}

func noHello(reason string) *ending {
	return &ending{reason: reason, status: websocket.StatusProtocolError, code: helloRequired}
}

// parseHello parses a hello frame (§4). Capabilities are only informative, so any shape is accepted.
func parseHello(text []byte) (greeting, *ending) {
	o, err := parseObject(text)
	if err != nil || as[string](o, "type") != "hello" {
		return greeting{}, noHello("the first frame must be hello")
	}
	identity, capabilities := as[object](o, "identity"), as[object](o, "capabilities")
	d := control.Declared{
		Agent: as[string](identity, "agent"), Instance: as[string](identity, "instance"),
		Control: capabilities.member("control"), Emits: capabilities.member("emits"),
	}
	g := greeting{as[string](o, "role"), d, append(as[[]string](o, "sessions"), as[[]string](identity, "sessions")...)}
	switch {
	case !slices.Contains(as[[]any](o, "versions"), any(aep.Version)):
		return g, &ending{reason: "versions must list " + aep.Version, status: websocket.StatusProtocolError, code: versionUnsupported}
	case g.role == consumer:
	case g.role != emitter && g.role != both:
		return g, noHello("role must be emitter, consumer or both")
	case d.Agent == "":
		return g, noHello("an emitter must give identity.agent")
	case len(d.Agent)+len(d.Instance)+len(d.Control)+len(d.Emits) > control.MaxDeclared:
		reason := fmt.Sprintf("agent, instance, control and emits have more than %d bytes", control.MaxDeclared)
		return g, &ending{reason: reason, status: websocket.StatusMessageTooBig, code: limitExceeded}
	}
	return g, nil
}

// hello handles the first message. Before it answers, it routes the commands for the listed sessions to this connection.
func (c *conn) hello(m message) {
	if c.refused {
		return
	}
	g, why := parseHello(m.text)
	if m.text == nil {
		why = noHello(binary.reason)
	}
	if why != nil {
		c.refused = true
		c.end(why)
		return
	}
	if c.role = g.role; c.role != consumer {
		c.openLink(g)
	}
	c.timer.Reset(c.config.Ping)
	c.writing.Lock()
	defer c.writing.Unlock()
	c.greeted.Store(true)
	identity := map[string]string{"agent": "cotalctl", "instance": c.config.Router.Instance()}
	c.writeLocked(encode(struct {
		Type         string            `json:"type"`
		Versions     []string          `json:"versions"`
		Role         string            `json:"role"`
		Identity     map[string]string `json:"identity"`
		Capabilities map[string]any    `json:"capabilities"`
	}{"hello", []string{aep.Version}, both, identity, endpoint.Capabilities(c.config.Source.Buffer)}))
	if c.link != nil && g.declared.Control != nil {
		c.senders.Go(c.sendCommands)
	}
}

func (c *conn) openLink(g greeting) {
	g.declared.Anonymous = c.login.Anonymous
	c.link = c.config.Router.Link(c.login, g.declared)
	context.AfterFunc(c.ctx, c.link.Close)
	for _, session := range g.sessions[:min(len(g.sessions), control.MaxSessions)] {
		c.link.Claim(session)
	}
}

func (c *conn) sendCommands() {
	for command := range c.link.Commands() {
		c.write(command.Bytes())
	}
	switch {
	case c.stop.Err() != nil:
		c.end(stopping)
	case c.login.Context().Err() != nil:
		c.end(revoked)
	default:
		c.end(noCommands)
	}
}
