package issuer

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir/calloutkeys"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// Expected is what the issuers of a space must decide from. What is not known is compared between the instances.
type Expected struct {
	Version
	Space   string
	Plane   bool             // the space has one, which writes the logins file itself
	Logins  *Logins          // may be nil
	Keys    string           // may be ""
	Earlier func() []Version // the versions that can still be read; may be nil
	Now     time.Time
	Reach   string // flags for the commands in hints
	// Unlock releases the directory's lock, for which a plane waits before it restarts on a new contract. It may be nil. [Expected.Await]
	// calls it after it has listed the instances, because a plane that is restarting looks like one that is down.
	Unlock func()
	// changing means that the run brings a contract into force. It does not deploy the rules of the logins file, so those are only advice.
	changing bool
	checking bool // the run is the doctor's

	Callout  string   // the instances' account, as the servers name it
	Accounts []string // those of the logins

	unread       error // why the logins file is broken
	readmissions []Finding
	admitting    []string // see [Record]
}

// Kind says what a [Finding] means for the clients.
type Kind int

// The kinds of finding.
const (
	Lags Kind = iota // new logins get something else than is expected
	Down             // logins are refused or are about to be, or a revoked person may be in
	Advice
	Unchecked
)

// Finding is one result of a comparison.
type Finding struct {
	Kind       Kind
	Object     string // such as "callout" or "plane"
	Text, Hint string
	Session    bool // it is about open logins, and Object is their profile
	Silent     bool // the instance does not even say which contract it has
}

// Result is what the connections in the callout's account show.
type Result struct {
	Findings  []Finding
	Instances int
	Takers    int // connections that take logins
	Lacking   int // instances that do not refuse all identities of the logins file
}

// Of returns the findings of a kind.
func (r Result) Of(kind Kind) []Finding {
	return slice.Filter(r.Findings, func(f Finding) bool { return f.Kind == kind })
}

// Mute reports whether an instance is silent.
func (r Result) Mute() bool {
	return slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Silent })
}

// Compare judges the connections in the callout's account, which must be listed with their subscriptions. If e has no contract, the contracts
// of the instances are not compared.
func (e Expected) Compare(conns []census.Connection) Result {
	c := comparison{Expected: e}
	for _, conn := range conns {
		if in, is := readBeacon(conn); is {
			c.all = append(c.all, in)
		}
		if conn.Client == ServiceName {
			c.Instances++
		}
		if TakesLogins(conn) {
			c.Takers++
		}
	}
	for _, in := range c.all {
		c.compareContract(in)
		c.compareFiles(in)
		c.compareIdentities(in)
		c.judgeState(in)
		c.judgeRules(in)
	}
	c.judgeAll()
	c.judgeRevoked()
	c.Instances = max(c.Instances, len(c.all))
	slices.SortStableFunc(c.Findings, func(a, b Finding) int { return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Text, b.Text)) })
	c.Findings = slices.Compact(c.Findings)
	return c.Result
}

type comparison struct {
	Expected
	Result
	all []instance
}

func (c *comparison) add(kind Kind, text, hint string) {
	c.Findings = append(c.Findings, Finding{Kind: kind, Object: "callout", Text: text, Hint: hint})
}

// about adds a sentence whose subject is an instance.
func (c *comparison) about(in instance, kind Kind, predicate, hint string) {
	text := "the " + in.kind() + " at " + in.conn.IP + " " + predicate
	if in.Process != "" {
		text += " (" + in.Process + ")"
	}
	c.Findings = append(c.Findings, Finding{Kind: kind, Object: in.kind(), Text: textfmt.Printable(text), Hint: hint})
}

func (c *comparison) compareContract(in instance) {
	if c.Contract == nil {
		return
	}
	const why = "its log says why a reload has failed"
	other := slice.Filter(sorted.Keys(in.Profiles), func(profile string) bool {
		served := in.Profiles[profile]
		return !c.Policy || served != c.Digest(profile) && served != apply.EarlierProfileDigest(c.Contract, profile)
	})
	switch {
	case len(other) > 0:
		c.about(in, Lags, "gives new logins another version of "+apply.Names(other), "give every instance of callout serve the new policy; "+why)
	case c.Policy:
	case !in.whole:
		c.addSilent()
	case in.Contract != c.Digest(""):
		c.about(in, Lags, "gives new logins another version of contract "+c.Name, "give it the space's current directory or contract; "+why)
	}
}

func (c *comparison) addSilent() {
	c.Findings = append(c.Findings, Finding{Kind: Unchecked, Object: "callout", Silent: true, Hint: "upgrade callout serve, or the plane",
		Text: "an instance of the callout does not say which policy it serves"})
}

func (c *comparison) compareFiles(in instance) {
	want := cmp.Or(c.Logins, &Logins{})
	deploy := "give every instance of callout serve this version of " + want.File
	if c.Logins == nil {
		deploy = "give all instances the same logins file"
	}
	kind := Lags
	compare := func(what, wanted, hint string, of func(instance) string) {
		disagrees := func(other instance) bool { return of(other) != "" && of(other) != of(in) }
		switch {
		case of(in) == "" || of(in) == wanted:
		case wanted != "":
			c.about(in, kind, "has other "+what+" than "+want.File, hint)
		case !in.Plane && slices.ContainsFunc(c.all, disagrees):
			c.about(in, Lags, "has other "+what+" than another instance", hint)
		}
	}
	hasNames := in.Logins.Items == want.Items || !in.knowsIdentities() && want.hadItems(in.Logins.Items)
	if !hasNames {
		compare("revoked names", want.Names, deploy, func(in instance) string { return cmp.Or(in.Logins.Names, in.Logins.Items) })
	}
	if c.Logins == nil {
		compare("revoked identities", "", deploy, func(in instance) string { return in.Logins.Needed })
	}
	if c.changing {
		kind = Advice
	}
	compare("rules or identity providers", want.Rules, deploy, func(in instance) string { return in.Logins.Rules })
	compare("certificates or key sets", want.Trust, deploy+", and the files that it names", func(in instance) string { return in.Logins.Trust })
	const restart = "restart it with the current " + calloutkeys.KeysFile
	switch {
	case !in.whole:
		c.about(in, Unchecked, "is of an earlier release, and does not report its rules, its reader or its identity providers", "upgrade it")
	case c.Keys == "":
		compare("keys", "", restart, func(in instance) string { return in.Keys })
	case in.Keys != c.Keys:
		c.about(in, Down, "has other keys than were provisioned", restart)
	}
}

// compareIdentities fails only if the rules have changed since a revocation that the instance lacks. So the revocation of an entry needs
// no deployment.
func (c *comparison) compareIdentities(in instance) {
	if in.Guessed != "" {
		c.about(in, Advice, "refuses "+in.Guessed+", who may be another person there",
			"see cotalctl explain reference/revocation#the-line-of-an-identity")
	}
	want := c.Logins
	if want == nil || len(want.Revoked.Identities) == 0 {
		return
	}
	isEarlier := !in.knowsIdentities()
	if !isEarlier && in.Logins.Items == want.Items {
		return
	}
	c.Lacking++
	const byNameOnly = "is of an earlier release, which refuses revoked people only by their name or their entry"
	deploy := "give every instance of callout serve this version of " + want.File
	switch {
	case isEarlier && len(want.needed(want.Revoked.Identities)) > 0:
		c.about(in, Down, byNameOnly+", and the rules have changed since a revocation", "upgrade it")
	case isEarlier:
		c.about(in, Unchecked, byNameOnly, "upgrade it")
	case in.Logins.Names != want.Names || in.Logins.Rules != want.Rules: // compareFiles reports it
	case in.Logins.Needed != want.Needed:
		c.about(in, Down, "lacks the identity of a revoked person, and the rules have changed since that revocation", deploy)
	default:
		c.about(in, Advice, "has other revoked identities than "+want.File+", so an edit of its rules could admit them", deploy)
	}
}

// judgeRules reports how the instance's rules have fared with their samples.
func (c *comparison) judgeRules(in instance) {
	if in.whole && !in.knowsIdentities() {
		c.about(in, Unchecked, "is of an earlier release, and does not try its rules", "upgrade it, or run cotalctl callout check")
	}
	hint := "correct the contract or the rule, or remove the rule; cotalctl callout check says more"
	if in.Plane {
		hint = "correct the contract, and provision it; cotalctl audit says more"
	}
	for _, rule := range in.Refusing {
		what := "rule " + rule.ID
		if rule.Why != "" {
			what += ": " + rule.Why
		}
		switch {
		case !rule.Closed:
			c.about(in, Advice, "refuses some logins by "+what, hint)
		case rule.Certain || slices.Contains(c.admitting, rule.ID):
			c.about(in, Down, "admits nobody by "+what, hint)
		default:
			c.about(in, Unchecked, "admits no sample identity by "+what, "try a real token with cotalctl callout explain")
		}
	}
	if in.More > 0 {
		c.about(in, Unchecked, "refuses samples by "+textfmt.Count(in.More, "more rule"), "cotalctl callout check names them")
	}
}

// HerdHint is the cure for a herd.
const HerdHint = "let the clients wait a random time that grows with each failed login (cotalctl explain callout#clients); " +
	"until then, start them in batches"

func (c *comparison) start() string {
	if c.Plane {
		return "cotalctl plane serve" + c.Reach
	}
	return "cotalctl callout serve LOGINS_FILE" + c.Reach
}

func (c *comparison) judgeState(in instance) {
	if in.frozen() {
		c.about(in, Down, "has stopped answering, and the logins that it gets are refused", "unless its log says that it cannot report, stop that process, and start it again: "+c.start())
	}
	if in.Reload != "" {
		c.about(in, Lags, "keeps its old rules, because a reload has failed: "+in.Reload, "correct the file; a restart with it would fail")
	}
	if in.Herd {
		c.about(in, Down, "has a herd of clients that is not getting in", HerdHint)
	}
	for _, need := range in.Needs {
		c.judgeNeed(in, need)
	}
}

// lastWarning is how long before its end a credential or certificate fails, unless that is more than a tenth of its life.
const lastWarning = 3 * 24 * time.Hour

func (c *comparison) judgeNeed(in instance, n Need) {
	name := "identity provider " + n.Provider
	hint := "check that the provider runs, and that this instance can reach it and trusts its certificate"
	switch {
	case n.Provider == "":
		name = "its reader"
		hint = "give it a new credential from cotalctl callout provision, or from apply for a listed user; check that the bucket has a leader"
	case n.Until > 0:
		hint = "give it the provider's new CA certificate"
	}
	end := time.Unix(n.Until, 0)
	life := end.Sub(time.Unix(n.From, 0))
	left := end.Sub(c.Now)
	expires := "needs " + name + ", which is valid only until " + textfmt.Stamp(end)
	switch {
	case n.Down:
		c.about(in, Down, "refuses the logins that need "+name+": "+n.Error, hint)
	case n.Until > 0 && left < min(life/10, lastWarning):
		c.about(in, Down, expires, hint)
	case n.Error != "":
		c.about(in, Advice, "works only on what it had of "+name+": "+n.Error, hint)
	case n.Until > 0 && left < min(life/3, 10*lastWarning):
		c.about(in, Advice, expires, hint)
	}
}

const noInstance = "no instance runs, so each login through it is refused"

func (c *comparison) judgeAll() {
	if c.Instances > len(c.all) {
		c.addSilent()
	}
	switch {
	case c.Takers > 0:
	case c.Instances+len(c.all) == 0:
		c.add(Down, noInstance, "start it: "+c.start())
	case len(c.Of(Down)) == 0:
		c.add(Down, "it is connected, but takes no logins, so each login through it is refused", "its log says why")
	}
	switch {
	case len(c.all) == 0 || c.Plane:
	case c.Logins != nil:
		if c.Logins.Trust == "" {
			c.add(Unchecked, "the callout's certificates and key sets are compared only between its instances", "put those that "+c.Logins.File+" names here")
		}
	case c.unread != nil && c.changing:
		c.add(Advice, "no instance can load the logins file: "+c.unread.Error(), "correct it; cotalctl callout check tries it")
	case c.unread != nil:
		c.add(Lags, "no instance can load the logins file: "+c.unread.Error(), "correct it; cotalctl callout check tries it")
	default:
		c.add(Unchecked, "the callout's logins file is not here, so its instances are compared only with each other",
			"run this where cotalctl callout provision ran, or run that here")
	}
}

// judgeRevoked names the revoked names that may refuse nobody.
func (c *comparison) judgeRevoked() {
	c.Findings = append(c.Findings, c.readmissions...)
	if c.Logins == nil || c.Contract == nil {
		return
	}
	unbound := c.Logins.Revoked.Unbound()
	if len(unbound) > 0 && !c.changing {
		c.add(Advice, "only the name of the revoked "+textfmt.Printable(apply.Names(unbound))+" is known, so an edit may give them another",
			"cotalctl login revoke NAME looks for the identity again")
	}
	if !c.Policy {
		return
	}
	former := sorted.Values(contract.FirstNames(c.Contract))
	idle := slice.Filter(unbound, func(name string) bool {
		profile, _, _ := strings.Cut(name, ".")
		return c.Profiles[profile] == nil && !slices.Contains(former, profile)
	})
	if len(idle) > 0 {
		c.add(Advice, "the revoked "+textfmt.Printable(apply.Names(idle))+" may log in under another name, because the policy has no such profile",
			"correct the names in "+c.Logins.File+", or remove them")
	}
}
