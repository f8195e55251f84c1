package kube

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
)

const (
	serviceAccount = "/var/run/secrets/kubernetes.io/serviceaccount/"
	requestTime    = 30 * time.Second
	configHint     = "check that kubectl get secrets works here"
)

// cluster and user are the entries of a kubeconfig's current context, with their files inlined.
type cluster struct {
	Server   string `json:"server"`
	CA       []byte `json:"certificate-authority-data"`
	Name     string `json:"tls-server-name"`
	Insecure bool   `json:"insecure-skip-tls-verify"`
	Proxy    string `json:"proxy-url"`
}

type user struct {
	Token     string  `json:"token"`
	TokenFile string  `json:"tokenFile"`
	Cert      []byte  `json:"client-certificate-data"`
	Key       []byte  `json:"client-key-data"`
	Exec      *plugin `json:"exec"`
}

// plugin is a program that prints a credential, as the clouds use.
type plugin struct {
	APIVersion, Command string
	Args                []string
	Env                 []struct{ Name, Value string }
}

// Connect finds the cluster as kubectl does: in a pod without KUBECONFIG by its service account, and else by kubectl's current context.
func Connect(ctx context.Context) (*Client, error) {
	at, as, err := configured(ctx)
	if err == nil {
		err = as.resolve(ctx)
	}
	var transport *http.Transport
	if err == nil {
		transport, err = at.transport(as)
	}
	if err != nil {
		return nil, exit.Failed(fmt.Errorf("no Kubernetes cluster is configured: %w", err), configHint)
	}
	return &Client{Server: strings.TrimSuffix(at.Server, "/"), token: as.Token, http: &http.Client{Transport: transport, Timeout: requestTime,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}}, nil
}

func configured(ctx context.Context) (cluster, user, error) {
	host := os.Getenv("KUBERNETES_SERVICE_HOST")
	if ca, err := os.ReadFile(serviceAccount + "ca.crt"); err == nil && host != "" && os.Getenv("KUBECONFIG") == "" {
		return cluster{Server: "https://" + net.JoinHostPort(host, os.Getenv("KUBERNETES_SERVICE_PORT")), CA: ca},
			user{TokenFile: serviceAccount + "token"}, nil
	}
	var config struct {
		Clusters []struct{ Cluster cluster }
		Users    []struct{ User user }
	}
	err := decodeOutput(exec.CommandContext(ctx, "kubectl", "config", "view", "--minify", "--flatten", "--raw", "-o", "json"), &config)
	if err != nil || len(config.Clusters) == 0 || len(config.Users) == 0 {
		return cluster{}, user{}, cmp.Or(err, errors.New("the current context of kubectl lacks a cluster or a user"))
	}
	return config.Clusters[0].Cluster, config.Users[0].User, nil
}

// decodeOutput runs a program that prints JSON. The output has secrets, so no error quotes it.
func decodeOutput(cmd *exec.Cmd, into any) error {
	cmd.Env = append(cmd.Environ(), "COTALCTL_IDENTITY=") // the key of a shared state is not for this program
	out, err := cmd.Output()
	if failed, ok := errors.AsType[*exec.ExitError](err); ok {
		return fmt.Errorf("%s says %q", cmd.Args[0], textfmt.Shorten(string(bytes.TrimSpace(failed.Stderr)), 200))
	}
	if err == nil && json.Unmarshal(out, into) != nil {
		return fmt.Errorf("%s did not print the expected JSON", cmd.Args[0])
	}
	return err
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
	cmd.Env = append(os.Environ(),
		fmt.Sprintf(`KUBERNETES_EXEC_INFO={"apiVersion":%q,"kind":"ExecCredential","spec":{"interactive":false}}`, u.Exec.APIVersion))
	for _, v := range u.Exec.Env {
		cmd.Env = append(cmd.Env, v.Name+"="+v.Value)
	}
	var got struct {
		Status struct{ Token, ClientCertificateData, ClientKeyData string }
	}
	err := decodeOutput(cmd, &got)
	u.Token, u.Cert, u.Key = got.Status.Token, []byte(got.Status.ClientCertificateData), []byte(got.Status.ClientKeyData)
	return err
}

func (c cluster) transport(u user) (*http.Transport, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: c.Name, InsecureSkipVerify: c.Insecure}
	transport := &http.Transport{TLSClientConfig: config, Proxy: http.ProxyFromEnvironment, ForceAttemptHTTP2: true}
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
