package interop

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"

	"github.com/zitadel/oidc/v3/example/server/exampleop"
	"github.com/zitadel/oidc/v3/example/server/storage"
	"golang.org/x/oauth2"
)

// openIDProvider is the example server of zitadel/oidc. It runs in this process because its program listens on all interfaces.
type openIDProvider struct {
	url, callback string
}

func startOpenIDProvider(t *testing.T, clientIDs ...string) openIDProvider {
	app := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(app.Close)
	server := httptest.NewUnstartedServer(nil)
	p := openIDProvider{url: "http://" + server.Listener.Addr().String() + "/", callback: app.URL}
	clients := map[string]*storage.Client{}
	for _, id := range clientIDs {
		clients[id] = storage.WebClient(id, "secret", p.callback)
	}
	store := storage.NewStorageWithClients(storage.NewUserStore(p.url), clients)
	server.Config.Handler = exampleop.SetupServer(p.url, store, slog.New(slog.DiscardHandler), false)
	server.Start()
	t.Cleanup(server.Close)
	return p
}

// idToken goes through the authorization code flow as the example's user with the subject id2.
func (p openIDProvider) idToken(t *testing.T, clientID string) string {
	config := oauth2.Config{ClientID: clientID, ClientSecret: "secret", RedirectURL: p.callback, Scopes: []string{"openid"},
		Endpoint: oauth2.Endpoint{AuthURL: p.url + "auth", TokenURL: p.url + "oauth/token"}}
	verifier := oauth2.GenerateVerifier()
	form := must(http.Get(config.AuthCodeURL("state", oauth2.S256ChallengeOption(verifier))))(t)
	defer form.Body.Close()
	back := must(http.PostForm(p.url+"login/username", url.Values{
		"id": {form.Request.URL.Query().Get("authRequestID")}, "username": {"test-user2"}, "password": {"verysecure"},
	}))(t)
	defer back.Body.Close()
	token := must(config.Exchange(t.Context(), back.Request.URL.Query().Get("code"), oauth2.VerifierOption(verifier)))(t)
	return token.Extra("id_token").(string)
}
