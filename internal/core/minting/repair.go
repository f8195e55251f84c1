package minting

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/effect"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/changelog"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// The kinds of repair.
const (
	RepairServers = "servers" // remove a lost server from JetStream's peers, or make JetStream's meta leader step down
	RepairStreams = "streams" // remove a peer, step a leader down, or edit, delete or resume a stream or consumer of one account
	RepairPurge   = "purge"   // delete the streams of an account that no longer exists
)

// The lifetime of a credential for repairs.
const (
	repairTTL    = 15 * time.Minute
	purgeTTL     = 2 * time.Minute // short, because servers also purge an account in use, and checkRemoved runs only once
	maxRepairTTL = time.Hour
)

// repairSubjects lists the subjects to which the nats command publishes for each kind of repair.
var repairSubjects = map[string][]string{
	RepairServers: {"$SYS.REQ.SERVER.PING", "$SYS.REQ.SERVER.PING.JSZ", "$JS.API.SERVER.REMOVE", "$JS.API.META.LEADER.STEPDOWN"},
	RepairPurge:   {"$SYS.REQ.SERVER.PING", "$SYS.REQ.SERVER.PING.JSZ"},
	RepairStreams: {"$JS.API.INFO", "$JS.API.STREAM.NAMES", "$JS.API.STREAM.LIST", "$JS.API.STREAM.INFO.*", "$JS.API.STREAM.LEADER.STEPDOWN.*",
		"$JS.API.STREAM.PEER.REMOVE.*", "$JS.API.STREAM.UPDATE.*", "$JS.API.STREAM.DELETE.*",
		"$JS.API.CONSUMER.NAMES.*", "$JS.API.CONSUMER.LIST.*", "$JS.API.CONSUMER.INFO.*.*",
		"$JS.API.CONSUMER.LEADER.STEPDOWN.*.*", "$JS.API.CONSUMER.PAUSE.*.*", "$JS.API.CONSUMER.DELETE.*.*"},
}

// RepairRequest asks for a credential with which an operator repairs running servers. No contract has a profile for repairs, because no
// client should keep such rights.
type RepairRequest struct {
	space.Request               // names the directory, the space and the servers
	Kind          string        // one of the Repair constants
	Account       string        // for RepairStreams an account of the space, or ""; for RepairPurge a public key
	TTL           time.Duration // 0 means the default
}

// Repaired is a credential for repairs that a server has accepted.
type Repaired struct {
	Text   []byte
	Claims *jwt.UserClaims
	Space  string
}

// Repair signs, logs and tests a credential for repairs. For a user of the directory's own system account, it also pushes the signing key to the
// servers. It needs only one running server, and skips the doctor: the servers are known to be unhealthy.
func Repair(env *space.Env, r RepairRequest) (*Repaired, error) {
	if repairSubjects[r.Kind] == nil {
		return nil, exit.Usage(fmt.Errorf("--repair takes servers, streams or purge, not %q", r.Kind), "see cotalctl explain cluster#repairs")
	}
	defaultTTL, maxTTL := repairTTL, maxRepairTTL
	if r.Kind == RepairPurge {
		defaultTTL, maxTTL = purgeTTL, purgeTTL
	}
	if r.TTL > maxTTL {
		return nil, exit.Usage(fmt.Errorf("--ttl must be at most %s for this repair, not %s", maxTTL, r.TTL), "")
	}
	d, rec, err := record.Open(r.Dir, r.Name)
	if err != nil {
		return nil, err
	}
	order := keydir.Repair{Publish: repairSubjects[r.Kind], TTL: cmp.Or(r.TTL, defaultTTL), Rand: env.Rand}
	dialer := space.NewDialer(env, record.Loaded{Dir: d}, r.Request)
	if r.Kind == RepairPurge {
		if err := checkRemoved(dialer, r.Account); err != nil {
			return nil, err
		}
		order.Publish = append(slices.Clone(order.Publish), "$JS.API.ACCOUNT.PURGE."+r.Account)
	}
	signer, account, err := r.signer(env, d, rec)
	if err != nil {
		return nil, err
	}
	defer signer.Wipe()
	if order.Now, err = env.Minter().IssueTime(account.Revocations[jwt.All]); err != nil { // a time after the last revocation of all users
		return nil, err
	}
	out := &Repaired{Space: rec.Space}
	if out.Text, out.Claims, err = order.Sign(account.Subject, signer); err != nil {
		return nil, err
	}
	entry := keydir.LogEntry{Command: strings.TrimSpace("mint --repair " + r.Kind + " " + r.Account), Event: keydir.LogRepair,
		Server: space.LoggedURLs(r.Server), User: out.Claims.Subject, Reason: "valid until " + textfmt.Stamp(time.Unix(out.Claims.Expires, 0))}
	entry.By = changelog.OriginOf(env.Context, "").By
	if err := d.AppendLog(rec.Space, env.Now(), entry); err != nil {
		return nil, err
	}
	if err := effect.Before(env.Context); err != nil {
		return nil, err
	}
	inSystemAccount := r.Kind != RepairStreams
	externalOperator := d.Guest()             // the directory then cannot change the system account
	if inSystemAccount && !externalOperator { // make the servers trust the signing key until the credential expires
		if err := space.AdmitSystemUser(env, r.Request, out.Claims); err != nil {
			return nil, err
		}
	}
	nc, err := dialer.Dial(0, nats.UserCredentialBytes(out.Text)) // test the credential; the size 0 matters only for error messages
	if err != nil {
		return nil, err
	}
	nc.Close()
	return out, nil
}

// signer returns the key that signs the credential, and the account that it signs for.
func (r RepairRequest) signer(env *space.Env, d *keydir.Dir, rec record.Record) (nkeys.KeyPair, *jwt.AccountClaims, error) {
	switch {
	case r.Kind == RepairServers && r.Account != "":
		return nil, nil, exit.Usage(errors.New("--account cannot be used with --repair servers"), "leave it out")
	case r.Kind != RepairStreams: // the other repairs need a user of the system account
		key, err := keydir.SystemSigner(d, env.Rand)
		return key, d.System().Claims, err
	}
	_, topology, _, err := space.LoadProvisioned(env, record.Choice{}, rec)
	if err != nil {
		return nil, nil, err
	}
	name := cmp.Or(r.Account, topology.Accounts[0])
	if !slices.Contains(topology.Accounts, name) {
		return nil, nil, exit.Usage(fmt.Errorf("space %s has no account %q", rec.Space, name), "name one of: "+strings.Join(topology.Accounts, ", "))
	}
	key, account, err := d.SigningKey(rec.Space, keydir.AccountID(topology.Accounts, name))
	if err != nil {
		return nil, nil, err
	}
	return key, account.Claims, nil
}

// checkRemoved fails unless key is the public key of an account that neither the directory nor any server has.
func checkRemoved(dialer *space.Dialer, key string) error {
	d := dialer.Dir
	if !nkeys.IsValidPublicAccountKey(key) {
		return exit.Usage(errors.New("--repair purge needs the public key of the removed account in --account"),
			"cotalctl doctor --contract none names it")
	}
	accounts, err := d.Accounts()
	if err != nil {
		return err
	}
	for _, a := range append(accounts, d.System()) {
		if a.Public == key {
			return exit.Refused(fmt.Errorf("account %s is still in %s, and a purge would delete all its messages",
				a.Claims.Name, show.Path(d.Path())), "if a server lacks it, cotalctl doctor says how to push it")
		}
	}
	name, err := accountOnServers(dialer, key)
	if name != "" {
		return exit.Refused(fmt.Errorf("account %s is still on the servers, and a purge would delete all its messages", textfmt.Printable(name)),
			"its owner has to remove it from their resolver first")
	}
	return err
}

// searchTime is the minimum timeout of an account lookup. At each request, a server searches two seconds for an unknown account.
const searchTime = 15 * time.Second

// accountOnServers returns the account's name if a server or its resolver has the account, or else "". It fails if a server does not answer.
func accountOnServers(dialer *space.Dialer, key string) (string, error) {
	path, err := space.SystemCredsFor(dialer.Dir, space.RoleSubjects[contract.RoleDoctor])
	if path == "" {
		return "", cmp.Or(err, errors.New("the directory has no credential that may ask the servers for the account"))
	}
	nc, err := dialer.SystemCreds(path)
	if err != nil {
		return "", err
	}
	defer nc.Close()
	options := doctor.Options{Timeout: max(dialer.Timeout, searchTime), Accounts: []doctor.Account{{Key: key}}}
	snapshot, err := space.Gather(dialer.Env.Context, nc, options)
	if err != nil {
		return "", connect.Explained("ask for account "+key, err)
	}
	account := snapshot.Accounts[0]
	for _, stored := range account.Lookup.Copies { // what the resolvers store
		if stored.Claims != nil {
			return cmp.Or(stored.Claims.Name, key), nil
		}
	}
	for _, a := range account.Accountz.Answers { // what the servers have loaded
		if a.Data != nil && a.Data.Claims != nil && !a.Data.Expired {
			return cmp.Or(a.Data.Claims.Name, key), nil
		}
	}
	if !doctor.Judge(snapshot, doctor.Floors{}, doctor.Expect{NoContract: true}).Complete {
		return "", exit.Refused(errors.New("a server may be missing, and it may still have account "+key),
			"start or remove the servers that cotalctl doctor --contract none names under D001")
	}
	if n := len(account.Accountz.Answers); n == 0 || n < len(snapshot.Varz.Answers) {
		return "", exit.Failed(errors.New("not every server has said whether it has account "+key), "run it again, with a larger --timeout")
	}
	return "", nil
}
