package api

// RevokeLogin is the operator's route that revokes credentials and verifies that their connections are gone.
const RevokeLogin Route[LoginRevocation, RevokedLogins] = "/v1/login/revoke"

// LoginRevocation names a principal, or else rows of credentials.
type LoginRevocation struct {
	Name string   `json:"name,omitempty"`
	Rows []string `json:"rows,omitempty"`
}

// RevokedLogins is the result of a completed revocation.
type RevokedLogins struct {
	Principal string          `json:"principal,omitempty"`
	Rows      map[string]bool `json:"rows"` // by key: whether it was active before
}
