package kube

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/person"
)

const (
	serviceAccount = "/var/run/secrets/kubernetes.io/serviceaccount/"
	configHint     = "check that kubectl get secrets works here"
)

// cluster and user are the entries of a kubeconfig's current context, with their files inlined. They have only the fields that this
// package understands. With any other, kubectl makes the requests.
type cluster struct {
	Server   string `json:"server"`
	CA       []byte `json:"certificate-authority-data"`
	Name     string `json:"tls-server-name"`
	Insecure bool   `json:"insecure-skip-tls-verify"`
	Proxy    string `json:"proxy-url"`

	NoCompression bool            `json:"disable-compression"`
	Extensions    json.RawMessage `json:"extensions"` // only a plug-in with provideClusterInfo gets to see one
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
	APIVersion, Command, InstallHint, InteractiveMode string
	Args                                              []string
	Env                                               []struct{ Name, Value string }
	ProvideClusterInfo                                bool
}

// Connect finds the cluster as kubectl does: by the current context, or in a pod that has no kubeconfig by its service account.
func Connect(ctx context.Context) (*Client, error) {
	client, err := connect(ctx)
	if err != nil {
		return nil, exit.Failed(fmt.Errorf("no Kubernetes cluster is configured: %w", err), configHint)
	}
	return client, nil
}

func connect(ctx context.Context) (*Client, error) {
	host := os.Getenv("KUBERNETES_SERVICE_HOST")
	if ca, err := os.ReadFile(serviceAccount + "ca.crt"); err == nil && host != "" && !configured("KUBECONFIG", "config") {
		at := cluster{Server: "https://" + net.JoinHostPort(host, os.Getenv("KUBERNETES_SERVICE_PORT")), CA: ca}
		return direct(ctx, at, user{TokenFile: serviceAccount + "token"})
	}
	var config struct {
		Context  string `json:"current-context"`
		Clusters []struct{ Cluster json.RawMessage }
		Users    []struct{ User json.RawMessage }
	}
	view := exec.CommandContext(ctx, "kubectl", "config", "view", "--minify", "--flatten", "--raw", "-o", "json")
	err := decodeOutput(person.With(ctx, io.Discard), view, &config) // it logs in nowhere
	if errors.Is(err, exec.ErrNotFound) && host != "" && configured("KUBECONFIG", "config") {
		err = errors.New("this pod has a kubeconfig, which comes before its service account, but no kubectl to read it")
	}
	if err != nil || len(config.Clusters) == 0 || len(config.Users) == 0 {
		return nil, cmp.Or(err, errors.New("the current context of kubectl lacks a cluster or a user"))
	}
	var at cluster
	var as user
	atKnown, asKnown := decodeAll(config.Clusters[0].Cluster, &at), decodeAll(config.Users[0].User, &as)
	if atKnown && asKnown && at.plain() && as.plain() && !configured("KUBERC", "kuberc") { // a kuberc can set flags, and forbid plug-ins
		return direct(ctx, at, as)
	}
	return throughKubectl(ctx, config.Context, at, as)
}

// configured reports whether kubectl has a file, by a variable or in ~/.kube.
func configured(variable, name string) bool {
	home, _ := os.UserHomeDir() // without one there is no such file
	info, err := os.Stat(filepath.Join(home, ".kube", name))
	return os.Getenv(variable) != "" || home != "" && err == nil && info.Size() > 0
}

// decodeAll decodes the fields that into has, and reports whether those were all.
func decodeAll(text []byte, into any) bool {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	return decoder.Decode(into) == nil // it goes on after an unknown field
}

// plain reports whether the fields mean just what they say. kubectl sends no login without TLS, and refuses a CA that it is to ignore.
func (c cluster) plain() bool {
	return strings.HasPrefix(c.Server, "https://") && !(c.Insecure && len(c.CA) > 0)
}

// plain reports whether there is one way to log in, and no path that is relative to the kubeconfig.
func (u user) plain() bool {
	switch p := u.Exec; {
	case p != nil:
		alone := u.Token+u.TokenFile == "" && len(u.Cert) == 0
		return alone && !p.ProvideClusterInfo && (filepath.IsAbs(p.Command) || filepath.Base(p.Command) == p.Command)
	case u.TokenFile != "":
		return u.Token == "" && filepath.IsAbs(u.TokenFile)
	}
	return true
}
