package keydir_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

func skipped(reason string) keydir.LogEntry {
	return keydir.LogEntry{Command: "mint agent", Event: keydir.LogSkipDoctor, Server: "nats://127.0.0.1:4222", Reason: reason,
		Skipped: []string{"D001", "D004"}}
}

// Each entry is one JSON line in a private file. Logging creates the space's folder, but does not create a space.
func TestLog(t *testing.T) {
	t.Parallel()
	dir := fresh(t)
	d := ensure(t, dir)
	want := []keydir.LogEntry{skipped(`n3 is "down" <since> Monday`), {Command: "provision space", Event: keydir.LogDoctorPassed,
		Server: "nats://127.0.0.1:4222", Servers: 3, Versions: []string{"2.15.3"}, Floors: &keydir.LogFloors{Version: "2.12", ControlLine: 17226}}}
	for i := range want {
		now := start().Add(time.Duration(i) * time.Second)
		if err := d.AppendLog("main", now, want[i]); err != nil { // without the lock
			t.Fatal(err)
		}
		want[i].Schema, want[i].Time = keydir.LogSchema, now.Format(time.RFC3339)
	}
	if diff := cmp.Diff(want, readLog(t, dir, "")); diff != "" {
		t.Error(diff)
	}
	file := filepath.Join(dir, "spaces", "main", "log.jsonl")
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("file, got %v, %v, want mode 0600", info, err)
	}
	text, err := os.ReadFile(file)
	if err != nil || !strings.Contains(string(text), `n3 is \"down\" <since> Monday`) || strings.Count(string(text), "\n") != 2 {
		t.Errorf("text, %v:\n%s", err, text)
	}
	if spaces, err := d.Spaces(); err != nil || len(spaces) != 0 {
		t.Errorf("spaces, got %v, %v, want none of a log alone", spaces, err)
	}
}

// Concurrent writers lose no lines, although they hold no lock.
func TestLogTogether(t *testing.T) {
	t.Parallel()
	dir := fresh(t)
	ensure(t, dir)
	const writers, lines = 8, 25
	var wg sync.WaitGroup
	for w := range writers {
		wg.Go(func() {
			d, err := keydir.Open(dir)
			for i := range lines {
				if err == nil {
					err = d.AppendLog("main", start(), skipped(fmt.Sprintf("%d-%d %s", w, i, strings.Repeat("y", i*20))))
				}
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	got, seen := readLog(t, dir, ""), map[string]bool{}
	for _, e := range got {
		seen[e.Reason] = true
	}
	if len(got) != writers*lines || len(seen) != writers*lines {
		t.Errorf("got %d lines, %d different, want %d", len(got), len(seen), writers*lines)
	}
}

// An oversized line, a bad space name and a log that is not a regular file are refused.
func TestLogRefused(t *testing.T) {
	t.Parallel()
	dir := fresh(t)
	d := ensure(t, dir)
	if err := d.AppendLog("main", start(), skipped(strings.Repeat("x", 5000))); err == nil || !strings.Contains(err.Error(), "but the limit is 4096") {
		t.Errorf("a long line: got %v", err)
	}
	if _, err := os.Stat(filepath.Join(dir, "spaces", "main")); err == nil {
		t.Error("a refused line left a directory")
	}
	for _, name := range []string{"", "..", "a/b"} {
		if err := d.AppendLog(name, start(), skipped("x")); err == nil {
			t.Errorf("space %q was accepted", name)
		}
	}
	elsewhere := filepath.Join(t.TempDir(), "elsewhere")
	for _, make := range []func(string) error{
		func(file string) error { return os.Symlink(elsewhere, file) },
		func(file string) error { return os.Mkdir(file, 0o700) },
	} {
		file := filepath.Join(dir, "spaces", "main", "log.jsonl")
		if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := make(file); err != nil {
			t.Fatal(err)
		}
		if err := d.AppendLog("main", start(), skipped("x")); err == nil || !strings.Contains(err.Error(), "is not a regular file") {
			t.Errorf("got %v, want a refusal", err)
		}
		if err := os.RemoveAll(file); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := os.Stat(elsewhere); err == nil {
		t.Error("the link was followed")
	}
}

// The next entry after a partial line starts on a new line, and the partial line stays.
func TestLogTorn(t *testing.T) {
	t.Parallel()
	const torn = `{"schema":"cotalctl/log/v1","time":"2026`
	dir := fresh(t)
	d := ensure(t, dir)
	lock(t, d)
	if err := errors.Join(d.Write("spaces/main/log.jsonl", torn), d.AppendLog("main", start(), skipped("the next one"))); err != nil {
		t.Fatal(err)
	}
	if got := readLog(t, dir, torn+"\n"); len(got) != 1 || got[0].Reason != "the next one" {
		t.Errorf("got %+v, want the next entry", got)
	}
}

// readLog decodes the log of the space main. The file must begin with prefix, which is skipped.
func readLog(t *testing.T, dir, prefix string) (entries []keydir.LogEntry) {
	t.Helper()
	text, ok := strings.CutPrefix(tree(t, dir)["spaces/main/log.jsonl"], prefix)
	for line := range strings.Lines(text) {
		if line == "\n" { // a writer saw another's line half written
			continue
		}
		var e keydir.LogEntry
		if err := json.Unmarshal([]byte(line), &e); err != nil || !ok {
			t.Fatalf("line %q: %v, has the prefix: %t", line, err, ok)
		}
		entries = append(entries, e)
	}
	return entries
}
