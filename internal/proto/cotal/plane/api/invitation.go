package api

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"strings"
)

// InvitationPrefix begins the text of an [Invitation].
const InvitationPrefix = "cotal-invitation:"

// Invitation is all that a managed agent needs to join: where the plane is, how to know it, and the agent's secret.
type Invitation struct {
	Plane  string `json:"plane"`
	Pin    string `json:"pin,omitempty"` // "" if a CA has signed the plane's certificate
	Secret string `json:"secret"`
}

// Text returns the invitation as one word.
func (i Invitation) Text() string {
	data, _ := json.Marshal(i) // cannot fail: strings
	return InvitationPrefix + base64.RawURLEncoding.EncodeToString(data)
}

// ParseInvitation reads the result of [Invitation.Text], also if a mailer has broken it into lines. Its error never quotes the text.
func ParseInvitation(text string) (i Invitation, err error) {
	data, err := base64.RawURLEncoding.DecodeString(strings.TrimPrefix(strings.Join(strings.Fields(text), ""), InvitationPrefix))
	if err != nil || json.Unmarshal(data, &i) != nil || !strings.HasPrefix(i.Secret, SecretPrefix) || CheckURL(i.Plane) != nil {
		return Invitation{}, errors.New("the invitation is cut off or damaged")
	}
	return i, nil
}
