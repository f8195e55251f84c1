package keydir_test

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// whose says whose entries a file has after a restore: D for the directory's, B for the backup's. It is empty if there is no file.
type whose struct{ InBoth, OnlyInDirectory, OnlyInBackup string }

type joinResult struct{ DirectoryLeads, BackupLeads whose }

var resultOfRule = map[string]joinResult{
	keydir.Stays:   {whose{"D", "D", ""}, whose{"D", "D", ""}},
	keydir.Follows: {whose{"D", "D", ""}, whose{"B", "", "B"}},
	keydir.Either:  {whose{"D", "D", "B"}, whose{"B", "D", "B"}},
	keydir.Joined:  {whose{"DB", "D", "B"}, whose{"DB", "D", "B"}},
}

// spaceFiles has a file of each kind. Each side puts its own name for SIDE. A file without a text does not fit into TestJoinFiles.
var spaceFiles = []struct{ name, rule, text string }{
	{"origin.lock", keydir.Stays, "SIDE"},
	{"log.jsonl", keydir.Stays, "SIDE"},
	{"log-open.json", keydir.Stays, "SIDE"},
	{"restoring.json", keydir.Stays, "SIDE"},
	{"stores.json", keydir.Stays, "SIDE"},

	{"space.yaml", keydir.Follows, ""}, // the caller of Join writes it
	{"policy.yaml", keydir.Follows, "SIDE"},
	{"previous.yaml", keydir.Follows, "SIDE"},
	{"returning.yaml", keydir.Follows, "SIDE"},
	{"consumers.json", keydir.Follows, "SIDE"},
	{"contract.json", keydir.Follows, "SIDE"},
	{"contract/contract.yaml", keydir.Follows, "SIDE"},
	{"callout.json", keydir.Follows, `{"schema": "cotalctl/callout-record/v1", "answer": "SIDE"}`},
	{"account-b.jwt.rotating", keydir.Follows, "SIDE"},
	{"account-b.jwt.making", keydir.Follows, "SIDE"},

	{"secrets.json", keydir.Either, "SIDE"},
	{"contracts/1/contract.yaml", keydir.Either, "SIDE"},
	{"denials/1.json", keydir.Either, "SIDE"},
	{"creds/web.creds", keydir.Either, "SIDE"},
	{"plane/keys.json", keydir.Either, "SIDE"},
	{"notes-of-the-team.txt", keydir.Either, "SIDE"},

	{"account.jwt", keydir.Joined, ""}, // see TestJoinAccount
	{"gap.json", keydir.Joined, ""},    // see TestJoinGap
	{"account-b.jwt.merged", keydir.Joined, `{"seen": [{"sha256": "SIDE", "iat": 1}]}`},
	{"account-b.jwt.covered", keydir.Joined, `{"SIDE": 1}`},
	{"revoked.json", keydir.Joined, `{"SIDE": 1}`},
	{"users.json", keydir.Joined, `{"users": {"web.SIDE": {"issued": [{"user": "SIDE", "expires": 4000000000}]}}}`},
	{"lockouts.jsonl", keydir.Joined, `{"key": "SIDE"}` + "\n"},
	{"callout-logins.json", keydir.Joined, `{"revoked": ["SIDE"]}`},
	{"callout-logins.json", keydir.Joined, `{"entries": ["SIDE"]}`},
	{"deployment.json", keydir.Joined, `{"folders": [{"path": "SIDE"}]}`},
}

func TestEveryKindHasASample(t *testing.T) {
	want := map[string]string{"": keydir.Either}
	for _, kind := range keydir.FileKinds() {
		want[kind.Pattern] = kind.Rule
	}
	got := map[string]string{}
	for _, file := range spaceFiles {
		got[keydir.KindOf(file.name).Pattern] = file.rule
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("rules (-kinds +samples):\n%s", diff)
	}
}

// joinScene is a directory with the space shop, and a backup of that space.
type joinScene struct {
	*testing.T
	dir     *keydir.Dir
	account *keydir.Account
	backup  *keydir.Bundle
}

func newJoinScene(t *testing.T) joinScene {
	d := ensure(t, fresh(t))
	lock(t, d)
	account, _, err := d.EnsureAccount(spec("shop", ""))
	natstest.OK(t, err)
	return joinScene{t, d, account, &keydir.Bundle{Accounts: map[string]string{"": account.JWT}, Files: map[string][]byte{}}}
}

func (s joinScene) write(name, text string) {
	natstest.OK(s, s.dir.Write(filepath.FromSlash(name), text))
}

func (s joinScene) join(directoryLeads bool) {
	s.Helper()
	natstest.OK(s, keydir.UnpackJoined(s.dir, "shop", s.backup, &keydir.Restoring{Keep: directoryLeads, Partial: true}, start()))
}

func (s joinScene) sidesIn(name string) (sides string) {
	text, _ := os.ReadFile(filepath.Join(s.dir.Path(), "spaces", "shop", name)) // it may be gone
	for _, side := range []string{"D", "B"} {
		if strings.Contains(string(text), "side-"+side) {
			sides += side
		}
	}
	return sides
}

// joinedSamples gives some sides all samples, and joins them.
func joinedSamples(t *testing.T, sides string, directoryLeads bool) joinScene {
	s := newJoinScene(t)
	for _, file := range spaceFiles {
		if file.text != "" && strings.Contains(sides, "D") {
			s.write("spaces/shop/"+file.name, strings.ReplaceAll(file.text, "SIDE", "side-D"))
		}
		if file.text != "" && strings.Contains(sides, "B") {
			s.backup.Files[file.name] = []byte(strings.ReplaceAll(file.text, "SIDE", "side-B"))
		}
	}
	s.join(directoryLeads)
	return s
}

func TestJoinFiles(t *testing.T) {
	t.Parallel()
	results := func(directoryLeads bool) func(string) whose {
		both := joinedSamples(t, "DB", directoryLeads)
		directory := joinedSamples(t, "D", directoryLeads)
		backup := joinedSamples(t, "B", directoryLeads)
		return func(name string) whose {
			return whose{both.sidesIn(name), directory.sidesIn(name), backup.sidesIn(name)}
		}
	}
	ledByDirectory := results(true)
	ledByBackup := results(false)
	want := map[string]joinResult{}
	got := map[string]joinResult{}
	for _, file := range spaceFiles {
		if file.text != "" {
			want[file.name] = resultOfRule[file.rule]
			got[file.name] = joinResult{ledByDirectory(file.name), ledByBackup(file.name)}
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func withEitherLeader(t *testing.T, test func(s joinScene, directoryLeads bool)) {
	t.Parallel()
	t.Run("directory leads", func(t *testing.T) { test(newJoinScene(t), true) })
	t.Run("backup leads", func(t *testing.T) { test(newJoinScene(t), false) })
}

func TestJoinAccount(t *testing.T) {
	withEitherLeader(t, func(s joinScene, directoryLeads bool) {
		var revoked []string
		version := func(side string) string {
			user := natstest.Must(natstest.Must(nkeys.CreateUser())(s).PublicKey())(s)
			revoked = append(revoked, user)
			claims := natstest.Must(jwt.DecodeAccountClaims(s.account.JWT))(s)
			claims.Description = side
			claims.RevokeAt(user, start())
			return natstest.Must(keydir.SignAccount(claims, natstest.Must(s.dir.OperatorSigner())(s), start()))(s)
		}
		s.write("spaces/shop/account.jwt", version("D"))
		s.backup.Accounts[""] = version("B")
		s.join(directoryLeads)
		got := natstest.Must(s.dir.Account("shop", ""))(s).Claims
		slices.Sort(revoked)
		if diff := cmp.Diff(revoked, sorted.Keys(got.Revocations)); diff != "" {
			s.Errorf("revocations (-want +got):\n%s", diff)
		}
		if (got.Description == "D") != directoryLeads {
			s.Errorf("got the claims of %s, want the leader's", got.Description)
		}
	})
}

func TestJoinGap(t *testing.T) {
	withEitherLeader(t, func(s joinScene, directoryLeads bool) {
		later := start().Unix() + 1000
		natstest.OK(s, s.dir.EditGap("shop", func(g *keydir.Gap) { *g = keydir.Gap{From: 1, To: 2, Until: later, Ended: 2} }))
		s.backup.Files["gap.json"] = natstest.Must(json.Marshal(keydir.Gap{From: 3, To: 4, Until: later + 1}))(s)
		s.join(directoryLeads)
		want := keydir.Gap{From: 1, To: 4, Until: later + 1, Ended: 2}
		if diff := cmp.Diff(want, natstest.Must(s.dir.Gap("shop"))(s)); diff != "" {
			s.Errorf("(-want +got):\n%s", diff)
		}
	})
}

// Outside the folder of the space, keys/ and issued/ are joined, and everything else stays.
func TestJoinTopLevel(t *testing.T) {
	withEitherLeader(t, func(s joinScene, directoryLeads bool) {
		outside := func() map[string]string {
			files := tree(s.T, s.dir.Path())
			maps.DeleteFunc(files, func(name, _ string) bool { return strings.HasPrefix(name, "spaces/shop/") })
			return files
		}
		seedFile := func(key string) string { return "keys/keys/A/" + key[1:3] + "/" + key + ".nk" }
		for _, name := range []string{"servers.json", "server.conf", "spaces/other/policy.yaml", "issued/shop/d.json"} {
			s.write(name, "{}")
		}
		want := outside()
		want["issued/shop/b.json"] = "{}"
		s.backup.Issued = map[string][]byte{"b.json": []byte("{}")}

		lost := s.account.Signing
		natstest.OK(s, os.Remove(filepath.Join(s.dir.Path(), seedFile(lost))))
		pair := natstest.Must(nkeys.CreateAccount())(s)
		unknown := natstest.Must(pair.PublicKey())(s)
		s.backup.Seeds = map[string][]byte{lost: []byte(want[seedFile(lost)]), unknown: natstest.Must(pair.Seed())(s)}
		if !directoryLeads { // a leading directory takes no seed that it does not trust
			want[seedFile(unknown)] = string(s.backup.Seeds[unknown])
		}
		s.join(directoryLeads)
		if diff := cmp.Diff(want, outside()); diff != "" {
			s.Errorf("(-want +got):\n%s", diff)
		}
	})
}
