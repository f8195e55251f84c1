package space

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space/embedded"
)

// keepsMemory reports whether the space is created with a stream or durable in memory storage. These are lost when the broker stops.
func keepsMemory(c *contract.Contract) bool {
	for _, r := range c.Resources {
		if r.Config["storage"] == "memory" {
			return true
		}
	}
	for _, d := range c.Consumers {
		if d.Standing && d.Config["mem_storage"] == true { // a standing durable is created with the space, and not for a user
			return true
		}
	}
	return false
}

// InMemory returns a function that reports whether a plan action changes something that the broker keeps only in memory: a memory stream or bucket
// (with its durables and KV entries), or one of the space's own memory durables on a file stream.
func InMemory(s record.Loaded) (func(provision.Action) bool, error) {
	scope, err := compile.NewScope(s.Contract, s.Topology, nil, compile.Input{Values: map[string]any{compile.SpaceParam: s.Name}})
	if err != nil {
		return nil, err
	}
	objects, parents := map[[2]string]bool{}, map[[2]string]bool{} // by account and name; the children of parents are in memory too
	for id, r := range s.Contract.Resources {
		if r.Config["storage"] != "memory" {
			continue
		}
		stream, err := scope.StreamName(id)
		if err != nil {
			return nil, err
		}
		account := scope.Account(id)
		objects[[2]string{account, stream}], parents[[2]string{account, stream}] = true, true
		if r.Bucket {
			parents[[2]string{account, strings.TrimPrefix(stream, "KV_")}] = true // actions on records name the bucket
		}
	}
	for _, d := range s.Contract.Consumers {
		if d.Config["mem_storage"] != true || !d.Standing {
			continue
		}
		stream, err := scope.StreamName(d.Resource)
		if err != nil {
			return nil, err
		}
		name, err := scope.Text(d.Name)
		if err != nil {
			return nil, err
		}
		objects[[2]string{scope.Account(d.Resource), stream + "/" + name}] = true
	}
	return func(a provision.Action) bool {
		parent, _, isChild := strings.Cut(a.Name, "/")
		return objects[[2]string{a.Account, a.Name}] || isChild && parents[[2]string{a.Account, parent}]
	}, nil
}

// recreateMemoryStores recreates the streams and durables that use memory storage, since the embedded broker starts without them. It skips the
// accounts in newAccounts, which do not exist yet.
func (s *Space) recreateMemoryStores(newAccounts ...string) error {
	if s.Servers.Broker == nil || s.restored || !keepsMemory(s.Contract) {
		return nil
	}
	inMemory, err := InMemory(s.Loaded)
	if err != nil {
		return err
	}
	plan, err := s.session.Plan(s.Env.Context, newAccounts)
	if err != nil {
		return err
	}
	plan.Actions = slices.DeleteFunc(plan.Actions, func(a provision.Action) bool {
		recreates := a.Action == provision.Create && inMemory(a)
		return !recreates || slices.Contains(newAccounts, a.Account)
	})
	err = plan.Apply(s.Env.Context, nil)
	s.restored = err == nil
	return err
}

// Plan notes for things that are created in the embedded broker's memory.
const (
	memoryOfSpace  = "in memory: cotalctl broker run recreates it at each start; with a stock nats-server, run provision again"
	memoryOfHolder = "in memory: it is lost when this command exits; provision it on the running broker, and again after each restart"
)

// noteMemoryStores adds note to the actions that create something in memory, if the broker is embedded or does not exist yet.
func noteMemoryStores(s *Space, plan *provision.Plan, note string) error {
	isEmbedded := s.Servers.Broker != nil || s.Dir == nil
	if !isEmbedded || !keepsMemory(s.Contract) {
		return nil
	}
	inMemory, err := InMemory(s.Loaded)
	if err != nil {
		return err
	}
	for i, a := range plan.Actions {
		if a.Action == provision.Create && inMemory(a) {
			plan.Actions[i].Diff = append(plan.Actions[i].Diff, note)
		}
	}
	return nil
}

// restoreTime is the timeout for restoring one space when a broker starts.
const restoreTime = 10 * time.Second

// Restore recreates all streams and durables with memory storage in a broker that has just started. A failure is only a warning: the
// space's file streams still work, and provision creates the rest. If the directory has no other server, Restore also records that the
// accounts need no push.
func (h *Hosted) Restore(env *Env, broker *embedded.Server) {
	elsewhere, readErr := h.dir.Servers()
	for _, hosted := range h.spaces {
		if readErr == nil && len(elsewhere) == 0 { // the directory's only server has just loaded the accounts
			keydir.NotPushedFlag.Set(h.dir, hosted.Space, false)
		}
		migrating := hosted.Away != ""
		onCluster := hosted.Replicas > 1
		if migrating || onCluster || !keepsMemory(hosted.contract) {
			continue
		}
		if err := hosted.restore(env, h, broker); err != nil {
			fmt.Fprintf(env.Notes, "cotalctl: warning: the memory streams of space %s were not recreated: %s; run cotalctl provision space %s\n",
				hosted.Space, err, hosted.Space)
		}
	}
}

func (r hostedSpace) restore(env *Env, h *Hosted, broker *embedded.Server) error {
	topology, err := record.TopologyOf(record.Choice{}, r.contract, r.Record)
	if err != nil {
		return err
	}
	s := NewSpace(env, Request{Timeout: restoreTime}, ToEdit).WithContract(r.Space, r.SpaceInfo, r.contract, topology)
	s.Dir = h.dir
	s.Attach()
	s.Servers.use(broker)
	if pin, _ := broker.Pin(); pin != "" { // the broker uses TLS, so trust its certificate
		s.Servers.opts = []nats.Option{connect.Pinned(broker.Pin)}
	}
	s.session = s.Stores().Open()
	defer s.session.Close()
	return s.recreateMemoryStores()
}
