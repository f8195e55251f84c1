package identity

import (
	"encoding/json"
	"strings"
	"time"
)

const (
	// clockSkew is how far an issuer's clock may be ahead. Expiry has no such allowance, because a login ends with its token.
	clockSkew = time.Minute
	// lastSecond is the end of the year 9999.
	lastSecond = 253402300799
	// logoutEvent marks the tokens of OpenID back-channel logout, which have the issuer, audience and subject of an ID token.
	logoutEvent = "http://schemas.openid.net/event/backchannel-logout"
)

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

// addServiceAccount copies the names below "kubernetes.io" to the top level, replacing any claim of the same name.
func addServiceAccount(claims map[string]any, subject string) error {
	details := claims["kubernetes.io"]
	namespace, _ := member(details, "namespace").(string)
	account, _ := member(member(details, "serviceaccount"), "name").(string)
	if namespace == "" || account == "" || strings.Contains(namespace+account, ":") ||
		subject != "system:serviceaccount:"+namespace+":"+account {
		return refuse(WrongTokenType, "send a projected service account token",
			"the subject %s is not the service account in the claim kubernetes.io", quote(subject))
	}
	claims["namespace"], claims["serviceaccount"] = namespace, account
	delete(claims, "pod")
	if pod, ok := member(member(details, "pod"), "name").(string); ok {
		claims["pod"] = pod
	}
	return nil
}

// member returns a member of a JSON object, or nil.
func member(value any, name string) any {
	object, _ := value.(map[string]any)
	return object[name]
}
