package imports_test

// Short names for third-party modules. Each covers the module and its packages.
const (
	module = "github.com/cotalctl/cotalctl"

	apidiff     = "golang.org/x/exp"
	cmpM        = "github.com/google/go-cmp"
	flock       = "github.com/gofrs/flock"
	highwayhash = "github.com/minio/highwayhash" // computes the checksums in the broker's stores
	jose        = "github.com/go-jose/go-jose"
	jsm         = "github.com/nats-io/jsm.go"
	jsonschema  = "github.com/santhosh-tekuri/jsonschema"
	jwt         = "github.com/nats-io/jwt"
	kong        = "github.com/alecthomas/kong"
	natsGo      = "github.com/nats-io/nats.go"
	natsConf    = "github.com/nats-io/nats-server/v2/conf"   // the configuration parser; needs only the standard library
	natsServer  = "github.com/nats-io/nats-server/v2/server" // the broker
	nkeys       = "github.com/nats-io/nkeys"
	opa         = "github.com/open-policy-agent/opa"
	rapid       = "pgregory.net/rapid"
	semver      = "golang.org/x/mod/semver"
	staticcheck = "honnef.co/go/tools"
	textM       = "golang.org/x/text" // file encodings
	testscript  = "github.com/rogpeppe/go-internal"
	yaml        = "gopkg.in/yaml.v3"
)

// all admits every package of the module and every module of go.mod, except what a ban names.
const all = "*"

// rule is one row of the import table. Imports of the standard library are free unless banned.
type rule struct {
	may []string // allowed direct imports: packages of this module (short paths) and other modules
	// never maps a package or module to the reason why it must not be linked, by any path.
	never map[string]string
	// mayNotName maps a package to the reason why this package and its dependencies in this module may not import it. An allowed library
	// may still use it internally.
	mayNotName map[string]string
	test       bool // imported by tests only
}

// Reasons that several rows share.
const (
	whyPureIO     = "the same input gives the same bytes: no file, process or network decides what is compiled"
	whyNoYAML     = "values come resolved from matrix; a second reader of YAML would accept what the strict one refuses"
	whyNoOPA      = "OPA brings 183 packages; only the audit's own rules need a policy engine"
	whyNoServer   = "the broker is judged from outside; only the embedded broker and the reader of configurations link it"
	whyOffline    = "the audit reads files: it connects to nothing and starts nothing"
	whyLeaf       = "every package may import it, so it imports none"
	whyAlgebra    = "the algebra is compared with the broker in tests; using the broker would compare it with itself"
	whyNoJWT      = "jwt.Subject.IsContainedIn says that foo.> lies in foo.*"
	whyAuthPath   = "the authentication path must not link a policy engine"
	whyAuthYAML   = "a broker-side service takes compiled values; at run time no file may change authority"
	whyClient     = "the programs of agents link it, and need only a client"
	whyTestServer = "it starts servers for tests and fails through testing.TB"
)

// pureIO bans what would make a pure package depend on its surroundings.
var pureIO = map[string]string{"os": whyPureIO, "os/exec": whyPureIO, "net": whyPureIO, "net/http": whyPureIO, "plugin": whyPureIO}

// The audit's packages link the server only to parse its options.
var (
	noEngine = map[string]string{opa: whyNoOPA, natsGo: whyOffline}
	offline  = map[string]string{"os/exec": whyOffline, "net": whyOffline, "net/http": whyOffline}
)

// table has one row per package of the module: see ADR 0001. A row may precede its package.
var table = map[string]rule{
	"internal/contract": {
		never:      map[string]string{yaml: whyLeaf, jwt: whyLeaf, natsServer: whyLeaf, natsGo: whyLeaf, opa: whyLeaf},
		mayNotName: pureIO,
	},
	"internal/codec": {
		may:        []string{"internal/contract"},
		never:      map[string]string{yaml: "it exists so that no YAML is read", jwt: whyLeaf, natsServer: whyLeaf, natsGo: whyLeaf, opa: whyLeaf},
		mayNotName: pureIO,
	},
	"docs":     {never: map[string]string{yaml: whyLeaf, jwt: whyLeaf, natsServer: whyLeaf, natsGo: whyLeaf, opa: whyLeaf}, mayNotName: pureIO},
	"fixtures": {never: map[string]string{yaml: whyLeaf, jwt: whyLeaf, natsServer: whyLeaf, natsGo: whyLeaf, opa: whyLeaf}, mayNotName: pureIO},
	"internal/manual": {
		never: map[string]string{yaml: whyLeaf, jwt: whyLeaf, natsServer: whyLeaf, natsGo: whyLeaf, opa: whyLeaf,
			module + "/docs": "it makes any pages readable; which ones the command has is the command's to say"},
		mayNotName: pureIO,
	},
	"internal/tools/release": {
		never: map[string]string{opa: whyNoOPA, natsServer: whyNoServer, natsGo: whyNoServer, yaml: whyNoYAML,
			module + "/compile": "it packs what go build makes, and links none of it"},
	},
	"internal/identity": {
		may:   []string{jose, "github.com/coreos/go-oidc"},
		never: map[string]string{opa: whyAuthPath, yaml: whyAuthYAML, natsGo: "it verifies identities and needs no broker"},
	},
	"internal/identity/local": {may: []string{"internal/identity", jose}},
	"internal/junit": {
		never:      map[string]string{yaml: whyLeaf, jwt: whyLeaf, natsServer: whyLeaf, natsGo: whyLeaf, opa: whyLeaf},
		mayNotName: pureIO,
	},
	"internal/junit/junittest": {test: true},
	"internal/subject": {
		never: map[string]string{natsServer: whyAlgebra, jwt: whyNoJWT, natsGo: whyAlgebra, yaml: whyNoYAML, opa: whyNoOPA,
			"regexp": "patterns are tokens, not expressions; decisions must be exact"},
		mayNotName: pureIO,
	},
	"internal/describe": {
		may: []string{"internal/contract"},
		never: map[string]string{yaml: whyNoYAML, jwt: "it puts declarations into words, and no credential", natsServer: whyNoServer, natsGo: whyPureIO, opa: whyNoOPA,
			module + "/compile": "it says what a row states; what a row gives to a holder is for the compiler to say"},
		mayNotName: pureIO,
	},
	"internal/source": {
		may:        []string{"internal/contract", textM, yaml},
		never:      map[string]string{natsServer: whyNoServer, natsGo: whyNoServer, opa: whyNoOPA},
		mayNotName: map[string]string{"os/exec": whyPureIO, "net": whyPureIO, "net/http": whyPureIO},
	},
	"profiles": {
		may:        []string{"internal/source", "internal/contract"},
		never:      map[string]string{natsServer: whyNoServer, natsGo: whyNoServer, opa: whyNoOPA},
		mayNotName: map[string]string{"os/exec": whyPureIO, "net": whyPureIO, "net/http": whyPureIO},
	},
	"matrix": {
		may: []string{"internal/lazy", "internal/codec", "internal/source", "internal/subject", "internal/contract", "profiles"},
		never: map[string]string{natsServer: whyNoServer, natsGo: whyNoServer, opa: whyNoOPA,
			jsonschema:          "the schema serves editors and tests; the loader is stricter than any schema",
			module + "/compile": "loading precedes compiling; the loader hands over values and decides nothing"},
		mayNotName: map[string]string{"os/exec": whyPureIO, "net": whyPureIO, "net/http": whyPureIO},
	},
	"compile": {
		may:        []string{"internal/contract", "internal/subject", jwt},
		never:      map[string]string{yaml: whyNoYAML, opa: whyNoOPA, natsServer: whyNoServer, natsGo: whyPureIO, "os/exec": whyPureIO},
		mayNotName: pureIO,
	},
	"internal/shape": {
		may:        []string{"compile", "internal/contract", "internal/subject"},
		never:      map[string]string{yaml: whyNoYAML, opa: whyNoOPA, natsServer: whyNoServer, natsGo: whyPureIO, "os/exec": whyPureIO},
		mayNotName: pureIO,
	},
	"internal/mint": {
		may: []string{"compile", "internal/contract", jwt, nkeys},
		never: map[string]string{yaml: whyNoYAML, opa: whyNoOPA, natsServer: whyNoServer, natsGo: whyPureIO, "os/exec": whyPureIO,
			module + "/internal/trust": "a mint is a function of its arguments; where keys are kept is the caller's business"},
		mayNotName: pureIO,
	},
	"internal/fixtures": {
		may: []string{"compile", "internal/contract", "internal/mint"},
		never: map[string]string{yaml: whyNoYAML, opa: whyNoOPA, natsServer: whyNoServer, natsGo: whyPureIO, "os/exec": whyPureIO,
			module + "/internal/trust": "the keys of fixtures are public: they come from labels, never from a directory"},
		mayNotName: map[string]string{"net": whyPureIO, "net/http": whyPureIO},
	},
	"internal/learn": {may: []string{"audit", "compile", "matrix", "internal/answer/calls", "internal/apply", "internal/contract",
		"internal/describe", "internal/learn/edit", "internal/learn/record", "internal/subject"}, mayNotName: offline},
	"internal/learn/edit":    {may: []string{"internal/fileowner", yaml}},
	"internal/fileowner":     {},
	"internal/lazy":          {},
	"internal/learn/record":  {mayNotName: pureIO},
	"internal/learn/program": {},
	"internal/learn/relay":   {may: []string{"internal/connect", "internal/exit", "internal/greeting", "internal/learn/record", jwt, nkeys}},
	"internal/learn/sandbox": {may: []string{"internal/contract", "internal/learn/record", "internal/shape", natsGo, natsServer}},
	"internal/greeting": {never: map[string]string{yaml: whyLeaf, jwt: whyLeaf, natsServer: whyLeaf, natsGo: whyLeaf, opa: whyLeaf,
		"os/exec": "a connection starts nothing"}},
	"internal/trust": {
		may: []string{"internal/contract", "internal/greeting", "internal/source", jwt, nkeys, yaml, flock},
		never: map[string]string{opa: whyNoOPA, natsServer: "the directory outlives the broker that runs on it", natsGo: "it holds the keys; it never speaks to a broker with them",
			"os/exec": "no other program handles seeds", module + "/compile": "keys do not depend on what is compiled with them"},
		mayNotName: map[string]string{"net/http": "of the network it only asks whether the recorded broker still listens"},
	},
	"internal/embedded": {
		may:        []string{"internal/contract", "internal/trust", highwayhash, jwt, natsServer, natsGo},
		never:      map[string]string{opa: whyNoOPA},
		mayNotName: map[string]string{"os/exec": "the embedded broker runs in this process"},
	},
	"internal/natsconf": {
		may: []string{"internal/contract", "internal/lazy", "internal/source", jwt, nkeys, natsConf, natsServer}, never: noEngine, mayNotName: offline,
	},
	"internal/inventory": {
		may: []string{"compile", "internal/contract", "internal/describe", "internal/mint", "internal/natsconf", "internal/source", "internal/subject",
			"internal/lazy", jwt, nkeys, natsServer, yaml},
		never: noEngine, mayNotName: offline,
	},
	"internal/answer/calls": {may: []string{"internal/answer", "internal/subject", yaml}, never: noEngine, mayNotName: offline},
	"internal/deputy": {
		may: []string{"compile", "internal/contract", "internal/describe", "internal/subject"}, never: noEngine, mayNotName: pureIO,
	},
	"internal/answer/pasted": {
		may:   []string{"internal/answer", "internal/answer/calls", "internal/lazy", "internal/subject", yaml},
		never: noEngine, mayNotName: offline,
	},
	"internal/holder": {
		may:   []string{"compile", "internal/contract", "internal/deputy", "internal/inventory", "internal/lazy", "internal/subject", jwt},
		never: noEngine, mayNotName: offline,
	},
	"internal/checks": {
		may: []string{"compile", "internal/contract", "internal/deputy", "internal/describe", "internal/holder", "internal/inventory", "internal/mint",
			"internal/natsconf", "internal/lazy", "internal/subject", jwt},
		never: noEngine, mayNotName: offline,
	},
	"internal/answer/border": {
		may: []string{"internal/answer", "internal/answer/calls", "internal/contract", "internal/inventory", "internal/natsconf",
			"internal/show", "internal/subject", jwt},
		never: noEngine, mayNotName: offline,
	},
	"internal/invariants": {
		may: []string{"compile", "internal/checks", "internal/contract", "internal/deputy", "internal/describe", "internal/holder", "internal/inventory",
			"internal/mint", "internal/subject"},
		never: noEngine, mayNotName: offline,
	},
	"audit": {
		may: []string{"compile", "internal/checks", "internal/contract", "internal/deputy", "internal/describe", "internal/holder", "internal/invariants",
			"internal/inventory", "internal/junit", "internal/source", "internal/lazy", "internal/subject", "matrix"},
		never: noEngine, mayNotName: offline,
	},
	"internal/answer/site": {
		may: []string{"audit", "compile", "internal/apply", "internal/checks", "internal/contract", "internal/deputy", "internal/holder",
			"internal/inventory", "internal/source", "internal/subject",
			"matrix"},
		never: noEngine, mayNotName: offline,
	},
	"internal/report": {
		may: []string{"audit", "internal/answer", "internal/answer/diff", "internal/answer/site", "internal/answer/who", "internal/checks",
			"internal/contract", "internal/subject"},
		never: noEngine, mayNotName: offline,
	},
	"internal/answer/who": {
		may: []string{"audit", "compile", "internal/answer", "internal/answer/site", "internal/checks", "internal/contract", "internal/deputy",
			"internal/describe", "internal/inventory", "internal/subject", jwt},
		never: noEngine, mayNotName: offline,
	},
	"internal/test/must":      {test: true},
	"internal/test/audittest": {may: []string{all}, test: true},
	"internal/reference": {
		may: []string{"audit", "compile", "internal/contract", "internal/describe", "internal/subject", "matrix"},
		never: map[string]string{opa: whyNoOPA,
			natsGo:                     "a page says what a contract declares; what a broker holds is for the doctor",
			module + "/internal/trust": "a page is the same on every machine: it knows a contract, and no space, key or directory"},
		mayNotName: map[string]string{"os/exec": whyPureIO, "net": whyPureIO, "net/http": whyPureIO},
	},
	"audit/rego": {
		may:   []string{"audit", "internal/contract", "internal/source", "internal/subject", "compile", "matrix", jwt, opa},
		never: map[string]string{natsGo: "rules judge values, they gather none"},
	},
	"doctor": {
		may: []string{"internal/contract", "internal/greeting", "internal/junit", "internal/shape", "internal/trust", "audit", "compile", "matrix", jwt, nkeys, natsGo, semver,
			"golang.org/x/sync/errgroup"},
		never: map[string]string{opa: whyNoOPA, natsServer: whyNoServer, "os/exec": "a check of a live cluster starts nothing"},
	},
	"internal/provision": {
		may: []string{"internal/contract", "internal/mint", "internal/shape", "internal/trust",
			"compile", "matrix", jwt, nkeys, natsGo},
		never: map[string]string{opa: whyNoOPA, natsServer: "it speaks to a broker over its API, embedded or not",
			"os/exec": "it speaks to a broker over its API, embedded or not"},
	},
	"internal/exit": {never: map[string]string{yaml: whyLeaf, jwt: whyLeaf, natsServer: whyLeaf, natsGo: whyLeaf, opa: whyLeaf}, mayNotName: pureIO},
	"internal/show": {never: map[string]string{yaml: whyLeaf, jwt: whyLeaf, natsServer: whyLeaf, natsGo: whyLeaf, opa: whyLeaf}},
	"internal/connect": {
		may: []string{"internal/exit", "internal/greeting", "internal/mint", "internal/show", "internal/source", "internal/subject", "doctor",
			jwt, natsGo, nkeys, semver},
		never: map[string]string{opa: whyNoOPA, natsServer: whyNoServer, "os/exec": "a connection starts nothing"},
	},
	"internal/answer": {may: []string{"internal/contract", textM}, mayNotName: offline},
	"internal/answer/diff": {
		may: []string{"compile", "matrix", "internal/answer", "internal/apply", "internal/checks", "internal/contract", "internal/deputy",
			"internal/describe", "internal/holder", "internal/inventory", "internal/natsconf", "internal/source", "internal/subject", jwt},
		never:      noEngine,
		mayNotName: offline,
	},
	"internal/apply": {
		may:        []string{"audit", "compile", "internal/contract", "internal/deputy", "internal/describe", "internal/exit", "internal/subject"},
		never:      map[string]string{opa: whyNoOPA, natsGo: whyPureIO, module + "/internal/trust": "a plan is the same for every target"},
		mayNotName: offline,
	},
	"internal/answer/ask": {
		may: []string{"audit", "internal/contract", "matrix", yaml,
			"doctor", "internal/answer", "internal/answer/calls", "internal/answer/site", "internal/checks", "internal/connect",
			"internal/describe", "internal/exit", "internal/inventory", "internal/mint", "internal/show", "internal/source",
			"internal/subject", jwt, natsGo},
		never: map[string]string{opa: whyNoOPA},
	},
	"internal/apply/conf": {
		may: []string{"compile", "internal/apply", "internal/apply/target", "internal/connect", "internal/contract", "internal/describe",
			"internal/exit", "internal/fileowner",
			"internal/greeting", "internal/natsconf", "internal/provision", "internal/show", "internal/source",
			"internal/subject", "internal/trust", "internal/apply/jwtplan", jwt, nkeys, natsGo, "golang.org/x/crypto/bcrypt",
			"internal/login/setup"},
		never: map[string]string{opa: whyNoOPA},
	},
	"internal/learn/tracelog": {
		may:        []string{"internal/describe", "internal/learn/record", "internal/subject", textM},
		mayNotName: pureIO,
	},
	"internal/learn/unused": {
		may: []string{"internal/answer", "internal/answer/calls", "internal/answer/site", "internal/describe", "internal/exit", "internal/show",
			"internal/holder", "internal/subject", "compile", natsGo},
	},
	"internal/login/setup": {
		may: []string{"internal/apply/target", "internal/contract", "internal/exit", "internal/login/keys", "internal/trust", jwt, nkeys, natsGo},
	},
	"internal/apply/target": {
		may: []string{"compile", "internal/apply", "internal/contract", "internal/exit", "internal/provision", "internal/shape", "internal/show",
			"internal/source", "internal/subject", "internal/trust", "matrix", flock, natsGo, "golang.org/x/sync/errgroup"},
		never: map[string]string{opa: whyNoOPA},
	},
	"internal/login": {
		may: []string{"audit", "compile", "internal/connect", "internal/contract", "internal/identity", "internal/issue", "internal/mint",
			"internal/holder", "internal/subject", nkeys},
		never: map[string]string{opa: whyAuthPath},
	},
	"internal/login/loader": {
		may: []string{"compile", "internal/contract", "internal/identity", "internal/login", "internal/show", "internal/source",
			"internal/space", "matrix"},
	},
	"internal/login/check": {may: []string{"audit", "compile", "internal/contract", "internal/identity", "internal/login"}},
	"internal/login/access": {may: []string{"broker/evict", "compile", "internal/connect", "internal/contract", "internal/exit",
		"internal/identity", "internal/login", "internal/login/keys", "internal/login/rows", "internal/mint", "internal/show",
		"internal/source", "internal/space", "internal/trust", jwt, natsGo, nkeys}},
	"internal/login/rows": {
		may:   []string{"broker/ledger", "internal/connect", "internal/exit", "internal/identity", "internal/login", jwt, natsGo},
		never: map[string]string{opa: whyAuthPath},
	},
	"internal/login/explain": {may: []string{"internal/login/rows", "compile", "internal/contract", "internal/identity", "internal/login"}},
	"internal/batch":         {may: []string{"internal/contract", "internal/describe", "internal/exit", "internal/source"}},
	"internal/issue": {
		may: []string{"audit", "compile", "internal/contract", "internal/exit", "internal/mint", "internal/show", "internal/source",
			"internal/trust", jwt, nkeys},
		never: map[string]string{opa: whyNoOPA},
	},
	"internal/apply/jwtplan": {
		may: []string{"compile", "internal/apply", "internal/apply/target", "internal/contract", "internal/describe", "internal/issue",
			"internal/mint", "internal/trust", jwt, nkeys},
		never: map[string]string{opa: whyNoOPA},
	},
	"internal/apply/nsc": {
		may: []string{"compile", "internal/apply", "internal/apply/jwtplan", "internal/apply/target", "internal/connect", "internal/contract",
			"internal/describe", "internal/exit", "internal/issue", "internal/provision", "internal/show", "internal/source", "internal/trust",
			"internal/login/setup", jwt, nkeys, natsGo},
		never: map[string]string{opa: whyNoOPA},
	},
	"internal/retry": {},
	"internal/move": {may: []string{"internal/backup", "internal/connect", "internal/exit", "internal/provision", "internal/retry", "internal/show",
		"internal/source", "internal/space", "internal/trust", flock, natsGo}},
	"internal/snapshot": {may: []string{"internal/lazy", "internal/retry", natsGo, natsServer, semver, "github.com/klauspost/compress/s2"}},
	"internal/space": {
		may: []string{"internal/backup", "internal/snapshot", "internal/retry", "internal/apply/jwtplan", "internal/issue", "internal/login/setup",
			"audit", "compile", "doctor", "internal/apply", "internal/apply/target", "internal/describe", "internal/shape",
			"internal/connect", "internal/contract", "internal/embedded", "internal/exit", "internal/fixtures",
			"internal/mint", "internal/provision", "internal/show", "internal/source", "internal/subject", "internal/trust", "matrix", jwt, nkeys, natsGo, semver,
			"golang.org/x/sync/errgroup"},
		never:      map[string]string{opa: whyNoOPA},
		mayNotName: map[string]string{"os/exec": "the broker that it may need runs in this process"},
	},
	"internal/login/verify": {
		may: []string{"doctor", "internal/answer", "internal/connect", "internal/contract", "internal/exit", "internal/login/keys",
			"internal/login", "internal/mint", "internal/natsconf", "internal/provision", jwt, nkeys, natsGo, "golang.org/x/sync/errgroup"},
		never: map[string]string{opa: whyNoOPA},
	},
	"internal/checkup": {
		may: []string{"compile", "doctor", "internal/connect", "internal/contract", "internal/exit", "internal/fixtures", "internal/mint",
			"internal/shape", "internal/show", "internal/space", "internal/trust", "internal/apply/jwtplan", "internal/issue", jwt, natsGo},
		never:      map[string]string{opa: whyNoOPA},
		mayNotName: map[string]string{"os/exec": "looking starts nothing"},
	},
	"cmd/cotalctl/demo": {
		may: []string{"compile", "internal/connect", "internal/embedded", "internal/space", "internal/trust", "wire", natsGo,
			"internal/apply/target", "internal/identity", "internal/identity/local", "internal/login", "internal/login/keys",
			"internal/login/loader", "internal/login/service", "internal/login/setup", "matrix",
			"cmd/cotalctl/internal/evictord", "cmd/cotalctl/internal/plane", "cmd/cotalctl/internal/plane/api", nkeys,
			"broker/cbqs/chain", "broker/cbqs/client", "broker/cbqs/evidence", "broker/cbqs/keyfile", "broker/cbqs/native", "broker/cbqs/refchain",
			"cmd/cotalctl/internal/cbqsd", "wire/cbqs", "wire/cbqs/dial", "cotal/store",
			"broker/aep/client", "broker/aep/inbox", "cmd/cotalctl/internal/aepd", "wire/aep", "golang.org/x/sync/errgroup"},
		never: map[string]string{opa: whyNoOPA},
	},
	"broker/cotal": {
		may: []string{"broker/cotal/evictor", "broker/cotal/internal/rows", "broker/ledger", "wire", "wire/ep", jwt, nkeys, natsGo,
			"golang.org/x/sync/errgroup"},
		never: map[string]string{opa: whyAuthPath, yaml: whyAuthYAML, natsServer: whyNoServer, "os/exec": whyAuthPath},
	},
	"broker/cotal/internal/rows":      {may: []string{"broker/ledger", "wire", "wire/ep", nkeys}},
	"broker/cotal/internal/planetest": {may: []string{all}, test: true},
	"broker": {
		may:   []string{"internal/contract", "internal/mint", "compile", jwt, nkeys, natsGo},
		never: map[string]string{opa: whyAuthPath, yaml: whyAuthYAML, natsServer: whyNoServer, "os/exec": whyAuthPath},
	},
	"internal/login/service": {
		may: []string{"broker/callout", "internal/connect", "internal/contract", "internal/exit", "internal/identity", "internal/login",
			"broker/ledger", "internal/login/inforce", "internal/login/rows",
			"internal/login/keys", "internal/mint", "internal/source", jwt, natsGo, semver, "github.com/prometheus/client_golang"},
		never: map[string]string{opa: whyAuthPath},
	},
	"broker/cotal/evictor": {
		may:   []string{"broker/evict", "cotal/rail", "wire", "wire/ep", natsGo, nkeys},
		never: map[string]string{opa: whyAuthPath, yaml: whyAuthYAML, natsServer: whyNoServer, "os/exec": whyAuthPath},
	},
	"broker/ledger": {
		may:   []string{natsGo},
		never: map[string]string{opa: whyAuthPath, yaml: whyAuthYAML, natsServer: whyNoServer, "os/exec": whyAuthPath},
	},
	"internal/login/keys":     {may: []string{"internal/exit", "internal/source", nkeys, natsGo}},
	"internal/login/loopback": {may: []string{"broker/callout", "internal/login", "internal/login/keys", jwt, nkeys, natsGo, natsServer}},
	"broker/cotal/claim": {
		may: []string{"internal/lazy", "broker/cotal/evictor", "wire/ep", "broker/cotal/internal/rows",
			"broker/evict", "broker/ledger", jwt, natsGo},
		never: map[string]string{opa: whyAuthPath, yaml: whyAuthYAML, natsServer: whyNoServer, "os/exec": whyAuthPath},
	},
	"cmd/cotalctl/internal/host": {
		may: []string{"broker/services", "cmd/cotalctl/internal/evictord", "cmd/cotalctl/internal/plane", "cmd/cotalctl/internal/plane/api",
			"cmd/cotalctl/internal/servicesd", "cotal/store", "internal/connect", "internal/exit", "internal/login/service", "internal/show",
			"internal/space", "internal/trust", flock, "github.com/prometheus/client_golang"},
	},
	"cmd/cotalctl/internal/evictord": {
		may: []string{"broker/cotal/evictor", "broker/evict", "compile", "internal/connect", "internal/exit", "internal/mint", "internal/show",
			"internal/login/service", "internal/source", "internal/space", "internal/subject", "wire", jwt, natsGo, nkeys,
			"github.com/prometheus/client_golang"},
	},
	"broker/evict": {
		may:   []string{natsGo, semver, "golang.org/x/sync/errgroup"},
		never: map[string]string{opa: whyAuthPath, yaml: whyAuthYAML, natsServer: whyNoServer, "os/exec": whyAuthPath},
	},
	"broker/aep/internal/quota": {},
	"broker/aep/bench":          {},
	"broker/cbqs/bench":         {},
	"broker/aep/eventlog":       {may: []string{"internal/subject", "wire/aep", natsGo}},
	"broker/aep/subscription":   {may: []string{"broker/aep/eventlog", "wire/aep"}},
	"broker/aep/control":        {may: []string{"broker/aep/internal/quota", "broker/aep/eventlog", "broker/aep/login", "wire/aep", natsGo}},
	"broker/aep/socket": {may: []string{"broker/aep/control", "broker/aep/endpoint", "broker/aep/eventlog", "broker/aep/login",
		"broker/aep/subscription", "broker/internal/transport", "wire/aep", "github.com/coder/websocket", "github.com/go-json-experiment/json"}},
	"broker/internal/transport": {},
	"broker/cbqs/socket": {may: []string{"broker/cbqs/chain", "broker/cbqs/queue", "broker/internal/transport", "wire/cbqs",
		"github.com/coder/websocket", "golang.org/x/sync/semaphore"}},
	"broker/aep/login": {
		may:   []string{"internal/lazy", "internal/subject", "wire/aep", jwt, nkeys, natsGo, "golang.org/x/sync/singleflight"},
		never: map[string]string{opa: whyAuthPath, yaml: whyAuthYAML, natsServer: whyNoServer, "os/exec": whyAuthPath},
	},
	"broker/callout": {
		may:   []string{jwt, nkeys, natsGo, "golang.org/x/sync/semaphore"},
		never: map[string]string{opa: whyAuthPath, yaml: whyAuthYAML, natsServer: whyNoServer, "os/exec": whyAuthPath},
	},
	"wire": {
		may: []string{"internal/subject", nkeys},
		never: map[string]string{natsGo: "a client brings its own connection", natsServer: "a client brings its own connection",
			jwt: "reading a message needs no credential", yaml: whyNoYAML, opa: whyNoOPA},
		mayNotName: pureIO,
	},
	"wire/aep/internal/schemas": {may: []string{"github.com/go-json-experiment/json"}, mayNotName: pureIO},
	"wire/aep": {
		may: []string{"wire/aep/internal/schemas", "github.com/go-json-experiment/json"},
		never: map[string]string{natsGo: "a client brings its own connection", jwt: "reading a message needs no credential", yaml: whyNoYAML,
			jsonschema: "an envelope is checked for every message, by hand; wire/aep/check has the schemas of payloads"},
		mayNotName: pureIO,
	},
	"wire/aep/check": {may: []string{"wire/aep", "wire/aep/internal/schemas", "github.com/go-json-experiment/json", jsonschema}, mayNotName: pureIO},
	"wire/cbqs": {
		may:        []string{"filippo.io/edwards25519", "github.com/go-json-experiment/json", "golang.org/x/crypto/sha3"},
		never:      map[string]string{natsGo: "a client brings its own connection", jwt: "reading a message needs no credential", yaml: whyNoYAML},
		mayNotName: pureIO,
	},
	"wire/cbqs/dial": {may: []string{"wire/cbqs"}},
	"wire/ep": {
		may:        []string{"wire", "github.com/go-json-experiment/json", jsonschema, nkeys},
		never:      map[string]string{natsGo: "a client brings its own connection", jwt: "reading a message needs no credential", yaml: whyNoYAML},
		mayNotName: pureIO,
	},
	"cotal": {
		may:   []string{"cotal/backlog", "cotal/creds", "cotal/exchange", "cotal/session", "cotal/rail", "cotal/store", "wire", "wire/ep", natsGo, nkeys},
		never: map[string]string{natsServer: whyClient, jwt: whyClient, yaml: whyClient, opa: whyClient},
	},
	"cotal/bench":    {},
	"cotal/exchange": {may: []string{"cotal/creds", "wire/ep", natsGo, nkeys}},
	"cotal/session":  {may: []string{"cotal/exchange", "wire", "wire/ep", natsGo, nkeys}},

	"cotal/backlog": {may: []string{"cotal/store", "wire", "wire/ep", natsGo}},

	"cotal/creds": {may: []string{nkeys}},
	"cotal/rail":  {may: []string{"wire", "wire/ep", natsGo}},
	"cotal/store": {may: []string{"github.com/go-json-experiment/json", natsGo}},

	"cotal/journal": {may: []string{"cotal/store", "wire/ep", natsGo}},
	"cotal/program": {may: []string{"cotal", "wire", "wire/ep"}},

	"broker/services": {
		may: []string{"broker/services/canonicalizer", "broker/services/duty", "broker/services/reads",
			"broker/services/delivery", "broker/services/feed", "broker/services/commit", "broker/services/records", "broker/services/timers"},
		never: map[string]string{opa: whyAuthPath, yaml: whyAuthYAML, natsServer: whyNoServer},
	},
	"broker/services/records": {may: []string{"broker/services/duty", "cotal/store", "wire/ep"}},
	"broker/services/timers":  {may: []string{"broker/services/duty", "cotal/store", "wire/ep", natsGo}},
	"broker/services/commit":  {may: []string{"broker/services/duty", "cotal/rail", "cotal/store", "wire", "wire/ep"}},

	"broker/services/admission":     {may: []string{"cotal/store", "wire/ep", natsGo}},
	"broker/services/drain":         {may: []string{"broker/ledger", "broker/services/admission", "cotal/store", "wire/ep", natsGo, "golang.org/x/sync/errgroup"}},
	"broker/services/canonicalizer": {may: []string{"broker/services/admission", "broker/services/duty", "cotal/store", "wire", "wire/ep", natsGo}},

	"broker/services/lease": {may: []string{"cotal/store", "wire/ep", natsGo}},
	"broker/services/registration": {may: []string{"broker/cotal", "broker/services/duty", "cotal/store", "wire", "wire/ep", natsGo, nkeys,
		"golang.org/x/sync/errgroup", "golang.org/x/sync/semaphore"}},
	"broker/services/duty": {may: []string{"cotal/exchange", "cotal/backlog", "cotal/rail", "cotal/store", "wire", "wire/ep", natsGo}},

	"broker/services/reads": {may: []string{"broker/services/duty", "cotal/backlog", "cotal/rail", "cotal/store", "wire", "wire/ep", natsGo,
		"github.com/go-json-experiment/json"}},
	"broker/services/delivery": {may: []string{"broker/services/duty", "cotal/backlog", "cotal/rail", "cotal/store", "wire", "wire/ep", natsGo}},
	"broker/services/feed":     {may: []string{"broker/cotal/evictor", "broker/services/duty", "cotal/store", "wire", "wire/ep", natsGo}},

	"broker/aep/endpoint": {may: []string{"broker/aep/internal/quota", "broker/aep/eventlog", "broker/aep/login", "broker/aep/subscription", "wire/aep"}},
	"broker/aep/hooks": {may: []string{"internal/lazy", "broker/aep/internal/quota", "broker/aep/control", "broker/aep/danger", "broker/aep/eventlog",
		"broker/aep/login", "broker/aep/rules", "wire/aep", "github.com/go-json-experiment/json", "github.com/oklog/ulid"}},
	"broker/aep/client": {may: []string{"wire/aep"}},

	"broker/cbqs/client":            {may: []string{"wire/cbqs", "wire/cbqs/dial", "github.com/coder/websocket"}},
	"broker/cbqs/client/clienttest": {may: []string{"broker/cbqs/client", "wire/cbqs", "wire/cbqs/dial", "github.com/coder/websocket"}, test: true},
	"broker/cbqs/evidence":          {may: []string{"broker/cbqs/client", "wire/cbqs", "github.com/go-json-experiment/json", textM}},
	"broker/cbqs/keyfile":           {may: []string{"internal/source", "internal/trust", "wire/cbqs", nkeys}},
	"broker/cbqs/refchain":          {may: []string{"internal/source", "internal/trust", "wire/cbqs"}},
	"broker/cbqs/store":             {may: []string{"wire/cbqs", natsGo}},

	"broker/cbqs/chain": {may: []string{"wire/cbqs", textM, "golang.org/x/sync/errgroup", "golang.org/x/sync/singleflight", "golang.org/x/time/rate"}},

	"broker/cbqs/group": {may: []string{"wire/cbqs"}, mayNotName: pureIO},
	"broker/cbqs/native": {may: []string{"broker/cbqs/chain", "broker/cbqs/keyfile", "broker/cbqs/queue", "wire/cbqs", natsGo,
		"github.com/go-json-experiment/json"}},
	"broker/cbqs/queue": {may: []string{"broker/cbqs/group", "broker/cbqs/store", "wire/cbqs", "golang.org/x/sync/singleflight"}},

	"broker/aep/page":   {},
	"broker/aep/danger": {may: []string{"mvdan.cc/sh/v3/syntax"}, mayNotName: pureIO},
	"broker/aep/rules":  {may: []string{"internal/lazy", "broker/aep/danger", "broker/aep/eventlog", "wire/aep", "github.com/go-json-experiment/json"}},
	"broker/aep/calls":  {may: []string{"broker/aep/eventlog", "wire/aep"}},
	"broker/aep/inbox": {may: []string{"internal/lazy", "broker/aep/internal/quota", "broker/aep/calls", "broker/aep/control", "broker/aep/danger",
		"broker/aep/eventlog", "broker/aep/hooks", "broker/aep/login",
		"broker/aep/rules", "wire/aep", "github.com/go-json-experiment/json", "golang.org/x/sync/errgroup"}},

	"broker/services/manager": {
		may:        []string{"broker/services/admission", "broker/services/duty", "cotal/rail", "cotal/session", "cotal/store", "wire", "wire/ep", natsGo},
		mayNotName: map[string]string{"os/exec": "the command starts the processes"},
	},
	"cmd/cotalctl/internal/programs": {may: []string{"broker/services", "broker/services/duty", "broker/services/manager",
		"broker/services/registration", "cmd/cotalctl/internal/plane/api", "cotal/exchange", "cotal/program", "cotal/session",
		"internal/contract", "internal/source", "wire", "wire/ep", natsGo}},

	"cmd/cotalctl/internal/lategc":    {},
	"internal/daemon":                 {may: []string{"internal/exit", "golang.org/x/net/netutil"}},
	"cmd/cotalctl/internal/testspace": {may: []string{all}, test: true},
	"cmd/cotalctl/internal/cbqsd":     {may: []string{all}, never: map[string]string{opa: whyAuthPath}},
	"cmd/cotalctl/cbqstest":           {may: []string{all}, test: true},

	"cmd/cotalctl/aeptest":       {may: []string{all}, test: true},
	"cmd/cotalctl/internal/aepd": {may: []string{all}, never: map[string]string{opa: whyAuthPath}},
	"internal/login/inforce": {
		may:   []string{"internal/identity", "internal/lazy", "internal/login", "internal/login/rows", "internal/mint", "internal/source"},
		never: map[string]string{opa: whyAuthPath},
	},

	"cmd/cotalctl/cotaltest": {may: []string{all}, test: true},

	"cmd/cotalctl": {may: []string{all}, never: map[string]string{"testing": "the product must not link the testing flags"}},
	"internal/tools/bench": {
		may: []string{"audit", "audit/rego", "internal/answer", "internal/answer/site", "internal/answer/who", "internal/contract",
			"internal/learn/record", "internal/learn/relay", "internal/learn/sandbox",
			"broker/callout", "internal/identity", "internal/identity/local", "internal/login", "internal/login/loader", "internal/login/loopback",
			"internal/login/rows", "internal/login/service", "golang.org/x/sync/errgroup",
			"internal/embedded", "internal/mint", "internal/provision", "internal/trust", "compile", "matrix", jwt, nkeys, natsGo},
		never: map[string]string{"testing": "a program of its own; the testing package would bring its flags"},
	},
	"internal/tools/apicheck": {
		may: []string{apidiff, "golang.org/x/tools"},
		never: map[string]string{opa: whyNoOPA, natsServer: whyNoServer, natsGo: whyNoServer, yaml: whyNoYAML,
			module + "/compile": "it judges the source of any version, and so links none of it"},
	},
	"internal/tools/mutants": {
		may: []string{"audit", "internal/contract", "internal/subject", "compile", "matrix"},
		never: map[string]string{opa: whyNoOPA, natsGo: whyNoServer,
			"testing": "a program of its own; the testing package would bring its flags"},
		mayNotName: map[string]string{"os/exec": "one process: the faults are values, not files"},
	},
	"internal/tools/conformance": {
		may: []string{"internal/contract", "internal/source"},
		never: map[string]string{natsServer: whyNoServer, natsGo: "it accounts for words; what a broker does is for the tests that it names", opa: whyNoOPA,
			jwt: "it accounts for words and reads no credential"},
		mayNotName: map[string]string{"os/exec": whyPureIO, "net": whyPureIO, "net/http": whyPureIO},
	},
	"internal/tools/conformance/gen": {
		may:   []string{"internal/tools/conformance", "internal/contract", "matrix"},
		never: map[string]string{natsServer: whyNoServer, natsGo: whyNoServer, opa: whyNoOPA, "os/exec": "it reads the tree and writes one page"},
	},
	"cmd/cotalctl/internal/servicesd": {
		may: []string{"broker/services", "broker/services/duty", "broker/services/lease", "broker/services/registration",
			"cmd/cotalctl/internal/plane/api", "cotal/store", "internal/connect", "internal/exit", "internal/login/service", "internal/shape",
			"wire/ep", natsGo, "github.com/prometheus/client_golang"},
		never: map[string]string{opa: whyAuthPath},
	},
	"cmd/cotalctl/internal/plane": {
		may: []string{"broker/cotal", "broker/cotal/claim", "broker/cotal/evictor", "internal/apply/target", "internal/connect",
			"internal/contract", "internal/exit", "internal/identity", "internal/login", "internal/login/keys", "internal/login/loader",
			"internal/login/service", "internal/login/setup", "cmd/cotalctl/internal/plane/api",
			"broker/services/duty", "broker/services/registration", "compile", "cotal/creds", "internal/shape", "cotal/session", "cotal/exchange", "wire/ep",
			"broker/services/drain", "cotal/rail", jwt, "internal/daemon",
			"golang.org/x/net/netutil", "golang.org/x/sync/semaphore", "golang.org/x/sync/singleflight",
			"internal/mint", "internal/provision", "internal/show", "internal/source",
			"internal/space", "internal/trust", "wire", jose, natsGo, nkeys, "github.com/prometheus/client_golang", "golang.org/x/sync/errgroup"},
		never: map[string]string{opa: whyAuthPath},
	},
	"cmd/cotalctl/internal/plane/api": {may: []string{"broker/cotal", "broker/services/duty", "broker/services/registration", "cotal/session", "cotal/exchange", "wire/ep",
		"internal/exit", "internal/show", "wire", natsGo}},
	"internal/cutover": {may: []string{"compile", "internal/connect", "internal/contract", "internal/deputy", "internal/describe",
		"internal/exit", "internal/holder", "internal/inventory", "internal/probe", "internal/probe/live", "internal/probe/raw",
		"internal/probe/sandbox", "internal/provision", "internal/show", "internal/source", "internal/space", "internal/subject",
		"internal/trust", jwt, natsGo}},
	"internal/backup": {may: []string{"internal/lazy", "internal/exit", "internal/source", "internal/trust", "filippo.io/age", nkeys, "golang.org/x/sync/errgroup",
		"github.com/minio/minio-go", "gopkg.in/ini.v1"}},
	"internal/probe/raw": {},
	"internal/probe": {may: []string{"compile", "internal/contract", "internal/deputy", "internal/describe", "internal/mint", "internal/probe/raw",
		"internal/subject", jwt}},
	"internal/probe/live": {may: []string{"internal/connect", "internal/probe", "internal/probe/raw", "internal/subject", jwt, natsGo}},
	"internal/probe/sandbox": {may: []string{"compile", "internal/apply/jwtplan", "internal/contract", "internal/deputy", "internal/issue",
		"internal/mint", "internal/probe", "internal/probe/raw", "internal/shape", "internal/subject", jwt, nkeys, natsServer}},
	"internal/test/natstest": {may: []string{"internal/contract", "internal/probe/raw", "internal/trust", "internal/embedded", jwt, nkeys, natsGo, natsServer}, test: true},
	"internal/test/spacetest": {may: []string{"compile", "internal/contract", "internal/mint", "internal/test/natstest", "internal/provision", jwt, nkeys, natsGo},
		test: true},
	"internal/test/imports": {test: true},
	"internal/test/timing":  {test: true},
}

// everywhere lists bans on direct and indirect imports that apply to all packages but the exceptions.
var everywhere = []struct {
	pkg    string
	why    string
	except []string
}{
	{opa, whyNoOPA, []string{"audit/rego", "internal/tools/bench", "cmd/cotalctl"}},
	{natsServer, whyNoServer, []string{
		"internal/snapshot", // only for the snapshot format
		"audit", "audit/rego", "cmd/cotalctl", "cmd/cotalctl/demo", "internal/login/verify",
		"internal/answer/ask", "internal/answer/border", "internal/answer/diff", "internal/answer/site", "internal/answer/who",
		"internal/learn", "internal/learn/sandbox", "internal/learn/unused", "internal/login/loopback", "internal/login/service",
		"internal/apply", "internal/apply/conf", "internal/apply/jwtplan", "internal/apply/nsc", "internal/apply/target", "internal/login/setup",
		"internal/test/audittest", "internal/tools/bench", "internal/checks", "internal/checkup", "internal/embedded", "cmd/cotalctl/internal/evictord", "internal/holder",
		"internal/invariants", "internal/inventory", "internal/issue", "internal/tools/mutants", "internal/natsconf", "internal/test/natstest",
		"broker/cotal/internal/planetest",
		"internal/login/access",
		"internal/reference", "cmd/cotalctl/internal/plane", "internal/probe/sandbox", "internal/report", "internal/space", "internal/test/spacetest",
		"internal/login", "internal/login/check", "internal/login/explain", "internal/login/loader", "internal/login/rows",
		"cmd/cotalctl/cotaltest", "cmd/cotalctl/internal/servicesd", "cmd/cotalctl/internal/host", "internal/cutover", "internal/move",
		"cmd/cotalctl/aeptest", "cmd/cotalctl/internal/aepd", "internal/login/inforce",
		"cmd/cotalctl/internal/testspace", "cmd/cotalctl/internal/cbqsd", "cmd/cotalctl/cbqstest",
	}},
	{kong, "flags are read in one place", []string{"cmd/cotalctl"}},
	{jsm, "it starts nsc and op for a context of the nats command, which the command line alone names", []string{"cmd/cotalctl"}},
	{cmpM, "it panics on unexported fields; a comparison for tests only", []string{"broker/cotal/internal/planetest"}},
	{rapid, "property tests only", nil},
	{testscript, "script tests only", nil},
	{staticcheck, "a tool, never a library", nil},
	{apidiff, "it compares source", []string{"internal/tools/apicheck"}},
	{"golang.org/x/tools", "it reads source", []string{"internal/tools/apicheck"}},
	{"plugin", "no code is loaded at run time", nil},
	{"testing", whyTestServer, []string{"internal/test/audittest", "internal/test/natstest", "internal/test/spacetest", "broker/cotal/internal/planetest",
		"cmd/cotalctl/cotaltest", "cmd/cotalctl/aeptest", "cmd/cotalctl/cbqstest", "cmd/cotalctl/internal/testspace", "internal/test/timing",
		"broker/cbqs/client/clienttest"}},
}
