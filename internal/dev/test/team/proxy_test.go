//go:build integration && clients && linux

package team_test

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"io/fs"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/minio/minio-go/v7"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// This file gets between a job and its store, and reads and writes a store behind the command's back.

const stateBranch = "refs/heads/cotalctl-state"

func onEachStore(t *testing.T, test func(t *testing.T, m *team)) {
	t.Parallel()
	for _, store := range stores {
		t.Run(store, func(t *testing.T) {
			t.Parallel()
			test(t, newTeam(t, store))
		})
	}
}

// storeKind returns one of stores.
func (m *team) storeKind() string {
	kind, _, _ := strings.Cut(m.location, ":")
	return kind
}

// A gate is called just before each write to the store, and just after it has taken effect. The job waits for it. Moment 0 is before the
// first write, 1 after it, 2 before the second, and so on. False cuts the connection: the write, or its answer, is lost.
type gate func(moment int) bool

// gateHook asks the gate of the job that pushes. Killing git receive-pack after the write loses its report.
const gateHook = `#!/usr/bin/env bash
refs=$(cat)
[[ $TEAM_GATE && $refs == *` + stateBranch + `* && ${1:-committed} == committed ]] || exit 0
exec 3<>"/dev/tcp/127.0.0.1/$TEAM_GATE"
echo "${1:-before}" >&3
read -r _ <&3 && exit 0
[[ $1 ]] && kill -KILL $PPID
exit 1
`

// gated returns the same clone, with a gate before its store. Other clones are not affected.
func (c *clone) gated(g gate) *clone {
	var writes atomic.Int64
	before := func() bool { return g(2 * int(writes.Add(1)-1)) }
	after := func() bool { return g(2*int(writes.Load()) - 1) }
	if c.storeKind() == "git" {
		return c.hooked(before, after)
	}
	return c.proxied(func(store http.Handler, w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet || r.Method == http.MethodHead {
			store.ServeHTTP(w, r)
			return
		}
		if !before() {
			panic(http.ErrAbortHandler)
		}
		answer := httptest.NewRecorder()
		if store.ServeHTTP(answer, r); answer.Code < 300 && !after() {
			panic(http.ErrAbortHandler)
		}
		for name, values := range answer.Header() {
			w.Header()[name] = values
		}
		w.WriteHeader(answer.Code)
		_, _ = answer.Body.WriteTo(w) // the job may be dead
	})
}

func (c *clone) hooked(before, after func() bool) *clone {
	for _, name := range []string{"pre-receive", "reference-transaction"} {
		// A child writes it: a file that this process has open for writing while it forks cannot be run.
		c.with("HOOK="+gateHook, "FILE="+filepath.Join(c.origin, "hooks", name)).sh(0,
			`[[ -e $FILE ]] || { mkdir -p "${FILE%/*}"; printf %s "$HOOK" > "$FILE"; chmod +x "$FILE"; }`)
	}
	port := acceptEach(c.t, func(conn net.Conn) {
		if line, _ := bufio.NewReader(conn).ReadString('\n'); line == "before\n" && before() || line == "committed\n" && after() {
			fmt.Fprintln(conn, "go on")
		}
	})
	return c.with(fmt.Sprint("TEAM_GATE=", port))
}

// acceptEach listens on loopback until the test ends, and returns the port.
func acceptEach(t *testing.T, serve func(net.Conn)) int {
	listener := must.Get(net.Listen("tcp", "127.0.0.1:0"))
	t.Cleanup(func() { listener.Close() })
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go func() { defer conn.Close(); serve(conn) }()
		}
	}()
	return listener.Addr().(*net.TCPAddr).Port
}

// proxied returns the same clone, whose requests to S3 or Kubernetes go to serve.
func (c *clone) proxied(serve func(store http.Handler, w http.ResponseWriter, r *http.Request)) *clone {
	store := &httputil.ReverseProxy{ErrorLog: log.New(io.Discard, "", 0)}
	proxy := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { serve(store, w, r) }))
	c.t.Cleanup(proxy.Close)
	if c.storeKind() == "s3" {
		address := s3(c.t).address
		store.Rewrite = func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", address } // the signed Host stays
		proxy.Start()
		return c.with("AWS_ENDPOINT_URL=" + proxy.URL)
	}
	api, dir := *kubernetes(c.t), must.Get(os.MkdirTemp(c.root, "proxy"))
	target := must.Get(url.Parse(api.url))
	store.Rewrite, store.Transport = func(r *httputil.ProxyRequest) { r.SetURL(target) }, apiTransport(c.t)
	proxy.StartTLS()
	api.url, api.ca = proxy.URL, filepath.Join(dir, "ca.pem")
	write(c.t, api.ca, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: proxy.Certificate().Raw})))
	write(c.t, filepath.Join(dir, "kubeconfig"), api.config("{token: "+api.token+"}"))
	return c.with("KUBECONFIG=" + filepath.Join(dir, "kubeconfig"))
}

// holdPush returns the URL of a proxy of the NATS server. It calls hold before it passes on the first push of an account.
func (m *team) holdPush(hold func()) string {
	var once sync.Once
	return fmt.Sprint("nats://127.0.0.1:", acceptEach(m.t, func(job net.Conn) {
		server, err := net.Dial("tcp", strings.TrimPrefix(m.serverURL, "nats://"))
		if err != nil {
			return // the job reports it
		}
		defer server.Close()
		go func() { _, _ = io.Copy(job, server) }()
		for lines := bufio.NewReader(job); err == nil; {
			var line string
			if line, err = lines.ReadString('\n'); strings.Contains(line, "PUB $SYS.REQ.") && strings.Contains(line, "CLAIMS.UPDATE") {
				once.Do(hold)
			}
			_, _ = io.WriteString(server, line)
		}
	}))
}

var theAPITransport shared[http.Transport]

func apiTransport(t testing.TB) *http.Transport {
	return theAPITransport.get(t, func(t testing.TB) *http.Transport {
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM(must.Get(os.ReadFile(kubernetes(t).ca)))
		return &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}
	})
}

// stateSecret is the Secret of a state, as the API server has it.
type stateSecret struct {
	Metadata struct {
		Name    string `json:"name"`
		Version string `json:"resourceVersion,omitempty"`
	} `json:"metadata"`
	Data map[string][]byte `json:"data"`
}

// onStateSecret sends a request about the state's Secret. An absent Secret gives the zero value.
func (m *team) onStateSecret(method string, data []byte) (held stateSecret) {
	m.t.Helper()
	namespace, name, _ := strings.Cut(strings.TrimPrefix(m.location, "k8s://"), "/")
	address, body := kubernetes(m.t).url+"/api/v1/namespaces/"+namespace+"/secrets", []byte(nil)
	if method == http.MethodPost {
		sent := stateSecret{Data: map[string][]byte{"state.age": data}}
		sent.Metadata.Name = name
		body = must.Get(json.Marshal(sent))
	} else {
		address += "/" + name
	}
	request := must.Get(http.NewRequest(method, address, bytes.NewReader(body)))
	request.Header = http.Header{"Authorization": {"Bearer " + kubernetes(m.t).token}, "Content-Type": {"application/json"}}
	answer, err := apiTransport(m.t).RoundTrip(request)
	natstest.OK(m.t, err)
	defer answer.Body.Close()
	if answer.StatusCode < 300 {
		natstest.OK(m.t, json.NewDecoder(answer.Body).Decode(&held))
	} else if answer.StatusCode != http.StatusNotFound || method == http.MethodPost {
		m.t.Fatalf("%s %s: %s", method, address, answer.Status)
	}
	return held
}

// gitOutput runs git in a repository. Its output does not go into the team's log.
func (m *team) gitOutput(repository, args string) []byte {
	m.t.Helper()
	out, err := (&clone{team: m, dir: repository}).command(m.t.Context(), "git "+args).Output()
	natstest.OK(m.t, err)
	return out
}

// storedObject returns the state's object and its version, which is "" if there is none.
func (m *team) storedObject() (data []byte, version string) {
	m.t.Helper()
	switch m.storeKind() {
	case "git":
		if version = string(m.gitOutput(m.origin, "for-each-ref "+stateBranch)); version == "" {
			return nil, ""
		}
		return m.gitOutput(m.origin, "cat-file blob "+stateBranch+":state.age"), version
	case "s3":
		body, info, _, err := minio.Core{Client: s3(m.t).client}.GetObject(m.t.Context(), "states", filepath.Base(m.location), minio.GetObjectOptions{})
		if minio.ToErrorResponse(err).Code == "NoSuchKey" {
			return nil, ""
		}
		natstest.OK(m.t, err)
		defer body.Close()
		return must.Get(io.ReadAll(body)), info.ETag
	}
	held := m.onStateSecret(http.MethodGet, nil)
	return held.Data["state.age"], held.Metadata.Version
}

// storeObject replaces the state's object. nil deletes it.
func (m *team) storeObject(data []byte) {
	m.t.Helper()
	switch kind, key := m.storeKind(), filepath.Base(m.location); {
	case kind == "git" && data == nil:
		m.gitOutput(m.origin, "update-ref -d "+stateBranch)
	case kind == "git":
		write(m.t, filepath.Join(m.root, "object"), string(data))
		m.gitOutput(m.origin, "update-ref "+stateBranch+
			` $(git commit-tree -m replace $(printf '100644 blob %s\tstate.age\n' $(git hash-object -w ../object) | git mktree))`)
	case kind == "s3" && data == nil:
		natstest.OK(m.t, s3(m.t).client.RemoveObject(m.t.Context(), "states", key, minio.RemoveObjectOptions{}))
	case kind == "s3":
		_, err := s3(m.t).client.PutObject(m.t.Context(), "states", key, bytes.NewReader(data), int64(len(data)), minio.PutObjectOptions{})
		natstest.OK(m.t, err)
	default:
		if m.onStateSecret(http.MethodDelete, nil); data != nil {
			m.onStateSecret(http.MethodPost, data)
		}
	}
}

// filesBelow returns the content of each regular file, by its path.
func filesBelow(t *testing.T, root string) map[string][]byte {
	t.Helper()
	all := map[string][]byte{}
	natstest.OK(t, filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() {
			all[path], err = os.ReadFile(path)
		}
		return err
	}))
	return all
}
