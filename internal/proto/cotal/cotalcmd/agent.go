package cotalcmd

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

type AgentCmd struct {
	clientFlags
	Channel   []string `help:"Channel or pattern to join; repeatable. Default: those of the join link, else all that the principal may read." placeholder:"CHANNEL"`
	NoReplay  bool     `help:"Do not print the history of the channels."`
	Count     uint     `help:"Exit after this many messages." placeholder:"N"`
	Lines     bool     `help:"Write and read one JSON object a line, for a program. Exit when the input ends, unless --count is given."`
	ManualAck bool     `help:"With --lines: a message counts as handled when the program says so, not when it is written."`
}

func (AgentCmd) Help() string {
	return "Prints the messages of others, and sends each line of standard input: to the first channel that it may post to, or to the " +
		"#channel, @peer or %role that the line begins with. What is sent to it while it is away arrives at its next start. Ctrl-C stops it. " +
		"When its credential is refused, it goes on with a renewed file or with its secret, and otherwise exits 3.\n\n" +
		app.Examples("cotalctl agent --creds bob.creds", "cotalctl agent --creds bob.creds --lines --no-replay")
}

// agentRun is the state of a running cotalctl agent. It outlives its connections.
type agentRun struct {
	*AgentCmd
	app   *app.App
	shown uint64

	online   sync.Mutex // guards the next fields; held while a line of the input is handled, and while there is no connection
	conn     *cotal.Conn
	peers    peers
	usual    string          // default channel for input lines
	joined   []string        // the channels that the connection has joined at its start
	channels map[string]bool // each channel that was ever joined, and whether it has not been left
	status   agentOrder      // the presence that was last set

	mu      sync.Mutex // also serializes the output
	held    map[uint64]heldMessage
	refs    map[messageID][]uint64 // of the held messages
	handled handledMessages
	failure error // why the last unsent line failed
}

func newAgentRun(a *app.App, c *AgentCmd, command string) (*agentRun, error) {
	if link, err := wire.ParseLink(c.Server); err == nil && c.Channel == nil {
		c.Channel = link.Channels
	}
	for _, channel := range c.Channel {
		if err := checkChannel(channel); err != nil {
			return nil, exit.Usage(err, "cotalctl "+command+" --help")
		}
	}
	return &agentRun{AgentCmd: c, app: a, channels: map[string]bool{}, status: agentOrder{Status: cotal.Idle},
		held: map[uint64]heldMessage{}, refs: map[messageID][]uint64{}}, nil
}

// errEnough signals that --count messages were printed, or that the input has ended.
var errEnough = errors.New("enough")

func (c *AgentCmd) Run(a *app.App) error {
	if c.ManualAck && !c.Lines {
		return exit.Usage(errors.New("--manual-ack needs --lines"), "cotalctl agent --help")
	}
	r, err := newAgentRun(a, c, "agent")
	if err != nil {
		return err
	}
	ctx, end := context.WithCancelCause(a.Ctx)
	defer end(nil)
	r.online.Lock()
	start := sync.OnceValue(func() error {
		defer func() { go r.readInput(ctx, end) }()
		return r.announce()
	})
	err = c.stay(ctx, a, r.warn, func(conn *cotal.Conn, ready func()) error {
		r.conn, r.peers = conn, peers{app: a, flags: c.clientFlags, conn: conn}
		if err := r.enter(); err != nil {
			return err
		} else if err := start(); err != nil {
			return err
		}
		ready()
		r.online.Unlock()
		err := r.listen(ctx)
		if err == errEnough {
			end(err)
		} else if ctx.Err() == nil {
			r.online.Lock()
		}
		return err
	})
	if cause := context.Cause(ctx); err != nil || a.Ctx.Err() != nil {
		return err
	} else if cause != errEnough {
		return cause
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.failure != nil {
		return clientError(fmt.Errorf("a line of the input has failed: %w", r.failure))
	}
	return nil
}

// enter joins the channels, and then shows the principal as present. A later connection joins those of the earlier one that the principal
// may still read, and any that it was granted since.
func (r *agentRun) enter() error {
	ctx, cancel := r.bounded(r.app)
	defer cancel()
	channels, post, err := r.conn.Channels(ctx)
	if len(r.Channel) > 0 {
		channels = r.Channel
	} else if err != nil {
		return err
	}
	var joined []string
	for _, channel := range slices.Concat(channels, sorted.Keys(r.channels)) {
		stays, known := r.channels[channel]
		if known && !stays || slices.Contains(joined, channel) {
			continue
		}
		if err := r.join(channel); known && ep.CodeOf(err) == ep.PermissionDenied {
			delete(r.channels, channel)
			r.warn(fmt.Errorf("%s is no longer joined: %w", channel, err))
		} else if err != nil {
			return err
		} else {
			joined = append(joined, channel)
		}
	}
	r.usual, r.joined = "", joined
	for _, channel := range slices.Concat(joined, post) {
		if r.usual == "" && wire.ValidateChannel(channel) == nil && slices.ContainsFunc(post, func(p string) bool { return ep.Covers(p, channel) }) {
			r.usual = channel
		}
	}
	ctx, cancel = r.bounded(r.app)
	defer cancel()
	err = r.conn.SetStatus(ctx, r.status.Status, r.status.Activity)
	if failure, ok := errors.AsType[*cotal.Error](err); ok && failure.Code == ep.Unavailable {
		r.warn(fmt.Errorf("peers do not see this principal as present yet: %w", err)) // in a full space, reading is what makes room
		return nil
	}
	return err
}

func (r *agentRun) announce() error {
	if r.Lines {
		return r.print(app.JSONLine(agentEvent{Schema: agentSchema, Event: "ready", Self: r.conn.Self().ID, Channels: r.joined}))
	}
	fmt.Fprintf(r.app.Stderr, "cotalctl: %s hears %s\n", r.conn.Self().Principal().Actor, cmp.Or(strings.Join(r.joined, ", "), "no channel"))
	return nil
}

// join does not replay the history of a channel that an earlier connection had joined.
func (r *agentRun) join(channel string) (err error) {
	ctx, cancel := r.bounded(r.app)
	defer cancel()
	if r.NoReplay || r.channels[channel] {
		_, err = r.conn.Join(ctx, channel, cotal.NoReplay())
	} else {
		_, err = r.conn.Join(ctx, channel)
	}
	if err == nil {
		r.channels[channel] = true
	}
	return err
}

func (r *agentRun) listen(ctx context.Context) error {
	keeping, stop := context.WithCancel(ctx)
	defer stop()
	go r.keepTasks(keeping, r.conn)
	for m, err := range r.conn.Messages(ctx) {
		switch {
		case err != nil && (ctx.Err() != nil || r.conn.Err() != nil):
			return cmp.Or(context.Cause(ctx), r.conn.Err())
		case err != nil:
			r.warn(err)
			continue
		}
		own := m.From.ID == r.conn.Self().ID && m.Kind == wire.DeliveryChannel && !m.Historical
		switch known := r.recognize(m); {
		case own || known == finished:
			r.warn(m.Ack())
		case known == toPrint:
			r.shown++
			if err := r.show(ctx, m, r.shown); err != nil {
				return err
			} else if r.shown == uint64(r.Count) {
				return errEnough
			}
		}
	}
	return nil
}

// show acknowledges a message only after it is written (§8).
func (r *agentRun) show(ctx context.Context, m *cotal.Message, ref uint64) error {
	line := messageText(m)
	if r.Lines {
		out := messageJSON(m)
		out.Schema, out.Event, out.Ref = agentSchema, "message", ref
		line = app.JSONLine(out)
	}
	if r.ManualAck {
		r.hold(m, ref)
	}
	err := r.print(line)
	if err == nil && !r.ManualAck && m.Kind == wire.DeliveryAnycast && r.Count == 0 { // with --count, the reader may wait for the exit first
		err = r.awaitReader(ctx, m)
	}
	if err == nil && !r.ManualAck {
		r.handled.add(idOf(m))
		r.warn(m.Ack())
	}
	return err
}

func (r *agentRun) print(line string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, err := fmt.Fprintln(r.app.Stdout, line)
	return err
}

func (r *agentRun) warn(err error) {
	if err != nil && r.Lines {
		_ = r.print(app.JSONLine(agentEvent{Schema: agentSchema, Event: "warning", Error: codedError(err)})) // a failed write is reported with the next message
	} else if err != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		fmt.Fprintln(r.app.Stderr, "cotalctl: warning:", textfmt.Clean(err.Error()))
	}
}

// readInput handles the lines of standard input. Without --lines, EOF does not end the run: a background job has empty input.
func (r *agentRun) readInput(ctx context.Context, end context.CancelCauseFunc) {
	const maxLine = 8 << 20
	lines := bufio.NewScanner(r.app.Stdin)
	lines.Buffer(nil, maxLine)
	for lines.Scan() && ctx.Err() == nil {
		r.online.Lock()
		if line := strings.TrimSpace(strings.TrimPrefix(lines.Text(), "\uFEFF")); line != "" && r.Lines {
			r.obey([]byte(line))
		} else if line != "" {
			r.typed(line)
		}
		r.online.Unlock()
	}
	if errors.Is(lines.Err(), bufio.ErrTooLong) {
		end(fmt.Errorf("a line of the input has more than %d bytes", maxLine))
	} else if r.Lines && lines.Err() != nil {
		end(fmt.Errorf("the input is unreadable: %w", lines.Err()))
	} else if r.Lines && r.Count == 0 {
		end(errEnough)
	}
}

func (r *agentRun) typed(line string) {
	word, text := r.usual, line
	if strings.ContainsAny(line[:1], "#@%") {
		word, text, _ = strings.Cut(line, " ")
	}
	d, err := draftTo(word)
	if word == "" || text == "" {
		err = errors.New("the line must begin with #channel, @peer or %role, followed by a text")
	} else if err == nil {
		d.text = text
		_, err = r.post(d)
	}
	if err != nil {
		r.mu.Lock()
		r.failure = err
		r.mu.Unlock()
		r.warn(clientError(err))
	}
}

func (r *agentRun) post(d draft) (id string, err error) {
	id, warnings, err := r.peers.post(d)
	for _, warning := range warnings {
		r.warn(warning)
	}
	return id, err
}
