# The issuers of tokens.json, where every value is invented. The test writes jwks.json, so no provider is contacted.
issuers:
  entra1:
    oidc: "https://sts.windows.net/5b1e7c02-94ad-4f63-8a10-c7d2e96f3b48/"
    audience: "api://shop-nats"
    jwks_file: jwks.json
  entra2:
    oidc: "https://login.microsoftonline.com/5b1e7c02-94ad-4f63-8a10-c7d2e96f3b48/v2.0"
    audience: "a83c5f19-70e4-4d2b-8c96-1f5b0d7e42aa"
    jwks_file: jwks.json
  okta-org:
    oidc: "https://shop.okta.example"
    audience: "0oa7hq2mzcT4kVw9e5d7"
    jwks_file: jwks.json
  okta:
    oidc: "https://shop.okta.example/oauth2/default"
    audience: "api://shop-nats"
    jwks_file: jwks.json
  okta-custom:
    oidc: "https://shop.okta.example/oauth2/aus5wn1bxgR8jCp3t5d7"
    audience: "api://shop-nats"
    jwks_file: jwks.json
  auth0:
    oidc: "https://shop.eu.auth0.example/"
    audience: "https://nats.shop.example"
    jwks_file: jwks.json
  google:
    oidc: "https://accounts.google.com"
    audience: "730418265590-k2v8d1q7.apps.googleusercontent.com"
    jwks_file: jwks.json
  google-bare:
    oidc: "accounts.google.com"
    audience: "730418265590-k2v8d1q7.apps.googleusercontent.com"
    jwks_file: jwks.json
  google-any:
    oidc: "https://accounts.google.com"
    audience: "nats"
    jwks_file: jwks.json
  keycloak:
    oidc: "https://sso.shop.example/realms/staff"
    audience: "nats"
    jwks_file: jwks.json
  dex:
    oidc: "https://dex.shop.example/dex"
    audience: "nats"
    jwks_file: jwks.json
  github:
    oidc: "https://token.actions.githubusercontent.com"
    audience: "nats"
    jwks_file: jwks.json
  github-enterprise:
    oidc: "https://token.actions.githubusercontent.com/harbor-group"
    audience: "nats"
    jwks_file: jwks.json
  gitlab:
    oidc: "https://gitlab.com"
    audience: "nats"
    jwks_file: jwks.json
  gitlab-app:
    oidc: "https://gitlab.com"
    audience: "6e1c9b47d0a35f82c4e7b1906d3a8f52e0c74b19a6d2f8035c9e1b7a4d60f283"
    jwks_file: jwks.json
  cluster:
    kubernetes: "https://oidc.eks.eu-north-1.amazonaws.com/id/7C41E09B5D2A86F3B1E4C7905A3D68F2"
    audience: "nats"
    jwks_file: jwks.json
  plain:
    oidc: "https://id.shop.example"
    audience: "nats"
    jwks_file: jwks.json
