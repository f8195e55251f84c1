//go:build integration && unix

package formats

import (
	"fmt"
	"testing"
	"text/template"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// textFormat is a format with users that only another program turns into something for a server. Its lists of users are those that a
// server judges in [confFormat]: they are JSON, which is valid in a configuration and in YAML.
type textFormat struct{ audited }

func openText(*testing.T) format { return textFormat{} }

// subscription returns what intern may subscribe to.
func subscription(width bool) string {
	if width == wide {
		return ">"
	}
	return "news"
}

func (textFormat) functions() template.FuncMap {
	const (
		rights = `{"publish": "news", "subscribe": %q}`
		users  = `[{"user": "intern", "password": "pw", "permissions": ` + rights + `}]`
	)
	functions := template.FuncMap{"subject": subscription}
	for name, layout := range map[string]string{
		"rights": rights,
		"users":  users,
		"conf":   `max_payload: 1MB, authorization {users: ` + users + `}`,
		"values": `{config: {merge: {authorization: {users: ` + users + `}}}}`,
		"set": `"schema": "cotalctl/permissions/v1", "profile": "intern", "pub": {"mode": "none"}, ` +
			`"sub": {"mode": "patterns", "allow": [{"pattern": %q}]}`,
	} {
		functions[name] = func(width bool) string { return fmt.Sprintf(layout, subscription(width)) }
	}
	return functions
}

// confFormat is the server's own configuration.
type confFormat struct {
	textFormat
	t *testing.T
}

func openConf(t *testing.T) format { return confFormat{t: t} }

func (f confFormat) leaks(paths []string) (bool, error) {
	for _, path := range paths {
		options, err := server.ProcessConfigFile(path)
		if err != nil {
			return false, err
		}
		leaks, err := readsPayroll(f.t, startOnLoopback(f.t, options), nats.UserInfo("intern", "pw"))
		if leaks || err != nil {
			return leaks, err
		}
	}
	return false, nil
}

func startOnLoopback(t *testing.T, options *server.Options) *natstest.Server {
	options.Host = "127.0.0.1"
	options.Port = -1
	options.StoreDir = t.TempDir()
	return natstest.Run(t, options)
}

func readsPayroll(t *testing.T, s *natstest.Server, login nats.Option) (bool, error) {
	nc, err := natstest.Dial(s.URL(), login, nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {}))
	if err != nil {
		return false, err
	}
	defer nc.Close()
	rig.Subscribe(t, nc, "payroll")
	return !rig.RefusedBy(t, nc, "payroll"), nil
}
