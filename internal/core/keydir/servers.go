package keydir

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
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

type serverList struct {
	Schema  string   `json:"schema"`
	Servers []Server `json:"servers"` // sorted by address
}

// Servers returns the recorded external servers, sorted by address.
func (d *Dir) Servers() ([]Server, error) {
	var list serverList
	found, err := d.readNote(serversFile, &list)
	if err == nil && found && list.Schema != serversSchema {
		err = fmt.Errorf("%s has the schema %q, not %q", d.join(serversFile), list.Schema, serversSchema)
	}
	if err != nil {
		return nil, exit.WithHint(err, "restore the file, or delete it and name the servers with --server once more")
	}
	return list.Servers, nil
}

// RecordServers adds servers to the list, ignoring duplicates.
func (d *Dir) RecordServers(servers ...Server) error {
	had, err := d.Servers()
	if err != nil {
		return err
	}
	list := slices.Clone(had)
	for _, s := range servers {
		list = slice.AppendNew(list, s)
	}
	if len(list) == len(had) {
		return nil
	}
	slices.SortFunc(list, func(a, b Server) int {
		return cmp.Or(strings.Compare(a.Address, b.Address), strings.Compare(a.By, b.By), strings.Compare(a.Store, b.Store))
	})
	return d.writeNote(serversFile, serverList{serversSchema, list})
}
