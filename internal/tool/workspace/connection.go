package workspace

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/connect"
)

const (
	recordName   = "connection" // its files have this name, with .json and with caSuffix
	recordSchema = "cotalctl/connection/v1"
	caSuffix     = "-ca.pem"
)

// Connection is what one source says about the servers. Only the flags may have a login in the URL, and it is never remembered.
type Connection struct {
	URL   string `json:"url"`
	CA    string `json:"-"` // remembered as a copy
	Cert  string `json:"cert,omitempty"`
	Key   string `json:"key,omitempty"`
	First bool   `json:"-"` // the dialer detects it

	Servers  int            `json:"servers,omitempty"`
	Clusters map[string]int `json:"clusters,omitempty"`
}

// storedConnection is a remembered connection as it is stored.
type storedConnection struct {
	Schema string `json:"schema"`
	Connection
}

// or fills in what c lacks. The number of servers belongs to the URL that it was given with.
func (c Connection) or(d Connection) Connection {
	if c.Cert == "" && c.Key == "" {
		c.Cert, c.Key = d.Cert, d.Key
	}
	c.URL, c.CA, c.First = cmp.Or(c.URL, d.URL), cmp.Or(c.CA, d.CA), c.First || d.First
	if connect.Redacted(c.URL) != d.URL {
		return c
	}
	c.Servers = cmp.Or(c.Servers, d.Servers)
	if c.Clusters == nil {
		c.Clusters = d.Clusters
	}
	return c
}

// readConnection returns the zero value if there is no record.
func readConnection(name string) (Connection, error) {
	path := name + ".json"
	if _, err := os.Stat(path); err != nil {
		return Connection{}, nil //nolint:nilerr // the command reports a folder that it cannot use
	}
	var r storedConnection
	text, err := source.ReadFile(path)
	if err != nil || json.Unmarshal(text, &r) != nil || r.Schema != recordSchema || r.Servers < 0 {
		return Connection{}, exit.Failed(fmt.Errorf("%s is damaged, or a newer cotalctl wrote it", show.Path(path)), "replace it with --server URL --remember")
	}
	if _, err := os.Stat(name + caSuffix); !errors.Is(err, fs.ErrNotExist) {
		r.CA = name + caSuffix
	}
	return r.Connection, nil
}

func (c Connection) write(name string) error {
	if err := files.MkdirAll(filepath.Dir(name)); err != nil {
		return err
	}
	if err := c.copyCA(name + caSuffix); err != nil {
		return err
	}
	c.URL = connect.Redacted(c.URL)
	text, _ := json.MarshalIndent(storedConnection{recordSchema, c}, "", " ") // strings and numbers always encode
	return files.Replace(name+".json", append(text, '\n'))
}

func (c Connection) copyCA(to string) error {
	if c.CA == "" {
		return files.Remove(to)
	}
	ca, err := source.ReadFile(c.CA)
	if err != nil {
		return err
	}
	return files.Replace(to, ca)
}
