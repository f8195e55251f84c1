//go:build integration && unix

package changes

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/spaceservers"
)

// transferSetup describes a broker. The zero value is one server with room for everything.
type transferSetup struct {
	servers   int
	jetstream string // more settings for the block jetstream
	config    string // more settings at the top level
}

// transferBroker is a space directory with its servers.
type transferBroker struct {
	t        *testing.T
	dir, url string
	servers  *natstest.Servers
	stores   map[string]string // by the name of the server
	user     natstest.Creds    // has all permissions in the first space
}

const transferProfiles = "profiles: {web: {publish: hello}}\n"

func transferStart(t *testing.T, space string, setup transferSetup) *transferBroker {
	b := &transferBroker{t: t, dir: filepath.Join(t.TempDir(), "dir"), stores: map[string]string{}}
	b.apply(space, transferProfiles, "--offline")
	plan := spaceservers.Plan(t, natstest.Must(keydir.Open(b.dir))(t), cmp.Or(setup.servers, 1))
	b.user = plan.Users()[0]
	plan.Users = func() []natstest.Creds { return []natstest.Creds{b.user} } // the account of a later space may be shut
	stock := plan.Config
	plan.Config = func(at natstest.Place, store string) string {
		b.stores[at.Name] = store
		return strings.Replace(stock(at, store), "jetstream: {", "jetstream: {"+setup.jetstream, 1) + setup.config
	}
	b.servers = natstest.StartServers(t, plan)
	b.url = b.servers.URL()
	return b
}

func (b *transferBroker) flags() []string {
	flags := []string{"--dir", b.dir, "--timeout", natstest.Patience.String()}
	if b.url != "" {
		flags = append(flags, "--server", b.url)
	}
	return flags
}

func (b *transferBroker) run(args ...string) {
	b.t.Helper()
	transferRun(append(args, b.flags()...)...).must(b.t)
}

// apply returns the file of the policy.
func (b *transferBroker) apply(space, policy string, flags ...string) string {
	b.t.Helper()
	file := transferFile(b.t, space+".yaml", "policy: "+space+"\n"+policy)
	b.run(append([]string{"apply", file, "--yes"}, flags...)...)
	return file
}

func (b *transferBroker) connect(user natstest.Creds) (jetstream.JetStream, error) {
	nc, err := natstest.Dial(b.servers.URL(), user.Option(), nats.NoReconnect())
	if err != nil {
		return nil, err
	}
	b.t.Cleanup(nc.Close)
	return natstest.JetStream(nc)
}

func (b *transferBroker) copyOfDir() string {
	dir := filepath.Join(b.t.TempDir(), "copy")
	rig.CopyTree(b.t, b.dir, dir)
	return dir
}

// loseStreams restarts a single server without its streams.
func (b *transferBroker) loseStreams() {
	b.servers.Stop(0)
	for _, store := range b.stores {
		natstest.OK(b.t, os.RemoveAll(filepath.Join(store, "jetstream")))
	}
	b.servers.Start(0)
	b.servers.AwaitReady()
}

// describe adds to state the files of the directory, and the accounts, streams and durables of the servers.
func (b *transferBroker) describe(name string, state map[string]string) {
	b.describeFiles(name+" file ", b.dir, state)
	for _, s := range b.servers.Embedded {
		at := name + " " + s.Name()
		b.describeFiles(at+" account ", filepath.Join(b.stores[s.Name()], "resolver"), state)
		all := natstest.Must(s.Jsz(&server.JSzOptions{Accounts: true, Streams: true, Consumer: true, Config: true}))(b.t)
		for _, account := range all.AccountDetails {
			for _, stream := range account.Streams {
				id := at + " stream " + account.Id + " " + stream.Name
				state[id] = fmt.Sprint(stream.Created, stream.State.Msgs, stream.State.LastSeq)
				for _, c := range stream.Consumer {
					if c.Config.Durable != "" {
						state[id+"/"+c.Name] = fmt.Sprint(c.AckFloor.Stream)
					}
				}
			}
		}
	}
}

// describeFiles leaves out the empty files, which are locks.
func (b *transferBroker) describeFiles(prefix, folder string, state map[string]string) {
	files := os.DirFS(folder)
	natstest.OK(b.t, fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := fs.ReadFile(files, name)
		if len(text) > 0 {
			state[prefix+name] = fmt.Sprintf("%.6x", sha256.Sum256(text))
		}
		return err
	}))
}
