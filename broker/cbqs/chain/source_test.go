package chain

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

func TestSources(t *testing.T) {
	good, err := json.Marshal(snapshotOf(streamA, 10))
	want(t, "marshal", err, nil)
	folder, cut, large, moved, failing := t.TempDir(), cbqs.ID{1}, cbqs.ID{2}, cbqs.ID{3}, cbqs.ID{4}
	pathOf := func(id cbqs.ID) string { return filepath.Join(folder, id.String()+".json") }
	for id, text := range map[cbqs.ID]string{streamA: string(good), streamB: string(good), cut: string(good[:99]),
		large: string(good) + strings.Repeat(" ", cbqs.MaxSnapshotBytes)} {
		want(t, "write", os.WriteFile(pathOf(id), []byte(text), 0o600), nil)
	}
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch id := strings.TrimPrefix(r.URL.Path, "/secret/cbqs/snapshot/"); id {
		case moved.String():
			http.Redirect(w, r, streamA.String(), http.StatusFound)
		case failing.String():
			w.WriteHeader(http.StatusServiceUnavailable)
		default:
			http.ServeFile(w, r, filepath.Join(folder, id+".json"))
		}
	}))
	defer web.Close()
	stopped := httptest.NewServer(nil)
	stopped.Close()
	node := web.URL + "/secret/"
	for _, c := range []struct {
		location string
		stream   cbqs.ID
		want     string // part of the error text
		unknown  bool
	}{
		{node, streamA, "", false},
		{node, cbqs.ID{9}, "does not know", true},
		{node, streamB, "another stream", false},
		{node, cut, "snapshot: ", false},
		{node, large, "bytes; the limit is", false},
		{node, moved, "status is 302", false},
		{node, failing, "status is 503", false},
		{stopped.URL + "/secret", streamA, "chain at 127.0.0.1", false},
		{folder, streamA, "", false},
		{folder, cbqs.ID{9}, "does not know", true},
		{folder, streamB, "another stream", false},
		{pathOf(streamA), streamA, "", false},
		{pathOf(streamA), streamB, "does not know", true},
		{pathOf(cut), cut, "snapshot: ", false},
		{pathOf(moved), streamA, "chain: ", false},
		{"ftp://user:secret@127.0.0.1", streamA, "must be an http", false},
	} {
		source, err := Open(c.location)
		if err == nil {
			_, err = source.Snapshot(t.Context(), c.stream)
		}
		if (err == nil) != (c.want == "") || errors.Is(err, ErrUnknown) != c.unknown ||
			err != nil && (!strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "secret")) {
			t.Errorf("%s, stream %.4s: got %v, want %q", c.location, c.stream, err, c.want)
		}
	}
}

func TestAFileAsWindowsSavesIt(t *testing.T) {
	good, err := json.Marshal(snapshotOf(streamA, 10))
	want(t, "marshal", err, nil)
	path := filepath.Join(t.TempDir(), "snapshot.json")
	for _, e := range []encoding.Encoding{unicode.UTF8BOM, unicode.UTF16(unicode.LittleEndian, unicode.UseBOM)} {
		text, _ := e.NewEncoder().String(string(good) + "\r\n")
		want(t, "write", os.WriteFile(path, []byte(text), 0o600), nil)
		_, err := file(path).Snapshot(t.Context(), streamA)
		want(t, "read", err, nil)
	}
}
