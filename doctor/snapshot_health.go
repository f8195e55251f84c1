package doctor

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
)

// Health has the answers that say whether a broker works, as opposed to how it is configured.
type Health struct {
	Greeting Greeting `json:"greeting"`

	// A request that finds faults is repeated a moment later, as the next round with the same body.
	Healthz []*Round[Healthz] `json:"healthz"`
	// Stores has pages of all accounts in a survey, and else the accounts about which a server has complained.
	Stores   []*Round[Storez]   `json:"stores"`
	Survey   bool               `json:"survey"`
	Loaded   []*Round[Accountz] `json:"loaded"`   // in a survey, one for each account that a server has loaded
	Unlisted int                `json:"unlisted"` // loaded accounts that were too many to ask about

	Folders []Folder `json:"folders,omitempty"`
	// Remotes asks whether the leaf node remotes are connected. It is apart from Healthz, because a server that finds one down checks
	// nothing else.
	Remotes []*Round[Healthz] `json:"remotes,omitempty"`

	Login *Login `json:"login"` // set if no server has answered as to a system user

	TooManyTokens int `json:"too_many_tokens,omitempty"` // [HealthOptions.Tokens], if the connected server has refused so many
}

// loaded returns the answers of a survey about an account, or nil if no server had loaded it. h may be nil.
func (h *Health) loaded(key string) *Round[Accountz] {
	if h == nil || key == "" {
		return nil
	}
	request := requestBody(map[string]any{"account": key})
	return slice.Find(h.Loaded, func(r *Round[Accountz]) bool { return r.Request == request })
}

// Misses reports whether a survey has not examined an account. Under an operator, a server loads one only when it is first needed.
func (h *Health) Misses(key string) bool { return h != nil && h.Survey && h.loaded(key) == nil }

// Folder is the answer of a server without a cluster about one stream that it keeps in files.
type Folder struct {
	Server  string          `json:"server"` // its id
	Account string          `json:"account"`
	Stream  string          `json:"stream"`
	Healthz *Round[Healthz] `json:"healthz"`
}

// goneOn returns a fault for each stream of a server whose folder is not in the store.
func (h *Health) goneOn(id string) (faults []Fault) {
	for _, f := range h.Folders {
		if z, _ := f.Healthz.good(id); f.Server == id && z != nil && z.NotFound {
			faults = append(faults, Fault{Kind: "STREAM", Account: f.Account, Stream: f.Stream, Text: folderGone})
		}
	}
	return faults
}

const folderGone = "its folder is no longer in the store"

// Greeting is what the connected server tells every client.
type Greeting struct {
	JetStream   bool   `json:"jetstream"`
	Domain      string `json:"domain"`
	MaxPayload  int    `json:"max_payload"`
	NeedsLogin  bool   `json:"needs_login"`  // the server asks for a login, and has not admitted the doctor without one
	ConnectLine int    `json:"connect_line"` // the limit in the server's configuration, which no greeting has; 0 if unknown
}

// Login is the broker as an ordinary user sees it.
type Login struct {
	Account     string           `json:"account"`     // its name; "" if the server did not say
	Permissions *jwt.Permissions `json:"permissions"` // nil if unknown
	Unknown     string           `json:"unknown"`     // why the server did not describe the login, or ""

	Unasked string      `json:"unasked"` // why JetStream could not be asked, or ""
	Silent  bool        `json:"silent"`  // JetStream was asked, and did not answer in time
	Error   *APIError   `json:"error"`   // JetStream's error; Code is its err_code, or 503 if nothing listens
	Usage   []Usage     `json:"usage"`   // sorted by tier
	Domain  string      `json:"domain"`  // of the JetStream that answered
	Listed  bool        `json:"listed"`  // Streams has all streams of the account, not only those that the permissions name
	Streams *Inspection `json:"streams"`
}

// Usage is what an account uses of JetStream, and its limits. A negative limit is none.
type Usage struct {
	Tier           string `json:"tier"` // such as R3; "" if the account has no tiers
	Memory         uint64 `json:"memory"`
	Store          uint64 `json:"storage"`
	ReservedMemory uint64 `json:"reserved_memory"`
	ReservedStore  uint64 `json:"reserved_storage"`
	Streams        int64  `json:"streams"`
	Limits         struct {
		Memory           int64 `json:"max_memory"`
		Store            int64 `json:"max_storage"`
		Streams          int64 `json:"max_streams"`
		Consumers        int64 `json:"max_consumers"`
		MaxBytesRequired bool  `json:"max_bytes_required"`
	} `json:"limits"`
}

// accountInfoData is an answer of $JS.API.INFO.
type accountInfoData struct {
	Usage
	Error  *apiError        `json:"error"`
	Domain string           `json:"domain"`
	Tiers  map[string]Usage `json:"tiers"`
}

func (d *accountInfoData) usage() []Usage {
	if len(d.Tiers) == 0 {
		return []Usage{d.Usage}
	}
	var out []Usage
	for _, tier := range slices.Sorted(maps.Keys(d.Tiers)) {
		u := d.Tiers[tier]
		u.Tier = tier
		out = append(out, u)
	}
	return out
}

// Healthz is a server's own verdict.
type Healthz struct {
	Faults   []Fault `json:"faults"`              // sorted
	NotFound bool    `json:"not_found,omitempty"` // it has nothing of the account or stream that it was asked about
}

// Fault is one error of a HEALTHZ answer.
type Fault struct {
	Kind     string `json:"type"` // CONNECTION, JETSTREAM, ACCOUNT, STREAM or CONSUMER; "" from a server without details
	Account  string `json:"account"`
	Stream   string `json:"stream"`
	Consumer string `json:"consumer"`
	Text     string `json:"error"`
}

func (z *Healthz) decode(_ Server, data []byte) string {
	var d struct {
		Status string  `json:"status"`
		Error  string  `json:"error"`
		Errors []Fault `json:"errors"`
	}
	if json.Unmarshal(data, &d) != nil || d.Status == "" {
		return "HEALTHZ data is not readable"
	}
	if d.Error != "" {
		d.Errors = append(d.Errors, Fault{Text: d.Error})
	}
	z.Faults = []Fault{}
	for _, f := range d.Errors {
		z.NotFound = z.NotFound || strings.Contains(f.Text, `" not found`)
		f.Text = evidence(f.Text)
		// A server that was asked about one account says this if it stores nothing for it.
		if f.Stream != "" || !strings.HasPrefix(f.Text, "JetStream account ") || !strings.HasSuffix(f.Text, " not found") {
			z.Faults = append(z.Faults, f)
		}
	}
	slices.SortFunc(z.Faults, func(a, b Fault) int { return cmp.Compare(a.Text, b.Text) })
	return ""
}

// lagging reports whether the fault only says that a replica is behind. On a busy cluster that is so at any moment, so the leader's
// figures decide.
func (f Fault) lagging() bool {
	return strings.HasSuffix(f.Text, "group node unhealthy") || strings.HasSuffix(f.Text, "stream catching up")
}

// joining reports whether the server has not caught up with JetStream's leader. It then says nothing about its streams.
func (f Fault) joining() bool {
	return strings.HasSuffix(f.Text, " meta leader") || strings.HasSuffix(f.Text, "recovering meta layer")
}

// faultsOf returns the faults that a server has reported each time that it was asked. ok is false if an answer is missing.
func (h *Health) faultsOf(id string) (faults []Fault, ok bool) {
	byRequest := map[string][]Fault{}
	for _, r := range h.Healthz {
		z, _ := r.good(id)
		first, repeated := byRequest[r.Request]
		switch {
		case z == nil && !repeated:
			return nil, false
		case !repeated:
			byRequest[r.Request] = z.Faults
		case z != nil:
			again := map[Fault]bool{}
			for _, f := range z.Faults {
				again[f] = true
			}
			byRequest[r.Request] = slices.DeleteFunc(slices.Clone(first), func(f Fault) bool { return !again[f] })
		}
	}
	faults = h.goneOn(id)
	for _, some := range byRequest {
		faults = append(faults, some...)
	}
	slices.SortFunc(faults, func(a, b Fault) int { return cmp.Compare(a.Text, b.Text) })
	return slices.Compact(faults), true
}

// Storez lists what one server stores of several accounts.
type Storez struct {
	Accounts []AccountStores `json:"accounts"` // sorted by key
}

// AccountStores are the streams and consumers of one account on one server.
type AccountStores struct {
	Name      string            `json:"name"`
	Key       string            `json:"key"`   // the public key, or the name in a configuration
	Usage     Usage             `json:"usage"` // only the bytes in use and their limits
	Streams   []Stream          `json:"streams"`
	Consumers []StreamConsumers `json:"consumers"`
}

func (z *Storez) decode(s Server, data []byte) string {
	var d jszData
	if resources.Unmarshal(data, &d) != nil {
		return "JSZ data is not readable"
	}
	if why := cmp.Or(misattributed("JSZ", d.ID, s), d.incomplete()); why != "" {
		return why
	}
	z.Accounts = []AccountStores{}
	for _, a := range d.Accounts {
		out := AccountStores{Name: cmp.Or(a.Name, a.ID), Key: a.ID, Usage: Usage{Store: a.Store, Memory: a.Memory}, Streams: a.streams(d.led()),
			Consumers: a.consumers()}
		// JSZ calls an account's limits "reserved". Its -1 arrives as the largest unsigned number, and an account with tiers has 0.
		out.Usage.Limits.Store = cmp.Or(int64(a.MostStore), -1)
		out.Usage.Limits.Memory = cmp.Or(int64(a.MostMemory), -1)
		z.Accounts = append(z.Accounts, out)
	}
	slices.SortFunc(z.Accounts, func(a, b AccountStores) int { return cmp.Compare(a.Key, b.Key) })
	return ""
}

// accountNames is an ACCOUNTZ answer that lists the loaded accounts.
type accountNames struct {
	Accounts []string `json:"accounts"`
}

func (z *accountNames) decode(_ Server, data []byte) string {
	if json.Unmarshal(data, z) != nil {
		return "ACCOUNTZ data is not readable"
	}
	return ""
}

func (h *Health) rounds() (out []round) {
	for _, r := range slices.Concat(h.Healthz, h.Remotes) {
		out = append(out, r)
	}
	for _, r := range h.Stores {
		out = append(out, r)
	}
	for _, r := range h.Loaded {
		out = append(out, r)
	}
	return out
}

// Settling reports whether a server is catching up with JetStream's leader, or one of the listed streams or durables is electing its own.
// Asking again soon may then give another result.
func (h *Health) Settling() bool {
	if h == nil {
		return false
	}
	if h.hasFault(Fault.joining) {
		return true
	}
	led := map[[3]string]bool{}
	for _, page := range h.Stores {
		for _, answer := range page.Answers {
			for _, a := range cmp.Or(answer.Data, &Storez{}).Accounts {
				a.noteLeaders(led, answer.Server.Name)
			}
		}
	}
	return slices.Contains(slices.Collect(maps.Values(led)), false)
}

// noteLeaders records, by account, stream and durable, whether some server is a leader that has heard from its peers.
func (a *AccountStores) noteLeaders(led map[[3]string]bool, server string) {
	for _, s := range a.Streams {
		name := [3]string{a.Key, s.Name}
		led[name] = led[name] || s.Group.LedBy(server)
	}
	for _, s := range a.Consumers {
		for _, c := range s.Consumers {
			name := [3]string{a.Key, s.Stream, c.Name}
			led[name] = led[name] || !c.durable() || c.Group.LedBy(server)
		}
	}
}

// Unfinished reports whether the time ran out while servers were answering, so that a longer timeout may show more.
func (s *Snapshot) Unfinished() bool {
	if s.Health != nil && s.Health.Login != nil && s.Health.Login.Streams != nil {
		return slices.ContainsFunc(s.Health.Login.Streams.Streams, func(i Inspected) bool { return i.Refused == tooLate || i.Partial == tooLate })
	}
	for _, r := range s.rounds() {
		if _, ofResolvers := r.(*Lookup); ofResolvers {
			continue
		}
		for _, a := range s.Varz.Answers {
			if a.Data != nil && r.refusal() == "" && r.subject() != SubjectUserInfo && !r.answered(a.Server.ID) {
				return s.Interrupted == "" && s.Varz.Endless == ""
			}
		}
	}
	return false
}

// StreamNames returns the names of the streams that were seen in any account, sorted.
func (h *Health) StreamNames() []string {
	var names []string
	for _, page := range h.Stores {
		for _, answer := range page.Answers {
			for _, a := range cmp.Or(answer.Data, &Storez{}).Accounts {
				for _, s := range a.Streams {
					names = append(names, s.Name)
				}
			}
		}
	}
	if h.Login != nil && h.Login.Streams != nil {
		for _, s := range h.Login.Streams.Streams {
			names = append(names, s.Stream)
		}
	}
	return sortedSet(names)
}

// Complains reports whether any server has answered HEALTHZ with a fault.
func (h *Health) Complains() bool { return h.hasFault(func(Fault) bool { return true }) }

func (h *Health) hasFault(is func(Fault) bool) bool {
	for _, r := range cmp.Or(h, &Health{}).Healthz {
		for _, a := range r.Answers {
			if a.Data != nil && slices.ContainsFunc(a.Data.Faults, is) {
				return true
			}
		}
	}
	return false
}
