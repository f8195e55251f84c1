package space

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// What is read before the lock may be out of date, so only lock.go takes it, and reads afterwards.
func TestOnePlaceLocks(t *testing.T) {
	takes := regexp.MustCompile(`\.(Lock|Pause)\b($|[^(\]]|\([^)])`) // a mutex takes no argument
	names, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.HasSuffix(name, "_test.go") && takes.Match(text) {
			got = append(got, name)
		}
	}
	if diff := cmp.Diff([]string{"lock.go"}, got); diff != "" {
		t.Errorf("files that lock a directory (-want +got):\n%s", diff)
	}
}
