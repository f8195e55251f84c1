package keydir

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/nats/census/servermemory"
)

// serversFile lists the directory's external servers.
const serversFile = "servers.json"

const serversSchema = "cotalctl/servers/v1"

// Server is an external server that uses the directory's keys.
type Server struct {
	Address string `json:"address"`         // HOST:PORT, or a URL without user information
	By      string `json:"by"`              // how it was recorded: "--server" or "broker config"
	Store   string `json:"store,omitempty"` // the --store of broker config
}

// The values of [Server.By].
const (
	ByFlag   = "--server"
	ByConfig = "broker config"
)

// Known is what a directory knows of its external servers.
type Known struct {
	Schema  string   `json:"schema"`
	Servers []Server `json:"servers"` // sorted by address
	servermemory.Memory
	Stores []string `json:"nsc_stores,omitempty"` // folders of the operator in which nsc may keep copies of the accounts
}

// KnownTo reads servers.json.
func KnownTo(d *Dir) (Known, error) {
	var k Known
	found, err := d.readJSON(serversFile, &k)
	if err == nil && found && k.Schema != serversSchema {
		err = fmt.Errorf("%s has the schema %q, not %q", d.join(serversFile), k.Schema, serversSchema)
	}
	if err != nil {
		return Known{}, exit.WithHint(err, "restore the file, or delete it and name the servers with --server once more")
	}
	return k, nil
}

// EditKnown changes servers.json.
func EditKnown(d *Dir, edit func(*Known)) error {
	k, err := KnownTo(d)
	if err != nil {
		return err
	}
	was := fmt.Sprint(k)
	edit(&k)
	if fmt.Sprint(k) == was {
		return nil
	}
	k.Schema, k.Servers = serversSchema, append([]Server{}, k.Servers...)
	slices.SortFunc(k.Servers, func(a, b Server) int {
		return cmp.Or(strings.Compare(a.Address, b.Address), strings.Compare(a.By, b.By), strings.Compare(a.Store, b.Store))
	})
	return d.writeJSON(serversFile, k)
}

// Servers returns the recorded external servers, sorted by address.
func (d *Dir) Servers() ([]Server, error) {
	k, err := KnownTo(d)
	return k.Servers, err
}

// RecordServers adds servers to the list, ignoring duplicates.
func (d *Dir) RecordServers(servers ...Server) error {
	return EditKnown(d, func(k *Known) {
		for _, s := range servers {
			k.Servers = slice.AppendNew(k.Servers, s)
		}
	})
}
