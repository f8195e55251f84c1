package doctor

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/nats/accounthash"
)

// Account names an account for [Gather] to examine.
type Account struct {
	Name string // name in the contract's topology
	Key  string // public key
}

// AccountView holds every server's answers about one account.
type AccountView struct {
	Name       string           `json:"name"`
	Key        string           `json:"key"`
	Lookup     *Lookup          `json:"lookup"`
	Connz      []*Round[Connz]  `json:"connz"` // one round per page
	Accountz   Round[Accountz]  `json:"accountz"`
	Streams    Round[Jsz]       `json:"streams"`
	Inspection *Inspection      `json:"inspection"` // nil if no inspector was configured
	Consumers  Round[Consumerz] `json:"consumers"`  // has no subject in older snapshots, where a complete inspection replaced it
}

func newAccountView(a Account) AccountView {
	v := AccountView{Name: a.Name, Key: a.Key, Accountz: newRound[Accountz]("ACCOUNTZ"), Streams: newRound[Jsz]("JSZ"),
		Lookup:    &Lookup{Subject: "$SYS.REQ.ACCOUNT." + a.Key + ".CLAIMS.LOOKUP", Copies: []Copy{}},
		Consumers: newRound[Consumerz]("JSZ")}
	v.Accountz.Request = fmt.Sprintf(`{"account":%q}`, a.Key)
	// Ask for this account only. With the option "accounts", a server that does not know the account would report all other accounts.
	v.Streams.Request = fmt.Sprintf(`{"account":%q,"streams":true,"config":true,"raft":true}`, a.Key)
	v.page(0)
	// Consumers are requested even if the account is inspected. A user with full access to the account can forge an answer to the
	// inspector and hide a consumer or stream, but cannot answer for a server. All servers are asked, because a consumer with fewer
	// replicas than its stream need not be on the stream's leader.
	v.Consumers.Request = fmt.Sprintf(`{"account":%q,"streams":true,"consumer":true,"config":true}`, a.Key)
	return v
}

// rounds returns the requests about one account, in the order they are sent.
//
// The order matters for two reasons. A server answers LOOKUP at once and queues the other requests, so any later answer proves that its
// LOOKUP answer was already sent. And CONNZ makes a server load the account from its resolver, as a first client would, so ACCOUNTZ then
// shows what that client would get.
func (a *AccountView) rounds() []round {
	var out []round
	if a.Lookup != nil {
		out = append(out, a.Lookup)
	}
	for _, p := range a.Connz {
		out = append(out, p)
	}
	out = append(out, &a.Accountz, &a.Streams)
	if a.Consumers.Subject != "" {
		out = append(out, &a.Consumers)
	}
	return out
}

// Accountz is one server's view of an account.
type Accountz struct {
	Claims      *Claims              `json:"claims"` // nil if the server has no JWT for the account
	Expired     bool                 `json:"expired"`
	Complete    bool                 `json:"complete"` // the server knows every account that this one imports from
	JetStream   bool                 `json:"jetstream"`
	Connections int                  `json:"connections"` // client connections to this server
	Mappings    []string             `json:"mappings"`    // mapped subjects, sorted
	Imports     []string             `json:"imports"`     // active imports, without those the server adds itself; sorted
	Exports     []string             `json:"exports"`     // like Imports
	Revoked     map[string]time.Time `json:"revoked"`     // keyed by user key, or * for all users; JWTs issued up to that time are refused

	Key  string   `json:"key,omitempty"`  // the public key, or the name in a configuration
	Idle []string `json:"idle,omitempty"` // imports that the account declares and the server does not carry out; sorted

	JWTBytes int `json:"jwt_bytes,omitempty"` // size of the JWT; 0 if unknown

	IdleSubjects []string            `json:"idle_subjects,omitempty"` // the subjects of Idle, in both accounts; sorted
	MappedTo     map[string][]string `json:"mapped_to,omitempty"`     // the destinations of each of Mappings on this server, sorted
}

// accountzData is an ACCOUNTZ answer as the server encodes it.
type accountzData struct {
	ID     string `json:"server_id"`
	System string `json:"system_account"`
	Detail *struct {
		Name      string                   `json:"account_name"`
		Expired   bool                     `json:"expired"`
		Complete  bool                     `json:"complete"`
		JetStream bool                     `json:"jetstream_enabled"`
		Clients   int                      `json:"client_connections"`
		Mappings  map[string][]destination `json:"mappings"`
		Exports   []struct {
			Subject string         `json:"subject"`
			Type    jwt.ExportType `json:"type"`
		} `json:"exports"`
		Imports []struct {
			Subject string         `json:"subject"`
			Local   string         `json:"local_subject"`
			Account string         `json:"account"`
			Type    jwt.ExportType `json:"type"`
			Invalid bool           `json:"invalid"`
		} `json:"imports"`
		JWT     string               `json:"jwt"`
		Revoked map[string]time.Time `json:"revoked_user"`
	} `json:"account_detail"`
}

func (z *Accountz) decode(s Server, data []byte) string {
	var d accountzData
	if err := json.Unmarshal(data, &d); err != nil || d.Detail == nil {
		return "ACCOUNTZ data is not readable"
	}
	if why := misattributed("ACCOUNTZ", d.ID, s); why != "" {
		return why
	}
	a := d.Detail
	*z = Accountz{Key: a.Name, Expired: a.Expired, Complete: a.Complete, JetStream: a.JetStream, Connections: a.Clients,
		Revoked: map[string]time.Time{}}
	var declared jwt.Imports
	if token := strings.TrimSpace(a.JWT); a.JWT != "" {
		c, err := decodeAccount(token)
		if err != nil || c.Subject != a.Name {
			return "ACCOUNTZ data holds no JWT of the account that it names"
		}
		z.Claims, declared = new(claimsIn(token, c)), c.Imports
		z.JWTBytes = len(token)
	}
	z.Idle, z.IdleSubjects = d.idle(declared)
	for key, at := range a.Revoked {
		z.Revoked[key] = at.UTC()
	}
	z.Mappings = slices.DeleteFunc(sortedSet(slices.Collect(maps.Keys(a.Mappings))), func(from string) bool {
		to := a.Mappings[from]
		return len(to) == 1 && (isDomainMapping(from, to[0].Subject) || isDomainMapping(to[0].Subject, from))
	})
	for _, from := range z.Mappings {
		if z.MappedTo == nil {
			z.MappedTo = map[string][]string{}
		}
		z.MappedTo[from] = destinationsIn(s.Cluster, a.Mappings[from])
	}
	var imports, exports []string
	for _, i := range a.Imports {
		if i.Account != d.System || !isBuiltinExport(i.Subject) {
			imports = append(imports, imported(i.Type, i.Subject, i.Account))
		}
	}
	for _, e := range a.Exports {
		if a.Name != d.System || !isBuiltinExport(e.Subject) {
			exports = append(exports, exported(e.Type, e.Subject))
		}
	}
	z.Imports, z.Exports = sortedSet(imports), sortedSet(exports)
	return ""
}

// destination is where a mapping leads.
type destination struct {
	Subject string `json:"subject"`
	Cluster string `json:"cluster"` // "" for the clusters that have none of their own
}

// destinationsIn returns the subjects that a server of a cluster maps to.
func destinationsIn(cluster string, all []destination) []string {
	if !slices.ContainsFunc(all, func(d destination) bool { return d.Cluster == cluster }) {
		cluster = ""
	}
	own := slice.Filter(all, func(d destination) bool { return d.Cluster == cluster })
	return sortedSet(slice.Map(own, func(d destination) string { return d.Subject }))
}

// idle lists the imports that are not in force, and their subjects. A server marks one as invalid if its export is withdrawn later, and
// leaves out one that was never allowed.
func (d *accountzData) idle(declared jwt.Imports) (out, subjects []string) {
	active := map[string]bool{}
	for _, i := range d.Detail.Imports {
		if i.Invalid {
			out = append(out, imported(i.Type, i.Subject, i.Account))
			subjects = append(subjects, i.Subject, i.Local)
		}
		active[imported(i.Type, i.Subject, i.Account)] = true
		active[imported(i.Type, i.Local, i.Account)] = true
	}
	for _, i := range declared {
		isActive := func(written jwt.Subject) bool { // an older server takes the functions literally
			resolved := accounthash.Resolve(string(written), d.Detail.Name, i.Account)
			return active[imported(i.Type, resolved, i.Account)] || active[imported(i.Type, string(written), i.Account)]
		}
		if !isActive(i.Subject) && (i.LocalSubject == "" || !isActive(i.LocalSubject.ToSubject())) {
			out = append(out, imported(i.Type, string(i.Subject), i.Account))
			subjects = append(subjects, string(i.Subject), string(i.LocalSubject.ToSubject()))
			if prefix := i.GetTo(); prefix != "" {
				subjects = append(subjects, prefix, prefix+".>")
			}
		}
	}
	slices.Sort(out)
	slices.Sort(subjects)
	return slices.Compact(out), slices.DeleteFunc(slices.Compact(subjects), func(s string) bool { return s == "" })
}

// isBuiltinExport reports whether subject is one that the server itself exports from the system account to every account.
func isBuiltinExport(subject string) bool {
	return strings.HasPrefix(subject, "$SYS.") || strings.HasPrefix(subject, "$JS.API.")
}

// isDomainMapping reports whether the server itself adds a mapping between two subjects. The server maps domain to api for its own
// JetStream domain. It maps api to domain for the default domain of an account that has no JetStream.
func isDomainMapping(domain, api string) bool {
	prefix, rest, ok := strings.Cut(domain, ".API.")
	if name, js := strings.CutPrefix(prefix, "$JS."); !ok || !js || strings.Contains(name, ".") {
		return false
	}
	return api == "$JS.API."+rest || api == rest && (rest == "$KV.>" || rest == "$OBJ.>")
}

func imported(kind jwt.ExportType, subject, from string) string {
	return "import " + kind.String() + " " + subject + " of " + from
}

func exported(kind jwt.ExportType, subject string) string {
	return "export " + kind.String() + " " + subject
}

// unloaded reports whether e says that the server has not loaded the account.
func unloaded(e *APIError) bool { return e != nil && strings.Contains(e.Description, "does not exist") }
