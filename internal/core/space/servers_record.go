package space

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/nats/census"
	"github.com/cotalctl/cotalctl/internal/nats/census/servermemory"
)

// Record stores what the command has learned about the servers, so that a later command notices when its change would miss a server.
func (v *Servers) Record() error { return v.remember(v.Req.Server) }

// remember is like [Servers.Record], but it records the given URLs in place of the URLs of --server.
func (v *Servers) remember(urls string) error {
	if v.writer.PushOnly {
		return nil
	}
	known, err := keydir.KnownTo(v.Dir)
	if err != nil {
		return err
	}
	fresh, err := addressesToRecord(v, known, urls)
	if err != nil {
		return err
	}
	edit := func(k *keydir.Known) {
		forget(k, v.Req.forget...)
		k.Memory = k.Declare(v.Req.ownLogins...) // the leaf nodes that have logins of their own
		k.Servers = slice.AppendNew(k.Servers, fresh...)
		if o := v.Req.operator; o != nil && o.Store != "" {
			k.Stores = slice.AppendNew(k.Stores, o.Store)
		}
		if v.searched { // add the servers that this run has found
			k.Memory = remember(k.Memory, v.Set.Roll())
		}
	}
	// Try the edit in memory first, so that the lock is taken only if something changes.
	before := fmt.Sprint(known)
	edit(&known)
	if fmt.Sprint(known) == before {
		return nil
	}
	return v.writer.Update(v.Env.Context, func(accounts.Locked) error { return keydir.EditKnown(v.Dir, edit) })
}

// addressesToRecord returns the addresses in urls that are not yet recorded as named with --server. It returns none if the command has found
// only the broker that runs on the directory itself, because later commands find that broker without a record.
func addressesToRecord(v *Servers, known keydir.Known, urls string) (fresh []keydir.Server, err error) {
	for url := range strings.SplitSeq(connect.Redacted(urls), ",") {
		server := keydir.Server{Address: servermemory.Address(url), By: keydir.ByFlag}
		if url != "" && !slices.Contains(known.Servers, server) {
			fresh = append(fresh, server)
		}
	}
	if len(fresh) == 0 {
		return nil, nil
	}
	running, err := v.Dir.RunningBroker(v.Env.Context)
	onlyOne := len(v.Reached()) < 2 && len(v.Set.Roll().Strangers) == 0 // strangers are linked servers of other operators
	isOwnBroker := running != nil && v.connected[running.ServerID] != ""
	if isOwnBroker && onlyOne {
		return nil, nil
	}
	if errors.Is(err, keydir.ErrLocked) { // it is unknown whether a broker runs on the directory, so record the addresses
		err = nil
	}
	return fresh, err
}

// NoteSilent prints a note for each address at which no server has ever answered, although "broker config" was run for it or --server lists
// it. Such a server may not exist, so it is no reason to fail. Call it after a push.
func (v *Servers) NoteSilent() error {
	known, err := keydir.KnownTo(v.Dir)
	if err != nil || v.Set == nil {
		return err
	}
	if v.Req.stated.Servers > 0 || v.Set.Roll().HasGaps() { // a missing server is then an error, and needs no note
		return nil
	}
	configured := slice.Filter(known.Servers, func(at keydir.Server) bool { return at.By == keydir.ByConfig })
	fromConfigs := slice.Map(configured, func(at keydir.Server) string { return at.Address })
	fromURLs := slice.Map(strings.Split(v.url, ","), servermemory.Address)
	var silent []string
	for _, addresses := range [][]string{fromConfigs, fromURLs} {
		// If the push has reached as many servers as a list has addresses, none is taken to be missing, even if an address does not answer.
		if len(addresses) > len(v.Result.Servers) {
			silent = sorted.Set(silent, slices.DeleteFunc(addresses, v.Set.Greets)) // Greets: a server answers there
		}
	}
	for _, at := range silent {
		if !slices.ContainsFunc(known.Seen, func(k census.Seen) bool { return k.Address == at }) {
			fmt.Fprintf(v.Env.Notes, "cotalctl: note: no server answers at %s; if one starts there, run this again, and otherwise %s\n",
				at, v.Req.forgetCommand(at))
		}
	}
	return nil
}

// RememberServers adds the servers that have answered a roll call to those that the directory expects from now on. It is for a command that
// has not opened a [Space].
func RememberServers(env *Env, d *keydir.Dir, expected census.Roll) error {
	return WriterOf(env, d, noSpace, recordWait).Update(env.Context, func(accounts.Locked) error {
		return keydir.EditKnown(d, func(k *keydir.Known) {
			k.Memory = remember(k.Memory, expected)
		})
	})
}

// remember adds the servers that have answered in this run to those that later runs must reach. Unlike Known.Servers, which has the
// addresses that users have given, a Memory has the servers that were seen to run.
func remember(known census.Memory, answered census.Roll) census.Memory {
	answered.Memory = known
	return answered.Remembered()
}

// recordWait is how long a small edit of the records waits for a lock.
const recordWait = 2 * time.Second

// RecordConfig records that a configuration was printed for a server with the given listen address and store.
func RecordConfig(env *Env, dir, address, store string) error {
	return Edit(env, dir, recordWait, func(d *keydir.Dir) error {
		return WriterOf(env, d, noSpace, recordWait).Update(env.Context, func(accounts.Locked) error {
			return d.RecordServers(keydir.Server{Address: address, By: keydir.ByConfig, Store: store})
		})
	})
}

// Forget removes a server's name from a directory's records, and returns what it has removed. See [census.Memory.Forget]. With ownLogins it then
// declares that the leaf nodes of that name have logins of their own, so they need no account JWT and no command waits for them.
func Forget(env *Env, dir, name string, ownLogins bool) (removed []string, err error) {
	d, err := keydir.OpenRecords(dir)
	if errors.Is(err, keydir.ErrNotMade) {
		return nil, record.NoDir(dir, keydir.ErrNotMade)
	} else if err != nil {
		return nil, err
	}
	edit := func(k *keydir.Known) {
		gone := k.Gone
		removed = forget(k, name)
		if ownLogins {
			k.Memory = k.Declare(name)
			k.Gone = gone // forget may have recorded the name as a cluster that is gone; undo that, because it names leaf nodes
		}
	}
	err = WriterOf(env, d, noSpace, 0).Update(env.Context, func(accounts.Locked) error { return keydir.EditKnown(d, edit) })
	return removed, err
}

// forget removes the named servers from k, with the addresses that lead only to them. It describes what it has removed.
func forget(k *keydir.Known, names ...string) (removed []string) {
	var addresses []string
	k.Memory, removed, addresses = k.Forget(names...)
	k.Servers = slices.DeleteFunc(k.Servers, func(s keydir.Server) bool {
		gone := slices.Contains(addresses, s.Address)
		if gone {
			removed = append(removed, "address "+s.Address)
		}
		return gone
	})
	return sorted.Set(removed)
}

// ownServers lists the recorded addresses of a directory's servers. foreignServer reports that none of the urls is among these addresses.
func ownServers(d *keydir.Dir, urls string) (list string, foreignServer bool) {
	known, _ := d.Servers() // it is only for a hint
	own := sorted.Set(slice.Map(known, func(s keydir.Server) string { return servermemory.Address(s.Address) }))
	isOwn := func(url string) bool { return slices.Contains(own, servermemory.Address(url)) }
	return textfmt.Some(own, 5), !slices.ContainsFunc(strings.Split(connect.Redacted(urls), ","), isOwn)
}

// RecordedAddresses lists the addresses that a directory has on record, for a hint.
func RecordedAddresses(dir string) string {
	d, err := keydir.OpenRecords(dir)
	if err != nil {
		return ""
	}
	list, _ := ownServers(d, "")
	return list
}
