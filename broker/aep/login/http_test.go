package login_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/broker/aep/login"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestProxiedRequestsAreNotLocal(t *testing.T) {
	logins := site(t, login.Limits{}, admitAll)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		l, err := logins.Of(r)
		if err != nil {
			login.Refuse(w, err)
			return
		}
		l.Release()
	}))
	defer server.Close()
	status := func(headers ...string) int {
		r := natstest.Must(http.NewRequestWithContext(t.Context(), http.MethodGet, server.URL, nil))(t)
		for _, header := range headers {
			name, value, _ := strings.Cut(header, ": ")
			r.Header[name] = []string{value} // not Set, which would change the case
		}
		response := natstest.Must(server.Client().Do(r))(t)
		defer response.Body.Close()
		return response.StatusCode
	}

	for client, headers := range map[string][]string{
		"no headers": nil,
		"curl":       {"User-Agent: curl/8.14.1", "Accept: */*", "Content-Type: application/json"},
		"a browser": {
			"User-Agent: Mozilla/5.0 (X11; Linux x86_64)", "Accept: text/event-stream", "Accept-Language: en", "Accept-Encoding: gzip, br",
			"Origin: " + server.URL, "Referer: " + server.URL + "/", "Cookie: via=forwarded", "Cache-Control: no-cache", "Pragma: no-cache",
			"Sec-Fetch-Site: same-origin", "Sec-Fetch-Mode: cors", "Sec-Fetch-Dest: empty", `sec-ch-ua-platform: "Linux"`, "Sec-GPC: 1", "DNT: 1",
			"Priority: u=1, i", "Upgrade-Insecure-Requests: 1", "Last-Event-ID: 7", `If-None-Match: "a"`, "X-Requested-With: XMLHttpRequest",
		},
	} {
		if diff := cmp.Diff(http.StatusOK, status(headers...)); diff != "" {
			t.Errorf("%s: %s", client, diff)
		}
	}
	for name, value := range map[string]string{
		"Via": "1.1 proxy", "via": "1.1 proxy", "X-Real-IP": "192.0.2.7", "x-real-ip": "127.0.0.1", "Forwarded": "for=192.0.2.7",
		"X-Forwarded-For": "127.0.0.1", "X-Forwarded-Host": "localhost", "X-Forwarded-Proto": "https", "X-Forwarded-Port": "443",
		"X-Forwarded-Prefix": "/aep", "True-Client-IP": "192.0.2.7", "CF-Connecting-IP": "192.0.2.7", "CDN-Loop": "edge",
		"Tailscale-User-Login": "ann@example.com", "X-Envoy-External-Address": "192.0.2.7", "X-Original-URL": "/aep",
	} {
		want := map[string]int{"with a value": http.StatusForbidden, "empty": http.StatusForbidden, "with a token": http.StatusOK}
		got := map[string]int{
			"with a value": status(name + ": " + value), "empty": status(name), "with a token": status(name+": "+value, "Authorization: Bearer a"),
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}
