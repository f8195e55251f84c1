package spaces

import (
	"cmp"
	"context"
	"crypto"
	"crypto/rand"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/minting"
	"github.com/cotalctl/cotalctl/internal/core/signer"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/tool/state"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
)

// DefaultContract is the contract of a new space if none is named.
const DefaultContract = "cotal-v0.5"

// Config names a directory and its servers. Only Dir is required.
type Config struct {
	// Dir is a space directory, such as ".cotal", or the file that stands for a shared state. The first Apply or Provision creates a
	// directory. The key of a shared state comes from the environment, as for the commands. Each call
	// fetches a shared state and each change saves it, so there mints are slower and take turns.
	Dir string

	// Server has the URLs of the servers, separated by commas. By default they are the broker that runs on the directory, or else the
	// servers that it remembers. If there are none, a change goes only into the directory and its own stores.
	Server string
	// Servers is the number of servers that must answer. By default all must that are known.
	Servers int
	// TLSCA, TLSCert and TLSKey are PEM files: the authorities that the servers are checked against, and a client certificate with its key.
	TLSCA, TLSCert, TLSKey string
	// Offline changes only the directory, although it has servers. A later call without Offline updates them.
	Offline bool

	// Signers hold Ed25519 keys whose seeds never reach the directory, such as those of a KMS or an HSM. They must be safe for concurrent
	// use. A key that the directory has and Signers lack is sought in the ssh-agent. Every signature is verified.
	Signers []crypto.Signer
	// SignersFor says which new keys Apply and Provision take from Signers: "operator" (it signs accounts), "accounts" (the own key of each),
	// "signing" (one for each account and for each profile of a policy; they sign users). The directory remembers it, and never makes
	// a file for such a key. nil keeps what it has, at first "operator" and "accounts".
	SignersFor []string
	// SignLimit is the most bytes that the operator's signer takes. Apply refuses a larger account. 0 keeps the limit, at first 10,000.
	SignLimit int

	// Timeout is the longest wait for a server or a lock. The default is 10s, and 30s for an election or a lock. Doctor waits 2s.
	Timeout time.Duration
	// Notes gets each note and warning that a command would print, as one line. It may be nil, and is called from many goroutines.
	Notes func(line string)
}

// Dir is a space directory with its servers. Get one from [Open]. It holds no connection, lock or key between two calls, so it need
// not be closed.
type Dir struct {
	config Config
	offer  keydir.Offer
	minter *minting.Minter // nil unless Open has made the Dir
	turn   chan struct{}   // held by the one call that may change a shared state
}

// Open checks a configuration. It reaches no server, and the directory need not exist yet.
func Open(c Config) (*Dir, error) {
	for _, path := range []*string{&c.Dir, &c.TLSCA, &c.TLSCert, &c.TLSKey} {
		*path = workspace.Absolute(*path)
	}
	c.Signers, c.SignersFor = slices.Clone(c.Signers), slices.Clone(c.SignersFor)
	keys, err := signer.PublicKeys(c.Signers)
	switch {
	case err != nil:
		err = invalid("Config.Signers: %v", err)
	case slices.ContainsFunc(c.SignersFor, func(kind string) bool { return !slices.Contains(keydir.Kinds, kind) }):
		err = invalid("Config.SignersFor must be some of %s", strings.Join(keydir.Kinds, ", "))
	case c.Dir == "":
		err = invalid("Config.Dir is empty")
	case c.Offline && c.Server != "":
		err = invalid("Config.Offline cannot be used with Config.Server")
	case c.Servers < 0 || c.Timeout < 0 || c.SignLimit < 0:
		err = invalid("Config.Servers, Config.SignLimit and Config.Timeout cannot be negative")
	case (c.TLSCert == "") != (c.TLSKey == ""):
		err = invalid("Config.TLSCert and Config.TLSKey must be given together")
	case c.Server != "" && slices.ContainsFunc(strings.Split(c.Server, ","), noURL):
		err = invalid("Config.Server must be URLs such as nats://HOST:PORT, separated by commas; in a login, write special characters as %%XX")
	}
	if err != nil {
		return nil, public(context.Background(), err, nil)
	}
	offer := keydir.Offer{Keys: keys, For: c.SignersFor, Limit: c.SignLimit}
	return &Dir{config: c, offer: offer, minter: &minting.Minter{}, turn: make(chan struct{}, 1)}, nil
}

func noURL(text string) bool {
	text = strings.TrimSpace(text)
	if !strings.Contains(text, "://") {
		text = "nats://" + text
	}
	u, err := url.Parse(text)
	return err != nil || u.Hostname() == ""
}

func invalid(format string, args ...any) error { return exit.Usage(fmt.Errorf(format, args...), "") }

// call is one attempt of a method.
type call struct {
	*workspace.Workspace
	env    *space.Env
	config Config
	offer  keydir.Offer // for the calls that make keys
}

// use runs a method on the directory, or on a copy of the shared state. There it may run it again, if another process was faster.
func (d *Dir) use(ctx context.Context, access state.Access, planOnly bool, run func(call) error) error {
	if d == nil || d.minter == nil {
		return public(ctx, invalid("the Dir does not come from Open"), nil)
	}
	defer signer.Lend(d.config.Signers, d.offer.Keys)()
	var copies []string
	defer func() {
		for _, folder := range copies {
			show.Unalias(folder)
		}
	}()
	if access == state.Edits && !planOnly {
		release, err := d.awaitTurn(ctx)
		if err != nil {
			return public(ctx, err, nil)
		}
		defer release()
	}
	notes, patience := &notes{tell: d.config.Notes}, retry.Patience{Most: d.config.Timeout}
	if d.config.Timeout == 0 {
		patience.Least = retry.Election
	}
	c := workspace.Config{Dir: d.config.Dir, Named: true, Usual: ".cotal", Access: access, Plan: planOnly, Notes: notes}
	err := ctx.Err()
	if err == nil {
		err = workspace.Use(retry.WithPatience(ctx, patience), c, func(ctx context.Context, w *workspace.Workspace) error {
			if w.State != nil {
				copies = append(copies, w.State.Path())
			}
			return run(call{w, &space.Env{Context: ctx, Now: time.Now, Rand: rand.Reader, Notes: notes}, d.config, d.offer})
		})
	}
	return public(ctx, err, notes.kept())
}

// awaitTurn lets one call at a time change a shared state. Otherwise all but one would be overtaken, and start again.
func (d *Dir) awaitTurn(ctx context.Context) (release func(), err error) {
	if p, err := state.ReadPointer(d.config.Dir); p == nil {
		return func() {}, err
	}
	select {
	case d.turn <- struct{}{}:
		return func() { <-d.turn }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// The defaults of Config.Timeout are those of the commands.
const (
	changeTimeout = 10 * time.Second
	checkTimeout  = 2 * time.Second
)

// servers chooses the connection as the commands do. It reads no context of the nats command.
func (c call) servers(timeout time.Duration, changes bool) (connect.Servers, error) {
	return c.Servers(c.env.Context, workspace.Ask{Sources: workspace.All, Timeout: cmp.Or(c.config.Timeout, timeout), Embeds: changes,
		Connection: workspace.Connection{URL: c.config.Server, CA: c.config.TLSCA, Cert: c.config.TLSCert, Key: c.config.TLSKey, Servers: c.config.Servers},
		Offline:    c.config.Offline && changes,
		Contexts:   func(context.Context, string) (workspace.Connection, error) { return workspace.Connection{}, nil }})
}

// fit asks for the doctor's checks before a write. command goes into the log of the space.
func (c call) fit(command string, servers connect.Servers) space.FitRequest {
	return space.FitRequest{Command: command, Servers: servers.Expected, Cluster: servers.Clusters, Wait: c.config.Timeout}
}

// notes takes what a command would write to standard error during one call.
type notes struct {
	tell  func(string) // may be nil
	mu    sync.Mutex
	lines []string
}

// mostNotes limits the lines that an error keeps.
const mostNotes = 100

func (n *notes) Write(text []byte) (int, error) {
	for line := range strings.Lines(string(text)) {
		line = problem.Redact(show.Name(strings.TrimPrefix(strings.TrimRight(line, "\n"), "cotalctl: ")))
		n.mu.Lock()
		if len(n.lines) < mostNotes {
			n.lines = append(n.lines, line)
		}
		n.mu.Unlock()
		if n.tell != nil {
			n.tell(line)
		}
	}
	return len(text), nil
}

func (n *notes) kept() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.lines)
}
