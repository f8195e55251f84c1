//go:build integration && unix

package conditions

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/gofrs/flock"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/condition"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// state says how a deployment gets into a condition, and out of it.
type state struct {
	says      string // matches every message about the condition
	enter     func(*site)
	ownBroker bool // commands go to the broker on the directory
	anew      bool // each cell enters the condition itself, because a cluster cannot be copied
	fromFile  bool // apply has never run on the space
	remedy    func(*site)
	ended     func(*site) // checks what a command has achieved that ends the condition; may be nil

	offline bool                      // the doctor sees the condition only if it reaches no server, and so has no report
	lines   map[condition.Kind]string // commands that take the place of the usual ones
	noSuch  map[condition.Kind]string // the cells that cannot arise, with the reason
}

const noOperatorBesideBroker = "rotate operator does not run beside a broker on the directory"

var states = map[condition.Condition]state{
	condition.ExternalOperator: {
		says: `is under operator`,
		enter: func(s *site) {
			s.write("host.yaml", "policy: host\nprofiles:\n  admin: {account: system, admin: true}\n")
			s.must("apply @host.yaml --yes --offline --dir @host --out @host-creds")
			s.must("mint admin --dir @host -o @system.creds")
			s.configure("main", "host")
			key := natstest.Must(filepath.Glob(s.path("host/keys/keys/O/*/*.nk")))(s)[0]
			s.write("operator.nk", rig.ReadText(s.T, key))
			s.must("provision space shop --contract @shop.yaml --operator-key @operator.nk --creds @system.creds DIR SERVER")
			s.must(applyShop)
			s.mintUsers()
		},
		remedy: func(s *site) {
			s.must("space move shop DIR SERVER " + s.newTarget("T") + " --url " + s.servers["T"].ClientURL())
			s.follow("T")
		},
	},
	condition.Migrating: {
		says: `is away from|is being moved`,
		enter: func(s *site) {
			s.deploy()
			s.exits(1, "space move shop DIR SERVER --wait 1ms --url "+s.url()+" "+s.newTarget("first")) // the URL never leads to the target
		},
		remedy: func(s *site) {
			s.must("space move shop DIR SERVER --url " + s.servers["first"].ClientURL() + " " + s.target("first"))
			s.follow("first")
		},
	},
	condition.NoServer: {
		says: `no server runs on|no broker is running on`,
		enter: func(s *site) {
			s.deploy()
			s.unnamed = true
		},
		remedy:  nameServers,
		offline: true,
	},
	condition.NoConfiguredServer: {
		says: `no server runs on|no broker is running on`,
		enter: func(s *site) {
			s.unnamed = true
			s.must(applyShop + " --offline")
			s.mintUsers()
			s.configure("main", s.dir)
		},
		remedy:  nameServers,
		offline: true,
		noSuch:  map[condition.Kind]string{condition.Move: "a move needs a running broker at its source"},
	},
	condition.ReplicasElsewhere: {
		says: `3 replicas`,
		enter: func(s *site) {
			s.must(applyShop + " --offline")
			s.cluster, _ = rig.Cluster(s.T, natstest.Must(keydir.Open(s.path(s.dir)))(s))
			s.must("provision space shop --replicas 3 --servers 3 DIR SERVER")
			s.mintUsers()
			s.unnamed = true
		},
		ownBroker: true,
		anew:      true,
		remedy: func(s *site) {
			s.stopOwn()
			nameServers(s)
		},
		noSuch: map[condition.Kind]string{condition.ReplaceOperator: noOperatorBesideBroker},
	},
	condition.ServersElsewhere: {
		says: `earlier runs went to`,
		enter: func(s *site) {
			s.deploy()
			s.unnamed = true
		},
		ownBroker: true,
		remedy:    nameServers,
		noSuch:    map[condition.Kind]string{condition.ReplaceOperator: noOperatorBesideBroker},
	},
	condition.Superseded: {
		says:   `another copy|outdated|out of date`,
		enter:  supersede,
		remedy: func(s *site) { s.must(adopt) },
		noSuch: map[condition.Kind]string{condition.View: "a view does not compare the directory with the servers"},
	},
	condition.SupersededEarlier: {
		says: `an earlier run found that another copy`,
		enter: func(s *site) {
			supersede(s)
			s.exits(3, "provision space shop DIR SERVER")
			s.must("broker forget 127.0.0.1:-1 DIR")
			s.forgetMain() // so that later commands need no server
		},
		remedy: func(s *site) {
			s.start("main")
			nameServers(s)
			s.must(adopt)
			s.forgetMain()
		},
		offline: true,
		noSuch:  map[condition.Kind]string{condition.Move: "a move needs a running broker, and compares the directory with it"},
	},
	condition.RecordsLost: {
		says: `are not on record, and may work until`,
		enter: func(s *site) {
			supersede(s)
			s.must(adopt)
		},
		remedy: revokeAll,
	},
	condition.RecordsPartial: {
		says: `is older than its records`,
		enter: func(s *site) {
			s.deploy()
			natstest.OK(s, os.Remove(s.path("D/issued/shop/complete"))) // only an early release makes such a space
		},
		remedy: revokeAll,
	},
	condition.NotPushed: {
		says: `has changes that no server has confirmed`,
		enter: func(s *site) {
			s.deploy()
			s.must("revoke @" + earlier + " --offline DIR")
			s.wantLogin(earlier, true)
		},
		remedy: provision,
		ended:  earlierIsOut,
	},
	condition.RevocationWaits: {
		says: `is not in its account JWTs yet`,
		enter: func(s *site) {
			s.deploy()
			otherRun := flock.New(s.path("D/accounts.lock"))
			natstest.OK(s, otherRun.Lock())
			defer otherRun.Close()
			s.must("revoke @" + earlier + " DIR SERVER")
			earlierIsOut(s)
		},
		remedy: provision,
		ended:  earlierIsOut,
	},
	condition.ApplyUnfinished: {
		says: `has begun to change policy shop`,
		enter: func(s *site) {
			s.deploy()
			streams := natstest.Must(filepath.Glob(s.path("main-store/jetstream/*/streams")))(s)[0]
			obstacle := filepath.Join(streams, "ORDERS") // the server cannot make the new stream's folder
			natstest.OK(s, os.WriteFile(obstacle, nil, 0o600))
			s.write("shop.yaml", strings.Replace(policy, "streams:", "streams:\n  ORDERS: {subjects: [orders], max_bytes: 1MiB}", 1))
			s.exits(1, applyShop)
			natstest.OK(s, os.Remove(obstacle))
		},
		remedy: func(s *site) { s.must(applyShop) },
	},
	condition.Rotating: {
		says: `still trusts its old signing key`,
		enter: func(s *site) {
			s.deploy()
			s.must("rotate signing-key DIR SERVER")
		},
		remedy: func(s *site) {
			s.must(applyShop)
			s.mintUsers()
			s.must("rotate signing-key --remove-old DIR SERVER")
		},
	},
	condition.SourceDiffers: {
		fromFile: true,
		says:     `has changed since space shop was provisioned`,
		enter: func(s *site) {
			s.deployFromFile()
			s.write("shop.yaml", widened)
		},
		remedy: provision,
	},
	condition.FollowsBackup: {
		fromFile: true,
		says:     `reads its contract from the backup's copy`,
		enter: func(s *site) {
			s.deployFromFile()
			s.must("space backup shop --to @backups --recipient @backup.pub DIR SERVER")
			s.stop("main")
			natstest.OK(s, os.RemoveAll(s.path("D")))
			natstest.OK(s, os.RemoveAll(s.path("main-store")))
			const restore = "space restore shop --from @backups --identity @backup.key DIR"
			s.must(restore + " --prepare")
			s.configure("main", s.dir)
			s.must(restore + " --yes SERVER")
			revokeAll(s) // ends records-lost
			s.mintUsers()
		},
		remedy: func(s *site) { s.must("provision space shop --contract @shop.yaml DIR SERVER") },
		lines:  map[condition.Kind]string{condition.Restore: adopt + " --contract @shop.yaml"},
	},
	condition.RevocationsToRepeat: {
		says: `has undone 1 revocation of its plane`,
		// No command brings a policy into this condition, and apply needs a policy. The script restore_repeats has a real plane.
		enter: func(s *site) {
			s.deploy()
			const retired = `{"at":"2026-01-02T00:00:00Z","kind":"plane","operation":{}}`
			const restored = `{"at":"2026-01-01T00:00:00Z","kind":"restored"}`
			s.write(lockouts, retired+"\n"+restored+"\n")
		},
		remedy: func(s *site) {
			s.write(lockouts, rig.ReadText(s.T, s.path(lockouts))+`{"at":"2026-01-03T00:00:00Z","kind":"repeated"}`+"\n")
		},
	},
	condition.SystemCredsDue: {
		says: `are due for renewal`,
		enter: func(s *site) {
			s.deploy()
			rig.AgeSystem(s, s.path(s.dir), 16, s.url())
		},
		remedy:  provision,
		offline: true,
	},
	condition.Relocated: {
		says: `names the keys and stores of another directory`,
		enter: func(s *site) {
			s.deploy()
			s.dir = "copy"
			s.copyFolder(s.path("D"), s.path(s.dir))
		},
		remedy: provision,
	},
}

const (
	applyShop = "apply @shop.yaml --yes --out @creds DIR SERVER"
	adopt     = "provision space shop --adopt DIR SERVER"
	lockouts  = "D/spaces/shop/lockouts.jsonl"
)

// widened is the policy with one more grant.
var widened = strings.Replace(policy, `publish: "news.{user}"`, `publish: "news.{user}", subscribe: orders`, 1)

// deploy applies the policy to a server that runs elsewhere.
func (s *site) deploy() {
	s.must("apply @shop.yaml --yes --out @creds --offline DIR")
	s.configure("main", s.dir)
	s.must(applyShop)
	s.mintUsers()
}

// deployFromFile is deploy for a space that goes on reading its contract from the user's file.
func (s *site) deployFromFile() {
	s.must("provision space shop --contract @shop.yaml DIR")
	s.configure("main", s.dir)
	provision(s)
	s.mintUsers()
}

func (s *site) mintUsers() {
	for _, file := range []string{bystander, leaver, earlier} {
		s.must("mint job --set user=" + strings.TrimSuffix(file, ".creds") + " -o @" + file + " DIR")
	}
}

// supersede changes the space from another copy of the directory.
func supersede(s *site) {
	s.deploy()
	rig.CopyTree(s, s.path("D"), s.path("newer"))
	s.write("newer.yaml", widened)
	s.must("apply @newer.yaml --yes --out @creds --dir @newer SERVER")
}

func nameServers(s *site)  { s.unnamed = false }
func provision(s *site)    { s.must("provision space shop DIR SERVER") }
func revokeAll(s *site)    { s.must("revoke * DIR SERVER") }
func earlierIsOut(s *site) { s.wantLogin(earlier, false) }
