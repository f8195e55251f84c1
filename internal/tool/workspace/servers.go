package workspace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/tool/state"
)

// Sources says where a command looks for its connection. docs/reference/shared-state.md#connections has the order.
type Sources int

// The values of Sources. With each, the flags and --context come first.
const (
	Named      Sources = iota // the flags and --context; if they name the remembered servers, the rest of that connection too
	Remembered                // the broker that runs on the directory, or else the remembered connection as a whole
	Awaited                   // the same, for a service that may be started together with that broker
	All                       // the environment too; each setting comes from the first source that has it
)

// Ask is what a command line says about its servers.
type Ask struct {
	Connection
	Context  string
	Contexts func(ctx context.Context, name string) (Connection, error) // reads a context of the nats command
	Sources  Sources
	Timeout  time.Duration
	Offline  bool
	Remember bool
	Embeds   bool // without a URL the command would start a broker on the directory
}

// Servers chooses the connection. Its URLs are "" if the choice falls on the directory's broker, or if no source names a server.
func (w *Workspace) Servers(ctx context.Context, ask Ask) (connect.Servers, error) {
	if ask.Offline && ask.URL+ask.Context != "" {
		return connect.Servers{}, exit.Usage(errors.New("--offline and --server cannot be used together"), "--context names servers too")
	}
	ask.CA, ask.Cert, ask.Key = w.Path(ask.CA), w.Path(ask.Cert), w.Path(ask.Key)
	use, err := ask.with(ctx, ask.Connection, ask.Context)
	switch {
	case err != nil:
	case ask.Sources == All:
		use, err = w.fromAll(ctx, ask, use)
	case ask.Sources != Named && use.URL == "" && w.Dir != "":
		use, err = w.fromDirectory(ctx, ask, use)
	case use.URL != "" && w.Dir != "":
		if known, _ := readConnection(w.record()); known.URL == use.URL { // other servers must not need a readable record
			use = use.or(known)
		}
	}
	if err != nil {
		return connect.Servers{}, err
	}
	s := connect.Servers{URLs: use.URL, TLS: connect.TLS{CA: use.CA, Cert: use.Cert, Key: use.Key, First: use.First}, Timeout: ask.Timeout,
		Offline: ask.Offline, Expected: use.Servers, Recalled: use.Servers != ask.Servers, Clusters: use.Clusters}
	s.Options, err = s.TLS.Options()
	if w.pins(ctx, use) {
		s.Options = append(s.Options, connect.Pinned(func() (string, string) {
			broker := keydir.RecordedBroker(w.Dir)
			return broker.Pin, broker.Client
		}))
	}
	return s, err
}

// with completes a connection from a context, if one is named.
func (ask Ask) with(ctx context.Context, c Connection, name string) (Connection, error) {
	if name == "" {
		return c, nil
	}
	named, err := ask.Contexts(ctx, name)
	return c.or(named), err
}

func (w *Workspace) fromDirectory(ctx context.Context, ask Ask, use Connection) (Connection, error) {
	known, err := readConnection(w.record())
	if known.URL == "" && err == nil || w.serving(ctx) {
		return use, nil
	}
	if ask.Sources == Awaited {
		if _, absent := OrBroker(ctx, "", w.Dir); absent == nil {
			return use, nil
		}
	}
	return use.or(known), cmp.Or(ctx.Err(), err)
}

// Known returns the URLs of the broker that runs on the directory, else the remembered ones, else those that it has pushed to, else "".
func (w *Workspace) Known(ctx context.Context) string {
	d, err := keydir.OpenRecords(w.Dir)
	if err != nil {
		return ""
	}
	if running := d.Serving(ctx); running != nil {
		return running.URL
	}
	if known, _ := readConnection(w.record()); known.URL != "" { // the commands that connect report a damaged record
		return known.URL
	}
	if pushedTo, _ := d.Servers(); len(pushedTo) > 0 {
		return pushedTo[0].Address
	}
	return ""
}

// RememberedURLs returns those of the remembered connection, or "".
func (w *Workspace) RememberedURLs() string {
	known, _ := readConnection(w.record()) // the commands that connect report a damaged record
	return known.URL
}

// fromAll also arranges that the connection is remembered, if the user wants that or a shared state has none yet.
func (w *Workspace) fromAll(ctx context.Context, ask Ask, use Connection) (_ Connection, err error) {
	var known Connection
	if !ask.Remember || use.URL == "" { // else nothing of the old one stays
		if known, err = readConnection(w.record()); err != nil {
			return use, err
		}
	}
	// A plain target ignores the environment until it remembers a connection, because scripts for earlier releases may run with NATS_URL
	// set for another program.
	heeds := w.State != nil || known.URL != "" || ask.Remember
	if heeds && !ask.Offline && (use.URL != "" || !w.serving(ctx)) {
		if use, err = ask.withEnvironment(ctx, use, known); err != nil {
			return use, err
		}
	}
	if use.URL == "" {
		return use, w.checkNoServer(ask)
	}
	if ask.Remember || (w.RemembersFirst || w.State != nil && w.access >= state.Edits) && known.URL == "" {
		w.remember, w.asked = func() error { return w.keep(use) }, ask.Remember
	}
	return use, nil
}

func (ask Ask) withEnvironment(ctx context.Context, use, known Connection) (Connection, error) {
	use = use.or(Connection{CA: Absolute(os.Getenv("NATS_CA")), Cert: Absolute(os.Getenv("NATS_CERT")), Key: Absolute(os.Getenv("NATS_KEY"))})
	use = use.or(known).or(Connection{URL: connect.Redacted(os.Getenv("NATS_URL"))})
	if use.URL != "" {
		return use, nil
	}
	return ask.with(ctx, use, os.Getenv("NATS_CONTEXT"))
}

// checkNoServer refuses a command that needs a URL. On a shared directory it would use a broker whose streams end with the run.
func (w *Workspace) checkNoServer(ask Ask) error {
	const hint = "name the servers with --server URL, --context NAME or NATS_URL"
	switch {
	case ask.Remember:
		return exit.Usage(errors.New("--remember needs the URL of a server"), hint)
	case w.State != nil && w.State.Pointer.HoldsDir() && ask.Embeds && !ask.Offline && w.access != state.Plans:
		return exit.Usage(errors.New("the state remembers no server"), hint+"; --offline changes only the state")
	}
	return nil
}

// keep writes the record. In a folder that is no space directory yet, the record would keep provision from making one.
func (w *Workspace) keep(c Connection) error {
	if d, _ := record.OpenIfMade(w.Dir); d == nil && w.isDir() {
		return exit.Failed(fmt.Errorf("the connection is not remembered, because %s is no space directory", show.Path(w.Dir)),
			"give --remember to provision space or apply")
	}
	return c.write(w.record())
}

// serving reports whether a broker runs on the directory.
func (w *Workspace) serving(ctx context.Context) bool {
	d, _ := record.OpenIfMade(w.Dir) // the command reports the error
	return w.isDir() && d != nil && d.Serving(ctx) != nil
}

// pins reports whether the connection goes to a built-in broker with TLS, and has no CA to check it with.
func (w *Workspace) pins(ctx context.Context, use Connection) bool {
	if w.Dir == "" || !w.isDir() || use.CA != "" {
		return false
	}
	if broker := keydir.RecordedBroker(w.Dir); broker.Pin == "" || cmp.Or(use.URL, broker.URL) != broker.URL {
		return false
	}
	d, _ := record.OpenIfMade(w.Dir)
	return d != nil && d.Announced(ctx) != nil
}

// brokerWait is how long a service waits for a broker that is starting at the same time.
const brokerWait = 10 * time.Second

// OrBroker returns the URLs, or else waits for a broker on the directory. A service asks at each start, because that broker may come back on
// another port.
func OrBroker(ctx context.Context, urls, dir string) (string, error) {
	if urls != "" {
		return urls, nil
	}
	const hint = "name the servers with --server, or start cotalctl broker run"
	d, err := keydir.OpenRecords(dir)
	if err != nil {
		return "", exit.Usage(fmt.Errorf("no server is known without --server: %v", err), hint)
	}
	defer retry.Announce(ctx, "a broker to start on "+show.Path(dir), brokerWait)()
	ctx, cancel := context.WithTimeout(ctx, brokerWait)
	defer cancel()
	for ; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
		if running := d.Serving(ctx); running != nil {
			return running.URL, nil
		}
	}
	return "", exit.Failed(fmt.Errorf("no broker is running on %s", dir), hint)
}
