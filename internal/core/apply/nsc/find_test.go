package nsc

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestFind(t *testing.T) {
	t.Chdir(t.TempDir())
	files := map[string]string{"old/.nkeys/x": "", "conf/nats/nsc/nsc.json": `{"store_root": "two", "operator": "B"}`}
	for _, operator := range []string{"new/.local/share/nats/nsc/stores/A", "old/.nsc/nats/A", "two/A", "two/B"} {
		files[operator+"/.nsc"], files[operator+"/accounts/X/X.jwt"] = "{}", ""
	}
	for path, text := range files {
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		search          Search
		env, name, want string
	}{
		{Search{Home: "new"}, "", "X", "new/.local/share/nats/nsc/stores/A new/.local/share/nats/nsc/keys"},
		{Search{Home: "old"}, "", "X", "old/.nsc/nats/A old/.nkeys"},
		{Search{Home: "old"}, "NKEYS_PATH=~/k", "X", "old/.nsc/nats/A old/k"},
		{Search{Keys: "k"}, "XDG_CONFIG_HOME=conf", "X", "two/B k"},
		{Search{Keys: "k"}, "NSC_HOME=conf/nats/nsc", "A/X", "two/A k"},
		{Search{Keys: "k", WorkDir: "two/A/accounts"}, "XDG_CONFIG_HOME=conf", "X", "two/A k"},
		{Search{Keys: "k", Store: "two/B", WorkDir: "two/A"}, "", "X", "two/B k"},
		{Search{Store: "two"}, "", "X", `the operator must be one of A, B, not ""`},
		{Search{Store: "two"}, "", "A/../X", `operator A has no account "../X"`},
		{Search{Store: "conf"}, "", "X", "conf holds no nsc store"},
	} {
		variable, value, _ := strings.Cut(c.env, "=")
		c.search.Getenv = func(name string) string { return map[string]string{variable: value}[name] }
		found, err := c.search.Find(c.name)
		got := filepath.ToSlash(found.Dir + " " + found.Keys)
		if err != nil {
			got = err.Error()
		}
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s with %s: %s", c.name, c.env, diff)
		}
	}
}
