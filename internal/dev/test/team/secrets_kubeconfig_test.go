//go:build integration && clients && linux

package team_test

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// certificateGate stands before the API server, which here takes only tokens. It admits the certificate in a folder as the administrator.
func certificateGate(t *testing.T, folder string) *apiServer {
	api := kubernetes(t)
	pool := func(path string) *x509.CertPool {
		p := x509.NewCertPool()
		p.AppendCertsFromPEM(must.Get(os.ReadFile(path)))
		return p
	}
	natstest.OK(t, natstest.WriteCertificate(folder, "127.0.0.1"))
	cert := filepath.Join(folder, "cert.pem")
	gate := httptest.NewUnstartedServer(&httputil.ReverseProxy{
		Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: pool(api.ca)}},
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(must.Get(url.Parse(api.url)))
			if len(r.In.TLS.VerifiedChains) > 0 {
				r.Out.Header.Set("Authorization", "Bearer "+api.token)
			}
		},
	})
	gate.TLS = &tls.Config{ClientAuth: tls.VerifyClientCertIfGiven, ClientCAs: pool(cert),
		Certificates: []tls.Certificate{must.Get(tls.LoadX509KeyPair(cert, filepath.Join(folder, "key.pem")))}}
	gate.StartTLS()
	t.Cleanup(gate.Close)
	return &apiServer{url: gate.URL, ca: cert}
}

func TestSecretsWithEachKubeconfig(t *testing.T) {
	t.Parallel()
	c, ns := beginWithSecrets(t, "alice", "bob")
	api, gate := kubernetes(t), certificateGate(t, c.root)
	in := func(name string) string { return filepath.Join(c.root, name) }
	write(t, in("right"), api.token+"\n")
	write(t, in("wrong"), "wrong\n")
	write(t, in("plugin"), `case $KUBERNETES_EXEC_INFO in *ExecCredential*) ;; *) exit 1;; esac
printf '{"apiVersion": "client.authentication.k8s.io/v1", "kind": "ExecCredential", "status": {"token": "%s"}}' "$(cat "$TOKEN_FILE")"`)
	plugin := func(file string) string {
		return api.config(fmt.Sprintf("{exec: {apiVersion: client.authentication.k8s.io/v1, interactiveMode: Never, command: sh, args: [%q], "+
			"env: [{name: TOKEN_FILE, value: %q}]}}", in("plugin"), in(file)))
	}
	for _, config := range []struct{ wrong, right string }{
		{api.config("{tokenFile: " + in("wrong") + "}"), api.config("{tokenFile: " + in("right") + "}")},
		{plugin("wrong"), plugin("right")},
		{gate.config("{token: wrong}"), gate.config("{client-certificate: " + in("cert.pem") + ", client-key: " + in("key.pem") + "}")},
	} {
		api.kubectl(t, "delete", "-n", ns, "secret", "nats-shop-web.bob")
		c.withKubeconfig(config.wrong).shInert(1, applyPolicy, "401 Unauthorized")
		c.withKubeconfig(config.right).sh(0, applyPolicy, "^1 Secret written")
	}
	userSecrets(t, ns, "web.alice", "web.bob")["web.bob"].connect(t)
	if strings.Contains(c.log.String(), api.token) {
		t.Error("a command has printed the token")
	}
}
