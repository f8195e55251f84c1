//go:build unix

package api

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/retry"
)

const echo Route[Who, string] = "/echo"

func echoing() *Mux {
	mux := &Mux{Around: func(r *http.Request, call func(context.Context) error) *Error {
		failure, _ := errors.AsType[*Error](call(r.Context()))
		return failure
	}}
	echo.Handle(mux, func(_ context.Context, w Who) (string, error) { return w.Name, nil })
	return mux
}

func TestSocket(t *testing.T) {
	dir := filepath.Join(t.TempDir(), strings.Repeat("long", 50))
	path, client := SocketPath(dir, "main"), Operator(dir, "main")
	check := func(what string, holds bool, err error) {
		t.Helper()
		if !holds {
			t.Fatalf("%s: %v", what, err)
		}
	}
	check("the folder", os.MkdirAll(filepath.Dir(path), 0o700) == nil, nil)
	killed, err := Listen(t.Context(), path)
	check("a long path", err == nil, err)
	killed.(*socket).Listener.Close() // leaves the file
	_, err = echo.Call(t.Context(), client, Who{})
	check("a stale socket is no plane", errors.Is(err, ErrNoPlane), err)
	listener, err := Listen(t.Context(), path)
	check("a stale socket is replaced", err == nil, err)
	go http.Serve(listener, echoing())
	_, err = Listen(t.Context(), path)
	check("a live socket is kept", err != nil, err)
	got, err := echo.Call(t.Context(), client, Who{Name: "ann"})
	check("a call", got == "ann", err)
	info, err := os.Stat(path)
	check("it is private", err == nil && info.Mode().Perm() == 0o600, err)
	err = errors.Join(listener.Close(), os.WriteFile(path, nil, 0o600))
	check("Close removes it", err == nil, err)
	_, err = Listen(t.Context(), path)
	check("another file is kept", err != nil, err)
}

func TestBodies(t *testing.T) {
	huge := `{"name": "` + strings.Repeat("a", MaxRequest) + `"}`
	for body, want := range map[string]int{``: 200, `{"name": "a"}`: 200, `{"x": 1}`: 400, `{} {}`: 400, `{`: 400, `[]`: 400, huge: 400} {
		answer := httptest.NewRecorder()
		echoing().ServeHTTP(answer, httptest.NewRequest(http.MethodPost, string(echo), strings.NewReader(body)))
		if answer.Code != want {
			t.Errorf("%.20q: got %d, want %d", body, answer.Code, want)
		}
	}
}

func TestCheckURL(t *testing.T) {
	for url, want := range map[string]bool{"https://plane.test": true, "https://plane.test:8/": true, "http://[::1]:8": true,
		"http://localhost": true, "http://plane.test": false, "http://127.0.0.1.test": false, "https://u:p@plane.test": false,
		"https://plane.test/x": false, "https://plane.test/spaces/main/": true, "https://plane.test/spaces/": false,
		"https://plane.test/spaces/a/b": false, "https://plane.test/spaces/a?b": false, "plane.test": false, "": false} {
		if err := CheckURL(url); (err == nil) != want {
			t.Errorf("%q: got %v, want accepted %t", url, err, want)
		}
	}
}

func TestSlowCallIsNoted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for took, want := range map[time.Duration]bool{slowAfter / 2: false, 2 * slowAfter: true} {
			var notes strings.Builder
			stop := Operator("D", "main").Noting(&notes).noteSlow()
			<-time.After(took)
			if stop(); strings.Contains(notes.String(), "waiting up to 130s") != want {
				t.Errorf("after %s: got %q, want a note: %t", took, &notes, want)
			}
		}
	})
}

func TestAnotherProtocolIsNoPlane(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_ = Decode(r.Body, new(Who))
		if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
			defer conn.Close()
			_, _ = conn.Write([]byte("INFO {}\r\n"))
		}
	}))
	defer server.Close()
	client, err := Holder(server.URL, "token", nil)
	if err == nil {
		_, err = echo.Call(t.Context(), client, Who{})
	}
	if !errors.Is(err, ErrNoPlane) {
		t.Errorf("got %v, want ErrNoPlane", err)
	}
}

func TestSlowCallIsMentioned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for took, want := range map[time.Duration]bool{time.Second / 2: false, 2 * time.Second: true} {
			var note string
			ctx := retry.WithPatience(t.Context(), retry.Patience{Mention: func(what string) { note = what }})
			client := Operator("D", "main")
			client.transport.DialContext = func(context.Context, string, string) (net.Conn, error) {
				<-time.After(took)
				return nil, net.ErrClosed
			}
			_, err := Route[int, int]("/slow").Call(ctx, client, 0)
			if err == nil || strings.Contains(note, "the plane for space main") != want {
				t.Errorf("after %s: got %q and %v, want a note: %t", took, note, err, want)
			}
		}
	})
}
