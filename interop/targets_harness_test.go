package interop

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// deployment is one of the three targets of apply, with a running server.
type deployment struct {
	*product
	built programs
	flags []string          // flags that select the target
	urls  map[string]string // keyed by connection type
	stop  func()            // ends the stock server
}

var targetNames = []string{"directory", "nsc store", "configuration"}

const allListeners = `server_name: n1
listen: "127.0.0.1:-1"
websocket { listen: "127.0.0.1:-1", no_tls: true }
mqtt { listen: "127.0.0.1:-1" }
leafnodes { listen: "127.0.0.1:-1" }
jetstream { store_dir: %q }
pid_file: %q
`

// deploy starts a server that has the accounts but no policy yet.
func deploy(t testing.TB, built programs, target string, accounts ...string) *deployment {
	d := &deployment{product: newProduct(t, built), built: built}
	switch target {
	case "directory":
		d.write(t, "other.yaml", "policy: other\nprofiles: {p: {publish: p}}")
		d.must(t, "apply", "other.yaml", "--yes")
		urls, _ := d.brokerWith(t, "--websocket", "--mqtt", "--leafnodes")
		d.urls = map[string]string{"standard": urls[0], "websocket": urls[1], "mqtt": urls[2], "leafnode": urls[3]}
		d.flags = []string{"--dir", d.dir}
	case "nsc store":
		d.call(t, built.nsc, "add", "operator", "--generate-signing-key", "--sys", "--name", "ACME")
		for _, name := range accounts {
			d.call(t, built.nsc, "add", "account", name)
			d.call(t, built.nsc, "edit", "account", name, "--js-disk-storage", "-1", "--js-mem-storage", "-1")
		}
		config := d.call(t, built.nsc, "generate", "config", "--nats-resolver")
		d.start(t, strings.Replace(config, "./jwt", filepath.Join(d.home, "jwt"), 1), "--nsc", accounts[0])
		d.call(t, built.nsc, "push", "--all", "--account-jwt-server-url", d.urls["standard"])
	default:
		config := "authorization { users: [{user: old, password: secret}] }\n"
		if len(accounts) > 1 {
			config = "accounts {\n"
			for _, name := range accounts {
				config += fmt.Sprintf("%s { users: [{user: old-%[1]s, password: secret}] }\n", name)
			}
			config += "}\n"
		}
		d.start(t, config, "--conf", "nats.conf")
	}
	return d
}

func (d *deployment) start(t testing.TB, config string, flags ...string) {
	d.write(t, "nats.conf", fmt.Sprintf(allListeners, filepath.Join(d.home, "store"), filepath.Join(d.home, "pid"))+config)
	d.boot(t)
	d.flags = append(flags, "--server", d.urls["standard"])
}

// boot runs a stock server on nats.conf.
func (d *deployment) boot(t testing.TB) {
	url, log, stop := serveFile(t, d.built.server, filepath.Join(d.home, "nats.conf"))
	address := func(of string) string {
		return regexp.MustCompile(`Listening for ` + of + ` \w+ on (\S+)`).FindStringSubmatch(log)[1]
	}
	d.urls = map[string]string{"standard": url, "websocket": address("websocket"), "mqtt": address("MQTT"),
		"leafnode": "nats-leaf://" + address("leafnode")}
	d.stop = stop
}

func (d *deployment) write(t testing.TB, name, text string) {
	check(t, os.WriteFile(filepath.Join(d.home, name), []byte(text), 0o600))
}

// call runs a program that must succeed.
func (d *deployment) call(t testing.TB, program string, args ...string) string {
	t.Helper()
	r := finish(t, (&product{program: program, home: d.home}).command(t.Context(), args...))
	if r.code != 0 {
		t.Fatalf("%s %s: exit %d\n%s%s", filepath.Base(program), args, r.code, r.stdout, r.stderr)
	}
	return r.stdout
}

// apply applies policy.yaml and returns the written files by user.
func (d *deployment) apply(t testing.TB, flags ...string) map[string]string {
	t.Helper()
	var plan struct {
		Servers []string
		Written []struct{ User, File string }
	}
	out := d.call(t, d.program, slices.Concat([]string{"apply", "policy.yaml", "--yes", "-o", "json"}, d.flags, flags)...)
	check(t, json.Unmarshal([]byte(out), &plan))
	equal(t, "servers that hold the policy", len(plan.Servers), 1)
	files := map[string]string{}
	for _, w := range plan.Written {
		files[w.User] = filepath.Join(d.home, w.File)
	}
	return files
}
