package doctor

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// HealthOptions makes [Gather] ask whether the broker works. With an ordinary login, it asks what that user can see.
type HealthOptions struct {
	Accounts []string // the public keys of the accounts whose stores count; if there are none, those of all accounts do
	Survey   bool     // also list the streams, consumers and imports of all accounts
	Streams  []string // streams that an ordinary login asks about even if it may not list them
	Tokens   int      // of the longest subject that clients subscribe to; 0 if unknown
}

// SubjectHealth asks every server for its own verdict.
const SubjectHealth = "$SYS.REQ.SERVER.PING.HEALTHZ"

const (
	accountsPerPage = 256
	maxSurveyed     = 2000 // loaded accounts whose imports are read, each with a request to every server
	maxFolders      = 64   // streams that are asked about by name; the server reads its list of folders for each
	maxTroubled     = 64   // accounts whose streams are read because a server has complained

	// confirmAfter is the pause before HEALTHZ is repeated. A server also reports a stream that is just being created or deleted.
	confirmAfter = 100 * time.Millisecond
)

func greetingOf(nc *nats.Conn) Greeting {
	g := Greeting{Domain: nc.ConnectedDomain(), MaxPayload: int(nc.MaxPayload()), NeedsLogin: nc.AuthRequired() && hasLogin(nc)}
	g.JetStream, _ = nc.ConnectedServerJetStream()
	return g
}

// askHealth sends the first requests about health. Their answers decide which follow.
func (g *gathering) askHealth(ctx context.Context, greeting Greeting) {
	o := g.o.Health
	g.snap.Health = &Health{Greeting: greeting, Survey: o.Survey, Healthz: []*Round[Healthz]{}, Stores: []*Round[Storez]{},
		Loaded: []*Round[Accountz]{}}
	if len(o.Accounts) == 0 {
		g.askHealthz(ctx, `{"details":true}`)
	}
	for _, key := range o.Accounts {
		g.askHealthz(ctx, requestBody(map[string]any{"details": true, "account": key}))
	}
	for i := range g.snap.Accounts {
		view := &g.snap.Accounts[i]
		g.follow[&view.Streams] = func() {
			if last := view.Streams.Answers[len(view.Streams.Answers)-1]; last.Data != nil {
				g.askFolders(last.Server, view.Key, last.Data.Streams)
			}
		}
	}
	if o.Survey {
		g.askStores(0)
		g.askLoaded()
		ask(g, &g.snap.Health.Remotes, "HEALTHZ", `{"leaf-remotes-connected":true,"js-server-only":true}`, nil)
	}
}

// tryTokens subscribes below the inbox to as many tokens as clients do, because no server reports its max_sub_tokens.
func (g *gathering) tryTokens(ctx context.Context) {
	more := cmp.Or(g.o.Health, &HealthOptions{}).Tokens - subject.Pattern(g.inbox).NumTokens()
	if more <= 1 || len(g.snap.Varz.Answers) == 0 { // the answers have come on a subject of one more token
		return
	}
	long := g.inbox + strings.Repeat(".x", more)
	if !g.me.Hears(long) {
		return
	}
	sub, err := g.nc.SubscribeSync(long)
	if err != nil {
		return
	}
	defer sub.Unsubscribe() //nolint:errcheck // the connection may be gone by now
	ctx, cancel := context.WithTimeout(ctx, g.o.Timeout)
	defer cancel()
	_ = g.nc.FlushWithContext(ctx) // a refusal comes before the answer
	refusal := g.nc.LastError()
	if refusal != nil && deniedSubject(refusal) == long && strings.HasSuffix(refusal.Error(), "too many tokens") {
		g.snap.Health.TooManyTokens = g.o.Health.Tokens
	}
}

func requestBody(options map[string]any) string {
	text, _ := json.Marshal(options) // they are strings, numbers and booleans
	return string(text)
}

// ask sends a request to every server, and adds its round to a list. then is called with the data of each answer, and may be nil.
func ask[T any](g *gathering, list *[]*Round[T], what, request string, then func(*T)) {
	r := newRound[T](what)
	r.Request = request
	*list = append(*list, &r)
	g.follow[&r] = func() {
		if data := r.Answers[len(r.Answers)-1].Data; data != nil && then != nil {
			then(data)
		}
	}
	g.send(&r)
}

// once reports whether this is the first call with the key.
func (g *gathering) once(key string) bool {
	first := !g.asked[key]
	g.asked[key] = true
	return first
}

func (g *gathering) askHealthz(ctx context.Context, request string) {
	h := g.snap.Health
	ask(g, &h.Healthz, "HEALTHZ", request, func(z *Healthz) {
		for _, f := range z.Faults {
			if f.lagging() {
				g.askTroubled(f.Account)
			} else if g.once("again " + request) {
				g.background(ctx, func(ctx context.Context) func() {
					_ = retry.Sleep(ctx, confirmAfter) // the result is dropped if ctx ends
					return func() { ask(g, &h.Healthz, "HEALTHZ", request, nil) }
				})
			}
		}
	})
}

// askFolders asks a server without a cluster about each stream by name. Its general answer goes by the folders in its store, and so says
// nothing of a stream whose folder is gone.
func (g *gathering) askFolders(server Server, account string, streams []Stream) {
	if server.Cluster != "" {
		return
	}
	h := g.snap.Health
	for _, s := range streams {
		if s.Config["storage"] != "file" || len(h.Folders) >= maxFolders {
			continue
		}
		var round []*Round[Healthz]
		ask(g, &round, "HEALTHZ", requestBody(map[string]any{"details": true, "account": account, "stream": s.Name}), nil)
		h.Folders = append(h.Folders, Folder{Server: server.ID, Account: account, Stream: s.Name, Healthz: round[0]})
	}
}

// askTroubled reads the streams of an account with a replica that is behind, unless other requests do.
func (g *gathering) askTroubled(key string) {
	h := g.snap.Health
	examined := slices.ContainsFunc(g.o.Accounts, func(a Account) bool { return a.Key == key })
	if !h.Survey && !examined && key != "" && len(h.Stores) < maxTroubled && g.once("stores of "+key) {
		ask(g, &h.Stores, "JSZ", requestBody(map[string]any{"account": key, "streams": true, "config": true, "raft": true}), nil)
	}
}

// askStores reads a page of accounts with their streams and consumers, and the next one if some server has filled it. Pages overlap by
// a few accounts, so that none is lost if others are removed meanwhile.
func (g *gathering) askStores(offset int) {
	const overlap = 8
	request := requestBody(map[string]any{"accounts": true, "streams": true, "consumer": true, "config": true, "raft": true, "offset": offset,
		"limit": accountsPerPage})
	h := g.snap.Health
	page := len(h.Stores)
	ask(g, &h.Stores, "JSZ", request, func(z *Storez) {
		answers := h.Stores[page].Answers
		for _, a := range z.Accounts {
			g.askFolders(answers[len(answers)-1].Server, a.Key, a.Streams)
		}
		if len(z.Accounts) >= accountsPerPage && g.once("after "+request) {
			g.askStores(offset + accountsPerPage - overlap)
		}
	})
}

// askLoaded lists the accounts that the servers have loaded, and then asks about each.
func (g *gathering) askLoaded() {
	h := g.snap.Health
	ask(g, new([]*Round[accountNames]), "ACCOUNTZ", "", func(z *accountNames) {
		for _, name := range slices.Sorted(slices.Values(z.Accounts)) {
			switch {
			case !g.once("account " + name):
			case len(h.Loaded) >= min(maxSurveyed, maxAnswers/2/max(1, len(g.snap.Varz.Answers))):
				h.Unlisted++
			default:
				ask(g, &h.Loaded, "ACCOUNTZ", requestBody(map[string]any{"account": name}), nil)
			}
		}
	})
}
