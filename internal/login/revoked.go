package login

import (
	"crypto/x509"
	"encoding/pem"
	"slices"
	"strings"
	"sync"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
	"github.com/cotalctl/cotalctl/internal/login/identity"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// index makes a login cost the same, however many people are revoked. The first decision builds it.
type index struct {
	once       sync.Once
	names      map[string]bool
	identities map[subjectAt][]issuer.Revocation
	sources    map[string]string   // by the name of an issuer; "" for static bearers, which each have their own
	guessed    map[string][]string // the names of revocations, by the issuers at which they hold although that may not be their own
}

// subjectAt is an encoded subject at one of today's issuers.
type subjectAt struct{ issuer, subject string }

func (r *Rules) indexed() *index {
	x := &r.index
	x.once.Do(func() {
		x.names = make(map[string]bool, len(r.Revoked))
		for _, name := range r.Revoked {
			x.names[name] = true
		}
		x.sources = map[string]string{}
		for _, provider := range r.Issuers {
			x.sources[provider.Name] = sourceOf(provider)
		}
		x.addIdentities(r.origin.Revoked, r.Issuers)
	})
	return x
}

// addIdentities finds the issuer of each identity by its name and by its source. If both are gone, any issuer that was not
// there at that time may be its successor.
func (x *index) addIdentities(all []issuer.Revocation, providers []identity.Issuer) {
	bySource := map[string][]subjectAt{} // only a bearer has a subject here: it is the same identity under a new name
	for _, provider := range providers {
		for _, source := range (issuer.Identity{Source: x.sources[provider.Name]}).Sources() {
			bySource[source] = append(bySource[source], subjectAt{issuer: provider.Name})
		}
		for _, bearer := range provider.Bearers {
			id := BearerIdentity(provider.Name, bearer)
			bySource[id.Source] = []subjectAt{{id.Issuer, id.Subject}}
		}
	}
	x.guessed = map[string][]string{}
	x.identities = make(map[subjectAt][]issuer.Revocation, len(all))
	for _, r := range all {
		var places []subjectAt
		for _, source := range r.Sources() {
			places = append(places, bySource[source]...)
		}
		_, hasName := x.sources[r.Issuer]
		isGone := !hasName && len(places) == 0
		isAtName := slices.ContainsFunc(places, func(at subjectAt) bool { return at.issuer == r.Issuer })
		if hasName && len(places) > 0 && !isAtName { // another issuer may have taken the name
			x.guessed[r.Issuer] = append(x.guessed[r.Issuer], r.Name)
		}
		for _, provider := range providers {
			wasThere := func(mark string) bool { return slices.Contains(r.Others, mark) }
			maySucceed := isGone && !slices.ContainsFunc(x.marksOf(provider.Name), wasThere)
			if provider.Name == r.Issuer || maySucceed {
				places = append(places, subjectAt{issuer: provider.Name})
			}
			if maySucceed {
				x.guessed[provider.Name] = append(x.guessed[provider.Name], r.Name)
			}
		}
		for _, at := range places {
			if at.subject == "" {
				at.subject = r.Subject
			}
			x.identities[at] = append(x.identities[at], r)
		}
	}
}

// marksOf returns the name of an issuer, and the beginning of its source.
func (x *index) marksOf(provider string) []string {
	const short = 8
	if source := x.sources[provider]; source != "" {
		return []string{provider, source[:short]}
	}
	return []string{provider}
}

// Bind returns the revocation of an identity under these rules; see [issuer.Logins.Bind].
func Bind(r *Rules, name string, id issuer.Identity, entries []string) issuer.Revocation {
	revocation := r.origin.Logins.Bind(name, id, entries)
	x := r.indexed()
	for _, provider := range r.Issuers {
		there := issuer.Identity{Issuer: provider.Name, Subject: id.Subject, Source: x.sources[provider.Name]}
		if !id.Is(there) {
			revocation.Others = append(revocation.Others, x.marksOf(provider.Name)...)
		}
	}
	return revocation
}

// Guessed returns a phrase for a warning, or "". After an issuer was renamed or removed, its revoked subjects may be refused at an
// issuer where they are other people. The phrase names those issuers, and some of the revoked.
func Guessed(r *Rules) string {
	all := []*Rules{r}
	if recorded := r.origin.Recorded; recorded != nil {
		all = append(all, recorded(false))
	}
	var providers, names []string
	for _, list := range all {
		for provider, revoked := range list.indexed().guessed {
			providers = append(providers, provider)
			names = append(names, revoked...)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "at issuer " + strings.Join(sorted.Set(providers), ", ") + " the subject of the revoked " + textfmt.Some(sorted.Set(names), 2)
}

// mostCAs bounds the source of an issuer of certificates, which each of its logins has in a tag.
const mostCAs = 4

func sourceOf(provider identity.Issuer) string {
	switch provider.Kind {
	case identity.Bearers:
		return ""
	case identity.OIDC:
		return issuer.Source([]byte(provider.URL))
	case identity.Kubernetes: // many clusters have the same URL
		return issuer.Source(slices.Concat([]byte(provider.URL+" "+provider.KeysURL), provider.Keys, provider.CA))
	}
	var sources []string
	for block, rest := pem.Decode(provider.CA); block != nil && len(sources) < mostCAs; block, rest = pem.Decode(rest) {
		if ca, err := x509.ParseCertificate(block.Bytes); err == nil {
			sources = append(sources, issuer.Source(ca.RawSubjectPublicKeyInfo))
		}
	}
	return strings.Join(sources, "+")
}

// IdentityOf returns how a revocation and a tag name the subject of an issuer. A bearer's has no source, so that no tag tells of a secret.
func IdentityOf(r *Rules, provider, sub string) issuer.Identity {
	return issuer.Identity{Issuer: provider, Subject: subject.Encode(sub), Source: r.indexed().sources[provider]}
}

// BearerIdentity returns how a revocation names a static bearer.
func BearerIdentity(provider string, b identity.Bearer) issuer.Identity {
	return issuer.Identity{Issuer: provider, Subject: subject.Encode(b.Name), Source: issuer.Source(b.SHA256[:])}
}

const readmitHint = "to admit this user, remove the lines with that name under revoked, and run cotalctl callout provision --readmit"

// checkRevoked reads the records again before it refuses by them, so that --readmit needs no reload.
func (r *Rules) checkRevoked(id *identity.Identity, g *Grant) error {
	recorded := r.origin.Recorded
	if err := r.checkListed(id, g); err != nil || recorded == nil {
		return err
	}
	if recorded(false).checkListed(id, g) == nil {
		return nil
	}
	return recorded(true).checkListed(id, g)
}

func (r *Rules) checkListed(id *identity.Identity, g *Grant) error {
	x := r.indexed()
	if x.names[g.Name] {
		return &identity.Refusal{Reason: ByRule, Detail: "user " + g.Name + " is revoked", Hint: readmitHint}
	}
	if len(x.identities) == 0 {
		return nil
	}
	for _, revocation := range x.identities[subjectAt{id.Issuer, subject.Encode(id.Subject)}] {
		if !revocation.Yields(g.Tags) {
			return &identity.Refusal{Reason: ByRule, Detail: "user " + g.Name + " has the identity that was revoked as " + revocation.Name, Hint: readmitHint}
		}
	}
	return nil
}
