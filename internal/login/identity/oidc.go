package identity

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	// clockSkew is how far an issuer's clock may be ahead. Expiry has no such allowance, because a login expires with its token.
	clockSkew = time.Minute
	// lastSecond is the end of the year 9999.
	lastSecond = 253402300799
	// logoutEvent marks the tokens of OpenID back-channel logout, which have the issuer, audience and subject of an ID token.
	logoutEvent = "http://schemas.openid.net/event/backchannel-logout"
)

type tokenIssuer struct {
	Issuer
	cache *keyCache
}

func (i Issuer) checkTokens(earlier []Issuer) error {
	if i.URL == "" || i.Audience == "" {
		return errors.New("an issuer of tokens needs a URL and an audience")
	}
	for _, other := range earlier {
		if other.URL == i.URL && other.Audience == i.Audience {
			return fmt.Errorf("issuer %s has the same URL and audience", other.Name)
		}
	}
	for _, name := range i.Algorithms {
		if !slices.Contains(Algorithms(), name) {
			return fmt.Errorf("algorithm %q is not one of %s", name, strings.Join(Algorithms(), ", "))
		}
	}
	switch {
	case i.Keys != nil:
		keys, err := parseKeys(i.Keys)
		if err == nil && len(keys) == 0 {
			return errNoKeys
		}
		return err
	case i.KeysURL != "":
		return checkURL(i.KeysURL)
	}
	return checkURL(i.URL)
}

// verifyToken verifies a JWT of an OIDC or Kubernetes issuer.
func (v *Verifier) verifyToken(ctx context.Context, text string, now time.Time) (Identity, error) {
	t, err := decodeToken(text)
	if err != nil {
		return Identity{}, err
	}
	issuer, err := v.issuerOf(t.claims)
	if err != nil {
		return Identity{}, err
	}
	if err := issuer.verifySignature(ctx, t); err != nil {
		return Identity{}, err
	}
	return issuer.identify(t, now)
}

// issuerOf returns the first issuer that has the token's URL and one of its audiences.
func (v *Verifier) issuerOf(claims map[string]any) (*tokenIssuer, error) {
	iss, _ := claims["iss"].(string)
	audiences := texts(claims["aud"])
	var wanted []string
	for n := range v.tokens {
		if issuer := &v.tokens[n]; issuer.URL == iss {
			if slices.Contains(audiences, issuer.Audience) {
				return issuer, nil
			}
			wanted = append(wanted, quote(issuer.Audience))
		}
	}
	if wanted == nil {
		return nil, refuse(UnknownIssuer, "the URL of an issuer must equal the token's iss exactly, including a final slash",
			"no issuer has the URL %s", quote(iss))
	}
	return nil, refuse(WrongAudience, "ask the issuer for a token with the audience "+strings.Join(wanted, " or "),
		"the token has the audience %s", quote(strings.Join(audiences, ", ")))
}

// identify checks the claims of a token whose signature is verified.
func (i *tokenIssuer) identify(t token, now time.Time) (Identity, error) {
	expires, err := checkTimes(t.claims, now)
	if err != nil {
		return Identity{}, err
	}
	subject, _ := t.claims["sub"].(string)
	if subject == "" {
		return Identity{}, refuse(NoSubject, "have the issuer add the claim sub", "the token has no subject")
	}
	if member(t.claims["events"], logoutEvent) != nil {
		return Identity{}, refuse(WrongTokenType, "send an access token or an ID token", "the token is a logout token")
	}
	if i.Kind == Kubernetes {
		if err := addServiceAccount(t.claims, subject); err != nil {
			return Identity{}, err
		}
	}
	return Identity{Issuer: i.Name, Subject: subject, Claims: t.claims, Expires: expires}, nil
}

// checkTimes returns the expiry of a token that is valid now.
func checkTimes(claims map[string]any, now time.Time) (time.Time, error) {
	if claims["exp"] == nil {
		return time.Time{}, refuse(NoExpiry, "have the issuer add the claim exp", "the token has no expiry")
	}
	var expires time.Time
	for _, name := range []string{"exp", "nbf", "iat"} {
		if claims[name] == nil {
			continue
		}
		number, _ := claims[name].(json.Number)
		seconds, err := number.Float64()
		if err != nil || seconds < 0 || seconds > lastSecond {
			return time.Time{}, refuse(MalformedToken, "a time is a number of seconds since 1970", "the claim %s is not a time", name)
		}
		if at := time.Unix(int64(seconds), 0).UTC(); name == "exp" {
			expires = at
		} else if at.After(now.Add(clockSkew)) {
			return time.Time{}, refuse(NotYetValid, "compare the clocks of the issuer and this machine",
				"the token's %s is %s in the future", name, at.Sub(now).Round(time.Second))
		}
	}
	if !now.Before(expires) {
		return time.Time{}, refuse(Expired, "get a new token; if this one is new, compare the clocks of the issuer and this machine",
			"the token expired at %s, %s ago", expires.Format(time.RFC3339), now.Sub(expires).Round(time.Second))
	}
	return expires, nil
}
