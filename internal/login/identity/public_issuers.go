package identity

import "strings"

// publicIssuers are the issuers from which anybody can get a token, each with the claims that identify the token's owner, stable ones first. A
// claim that a third party can set in a project of their own, such as the audience or the branch, is not listed. A longer URL below one of
// these belongs to a single customer, and so is not public.
var publicIssuers = map[string]string{
	"token.actions.githubusercontent.com": "repository_owner_id repository_id enterprise_id repository_owner repository enterprise workflow_ref",
	"gitlab.com":                          "namespace_id project_id namespace_path project_path groups_direct",
	"accounts.google.com":                 "hd email",
	"app.terraform.io":                    terraformOwners,
	"app.eu.terraform.io":                 terraformOwners,
	"agent.buildkite.com":                 "organization_id pipeline_id cluster_id organization_slug",
	"oidc.circleci.com":                   "oidc.circleci.com/org-id oidc.circleci.com/project-id",
	"oidc.vercel.com":                     "owner_id project_id owner",
	"identity.depot.dev":                  "org_id repository_owner_id repository_id repository",
	"oidc.codefresh.io":                   "account_id",
	"api.pulumi.com/oidc":                 "org",
	"oauth2.sigstore.dev/auth":            "email",
	"appleid.apple.com":                   "email",

	"login.microsoftonline.com/" + personalAccounts + "/v2.0": "oid",
	"sts.windows.net/" + personalAccounts:                     "oid",
}

const (
	terraformOwners  = "terraform_organization_id terraform_project_id terraform_workspace_id terraform_organization_name terraform_full_workspace"
	personalAccounts = "9188040d-6c67-4c5b-b112-36a304b66dad" // Microsoft's tenant for everybody
)

// OwnerClaims returns the claims that tell the tokens of a public issuer apart by their owner. It returns nil for any other issuer.
func (i Issuer) OwnerClaims() []string {
	claims, public := publicIssuers[strings.TrimSuffix(strings.TrimPrefix(strings.ToLower(i.URL), "https://"), "/")]
	if !public {
		return nil
	}
	return append(strings.Fields(claims), "sub")
}
