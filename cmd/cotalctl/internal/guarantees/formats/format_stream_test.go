//go:build integration && unix

package formats

import (
	"encoding/json"
	"os"
	"slices"
	"testing"
	"text/template"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

const streamUsers = `jetstream {}
accounts {
  LAB {jetstream: enabled}
  SHOP {jetstream: enabled, users: [{user: intern, password: pw, permissions: {publish: news, subscribe: news}}]}
}`

// resourceFormat describes streams. A wide one passes the payroll on as news. The audit's checks take no streams, so who-can is asked.
type resourceFormat struct{ conf string }

func openResource(t *testing.T) format {
	return resourceFormat{rig.KeptFile(t, "site.conf", streamUsers)}
}

func (resourceFormat) functions() template.FuncMap {
	return template.FuncMap{"destination": func(width bool) string {
		if width == wide {
			return "news"
		}
		return "archive"
	}}
}

func (f resourceFormat) ask(stdin string, paths ...string) answer {
	a := run(stdin, append([]string{"who-can", "subscribe", "payroll", f.conf}, paths...)...)
	a.found = a.says(`"user": "intern"`)
	return a
}

// streamFormat describes streams in the JSON of the server's API.
type streamFormat struct {
	format
	t *testing.T
}

func openStream(t *testing.T) format { return streamFormat{openResource(t), t} }

// leaks creates the stream of the last path, and reports whether it republishes the payroll on the subject that intern reads.
func (f streamFormat) leaks(paths []string) (bool, error) {
	text := must.Get(os.ReadFile(paths[len(paths)-1]))
	info := struct{ Config json.RawMessage }{slices.Clone(text)}
	must.OK(json.Unmarshal(text, &info))

	broker := natstest.Start(f.t)
	nc := broker.Connect(f.t, broker.User(f.t, jwt.Permissions{}))
	reply := must.Get(nc.Request("$JS.API.STREAM.CREATE.PAY", info.Config, rig.Patience))
	var created server.ApiResponse
	must.OK(json.Unmarshal(reply.Data, &created))
	if created.Error != nil {
		return false, created.Error
	}
	all := rig.Subscribe(f.t, nc, "*")
	must.OK(nc.Publish("payroll", nil))
	for {
		message := natstest.Must(all.NextMsg(rig.Patience))(f.t)
		if message.Subject != "payroll" {
			return message.Subject == "news", nil
		}
	}
}
