//go:build clients

package page_test

import (
	"flag"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"testing"

	"github.com/cotalctl/cotalctl/broker/aep/hooks"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/aep"
)

var (
	node  = flag.String("node", "", "run the browser tests with this Node.js")
	shots = flag.String("shots", "", "save screenshots in this directory")
	only  = flag.String("only", "", "run the browser tests whose names match this pattern")
)

// rig lets the script add and revoke logins. It is also a site of another origin, and a proxy that has the page below /agents/.
func rig(t *testing.T, space *aeptest.Space, instance string) string {
	target, err := url.Parse(instance)
	natstest.OK(t, err)
	mux := http.NewServeMux()
	mux.HandleFunc("POST /add", func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, space.Add(r.FormValue("name"), r.FormValue("profile"), r.FormValue("params")))
	})
	mux.HandleFunc("POST /revoke", func(_ http.ResponseWriter, r *http.Request) { space.Revoke(r.FormValue("name")) })
	mux.HandleFunc("GET /elsewhere", func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `<!doctype html><link rel="icon" href="data:,"><title>another origin</title>`)
	})
	mux.Handle("/agents/", http.StripPrefix("/agents", httputil.NewSingleHostReverseProxy(target)))
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	return server.URL
}

func TestBrowser(t *testing.T) {
	if *node == "" {
		t.Skip("make browser runs this")
	}
	if *shots != "" {
		natstest.OK(t, os.MkdirAll(*shots, 0o755))
	}
	space := aeptest.New(t, aeptest.Options{})
	withTitles := func(c *aeptest.Config) { c.Hooks.Ceilings = hooks.Ceilings{"": aep.Redacted} }
	first, second := space.Serve(withTitles).URL, space.Serve().URL
	cmd := exec.CommandContext(t.Context(), *node, "--test-reporter=spec", "page.test.js")
	cmd.Dir, cmd.Stdout, cmd.Stderr = "testdata/browser", t.Output(), t.Output()
	// The browser launcher, which is shared with internal/tool/report, requires PAGES.
	cmd.Env = append(os.Environ(), "FIRST="+first, "SECOND="+second, "RIG="+rig(t, space, first), "SHOTS="+*shots, "ONLY="+*only, "PAGES=.")
	natstest.OK(t, cmd.Run())
}
