package nsc

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// part is the portion of an account that a policy manages. The policy owns the signing keys, exports and imports whose role or name starts
// with "POLICY/", the keys in Keys, and the revocations of Users.
type part struct {
	Policy  string           `json:"policy"`
	Keys    []string         `json:"keys"`  // recorded keys, which are owned even if their role was edited
	Users   map[string]int64 `json:"users"` // revocation time by user key; 0 if not revoked
	Scopes  []*jwt.UserScope `json:"scopes"`
	Exports jwt.Exports      `json:"exports"`
	Imports jwt.Imports      `json:"imports"`

	Revision revision `json:"revision,omitzero"` // zero leaves the tag as it is

	// Only for the part of an auth callout.
	plain   []string           // signing keys without a scope
	callout *jwt.AccountClaims // set for the callout's own account: its authorization, and its limits on leaf nodes and bearer tokens
}

func (p *part) owns(name string) bool { return strings.HasPrefix(name, p.Policy+"/") }

func (p *part) ownsEntry(entry any) bool {
	if key, ok := entry.(string); ok {
		return slices.Contains(p.Keys, key)
	}
	object, _ := entry.(map[string]any)
	return p.owns(fmt.Sprint(object["role"])) || p.owns(fmt.Sprint(object["name"])) || slices.Contains(p.Keys, fmt.Sprint(object["key"]))
}

// outside returns an account's JSON without the claims that the policy manages. body is the "nats" object in that JSON.
func (p *part) outside(v version) (doc keydir.Document, body map[string]any, err error) {
	if err := keydir.Payload(v.token, &doc); err != nil {
		return nil, nil, err
	}
	body, ok := doc["nats"].(map[string]any)
	if !ok {
		return nil, nil, fmt.Errorf("account %s has no claims", v.Name)
	}
	for _, name := range []string{"signing_keys", "exports", "imports"} {
		list, _ := body[name].([]any)
		body[name] = slices.DeleteFunc(list, p.ownsEntry)
	}
	revoked, _ := body["revocations"].(map[string]any)
	for user := range p.Users {
		delete(revoked, user)
	}
	if limits, ok := body["limits"].(map[string]any); ok && p.callout != nil { // overwrite these in every version, so that they never count as a difference
		body["authorization"] = nil
		limits["leaf"], limits["disallow_bearer"] = p.callout.Limits.LeafNodeConn, p.callout.Limits.DisallowBearer
	}
	return doc, body, nil
}

// differences lists how two JWTs of an account differ in the claims that the policy does not manage.
func (p *part) differences(a, b version) ([]string, error) {
	if a.token == b.token {
		return nil, nil
	}
	from, fromBody, errA := p.outside(a)
	to, toBody, errB := p.outside(b)
	if err := errors.Join(errA, errB); err != nil {
		return nil, err
	}
	replaceTags(fromBody, revisionTag)
	replaceTags(toBody, revisionTag)
	return from.Diff(to), nil
}

// signInto puts the part into an account, and signs the result.
func (p *part) signInto(base version, key nkeys.KeyPair, at keydir.Date) (version, error) {
	doc, body, err := p.outside(base)
	if err != nil {
		return version{}, err
	}
	extend(body, "signing_keys", p.Scopes)
	extend(body, "signing_keys", p.plain)
	if p.callout != nil {
		body["authorization"] = p.callout.Authorization
	}
	if rev := p.Revision; rev.Number > 0 {
		replaceTags(body, p.tagPrefix(), fmt.Sprintf("%s%d-%s", p.tagPrefix(), rev.Number, rev.Policy))
	}
	extend(body, "exports", p.Exports)
	extend(body, "imports", p.Imports)
	revoked := map[string]any{}
	if others, ok := body["revocations"].(map[string]any); ok {
		revoked = others
	}
	for user, until := range p.Users {
		if until != 0 {
			revoked[user] = until
		}
	}
	if body["revocations"] = revoked; len(revoked) == 0 {
		delete(body, "revocations")
	}
	token, err := accounts.SignAt(doc, key, at)
	if err != nil {
		return version{}, err
	}
	return decodeAccount(token)
}

func extend[T any](body map[string]any, name string, entries []T) {
	list, _ := body[name].([]any)
	for _, entry := range entries {
		list = append(list, entry)
	}
	if body[name] = list; len(list) == 0 {
		delete(body, name)
	}
}

// same reports whether two versions have the same content, ignoring signer and date.
func (p *part) same(a, b version) bool {
	if a.token == b.token || a.token == "" || b.token == "" {
		return a.token == b.token
	}
	outside, err := p.differences(a, b)
	return err == nil && len(outside)+len(edits(a, b)) == 0
}

// edits lists all differences in signing keys, exports, imports, revocations and the callout, each after "- " or "+ ".
func edits(from, to version) (out []string) {
	facts := []map[string]bool{factsOf(from), factsOf(to)}
	for i, mark := range []string{"- ", "+ "} {
		for _, fact := range sorted.Keys(facts[i]) {
			if !facts[1-i][fact] {
				out = append(out, mark+fact)
			}
		}
	}
	return out
}

func factsOf(v version) map[string]bool {
	facts := map[string]bool{}
	for key := range v.SigningKeys {
		scope := jwtplan.ScopeIn(v.AccountClaims, key)
		if scope == nil {
			facts["signing key "+key+" without a scope"] = true
			continue
		}
		for _, fact := range append(scopeFacts(scope.Template), "has the signing key "+key) {
			facts[fmt.Sprintf("%s (%.8s) %s", scope.Role, key, fact)] = true
		}
	}
	if v.HasExternalAuthorization() {
		facts["callout "+compact(v.Authorization)] = true
		facts[fmt.Sprintf("callout allows leaf nodes: %d, bearer tokens: %t", v.Limits.LeafNodeConn, !v.Limits.DisallowBearer)] = true
	}
	for _, e := range v.Exports {
		facts["export "+compact(e)] = true
	}
	for _, i := range v.Imports {
		if i != nil && i.Token != "" {
			short := *i
			short.Token, i = "sha256:"+jwtplan.Digest([]byte(i.Token))[:16], &short
		}
		facts["import "+compact(i)] = true
	}
	for user, until := range v.Revocations {
		facts[revocationFact(user, until)] = true
	}
	return facts
}

func scopeFacts(t jwt.UserPermissionLimits) (facts []string) {
	for verb, permission := range map[string]jwt.Permission{"publish": t.Pub, "subscribe": t.Sub} {
		if len(permission.Allow) == 0 {
			facts = append(facts, "may "+verb+" everything that is not denied")
		}
		for _, subject := range permission.Allow {
			facts = append(facts, "may "+verb+" "+subject)
		}
		for _, subject := range permission.Deny {
			facts = append(facts, "may not "+verb+" "+subject)
		}
	}
	t.Pub, t.Sub = jwt.Permission{}, jwt.Permission{}
	return append(facts, "limits "+strings.Replace(compact(t), `"pub":{},"sub":{},`, "", 1))
}

func compact(v any) string {
	var text strings.Builder
	enc := json.NewEncoder(&text)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		return err.Error()
	}
	return strings.TrimSpace(text.String())
}

func date(unix int64) string { return time.Unix(unix, 0).UTC().Format(time.RFC3339) }

// invalid returns why a server would reject this account JWT, or nil.
func (v version) invalid() error {
	results := jwt.CreateValidationResults()
	v.Validate(results)
	return errors.Join(results.Errors()...)
}

func revocationFact(user string, until int64) string {
	return "revocation of " + user + ": refuses its credentials issued up to " + date(until)
}
