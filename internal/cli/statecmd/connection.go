package statecmd

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/alecthomas/kong"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/applycmd"
	"github.com/cotalctl/cotalctl/internal/cli/doctorcmd"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/tool/state"
)

const (
	connectionName   = "connection" // its files have this name, with .json and with caSuffix
	connectionSchema = "cotalctl/connection/v1"
	caSuffix         = "-ca.pem"
)

// connection says how to reach a target's servers. It never has a login: the target has its own.
type connection struct {
	Schema string `json:"schema"`
	URL    string `json:"url"`
	CA     string `json:"-"` // remembered as a copy
	Cert   string `json:"cert,omitempty"`
	Key    string `json:"key,omitempty"`
}

// or fills in what c lacks.
func (c connection) or(d connection) connection {
	if c.Cert == "" && c.Key == "" {
		c.Cert, c.Key = d.Cert, d.Key
	}
	c.URL, c.CA = cmp.Or(c.URL, d.URL), cmp.Or(c.CA, d.CA)
	return c
}

// readConnection returns the zero value if there is no record.
func readConnection(record string) (c connection, err error) {
	path := record + ".json"
	if _, err := os.Stat(path); err != nil {
		return c, nil //nolint:nilerr // the command reports a folder that it cannot use
	}
	text, err := source.ReadFile(path)
	if err != nil || json.Unmarshal(text, &c) != nil || c.Schema != connectionSchema {
		return c, exit.Failed(fmt.Errorf("%s is damaged, or a newer cotalctl wrote it", show.Path(path)), "replace it with --server URL --remember")
	}
	if _, err := os.Stat(record + caSuffix); !errors.Is(err, fs.ErrNotExist) {
		c.CA = record + caSuffix
	}
	return c, nil
}

func (c connection) write(record string) error {
	c.Schema, c.URL = connectionSchema, connect.Redacted(c.URL)
	text, _ := json.MarshalIndent(c, "", " ") // strings always encode
	ca, err := []byte(nil), os.MkdirAll(filepath.Dir(record), files.DirMode)
	if err == nil && c.CA == "" {
		err = files.Remove(record + caSuffix)
	} else if err == nil {
		if ca, err = source.ReadFile(c.CA); err == nil {
			err = files.Replace(record+caSuffix, ca)
		}
	}
	if err != nil {
		return err
	}
	return files.Replace(record+".json", append(text, '\n'))
}

// ofContext returns the zero value for the name "".
func ofContext(name string) (connection, error) {
	if name == "" {
		return connection{}, nil
	}
	c, err := doctorcmd.LoadContext(name)
	if err != nil {
		return connection{}, doctorcmd.RefusedContext(name, nil, err)
	}
	return connection{URL: connect.Redacted(c.ServerURL()), CA: absolute(c.CA()), Cert: absolute(c.Certificate()), Key: absolute(c.Key())}, nil
}

func absolute(path string) string {
	if path == "" {
		return ""
	}
	return kong.ExpandPath(path)
}

// home returns the folder in which the command's target remembers its connection.
func (c command) home() string {
	switch {
	case c.get("conf") != "":
		return applycmd.ConfTarget(c.a, c.get("conf")).Home()
	case c.get("nsc") != "":
		store, _ := applycmd.NSCFlags{NscStore: c.get("nsc-store")}.Search().Find(c.get("nsc")) // the command reports the error
		return store.Home()
	}
	return c.get("dir")
}

// connected completes the flags of the connection, runs the command, and remembers the connection if that is wanted.
func (c command) connected() error {
	home, remember, own := c.home(), c.on("remember"), c.Selected().Name == "doctor" && (c.get("context") != "" || c.get("from") != "")
	if own || !c.servers {
		c.pinBroker(!own && home == c.get("dir"))
		return c.Run(c.a)
	}
	record := filepath.Join(home, connectionName)
	if conf := c.get("conf"); conf != "" { // the configurations of one folder share a home, but not their servers
		record = filepath.Join(home, filepath.Base(conf)+"."+connectionName)
	}
	known, err := readConnection(record)
	if named := c.get("server") != "" || c.get("context") != ""; remember && named {
		known = connection{} // nothing of the old one stays
	} else if err != nil {
		return err
	}
	use, err := c.choose(home, known)
	if err != nil {
		return err
	}
	if err := c.checkServers(use); err != nil {
		return err
	}
	for flag, value := range map[string]string{"server": use.URL, "tlsca": use.CA, "tlscert": use.Cert, "tlskey": use.Key} {
		c.set(flag, value)
	}
	c.pinBroker(home == c.get("dir"))
	if err := c.Run(c.a); err != nil || c.on("plan") || use.URL == "" {
		return err
	}
	if remember || c.a.State != nil && c.access >= state.Edits && known.URL == "" {
		return use.write(record)
	}
	return nil
}

// choose takes each setting from the first source that has it. A plain target ignores the environment until it remembers a connection,
// because scripts for earlier releases may run with NATS_URL set for another program.
func (c command) choose(home string, known connection) (connection, error) {
	use := connection{URL: c.get("server"), CA: c.get("tlsca"), Cert: c.get("tlscert"), Key: c.get("tlskey")}
	named, err := ofContext(c.get("context"))
	if use = use.or(named); err != nil || c.on("offline") || c.a.State == nil && known.URL == "" && !c.on("remember") {
		return use, err
	}
	if d, _ := space.OpenIfMade(home); use.URL == "" && d != nil && d.Serving(c.a.Ctx) != nil {
		return use, nil
	}
	use = use.or(connection{CA: absolute(os.Getenv("NATS_CA")), Cert: absolute(os.Getenv("NATS_CERT")), Key: absolute(os.Getenv("NATS_KEY"))})
	if use = use.or(known).or(connection{URL: connect.Redacted(os.Getenv("NATS_URL"))}); use.URL != "" {
		return use, nil
	}
	named, err = ofContext(os.Getenv("NATS_CONTEXT"))
	return use.or(named), err
}

// checkServers refuses a command that needs a URL and has none. On a shared directory it would use a broker whose streams end with the run.
func (c command) checkServers(use connection) error {
	const hint = "name the servers with --server URL, --context NAME or NATS_URL"
	switch shared := c.a.State != nil && c.a.State.Pointer.HoldsDir(); {
	case use.URL != "":
	case c.on("remember"):
		return exit.Usage(errors.New("--remember needs the URL of a server"), hint)
	case shared && (c.access >= state.Edits && c.name != "rotate operator" || c.name == "space backup") && !c.on("offline"):
		return exit.Usage(errors.New("the state remembers no server"), hint+"; --offline changes only the state")
	}
	return nil
}

// pinBroker lets the command reach a built-in broker with TLS, unless its flags name another server or a CA.
func (c command) pinBroker(ofDirectory bool) {
	tls, ok := c.Selected().Target.Addr().Interface().(interface{ PinBroker(dir string) })
	if !ok || !ofDirectory || c.get("tlsca") != "" {
		return
	}
	if broker := keydir.RecordedBroker(c.get("dir")); broker.Pin != "" && cmp.Or(c.get("server"), broker.URL) == broker.URL {
		if d, _ := space.OpenIfMade(c.get("dir")); d != nil && d.Announced(c.a.Ctx) != nil {
			tls.PinBroker(d.Path())
		}
	}
}
