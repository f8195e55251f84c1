package identity_test

import (
	"slices"
	"testing"

	"github.com/cotalctl/cotalctl/internal/login/identity"
)

func TestOwnerClaims(t *testing.T) {
	const personal, tenant = "9188040d-6c67-4c5b-b112-36a304b66dad", "5b1e7c02-94ad-4f63-8a10-c7d2e96f3b48"
	for _, tt := range []struct{ public, private, owner, stranger string }{
		{"https://token.actions.githubusercontent.com", "https://token.actions.githubusercontent.com/acme", "repository_id", "job_workflow_ref"},
		{"https://Token.Actions.GitHubUserContent.com/", "https://token.actions.acme.ghe.com", "repository_owner_id", "actor"},
		{"https://gitlab.com", "https://gitlab.shop.example", "project_id", "user_login"},
		{"https://accounts.google.com", "https://accounts.google.com.example", "hd", "email_verified"},
		{"accounts.google.com", "", "sub", "aud"},
		{"https://login.microsoftonline.com/" + personal + "/v2.0", "https://login.microsoftonline.com/" + tenant + "/v2.0", "oid", "tid"},
		{"https://sts.windows.net/" + personal + "/", "https://sts.windows.net/" + tenant + "/", "oid", "email"},
		{"https://oidc.circleci.com", "https://oidc.circleci.com/org/1", "oidc.circleci.com/org-id", "oidc.circleci.com/vcs-ref"},
		{"https://oidc.vercel.com", "https://oidc.vercel.com/acme", "owner_id", "project"},
	} {
		if got := (identity.Issuer{URL: tt.public}).OwnerClaims(); !slices.Contains(got, tt.owner) || slices.Contains(got, tt.stranger) {
			t.Errorf("%s: got %v, want %s and not %s", tt.public, got, tt.owner, tt.stranger)
		}
		if got := (identity.Issuer{URL: tt.private}).OwnerClaims(); got != nil {
			t.Errorf("%s: got %v, want no public issuer", tt.private, got)
		}
	}
}
