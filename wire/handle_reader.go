package wire

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
)

// maxSafe is the largest integer of I-JSON.
const maxSafe = 1<<53 - 1

// handleReader walks a handle's document and collects its faults.
type handleReader struct {
	faults          Faults
	places          map[string]place
	noun            string // names the artifact in messages; "" means a handle
	ceiling         bool   // reading a trust anchor's scope, whose grants may name a domain or the mode any
	commands, reads int    // totals over the entries read so far
}

// Limits on the commands and reads of a handle, over all entries. A credential reaches its 16 KiB limit before these.
const maxCommands, maxReads = 512, 128

// bounded reads a list that counts towards a limit for the whole handle, and reports duplicates.
func (r *handleReader) bounded(n *jsonNode, empty bool, sofar *int, most int, each string) []*jsonNode {
	items := r.list(n, empty)
	if *sofar += len(items); *sofar > most {
		r.fail(n, "has too many elements for one handle", decimal(int64(*sofar)), "at most "+decimal(int64(most))+" in all entries", "more do not fit a credential; issue several handles")
		return nil
	}
	r.once(items, each)
	return items
}

// once reports duplicate elements of a list.
func (r *handleReader) once(items []*jsonNode, each string) {
	seen := make(map[string]bool, len(items))
	for _, n := range items {
		text := canonical(n)
		if seen[text] {
			r.fail(n, "appears twice in the list", "", "", "list "+each+" only once")
		}
		seen[text] = true
	}
}

func (r *handleReader) fail(n *jsonNode, what, got, want, hint string) {
	r.faults = append(r.faults, Fault{Path: n.path, Line: n.line, Col: n.col, What: what, Got: got, Want: want, Hint: hint})
}

// object reads an object that may have only the given keys; a key that ends in "?" is optional. It returns nil if n is not an object.
func (r *handleReader) object(n *jsonNode, keys ...string) map[string]*jsonNode {
	if n == nil || !r.is(n, jsonObject) {
		return nil
	}
	known := make([]string, len(keys))
	for i, k := range keys {
		known[i] = strings.TrimSuffix(k, "?")
	}
	out := make(map[string]*jsonNode, len(n.members))
	for _, m := range n.members {
		if !slices.Contains(known, m.name) {
			r.fail(m.key, "unknown key", "", "one of "+strings.Join(known, ", "), cmp.Or(r.noun, "a handle")+" must not have unknown keys, because they could be restrictions")
			continue
		}
		out[m.name] = m.value
	}
	for i, k := range keys {
		if out[known[i]] == nil && known[i] == k {
			r.fail(n, "missing key "+strconv.Quote(k), "", "", "")
		}
	}
	return out
}

// is checks the kind of a value, and records its position.
func (r *handleReader) is(n *jsonNode, kind jsonKind) bool {
	if n == nil {
		return false
	}
	r.places[n.path] = place{n.line, n.col}
	if n.kind != kind {
		r.fail(n, "has the wrong type", string(n.kind), string(kind), "")
		return false
	}
	return true
}

func (r *handleReader) list(n *jsonNode, empty bool) []*jsonNode {
	if !r.is(n, jsonArray) {
		return nil
	}
	if len(n.items) == 0 && !empty {
		r.fail(n, "is empty", "", "a list with at least one element", "")
	}
	return n.items
}

// text reads a string that must fit a grammar. It returns "" if the value is absent or invalid.
func (r *handleReader) text(n *jsonNode, g tokenGrammar) string {
	if !r.is(n, jsonString) {
		return ""
	}
	if !g.fits(n.text) {
		r.fail(n, "is not a valid "+g.name, quoted(n.text), g.want, "")
		return ""
	}
	return n.text
}

var plainInt = lazy.Regexp(`^(0|[1-9][0-9]{0,15})$`)

func (r *handleReader) integer(n *jsonNode) (v int64, ok bool) {
	if !r.is(n, jsonNumber) {
		return 0, false
	}
	if v, err := strconv.ParseInt(n.text, 10, 64); err == nil && plainInt().MatchString(n.text) && v <= maxSafe {
		return v, true
	}
	r.fail(n, "is not a plain integer", short(n.text), "0 to "+decimal(int64(maxSafe))+", without sign, fraction and exponent", "")
	return 0, false
}

// firstInstant is March 1973 in epoch milliseconds. A smaller timestamp was almost certainly written in seconds.
const firstInstant = 100_000_000_000

// instant reads a time in epoch milliseconds. It refuses seconds, which would make a handle that expired in January 1970.
func (r *handleReader) instant(n *jsonNode) (v int64, ok bool) {
	if v, ok = r.integer(n); ok && v < firstInstant {
		r.fail(n, "is not a time in epoch milliseconds", decimal(v), "at least "+decimal(int64(firstInstant)), "multiply the seconds since 1970 by 1000")
		return 0, false
	}
	return v, ok
}

func (r *handleReader) boolean(n *jsonNode) bool { return r.is(n, jsonBool) && n.text == "true" }

func (r *handleReader) handle(root *jsonNode) *Handle {
	m := r.object(root, "v", "id", "space", "issuer", "holder", "grants", "iat", "nbf?", "exp", "parentDigest?", "sturdy", "epoch?", "sig")
	if m == nil {
		return nil
	}
	h := &Handle{ID: r.text(m["id"], idGrammar), Space: r.text(m["space"], spaceGrammar), Sturdy: r.boolean(m["sturdy"])}
	if v, ok := r.integer(m["v"]); ok && v != 1 {
		r.fail(m["v"], "is an unknown version", decimal(v), "1", "")
	}
	if issuer := r.object(m["issuer"], "keyId"); issuer != nil {
		h.Issuer = r.text(issuer["keyId"], keyIDGrammar)
	}
	h.Holder = r.holder(r.object(m["holder"], "id", "lifecycleUid"))
	grants := r.list(m["grants"], false)
	r.once(grants, "each entry")
	for _, n := range grants {
		h.Grants = append(h.Grants, r.grant(n))
	}
	r.window(h, m)
	r.text(m["sig"], sigGrammar)
	h.ParentDigest = r.text(m["parentDigest"], digestGrammar)
	return h
}

func (r *handleReader) holder(m map[string]*jsonNode) (out Holder) {
	out.LifecycleUID = r.text(m["lifecycleUid"], uidGrammar)
	if id := m["id"]; r.is(id, jsonString) {
		p, err := ParsePrincipal(id.text)
		if err != nil || !ValidOpenOwner(p.Owner) {
			r.fail(id, "is not a principal", quoted(id.text), "<owner>.<actor>", "an owner is "+ownerGrammar.want)
		}
		out.Principal = p
	}
	return out
}

// window reads the validity times, and the epoch of a live handle.
func (r *handleReader) window(h *Handle, m map[string]*jsonNode) {
	var issued, expires bool
	h.IssuedAt, issued = r.instant(m["iat"])
	h.Expires, expires = r.instant(m["exp"])
	h.NotBefore, _ = r.instant(m["nbf"])
	h.Epoch, _ = r.integer(m["epoch"])
	switch {
	case !issued || !expires:
	case h.Expires <= h.IssuedAt:
		r.fail(m["exp"], "is not after iat", decimal(h.Expires), "more than "+decimal(h.IssuedAt), "times are epoch milliseconds")
	case h.Expires <= h.NotBefore:
		r.fail(m["exp"], "is not after nbf", decimal(h.Expires), "more than "+decimal(h.NotBefore), "the handle would never be valid")
	case m["sturdy"] != nil && !h.Sturdy && h.Expires-h.IssuedAt > liveTTL:
		r.fail(m["exp"], "is too late for a live handle", decimal(h.Expires-h.IssuedAt)+" ms after iat", "at most "+decimal(liveTTL),
			"a live handle lasts at most 24 hours; for longer, set sturdy: true")
	}
	switch {
	case m["sturdy"] == nil || m["sturdy"].kind != jsonBool:
	case h.Sturdy && m["epoch"] != nil:
		r.fail(m["epoch"], "is not allowed in a sturdy handle", "", "left out",
			"a sturdy handle binds the lifecycle and survives a restart; a live one binds the process epoch")
	case !h.Sturdy && m["epoch"] == nil:
		r.fail(m["sturdy"], "a live handle needs an epoch", "", "", "set epoch to the holder's process epoch, or set sturdy: true")
	}
}

func (r *handleReader) grant(n *jsonNode) (out HandleGrant) {
	m := r.object(n, "endpoint", "instanceId?", "commands", "reads?")
	if m == nil {
		return out
	}
	grammar := endpointGrammar
	if r.ceiling {
		grammar = domainGrammar
	}
	out.Endpoint = r.text(m["endpoint"], grammar)
	out.Instance = r.text(m["instanceId"], instanceGrammar)
	for _, c := range r.bounded(m["commands"], m["reads"] != nil, &r.commands, maxCommands, "each command and target") {
		out.Commands = append(out.Commands, r.command(c))
	}
	if m["reads"] != nil && m["instanceId"] != nil {
		r.fail(m["reads"], "is not allowed in an entry with instanceId", "", "in an entry of its own, without instanceId",
			"a read cannot be limited to one instance, so it would grant more than was signed")
	}
	for _, n := range r.bounded(m["reads"], false, &r.reads, maxReads, "each subtree") {
		text := r.text(n, subtreeGrammar)
		if most, deep := tooDeep(text); text != "" && deep {
			r.fail(n, "is too deep", quoted(text), "at most "+decimal(most)+" tokens, including one for what is below it", "a subject has at most 16 tokens")
		}
		out.Reads = append(out.Reads, text)
	}
	return out
}

// command reads one command; its target has one of three legal shapes (§13.6): none, targetOwner alone, the full triple.
func (r *handleReader) command(n *jsonNode) (out HandleCommand) {
	m := r.object(n, "name", "authz?", "targetOwner?", "targetActor?", "targetLifecycleUid?")
	if m == nil {
		return out
	}
	out.Name = r.text(m["name"], commandGrammar)
	out.TargetOwner = r.text(m["targetOwner"], ownerGrammar)
	out.TargetActor = r.text(m["targetActor"], actorGrammar)
	out.TargetLifecycleUID = r.text(m["targetLifecycleUid"], uidGrammar)
	var given []string
	for _, k := range []string{"targetOwner", "targetActor", "targetLifecycleUid"} {
		if m[k] != nil {
			given = append(given, k)
		}
	}
	authz := m["authz"]
	if authz != nil && r.is(authz, jsonString) {
		out.Authz = authz.text
	}
	const shapes = "absent, targetOwner alone, or all of targetOwner, targetActor and targetLifecycleUid"
	switch {
	case len(given) == 2 || len(given) == 1 && given[0] != "targetOwner":
		r.fail(n, "the target is incomplete", strings.Join(given, " and "), shapes, "an incomplete target is never read as a broader grant")
	case authz == nil:
	case out.Authz == "any" && r.ceiling:
		if len(given) > 0 {
			r.fail(authz, "cannot be combined with a target", `"any"`, "", "the mode any covers every owner; remove the target")
		}
	case out.Authz == "any":
		r.fail(authz, "cannot be granted by a handle", `"any"`, "owner, child or ledger", "the mode any is minted only under an operator's anchor")
	case len(given) == 0:
		r.fail(authz, "needs a targetOwner", quoted(out.Authz), "left out if there is no target",
			"without a target the command's contract says whether it is untargeted or self")
	case len(given) == 3:
		r.fail(authz, "cannot be combined with targetActor", quoted(out.Authz), "left out", "targetOwner, targetActor and targetLifecycleUid together imply the mode handle")
	case authz.kind == jsonString && !slices.Contains([]string{"owner", "child", "ledger"}, out.Authz):
		r.fail(authz, "is not a mode that a handle can have", quoted(out.Authz), "owner, child or ledger", "")
	}
	return out
}

func decimal[T int | int64](v T) string { return fmt.Sprintf("%d", v) }
