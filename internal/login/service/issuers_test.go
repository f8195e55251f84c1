package service_test

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/identity"
	"github.com/cotalctl/cotalctl/internal/identity/local"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/loader"
	"github.com/cotalctl/cotalctl/internal/login/loopback"
	"github.com/cotalctl/cotalctl/internal/login/service"
)

// loadTenants loads one rule for the issuer staff, which takes the tenant from the claim o.
func loadTenants(t *testing.T, issuers string) (*login.Rules, error) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"policy.yaml": "policy: plant\nprofiles: {sender: {publish: 'readings.{tenant}'}}\n",
		"logins.yaml": "logins: plant\ncontract: policy.yaml\nissuers:\n" + issuers +
			"rules: [{id: A, issuer: staff, profile: sender, params: {tenant: '{o}'}}]\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			return nil, err
		}
	}
	return loader.Load(filepath.Join(dir, "logins.yaml"), loader.Options{})
}

func issuerLine(name, url string) string {
	return "  " + name + ": {oidc: '" + url + "', audience: nats}\n"
}

func TestReloadWaitsForTheKeysOfAChangedIssuer(t *testing.T) {
	broken := httptest.NewServer(http.NotFoundHandler())
	defer broken.Close()
	working, err := local.Start()
	if err != nil {
		t.Fatal(err)
	}
	defer working.Close()
	rules, err := loadTenants(t, issuerLine("staff", broken.URL))
	if err != nil {
		t.Fatal(err)
	}
	s, err := service.New(service.Config{Keys: loopback.New(false, rules.Space, rules.Topology.Name, rules.Accounts()[0]).Keys,
		Load: func() (*login.Rules, error) { return rules, err }})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Drain()
	for _, step := range []struct{ url, keys string }{{working.URL, "1"}, {broken.URL, "0"}} {
		rules, err = loadTenants(t, issuerLine("staff", step.url))
		if err := s.Reload(); err != nil {
			t.Fatal(err)
		}
		page := httptest.NewRecorder()
		s.Endpoints().ServeHTTP(page, httptest.NewRequest(http.MethodGet, "/metrics", nil))
		if want := `cotalctl_callout_issuer_keys{issuer="staff"} ` + step.keys; !strings.Contains(page.Body.String(), want) {
			t.Errorf("the metrics lack %s", want)
		}
	}
}

func TestDuplicateIssuerHasAPosition(t *testing.T) {
	_, err := loadTenants(t, issuerLine("staff", "https://sso.invalid")+issuerLine("again", "https://sso.invalid"))
	const want = "logins.yaml:5:3: issuer again: issuer staff has the same URL and audience"
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestListOfOneFillsASingleParameter(t *testing.T) {
	ca, err := local.NewCA("devices", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(file, ca.PEM, 0o600); err != nil {
		t.Fatal(err)
	}
	rules, err := loadTenants(t, "  staff: {certificate: '"+file+"'}\n")
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		o        []any
		admitted bool
	}{{[]any{"acme"}, true}, {[]any{"acme", "other"}, false}, {[]any{}, false}, {[]any{"*"}, false}, {[]any{nil}, false}} {
		id := &identity.Identity{Issuer: "staff", Subject: "pump", Claims: map[string]any{"o": tt.o}}
		if _, err := rules.Decide(id, login.Connection{}, time.Now()); (err == nil) != tt.admitted {
			t.Errorf("o = %v: error %v, want admitted = %t", tt.o, err, tt.admitted)
		}
	}
}
