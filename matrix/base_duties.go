package matrix

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/profiles"
)

// dutyPrefix is the prefix of the built-in profiles' names.
const dutyPrefix = "cotalctl-"

// duties adds a built-in profile, with its rows, for each of cotalctl's own roles for which the contract names no profile.
func (l *loader) duties() {
	for _, d := range l.decls {
		if strings.HasPrefix(strings.ToLower(d.Name), dutyPrefix) { // names become file names, which may ignore case
			l.fail(d.Pos, "", fmt.Sprintf("profile name %q is reserved; use a name that does not begin with %s", d.Name, dutyPrefix), "")
		}
	}
	own, rows := *l.types, len(l.c.Rows)
	l.types.Strict, l.types.ConnID = false, l.builtinGrammar(profiles.ConnID)
	for _, f := range l.builtin("duties").Fields() {
		if _, filled := l.c.Roles[f.Name]; !filled {
			l.duty(f.Name, f.Value.Map("profile", "rows"))
		}
	}
	*l.types = own
	for _, row := range l.c.Rows[rows:] {
		row.Builtin = true
	}
}

func (l *loader) duty(role string, m source.Map) {
	d := profiles.Parse(m.Get("profile"), l.types)[0]
	d.Builtin, d.Inbox = true, joinTemplate(subject.Inbox, "_{", profiles.ConnID, "}")
	l.c.Profiles[d.Name], l.c.Roles[role], l.envs[d.Name] = d.Profile, d.Name, l.profileEnv(d)
	for _, row := range l.c.Rows {
		if slices.Contains(row.Profiles, "*") { // "*" means only the contract's own profiles
			row.Except = append(row.Except, d.Name)
		}
	}
	l.inboxRow(d.Profile, d.Pos)
	l.rows([]source.Node{m.Get("rows")})
	switch role {
	case contract.RoleProvision:
		d.Gate = l.c.Broker.MostGate() // use the highest size limit: the credential grows with the number of streams
		l.accountRequests(d.Profile, "INFO", "STREAM.LIST", "STREAM.NAMES")
		l.provisionStores(d.Profile)
		l.provisionConsumers(d.Profile)
	case contract.RoleInspect:
		d.Gate = l.c.Broker.MostGate()
		l.inspectStores(d.Profile)
	}
}

// The inspector's credential names this many stores at most. A policy's fits the default max_control_line of a server; a contract states
// its own limit.
const namedInPolicy, namedInContract = 16, 200

// inspectStores lets the inspector read the metadata of each store, or of any stream if there are too many to name.
func (l *loader) inspectStores(p *contract.Profile) {
	if n := len(l.c.Resources); n > namedInContract || l.c.Policy && n > namedInPolicy {
		l.accountRequests(p, "STREAM.INFO.>", "CONSUMER.LIST.>")
		return
	}
	for _, r := range sorted.Values(l.c.Resources) {
		l.storeRequest("INSPECT-"+r.ID, p, r.ID, "STREAM.INFO")
		l.storeRequest("INSPECT-CONSUMERS-"+r.ID, p, r.ID, "CONSUMER.LIST")
	}
}

// storeRequest grants the API request VERB.<stream> in the account of a resource.
func (l *loader) storeRequest(name string, p *contract.Profile, resource, verb string) {
	row := l.addRow(name, p.Pos, []string{p.Name}, contract.Op{Kind: contract.OpAPI, Subject: joinTemplate(verb, ".{baseStore.name}")})
	row.Residuals = []string{seesMetadata}
	row.Each = []contract.Each{{As: "baseStore", Literals: []contract.Literal{{Resource: resource}}}}
}

// accountRequests grants requests for metadata in every account, even one without declared streams.
func (l *loader) accountRequests(p *contract.Profile, requests ...string) {
	var all []string
	for _, t := range l.c.Topologies {
		all = append(all, t.Accounts...)
	}
	slices.Sort(all)
	for _, account := range slices.Compact(all) {
		for _, request := range requests {
			op := contract.Op{Kind: contract.OpAPI, Subject: contract.Lit(request)}
			row := l.addRow(request+"-"+account, p.Pos, []string{p.Name}, op)
			row.Account, row.Residuals = account, []string{seesMetadata}
		}
	}
}

func (l *loader) provisionStores(p *contract.Profile) {
	for _, r := range sorted.Values(l.c.Resources) {
		add := func(name string, op contract.Op) *contract.Row {
			op.Resource = r.ID
			return l.addRow(name+"-"+r.ID, p.Pos, []string{p.Name}, op)
		}
		if r.Unmanaged {
			add("LOOK", contract.Op{Kind: contract.OpStream, Verbs: []string{"info"}}).Residuals = []string{seesMetadata}
			continue
		}
		verbs := []string{"create", "info"}
		if r.Update {
			verbs = append(verbs, "update")
		}
		add("PROVISION", contract.Op{Kind: contract.OpStream, Verbs: verbs}).Residuals = []string{provisioning}
		for _, record := range r.Initial {
			add("INITIAL-PUT", contract.Op{Kind: contract.OpKV, Verbs: []string{"put"}, Key: l.initialKey(record.Key)})
		}
		if len(r.Initial) > 0 {
			add("INITIAL-GET", contract.Op{Kind: contract.OpRead, How: "msg-get", Why: "fencing"}).Residuals = []string{provisioning}
		}
	}
}

// initialKey returns the key of an initial record. It returns ">" if the key depends on a setting, because rows cannot name settings.
func (l *loader) initialKey(key contract.Template) *contract.Template {
	if slices.ContainsFunc(key.Paths(), func(path []string) bool { return l.bound[path[0]] != "" }) {
		key = contract.Lit(">")
	}
	return &key
}

func (l *loader) provisionConsumers(p *contract.Profile) {
	for _, c := range sorted.Values(l.c.Consumers) {
		if !c.Standing || c.Resource == "" {
			continue
		}
		op := contract.Op{Kind: contract.OpConsume, Consumer: c.ID, Verbs: []string{"create", "info"}}
		if l.c.Policy && c.Filter != nil && strings.HasSuffix(c.Filter.Source, "*") { // a grant cannot end in it
			op.Verbs[0] = "create-any"
		}
		l.addRow("CONSUMER-"+c.ID, p.Pos, []string{p.Name}, op).Residuals = []string{provisioning}
	}
}
