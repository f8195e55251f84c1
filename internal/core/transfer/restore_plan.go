package transfer

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/nats/snapshot"
)

// claims returns the backup's accounts by id. [keydir.Bundle.Check] has already decoded them without error.
func (i *importer) claims() map[string]*jwt.AccountClaims {
	out := map[string]*jwt.AccountClaims{}
	for id, token := range i.Bundle.Accounts {
		out[id], _ = jwt.DecodeAccountClaims(token)
	}
	return out
}

// checkDirectory fails if the space's name or an account key belongs to another space, or if the space is marked as migrating for another reason.
// It returns the progress of an unfinished earlier run, or else a new progress. resumed says that the earlier run has begun to change the streams.
//
// If the directory has the space already, progress.Before is its record, and progress.Keep says that its version wins over the backup's.
func (i *importer) checkDirectory() (progress *keydir.Restoring, resumed bool, err error) {
	s := i.space
	fresh := keydir.Restoring{Backup: i.backup.Manifest.ID, Mark: cmp.Or(i.want.Mark, "it is being restored"), EndCredentials: i.want.EndCredentials}
	if s.Dir == nil {
		return &fresh, false, nil
	}
	if err := i.checkNames(); err != nil {
		return nil, false, err
	}
	earlier, err := s.Dir.Restoring(s.Name)
	if err != nil {
		return nil, false, err
	}
	if earlier != nil {
		progress, err = i.resume(*earlier, fresh)
		streamsTouched := earlier.Stage != keydir.RestoreFiles
		return progress, streamsTouched, err
	}
	rec, err := record.Read(s.Request.Dir, s.Name)
	if err != nil {
		return &fresh, false, err
	}
	allowMigrating := i.want.Away
	if migrating := rec.Here(); migrating != nil && !allowMigrating {
		return nil, false, exit.Refused(errors.Unwrap(migrating),
			"finish or undo an interrupted move; if the space has moved and its new broker is lost, try the backup in a new directory, "+
				"then delete the old copy here with cotalctl space move "+s.Name+" --drop, and restore again")
	}
	if rec.Contract == "" { // the directory does not have the space
		return &fresh, false, nil
	}
	fresh.Before = &rec.SpaceInfo
	progress, err = i.withWinner(fresh)
	return progress, false, err
}

// checkNames fails if another space of the directory has a name, an account key or the default_sentinel that the backup needs.
func (i *importer) checkNames() error {
	if err := keydir.CheckRestoredCaseCollisions(i.space.Dir, i.space.Name, sorted.Keys(i.Bundle.Accounts)); err != nil {
		return err
	}
	return target.InTurn(i.checkOwners, i.checkSentinel)
}

// resume returns the progress with which an unfinished restore continues. fresh is the progress that a new restore would begin with. If this run has
// another backup, the restore starts over; resume refuses that once clients may have been admitted.
func (i *importer) resume(earlier, fresh keydir.Restoring) (*keydir.Restoring, error) {
	s := i.space
	otherBackup := earlier.Backup != fresh.Backup
	switch {
	case earlier.Mark != fresh.Mark: // the earlier run belongs to another operation, such as a move; Here returns the "is migrating" error
		return nil, record.Record{SpaceInfo: keydir.SpaceInfo{Away: earlier.Mark}, Dir: s.Request.Dir, Space: s.Name}.Here()
	case otherBackup && earlier.Stage == keydir.RestoreOpening:
		return nil, exit.Refused(fmt.Errorf("space %s was restored from backup %s, and may be in use", s.Name, earlier.Backup),
			"run it again with that backup, to open the rest of its accounts")
	case otherBackup:
		earlier.Backup = fresh.Backup
		earlier.Done = nil
		if earlier.Stage == keydir.RestoreProven { // what was verified are the streams of the other backup
			earlier.Stage = keydir.RestoreStreams
		}
	}
	if earlier.EndCredentials && !fresh.EndCredentials {
		fmt.Fprintln(s.Env.Notes, "cotalctl: note: the unfinished restore had --end-credentials, so this run ends them")
	}
	earlier.EndCredentials = earlier.EndCredentials || fresh.EndCredentials
	if otherBackup && earlier.Keep { // without Keep, the earlier run has replaced the directory's version already
		return i.withWinner(earlier)
	}
	return &earlier, nil
}

// checkOwners fails if the directory has an account key of the backup under another name, or an account name with another key.
func (i *importer) checkOwners() error {
	s := i.space
	all, err := s.Dir.Accounts()
	if err != nil {
		return err
	}
	claims := i.claims()
	for id, c := range claims {
		at := slices.IndexFunc(all, func(a *keydir.Account) bool {
			return a.Public == c.Subject || a.Space == s.Name && a.Account == id
		})
		switch {
		case c.Subject == s.Dir.SystemAccount():
			return exit.Refused(fmt.Errorf("account %s has the key of the system account", c.Name), "")
		case at < 0: // the directory has neither the key nor the name
		case all[at].Public != c.Subject: // the same name with another key
			return exit.Refused(fmt.Errorf("%s has another space %s: its account is %s, the backup's is %s", show.Path(s.Request.Dir), s.Name,
				all[at].Public, c.Subject), "name another directory with --dir")
		case all[at].Space != s.Name || all[at].Account != id: // the same key under another name
			return exit.Refused(fmt.Errorf("account %s is already in %s as %s", c.Subject, show.Path(s.Request.Dir), all[at].Name),
				"name another directory with --dir")
		}
	}
	return nil
}

// checkSentinel refuses a second callout for logins without a JWT, because a server has only one default_sentinel. If the backup's
// callout will be the first, it prints that the servers need a restart.
func (i *importer) checkSentinel() error {
	if callout, _ := keydir.ParseCallout("", i.Bundle.Files[keydir.CalloutFile]); callout.Sentinel == "" {
		return nil
	}
	_, other, err := i.space.Dir.DefaultSentinel()
	if err == nil && other != "" && other != i.space.Name {
		return exit.Refused(fmt.Errorf("the callouts of the spaces %s and %s both handle logins without a JWT", other, i.space.Name),
			"a broker has one default_sentinel: name another directory with --dir")
	}
	if other == "" {
		fmt.Fprintf(i.space.Env.Notes, "cotalctl: note: the callout of space %s needs default_sentinel: afterwards, restart the servers with "+
			"the output of cotalctl broker config\n", i.space.Name)
	}
	return err
}

// checkAccounts refuses accounts that are in use on the servers. If the space is new to the directory, no server may admit its clients. Otherwise
// the servers must have no unknown version of an account, and no messages.
func (i *importer) checkAccounts() error {
	if i.space.Dir == nil || i.resumed {
		return nil
	}
	dirHasSpace := i.progress.Before != nil
	onServers := false
	for id, c := range i.claims() {
		serverJWTs, err := i.space.Servers.JWTsOf(c.Subject)
		if err == nil && dirHasSpace {
			err = i.checkNewest(id, c, serverJWTs)
		}
		if err != nil {
			return err
		}
		admitsClients := func(token string) bool { return token != "" && !keydir.BlocksConnections(token) }
		if !dirHasSpace && slices.ContainsFunc(serverJWTs, admitsClients) {
			return exit.Refused(fmt.Errorf("account %s (%s) is on the servers but not in %s", c.Name, c.Subject, show.Path(i.space.Request.Dir)),
				"name the directory that has it with --dir")
		}
		onServers = onServers || slices.ContainsFunc(serverJWTs, func(token string) bool { return token != "" })
	}
	if !onServers || !dirHasSpace {
		return nil
	}
	err := i.checkUnused()
	if errors.Is(err, errHoldsMessages) && i.restoredBefore() {
		return exit.Refused(fmt.Errorf("space %s %w: a restore would replace its messages", i.space.Name, ErrRestored),
			"to go back to the backup once more, restore into another directory")
	}
	return err
}

// checkNewest fails if another copy of the directory has changed an account. Each JWT of the servers must be known to the directory's version of
// the account, or to the backup's version if that one wins.
func (i *importer) checkNewest(id string, c *jwt.AccountClaims, serverJWTs []string) error {
	dir := i.space.Dir
	unknown := slices.DeleteFunc(slices.Clone(serverJWTs), keydir.BlocksConnections) // a move or restore has pushed those
	stored, err := dir.Account(i.space.Name, id)
	if i.progress.Keep {
		if err != nil {
			return err
		}
		return dir.CheckCurrent(stored, unknown)
	}
	if err == nil {
		unknown = slices.DeleteFunc(unknown, func(token string) bool { return dir.CheckCurrent(stored, []string{token}) == nil })
	}
	fromBackup := &keydir.Account{Space: i.space.Name, Name: c.Name, Public: c.Subject, JWT: i.Bundle.Accounts[id]}
	return dir.CheckCurrent(fromBackup, unknown)
}

// ErrRestored is returned for a backup that has already been restored here.
var ErrRestored = errors.New("was restored from this backup before")

// restoredBefore reports whether this backup was restored here and the servers still have its messages. The store may have been lost since.
func (i *importer) restoredBefore() bool {
	if id, err := i.space.Dir.RestoredFrom(i.space.Name); err != nil || id != i.progress.Backup {
		return false
	}
	complete := true
	err := eachAccount(i.space, access{subjects: snapshot.Reading()}, func(a *keydir.Account, c *snapshot.Client) error {
		for _, saved := range i.Streams[a.Name] {
			if saved.Settings().Storage == "memory" {
				continue
			}
			live, err := c.Info(i.space.Env.Context, saved.Name)
			if err != nil {
				return err
			}
			complete = complete && live.State.LastSeq >= saved.State.LastSeq
		}
		return nil
	})
	return err == nil && complete
}

// checkServers fails if the servers cannot read the snapshots, are too few, or lack room. It returns the value for importer.spare.
func (i *importer) checkServers() (spare map[string]int64, err error) {
	if i.space.Dir == nil {
		return nil, nil
	}
	found, err := i.askServers("their free storage", nil)
	if err != nil {
		return nil, err
	}
	streams := slices.Concat(sorted.Values(i.Streams)...)
	slices.SortFunc(streams, func(a, b snapshot.Stream) int { // largest first
		return cmp.Or(cmp.Compare(bytesNeeded(b), bytesNeeded(a)), cmp.Compare(a.Name, b.Name))
	})
	free := map[string][]int64{} // free bytes of each server, by storage type
	for _, answer := range found.Varz.Answers {
		for _, stream := range streams {
			if err := stream.ReadBy(answer.Server.Version); err != nil {
				return nil, exit.Refused(err, "upgrade the servers")
			}
		}
		if answer.Data != nil && answer.Data.JetStream != nil {
			js := answer.Data.JetStream
			if standalone := answer.Server.Cluster == ""; standalone {
				if spare, err = i.checkLimits(js); err != nil {
					return nil, err
				}
			}
			free["file"] = append(free["file"], space.Room(js.MaxStore, js.Store, js.ReservedStore))
			free["memory"] = append(free["memory"], space.Room(js.MaxMemory, js.Memory, js.ReservedMemory))
		}
	}
	if err := i.checkClients(found, streams); err != nil {
		return nil, err
	}
	if i.resumed { // some streams already use their room; the server rejects one that does not fit
		return spare, nil
	}
	isNewSpace := i.progress.Before == nil
	return spare, cmp.Or(checkRoom(streams, free, isNewSpace), checkFit(streams, space.CapacitiesOf(found)))
}

// checkPushes fails if the accounts cannot be signed, or cannot be pushed to the servers.
func (i *importer) checkPushes() error {
	if i.space.Dir == nil {
		return nil
	}
	if err := cmp.Or(i.space.Dir.SignerReady(), i.Bundle.SignersReady()); err != nil {
		return err
	}
	if !i.space.Servers.External() {
		return nil
	}
	servers := &i.space.Servers
	if _, err := servers.JWTsOf(i.space.Dir.SystemAccount()); err != nil { // a lookup shows whether the resolvers take pushes
		return err
	}
	if servers.Primary.TakesNoPush() {
		return exit.Refused(errors.New("no server has a resolver of type full, so the space could not be shut and opened"),
			"run the servers with the resolver of cotalctl broker config")
	}
	claims := i.claims()
	for _, id := range sorted.Keys(claims) {
		if size := len(i.Bundle.Accounts[id]); size > servers.MaxPayload() {
			return exit.Refused(fmt.Errorf("account %s has %d bytes, but the servers take only %d", claims[id].Name, size, servers.MaxPayload()),
				"raise max_payload")
		}
		if err := servers.Primary.CheckTrusts(claims[id].Subject, i.space.Dir.SignerKey()); err != nil {
			return servers.WithRemedy(err)
		}
	}
	return nil
}

// checkFit fails if the servers would refuse the settings of a stream or of one of its durables.
func checkFit(streams []snapshot.Stream, servers []provision.Capacity) error {
	for _, s := range streams {
		configs := map[string]json.RawMessage{"stream " + s.Name: s.Config}
		for _, d := range s.Durables {
			configs["consumer "+s.Name+"/"+d.Name] = d.Config
		}
		for _, name := range sorted.Keys(configs) {
			config, err := resources.Decode(configs[name])
			if err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			hint := "configure the servers like those that the space comes from"
			if config["placement"] != nil {
				hint += ", or let them place the streams with --no-placement"
			}
			if why := provision.WhyUnfit(config, servers); why != "" {
				return exit.Refused(fmt.Errorf("%s: %s", name, why), hint)
			}
		}
	}
	return nil
}

func bytesNeeded(s snapshot.Stream) int64 {
	return max(int64(min(s.State.Bytes, math.MaxInt64)), s.Settings().MaxBytes)
}

// checkRoom fails unless the streams fit. It assigns each replica to the server with the most room. With reserve, a stream needs its max_bytes.
func checkRoom(streams []snapshot.Stream, free map[string][]int64, reserve bool) error {
	for _, stream := range streams {
		settings := stream.Settings()
		bytes := bytesNeeded(stream)
		if !reserve { // the space's empty streams may already reserve max_bytes
			bytes = int64(stream.State.Bytes)
		}
		servers := free[settings.Storage]
		if settings.Replicas > len(servers) {
			return exit.Refused(fmt.Errorf("stream %s has %d replicas, but the broker has only %d servers with JetStream",
				stream.Name, settings.Replicas, len(servers)), "name another number with --replicas")
		}
		slices.SortFunc(servers, func(a, b int64) int { return cmp.Compare(b, a) })
		for n := range servers[:settings.Replicas] {
			if servers[n] < bytes {
				return exit.Refused(fmt.Errorf("the servers have no room for stream %s: %s storage has %d bytes left after the larger streams, "+
					"and it needs %d", stream.Name, settings.Storage, max(0, servers[n]), bytes),
					"raise max_"+settings.Storage+"_store, or free some storage")
			}
			servers[n] -= bytes
		}
	}
	return nil
}

// steps returns one plan line for each account and each stream.
func (i *importer) steps() *provision.Plan {
	var actions []provision.Action
	for _, a := range i.backup.Manifest.Accounts {
		action := provision.Action{Kind: provision.KindAccount, Name: a.Name, Action: provision.Create}
		if i.progress.Before != nil {
			action.Action = provision.Update
		}
		actions = append(actions, action)
	}
	for _, account := range sorted.Keys(i.Streams) {
		for n, stream := range i.Streams[account] {
			actions = append(actions, streamAction(account, stream))
			if slices.Contains(i.progress.Done, streamPart(account, n)) { // an earlier run has restored it
				actions[len(actions)-1].Action = provision.None
			}
		}
	}
	return space.NewPlan(i.space.Name, actions...)
}

func streamAction(account string, s snapshot.Stream) provision.Action {
	a := provision.Action{Kind: provision.KindStream, Name: s.Name, Account: account, Action: provision.Create,
		Diff: []string{fmt.Sprintf("messages: %d, durables: %d", s.State.Messages, len(s.Durables))}}
	if s.Bare { // the backup has only the stream's configuration
		a.Diff[0] = fmt.Sprintf("messages: none (they were in memory), durables: %d", len(s.Durables))
	}
	if bucket, isBucket := strings.CutPrefix(s.Name, "KV_"); isBucket {
		a.Kind, a.Name = provision.KindKV, bucket
	}
	return a
}
