package audit

// InputSchema is the schema name of [Input].
const InputSchema = "cotalctl/audit-input/v1"

// Input is the document that rules check: the contract, and the principals as the server reads them. Arrays are present even when empty.
// Later versions only add fields.
type Input struct {
	Schema     string           `json:"schema"`
	Now        int64            `json:"now"` // Unix seconds; 0 turns off the checks that need a clock
	APIVerbs   []string         `json:"api_verbs"`
	Contract   *InputContract   `json:"contract"`
	Spaces     []*InputSpace    `json:"spaces"` // the spaces of the principals, sorted by name
	Principals []InputPrincipal `json:"principals"`
}

// InputContract is the contract as declared, in one topology; without a contract its name is "".
type InputContract struct {
	Name        string          `json:"name"`
	Topology    string          `json:"topology"`
	Environment string          `json:"environment,omitempty"` // of a policy
	Accounts    []string        `json:"accounts"`
	Profiles    []InputProfile  `json:"profiles"`
	Rows        []InputRow      `json:"rows"`
	Residuals   []InputResidual `json:"residuals"`

	Space     string            `json:"space"` // the name for which the fields below are resolved
	Floor     string            `json:"floor"` // the oldest nats-server
	Roles     map[string]string `json:"roles"`
	Stores    []InputResource   `json:"stores"`
	Consumers []InputConsumer   `json:"consumers"`
	Access    []InputAccess     `json:"access"` // empty unless the contract itself is audited
}

// InputConsumer is a declared consumer. Its name and filters are templates.
type InputConsumer struct {
	ID        string         `json:"id"`
	Store     string         `json:"store"`
	Name      string         `json:"name"`
	Filters   []string       `json:"filters"`
	Start     string         `json:"start"`
	Ephemeral bool           `json:"ephemeral"`
	Standing  bool           `json:"standing"`
	Config    map[string]any `json:"config"`
}

// InputAccess says that a row lets a profile do an action, after denies. Rules that use it need no builtin to compare subjects.
type InputAccess struct {
	Profile  string   `json:"profile"`
	Account  string   `json:"account"`
	Row      string   `json:"row"`
	Store    string   `json:"store"`    // "" for subjects that no store holds
	Action   string   `json:"action"`   // "write", "subscribe", or an API verb such as "stream.msg-get"
	Subjects []string `json:"subjects"` // the entries of a sample user
}

// InputProfile is a declared profile.
type InputProfile struct {
	Name     string `json:"name"`
	Account  string `json:"account"`
	Trust    string `json:"trust"`
	Lifetime string `json:"lifetime"` // the lifetime class
	Default  int64  `json:"default"`  // seconds
	Max      int64  `json:"max"`      // seconds
	Cite     string `json:"cite"`
	Overlay  bool   `json:"overlay"`
}

// InputRow is a declared row of the topology.
type InputRow struct {
	ID        string   `json:"id"`
	Profiles  []string `json:"profiles"` // profile names, with "*" expanded and exceptions removed
	Op        string   `json:"op"`
	Verbs     []string `json:"verbs"`
	Resource  string   `json:"resource"`
	Class     string   `json:"class"`
	Deny      bool     `json:"deny"`
	Cite      string   `json:"cite"`
	Residuals []string `json:"residuals"`
	File      string   `json:"file"`
	Line      int      `json:"line"`

	Consumer     string   `json:"consumer"`
	Why          string   `json:"why"`          // the purpose of a read
	Placeholders []string `json:"placeholders"` // the names in its subject, key, filter and consumer name; derived ones are spelt out
	From         string   `json:"from"`         // the account that a share exports from
	Overlay      bool     `json:"overlay"`
}

// InputResidual is a risk that the contract declares and accepts.
type InputResidual struct {
	ID    string `json:"id"`
	Who   string `json:"who"`
	Can   string `json:"can"`
	Bound string `json:"bound"`
}

// InputSpace has the contract's resources and invariants, resolved for one space.
type InputSpace struct {
	Name       string           `json:"name"`
	Resources  []InputResource  `json:"resources"`
	Invariants []InputInvariant `json:"invariants"`
}

// InputResource is a stream or bucket of a space; Stream is the name of its stream.
type InputResource struct {
	ID       string         `json:"id"`
	Stream   string         `json:"stream"`
	Bucket   bool           `json:"bucket"`
	Account  string         `json:"account"`
	Subjects []string       `json:"subjects"`
	Config   map[string]any `json:"config"`
	Protect  []string       `json:"protect"`

	Closed  bool                `json:"closed"`
	Update  bool                `json:"update"`
	Delete  bool                `json:"delete"`
	Overlay bool                `json:"overlay"`
	Origins []string            `json:"origins"` // the stores whose messages it copies
	Owners  map[string][]string `json:"owners"`  // the declared profiles, by action; an action that is for no profile is missing
}

// InputInvariant is an invariant with its subject families resolved. For the kind verb-holders, the families are the API subjects of the
// verb.
type InputInvariant struct {
	Code     string `json:"code"`
	Title    string `json:"title"`
	Kind     string `json:"kind"`
	Severity string `json:"severity"`
	Cite     string `json:"cite"`
	// Restated is false if the invariant has keys that this document leaves out, such as an exception.
	Restated bool         `json:"restated"`
	Families []string     `json:"families"` // publish patterns or, without any, subscribe patterns
	By       []string     `json:"by"`
	Profiles []string     `json:"profiles"`
	Tokens   []InputToken `json:"tokens"`
	Token    int          `json:"token"`
	Pinned   []int        `json:"pinned"` // token indexes that must be literal
	Verbs    []string     `json:"verbs"`
	Queue    string       `json:"queue"`
	Class    string       `json:"class"`
	Trust    string       `json:"trust"` // the trust that profiles of Class must have, or ""
}

// InputToken says that the subject token at an index must be the value of one of the user's parameters.
type InputToken struct {
	At    int    `json:"at"`
	Param string `json:"param"`
}

// InputPrincipal is one credential or compiled set.
type InputPrincipal struct {
	shown func(string) string // removes the secrets of the principal's configuration from a text

	ID      int            `json:"id"` // a finding refers to the principal by this number
	Name    string         `json:"name"`
	File    string         `json:"file"`
	Profile string         `json:"profile"` // "" if no profile is known; the principal is then untrusted
	Trust   string         `json:"trust"`
	Account string         `json:"account"` // "" where it is not known
	Spaces  []InputMember  `json:"spaces"`
	Inbox   string         `json:"inbox"`   // first token of its own inbox, "" where it is not known
	Unnamed string         `json:"unnamed"` // a subject token that occurs in none of the principal's entries
	Token   *InputClaims   `json:"token"`   // null for a compiled set
	Pub     InputDirection `json:"pub"`
	Sub     InputDirection `json:"sub"`

	Domain string `json:"domain,omitempty"` // the JetStream domain of the server whose configuration has the user
}

// InputMember is a space in which a principal is audited, and its parameters there.
type InputMember struct {
	Space    string            `json:"space"`
	Identity map[string]string `json:"identity"`
}

// InputClaims has the claims of a JWT other than its permissions.
type InputClaims struct {
	Issued    int64    `json:"issued"`
	Expires   int64    `json:"expires"`
	ConnTypes []string `json:"conn_types"`
	Responses bool     `json:"responses"`
	Scoped    bool     `json:"scoped"`
}

// InputDirection has the publish or subscribe permissions. Open means that there is no allow list.
type InputDirection struct {
	Open  bool         `json:"open"`
	Allow []InputEntry `json:"allow"`
	Deny  []InputEntry `json:"deny"`
}

// InputEntry is a permission entry. A finding refers to it by Text.
type InputEntry struct {
	Pattern string   `json:"pattern"`
	Queue   string   `json:"queue"`
	Text    string   `json:"text"`
	Rows    []string `json:"rows"`
}
