//go:build integration && clients && linux

package team_test

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// userSecret is a Secret as the API server has it.
type userSecret struct {
	Metadata struct {
		Name, ResourceVersion string
		Labels, Annotations   map[string]string
	}
	Data map[string][]byte
}

// userSecrets returns the Secrets that cotalctl keeps in a namespace, by user. They must be those of exactly these users.
func userSecrets(t *testing.T, namespace string, users ...string) map[string]userSecret {
	t.Helper()
	var list struct{ Items []userSecret }
	text := kubernetes(t).kubectl(t, "get", "--raw", "/api/v1/namespaces/"+namespace+"/secrets?labelSelector=cotalctl/policy")
	natstest.OK(t, json.Unmarshal([]byte(text), &list))
	found, names := map[string]userSecret{}, []string{}
	for _, s := range list.Items {
		found[s.Metadata.Annotations["cotalctl/user"]] = s
		names = append(names, s.Metadata.Annotations["cotalctl/user"])
	}
	if slices.Sort(names); !slices.Equal(names, slices.Sorted(slices.Values(users))) {
		t.Fatalf("%s has the Secrets of %v, want %v", namespace, names, users)
	}
	return found
}

func (s userSecret) wantKeys(t *testing.T, keys ...string) {
	t.Helper()
	keys = slices.Sorted(slices.Values(append(keys, "NATS_INBOX_PREFIX", "NATS_URL")))
	if got := slices.Sorted(maps.Keys(s.Data)); !slices.Equal(got, keys) {
		t.Fatalf("%s has the keys %v, want %v", s.Metadata.Name, got, keys)
	}
}

// dial connects as a service does that has nothing but the Secret.
func (s userSecret) dial(t *testing.T, options ...nats.Option) (*nats.Conn, error) {
	options = append(options, nats.CustomInboxPrefix(string(s.Data["NATS_INBOX_PREFIX"])), nats.NoReconnect(), nats.Timeout(natstest.Patience),
		nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {}))
	for key, value := range s.Data {
		switch key {
		case "nats.creds":
			options = append(options, nats.UserCredentialBytes(value))
		case "nats.nk":
			pair := natstest.Must(nkeys.ParseDecoratedNKey(value))(t)
			options = append(options, nats.Nkey(must.Get(pair.PublicKey()), pair.Sign))
		case "password":
			options = append(options, nats.UserInfo(string(s.Data["user"]), string(value)))
		case "ca.crt":
			roots := x509.NewCertPool()
			roots.AppendCertsFromPEM(value)
			options = append(options, nats.Secure(&tls.Config{RootCAs: roots}))
		}
	}
	nc, err := natstest.Dial(string(s.Data["NATS_URL"]), options...)
	t.Cleanup(nc.Close)
	return nc, err
}

func (s userSecret) connect(t *testing.T, options ...nats.Option) *nats.Conn {
	t.Helper()
	nc, err := s.dial(t, options...)
	if err != nil {
		t.Fatalf("%s: %v", s.Metadata.Name, err)
	}
	return nc
}

func (s userSecret) wantRefused(t *testing.T) {
	t.Helper()
	if _, err := s.dial(t); !errors.Is(err, nats.ErrAuthorization) {
		t.Fatalf("%s: got %v, want a refused login", s.Metadata.Name, err)
	}
}

func (s userSecret) wantUntouched(t *testing.T, before userSecret) {
	t.Helper()
	if s.Metadata.ResourceVersion != before.Metadata.ResourceVersion {
		t.Fatalf("%s was written again", s.Metadata.Name)
	}
}

const applyPolicy = "cotalctl apply policy.yaml --yes"

// beginWithSecrets is begin with the state in git, and with Secrets in a new namespace.
func beginWithSecrets(t *testing.T, users ...string) (c *clone, namespace string) {
	m := newTeam(t, "git")
	namespace = m.useKubernetes()
	c = m.begin(users...)
	c.sh(0, applyPolicy+" --secrets "+namespace, fmt.Sprintf(`^%d Secrets? written, 0 deleted`, len(users)))
	return c, namespace
}

// shInert is sh for a script that must change neither the state in git nor the accounts of the server.
func (c *clone) shInert(want int, script string, patterns ...string) {
	c.t.Helper()
	look := "git -C " + c.origin + " rev-parse cotalctl-state; find " + c.root + " -path '*/server/*.jwt' -exec cksum {} + | sort"
	before := c.sh(0, look)
	c.sh(want, script, patterns...)
	if after := c.sh(0, look); after != before {
		c.t.Fatalf("%s had an effect:\n%s\n%s", script, before, after)
	}
}

// withKubeconfig returns the same clone with another kubeconfig.
func (c *clone) withKubeconfig(text string) *clone {
	path := filepath.Join(must.Get(os.MkdirTemp(c.root, "kube")), "config")
	write(c.t, path, text)
	return c.with("KUBECONFIG=" + path)
}

// withClusterAway returns the same clone with a cluster that hangs up.
func (c *clone) withClusterAway() *clone {
	away := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	c.t.Cleanup(away.Close)
	api := apiServer{url: away.URL, ca: kubernetes(c.t).ca}
	return c.withKubeconfig(api.config("{token: unused}"))
}
