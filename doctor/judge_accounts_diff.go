package doctor

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// difference lists how a server's account JWT differs from the expected one, grouped by the check that reports it.
type difference struct {
	granted []string // D023: allows more than expected
	revoked []string // D024: lacks revocations
	signers []string // D025: trusts unexpected signing keys
	expired []string // D026
	fixture []string // D027: trusts the public fixture keys
	rest    []string // D021
}

// compare returns how got differs from want. now decides whether a JWT has expired.
func compare(got, want *Claims, now time.Time) difference {
	var d difference
	if got.SHA256 == want.SHA256 {
		return d
	}
	d.granted = missingFrom(want.Grants, got.Grants, "")
	d.rest = missingFrom(got.Grants, want.Grants, "lacks ")
	d.settings(got, want)
	d.limits(got, want)
	d.revoked = unrevoked(got.Revocations, want.Revocations)
	d.keys(got, want)
	d.rest = slices.Concat(d.rest, missingFrom(want.Others, got.Others, "has "), missingFrom(got.Others, want.Others, "lacks "))
	switch {
	case got.expired(now) && !want.expired(now):
		d.expired = []string{"expired at " + stamp(got.Expires)}
	case got.Expires != want.Expires:
		d.rest = append(d.rest, fmt.Sprintf("expires %s, not %s", until(got.Expires), until(want.Expires)))
	}
	return d
}

// missingFrom returns the lines that list lacks, each with a prefix.
func missingFrom(list, lines []string, prefix string) []string {
	var out []string
	for _, line := range lines {
		if !slices.Contains(list, line) {
			out = append(out, prefix+line)
		}
	}
	return out
}

func (d *difference) settings(got, want *Claims) {
	names := slices.Collect(maps.Keys(got.Settings))
	for _, name := range sortedSet(slices.AppendSeq(names, maps.Keys(want.Settings))) {
		g, w := got.Settings[name], want.Settings[name]
		switch {
		case g == w:
		case g == "":
			d.granted = append(d.granted, "no "+name) // without default permissions, a user that has no permissions may do everything
		default:
			d.granted = append(d.granted, name+" "+g)
		}
	}
}

func (d *difference) limits(got, want *Claims) {
	names := slices.Collect(maps.Keys(got.Limits))
	for _, name := range sortedSet(slices.AppendSeq(names, maps.Keys(want.Limits))) {
		g, w := got.Limits[name], want.Limits[name]
		switch {
		case g == w:
		case w != -1 && (g == -1 || g > w):
			d.granted = append(d.granted, fmt.Sprintf("limit of %s %s, not %s", name, limit(g), limit(w)))
		default:
			d.rest = append(d.rest, fmt.Sprintf("limit of %s %s, not %s", name, limit(g), limit(w)))
		}
	}
}

func (d *difference) keys(got, want *Claims) {
	scopes := map[string]string{}
	for _, s := range want.Signers {
		scopes[s.Key] = s.Scope
	}
	for _, s := range got.Signers {
		scope, named := scopes[s.Key]
		delete(scopes, s.Key)
		switch {
		case !named && contract.IsFixtureKey(s.Key):
			d.fixture = append(d.fixture, s.Key)
		case !named:
			d.signers = append(d.signers, "signing key "+s.Key)
		case scope != s.Scope:
			d.signers = append(d.signers, otherScope+s.Key)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(scopes)) {
		d.rest = append(d.rest, "lacks signing key "+key)
	}
}

// unrevoked lists the revocations in want that inForce does not cover, either directly or by a later revocation of all users.
func unrevoked(inForce, want map[string]int64) []string {
	var out []string
	for _, key := range slices.Sorted(maps.Keys(want)) {
		at := want[key]
		t, ok := inForce[key]
		all, every := inForce["*"]
		if ok && t >= at || every && all >= at {
			continue
		}
		out = append(out, fmt.Sprintf("%s until %s", whose(key), stamp(at)))
	}
	return out
}

// revokedAt reports whether revocations cover a user's JWT with this issue time.
func revokedAt(revocations map[string]int64, user string, issued int64) bool {
	at, ok := revocations[user]
	all, every := revocations["*"]
	return ok && issued <= at || every && issued != 0 && issued <= all
}

func whose(key string) string {
	if key == "*" {
		return "all users"
	}
	return "user " + key
}

func (c *Claims) expired(now time.Time) bool { return c.Expires != 0 && c.Expires <= now.Unix() }

func stamp(unix int64) string { return time.Unix(unix, 0).UTC().Format(time.RFC3339) }

func until(unix int64) string {
	if unix == 0 {
		return "never"
	}
	return "at " + stamp(unix)
}

func limit(n int64) string {
	if n == -1 {
		return "none"
	}
	return fmt.Sprint(n)
}

// soleCheck returns the check that should report d. A JWT that only lacks a revocation goes to D024, for example. A JWT that differs in several
// ways goes to D021.
func (d difference) soleCheck() string {
	out := ""
	for _, k := range d.kinds() {
		switch {
		case len(k.what) == 0:
		case out != "":
			return idAccountJWT
		default:
			out = k.id
		}
	}
	if out == "" {
		return idAccountJWT // re-signed, but otherwise the same
	}
	return out
}

type differenceKind struct {
	id, label string
	what      []string
}

func (d difference) kinds() []differenceKind {
	return []differenceKind{
		{idAccountClaims, "undeclared: ", d.granted}, {idRevocations, "not revoked: ", d.revoked}, {idSigners, "unknown: ", d.signers},
		{idUsable, "", d.expired}, {idFixtureKeys, "fixture key ", d.fixture}, {idAccountJWT, "", d.rest},
	}
}

// lines lists all differences.
func (d difference) lines() []string {
	var out []string
	for _, k := range d.kinds() {
		for _, what := range k.what {
			out = append(out, k.label+what)
		}
	}
	return out
}

// otherScope begins the difference for a signing key that both JWTs have, with other permissions.
const otherScope = "a different scope for signing key "
