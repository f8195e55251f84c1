package kube

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/person"
	"github.com/cotalctl/cotalctl/internal/base/retry"
)

// direct returns a client that speaks HTTP itself. It needs no kubectl, and logs in once for all its requests.
func direct(ctx context.Context, at cluster, as user) (*Client, error) {
	if err := as.resolve(ctx); err != nil {
		return nil, err
	}
	transport, err := at.transport(as)
	if err != nil {
		return nil, err
	}
	c := &httpClient{server: strings.TrimSuffix(at.Server, "/"), token: as.Token, http: &http.Client{Transport: transport, Timeout: requestTime,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}}
	return &Client{Server: c.server, send: c.send}, nil
}

// resolve replaces a token file or a plugin by the credential that it gives.
func (u *user) resolve(ctx context.Context) error {
	if u.TokenFile != "" {
		token, err := os.ReadFile(u.TokenFile)
		u.Token = string(bytes.TrimSpace(token))
		return err
	}
	if u.Exec == nil {
		return nil
	}
	cmd := exec.CommandContext(ctx, u.Exec.Command, u.Exec.Args...)
	if u.Exec.InteractiveMode != "Never" {
		cmd.Stdin = person.Stdin(ctx)
	}
	if cmd.Stdin == nil && u.Exec.InteractiveMode == "Always" {
		return fmt.Errorf("%s needs a terminal to log in", u.Exec.Command)
	}
	cmd.Env = append(os.Environ(),
		fmt.Sprintf(`KUBERNETES_EXEC_INFO={"apiVersion":%q,"kind":"ExecCredential","spec":{"interactive":%t}}`, u.Exec.APIVersion, cmd.Stdin != nil))
	for _, v := range u.Exec.Env {
		cmd.Env = append(cmd.Env, v.Name+"="+v.Value)
	}
	var got struct {
		Status struct{ Token, ClientCertificateData, ClientKeyData string }
	}
	if err := decodeOutput(ctx, cmd, &got); err != nil {
		return err
	}
	u.Token, u.Cert, u.Key = got.Status.Token, []byte(got.Status.ClientCertificateData), []byte(got.Status.ClientKeyData)
	if u.Token == "" && len(u.Cert) == 0 {
		return fmt.Errorf("%s printed no credential", u.Exec.Command)
	}
	return nil
}

func (c cluster) transport(u user) (*http.Transport, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: c.Name, InsecureSkipVerify: c.Insecure}
	transport := &http.Transport{TLSClientConfig: config, Proxy: http.ProxyFromEnvironment, ForceAttemptHTTP2: true, DisableCompression: c.NoCompression}
	if c.Proxy != "" {
		transport.Proxy = func(*http.Request) (*url.URL, error) { return url.Parse(c.Proxy) }
	}
	if len(c.CA) > 0 {
		config.RootCAs = x509.NewCertPool()
		config.RootCAs.AppendCertsFromPEM(c.CA) // with a damaged one, no server is accepted
	}
	if len(u.Cert) == 0 {
		return transport, nil
	}
	pair, err := tls.X509KeyPair(u.Cert, u.Key)
	config.Certificates = []tls.Certificate{pair}
	return transport, err
}

type httpClient struct {
	server, token string
	http          *http.Client
}

func (c *httpClient) send(ctx context.Context, method, path string, body []byte) ([]byte, error) {
	defer retry.Mention(ctx, "the Kubernetes cluster")()
	req, err := http.NewRequestWithContext(ctx, method, c.server+path, bytes.NewReader(body))
	if err != nil {
		return nil, exit.Failed(errors.New("the address of the Kubernetes cluster is not a URL"), configHint)
	}
	req.Header.Set("Content-Type", "application/json")
	if c.token != "" {
		req.Header.Set("Authorization", "Bearer "+c.token)
	}
	answer, err := c.http.Do(req)
	if err != nil {
		return nil, exit.Failed(fmt.Errorf("the Kubernetes cluster at %s does not answer: %w", c.server, errors.Unwrap(err)), configHint)
	}
	defer answer.Body.Close()
	if answer.StatusCode/100 == 2 {
		text, _ := io.ReadAll(answer.Body) // what is cut off is no JSON
		return text, nil
	}
	var status struct {
		Message, Reason string
		Details         struct{ Kind string }
	}
	_ = json.NewDecoder(io.LimitReader(answer.Body, MaxData)).Decode(&status) // a proxy may answer with a page
	return nil, &refusal{status: answer.Status, reason: status.Reason, kind: status.Details.Kind, message: status.Message}
}
