package page_test

import (
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/broker/aep/page"
)

func ask(method, path, etag string) *httptest.ResponseRecorder {
	r, w := httptest.NewRequest(method, path, nil), httptest.NewRecorder()
	r.Header.Set("If-None-Match", etag)
	page.Handler().ServeHTTP(w, r)
	return w
}

func TestEveryFileHasItsTypeAndThePolicy(t *testing.T) {
	files, err := os.ReadDir("static")
	if err != nil || len(files) == 0 {
		t.Fatalf("no files: %v", err)
	}
	for _, file := range files {
		w := ask(http.MethodGet, "/"+file.Name(), "")
		h := w.Header()
		if w.Code != http.StatusOK || h.Get("Content-Type") == "" || h.Get("Referrer-Policy") != "no-referrer" {
			t.Errorf("%s: %d %v", file.Name(), w.Code, h)
		}
		for _, want := range []string{"default-src 'none'", "script-src 'self';", "frame-ancestors 'none'", "require-trusted-types-for 'script'"} {
			if !strings.Contains(h.Get("Content-Security-Policy"), want) {
				t.Errorf("%s: the policy lacks %s", file.Name(), want)
			}
		}
	}
}

func TestStatus(t *testing.T) {
	etag := ask(http.MethodGet, "/", "").Header().Get("ETag")
	for _, c := range []struct {
		method, path, etag string
		want               int
	}{
		{http.MethodGet, "/", "", http.StatusOK},
		{http.MethodHead, "/", "", http.StatusOK},
		{http.MethodGet, "/", etag, http.StatusNotModified},
		{http.MethodGet, "/main.js", etag, http.StatusOK},
		{http.MethodPost, "/", "", http.StatusMethodNotAllowed},
		{http.MethodPost, "/other", "", http.StatusNotFound},
		{http.MethodGet, "/../static/main.js", "", http.StatusNotFound},
	} {
		if got := ask(c.method, c.path, c.etag).Code; got != c.want {
			t.Errorf("%s %s with ETag %q: got %d, want %d", c.method, c.path, c.etag, got, c.want)
		}
	}
}
