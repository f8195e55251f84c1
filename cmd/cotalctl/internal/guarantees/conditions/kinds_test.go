//go:build integration && unix

package conditions

import (
	"os"
	"strings"

	"github.com/cotalctl/cotalctl/internal/core/condition"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// command stands for a kind of command.
type command struct {
	name    string // of the kind, as in the manual
	line    string // see [site.args]
	prepare func(*site) (flags string)
	done    func(*site, result) // checks that the work is done, without regard to the table
}

var commands = map[condition.Kind]command{
	condition.Sign: {name: "sign", line: "mint job --set user=new -o @new.creds DIR SERVER", done: func(s *site, _ result) {
		s.wantLogin("new.creds", true)
	}},
	condition.Provision: {name: "provision", line: "provision space shop DIR SERVER"},
	condition.Stores:    {name: "stores", line: "provision scoped extra --profile job DIR SERVER"},
	condition.Backup: {name: "backup", line: "space backup shop --to @later --recipient @backup.pub DIR SERVER", done: func(s *site, _ result) {
		s.must("space restore shop --from @later --dir @drill --plan")
	}},
	condition.Apply: {name: "apply", line: "apply @next.yaml --yes --out @creds DIR SERVER",
		prepare: func(s *site) string {
			s.write("next.yaml", strings.Replace(policy, "[ann]", "[ann, bob]", 1))
			return ""
		},
		done: func(s *site, _ result) { s.wantLogin("creds/web.bob.creds", true) },
	},
	condition.Keys: {name: "keys", line: "rotate signing-key DIR SERVER", done: func(s *site, _ result) {
		s.must("mint job --set user=new -o @new.creds DIR")
		s.wantLogin("new.creds", true)
	}},
	condition.ReplaceSystem: {name: "system", line: "rotate system DIR SERVER",
		prepare: func(s *site) string {
			s.write("doctor.creds", string(natstest.Must(os.ReadFile(s.path(s.dir+doctorFile)))(s)))
			return ""
		},
		done: func(s *site, _ result) {
			s.wantLogin("doctor.creds", false)
			s.wantLogin(s.dir+doctorFile, true)
		},
	},
	condition.ReplaceOperator: {name: "operator", line: "rotate operator DIR SERVER", done: func(s *site, _ result) {
		if s.url() != "" { // the manual asks for a restart
			s.restart(s.must("broker config --name main --listen 127.0.0.1:-1 --store @main-store DIR").stdout)
		}
	}},
	condition.RevokeKey:      {name: "key", line: "revoke @" + leaver + " DIR SERVER", done: leaverIsOut},
	condition.RevokeByRecord: {name: "name", line: "revoke job.cy DIR SERVER", done: leaverIsOut},
	condition.Move: {name: "move", line: "space move shop DIR SERVER",
		prepare: func(s *site) string { return s.newTarget("T") + " --url " + s.servers["T"].ClientURL() },
		done:    func(s *site, _ result) { s.follow("T") },
	},
	// Unlike space restore, --adopt needs no empty broker.
	condition.Restore: {name: "restore", line: "provision space shop --adopt DIR SERVER"},
	condition.View: {name: "view", line: "users DIR", done: func(s *site, r result) {
		if !strings.Contains(r.stdout, "web.ann") {
			s.Errorf("want web.ann in the output of %s", r)
		}
	}},
	condition.Broker: {name: "broker", line: "broker config --name main --listen 127.0.0.1:-1 --store @empty DIR", done: func(s *site, r result) {
		if r.stdout != "" && s.url() != "" { // a server with a new store takes the place of the old one
			s.restart(r.stdout)
		}
	}},
}

const doctorFile = "/creds/cotalctl-doctor.creds"

func leaverIsOut(s *site, _ result) { s.wantLogin(leaver, false) }
