package transfer

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/nats/census/servermemory"
	"github.com/cotalctl/cotalctl/internal/nats/snapshot"
)

// This file has the checks that refuse a restore onto servers where the space is still in use.
//
// A drill is a trial restore, to test a backup. A drill in a copy of the directory is dangerous: the copy remembers the production servers, and
// the restore would block the space's clients there.

var errHoldsMessages = errors.New("a restore would replace them")

func refuseMessages(stream string, count uint64) error {
	return exit.Refused(fmt.Errorf("stream %s holds %d messages: %w", stream, count, errHoldsMessages),
		"restore into a broker whose store does not have the space, and do not provision it first")
}

// checkEmpty connects to each account, and fails if a stream holds messages.
func (i *importer) checkEmpty() error {
	return eachAccount(i.space, access{subjects: snapshot.Reading()}, func(_ *keydir.Account, c *snapshot.Client) error {
		names, err := c.Names(i.space.Env.Context)
		for _, name := range names {
			stream, err := c.Info(i.space.Env.Context, name)
			if err != nil {
				return err
			}
			if n := stream.State.Messages; n > 0 {
				return refuseMessages(name, n)
			}
		}
		return err
	})
}

// checkUnused fails if the space is in use on servers that already have its accounts. It runs during the plan.
//
// It looks for messages by logging in to each account. It asks through the system account if that login is impossible, or if the restore may be a
// drill. A possible drill is refused unless the servers seem to have lost the space: they have restarted since the backup, and have no streams.
func (i *importer) checkUnused() error {
	keyMissing, err := i.lacksSigningKey()
	if err != nil {
		return err
	}
	mayBeDrill := i.want.Remembered && i.isCopy() // Remembered: the user has not named the servers
	if canLogIn := !keyMissing; canLogIn {
		if err := i.checkEmpty(); err != nil {
			return err
		}
		if !mayBeDrill {
			return nil
		}
	}
	found, err := i.gatherAccounts()
	if err != nil {
		return err
	}
	streams := streamsIn(found)
	for _, s := range streams {
		if s.Messages > 0 {
			return refuseMessages(s.Name, s.Messages)
		}
	}
	ranSinceBackup := slices.ContainsFunc(found.Varz.Answers, func(a doctor.Answer[doctor.Varz]) bool {
		return a.Data != nil && a.Data.Start.Before(i.backup.Manifest.Began)
	})
	if mayBeDrill && (ranSinceBackup || len(streams) > 0) {
		return exit.Refused(fmt.Errorf("%s may be a copy, and the servers that it remembers do not seem to have lost space %s, which would be shut there",
			show.Path(i.space.Request.Dir), i.space.Name),
			"for a drill, name other servers with --server; to restore there, add --server "+show.Arg(connect.Redacted(i.space.Request.Server)))
	}
	return nil
}

// isCopy reports whether the directory has the space, but may not be the one that has made the backup.
func (i *importer) isCopy() bool {
	hasSpace := i.progress.Before != nil
	backupWins := !i.progress.Keep       // the directory that made a backup would not be older than it
	mayLackRecords := i.progress.Partial // nor would it miss credentials that the backup knows
	return hasSpace && (backupWins || mayLackRecords)
}

// lacksSigningKey reports whether an external server lacks a signing key of the directory, so that cotalctl cannot log in. A server with an empty
// disk starts with the accounts in its configuration, which may be from before a key rotation.
func (i *importer) lacksSigningKey() (bool, error) {
	all, err := i.space.Writer().InOrder()
	for _, a := range all {
		serverJWTs, err := i.space.Servers.JWTsOf(a.Public)
		if err != nil {
			return false, err
		}
		if slices.ContainsFunc(serverJWTs, func(token string) bool { return !keydir.ListsSigningKey(token, a.Signing) }) {
			return i.space.Servers.External(), nil
		}
	}
	return false, err
}

// gatherAccounts lists the streams through the system account. [importer.clearStreams] checks again after the accounts are blocked.
func (i *importer) gatherAccounts() (*doctor.Snapshot, error) {
	var accounts []doctor.Account
	for _, c := range sorted.Values(i.claims()) {
		accounts = append(accounts, doctor.Account{Name: c.Name, Key: c.Subject})
	}
	return i.askServers("the streams of space "+i.space.Name, accounts)
}

func (i *importer) askServers(about string, accounts []doctor.Account) (found *doctor.Snapshot, err error) {
	options := doctor.Options{Timeout: i.space.Request.Timeout, Now: i.space.Env.Now, Servers: max(1, len(ServerNames(i.space))), Accounts: accounts}
	err = i.space.Servers.AsDoctor(func(nc *nats.Conn) (err error) {
		found, err = space.Gather(i.space.Env.Context, nc, options)
		return err
	})
	if err != nil {
		return nil, connect.Explained("ask the servers for "+about, err)
	}
	return found, nil
}

func streamsIn(found *doctor.Snapshot) (all []doctor.Stream) {
	for _, account := range found.Accounts {
		for _, answer := range account.Streams.Answers {
			all = append(all, cmp.Or(answer.Data, &doctor.Jsz{}).Streams...)
		}
	}
	return all
}

// checkOtherBrokers refuses a server that a copied directory remembers but the user did not name: in a restore drill, that server is production.
func (i *importer) checkOtherBrokers() error {
	links := i.space.Servers.Set.Links()
	if !i.isCopy() || len(links) < 2 {
		return nil
	}
	named := slice.Map(strings.Split(i.space.Request.Server, ","), servermemory.Address)
	for _, link := range links[1:] { // the first link is the broker to restore to; the rest are the directory's other brokers
		if address := servermemory.Address(link.URL); !slices.Contains(named, address) {
			return exit.Refused(fmt.Errorf("%s remembers the server at %s, which runs, and would shut space %s too",
				show.Path(i.space.Request.Dir), address, i.space.Name), "to leave it alone, as in a drill, run cotalctl broker forget "+address+
				" --dir "+show.Arg(i.space.Request.Dir)+"; if it is a leaf node, add it to --server")
		}
	}
	return nil
}
