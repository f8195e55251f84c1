package cbqscmd

import (
	"cmp"
	"crypto/ed25519"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/cotalctl/cotalctl/broker/cbqs/keyfile"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/wire/cbqs"
	"github.com/cotalctl/cotalctl/wire/cbqs/dial"
)

// cbqsDefaultsFile is in the working directory.
const cbqsDefaultsFile = "cbqs.json"

// cbqsDefaults are the settings that the commands in one folder share. They apply only to the chain in Chain.
type cbqsDefaults struct {
	Chain         string  `json:"chain"`
	CA            string  `json:"ca,omitzero"`
	AllowLoopback bool    `json:"allow_loopback,omitzero"`
	Stream        cbqs.ID `json:"stream,omitzero"` // the stream last created in this folder
}

// readCBQSDefaults returns the zero value if there is no file.
func readCBQSDefaults() (d cbqsDefaults, err error) {
	text, err := source.ReadFile(cbqsDefaultsFile)
	if errors.Is(err, fs.ErrNotExist) {
		return d, nil
	} else if err != nil {
		return d, err
	}
	if err := json.Unmarshal(text, &d, json.RejectUnknownMembers(true)); err != nil {
		return d, exit.Failed(fmt.Errorf("%s: %w", cbqsDefaultsFile, err), "the valid keys are chain, ca, allow_loopback and stream")
	}
	return d, nil
}

// updateCBQSDefaults reads the file, applies edit and writes it back.
func updateCBQSDefaults(edit func(*cbqsDefaults)) error {
	d, err := readCBQSDefaults()
	if err != nil {
		return err
	}
	edit(&d)
	text, err := json.Marshal(d, jsontext.WithIndent("  "))
	if err != nil {
		return err
	}
	return files.Replace(cbqsDefaultsFile, append(text, '\n'))
}

// cbqsChainFlag names where snapshots come from.
type cbqsChainFlag struct {
	Chain string `help:"The chain: a node's URL, or a file or folder of snapshots. Default: COTALCTL_CBQS_CHAIN, else that of cbqs.json." placeholder:"URL|FILE"`
}

// named returns the chain that the flag or the environment names, or "".
func (f cbqsChainFlag) named() string { return cmp.Or(f.Chain, os.Getenv("COTALCTL_CBQS_CHAIN")) }

// defaults reads cbqs.json, but ignores it if another chain is named: a trial's CA and loopback setting must not apply to a real provider.
func (f cbqsChainFlag) defaults() (cbqsDefaults, error) {
	d, err := readCBQSDefaults()
	if named := f.named(); named != "" && named != d.Chain {
		d = cbqsDefaults{Chain: named}
	}
	return d, err
}

var errNoCBQSChain = errors.New("no chain is named")

// location returns the chain's URL or file, and fails if none is named.
func (f cbqsChainFlag) location() (string, error) {
	d, err := f.defaults()
	if err == nil && d.Chain == "" {
		err = exit.Usage(errNoCBQSChain, "give --chain, or start cotalctl cbqs serve in this folder and wait for its line \"writer of space\"")
	}
	return d.Chain, err
}

// cbqsDialFlags are the flags that say how to reach a stream's provider.
type cbqsDialFlags struct {
	cbqsChainFlag
	Endpoint      string `group:"Connection:" name:"url" aliases:"endpoint" help:"The provider's wss:// endpoint. Default: those on the chain." placeholder:"URL"`
	CA            string `group:"Connection:" name:"tlsca" aliases:"ca" type:"path" help:"CA certificates that the provider is checked against. Default: that of cbqs.json, else the system's." placeholder:"FILE"`
	AllowLoopback bool   `group:"Connection:" help:"Allow a provider on this machine. Default: as in cbqs.json."`
}

func (f cbqsDialFlags) policy() (dial.Policy, error) {
	d, err := f.defaults()
	if err != nil {
		return dial.Policy{}, err
	}
	roots, err := flags.ReadCAs(cmp.Or(f.CA, d.CA), "--tlsca")
	return dial.Policy{AllowLoopback: f.AllowLoopback || d.AllowLoopback, TLS: &tls.Config{RootCAs: roots}}, err
}

// cbqsGrantFlag names a grant.
type cbqsGrantFlag struct {
	Grant string `default:"holder.grant" help:"The grant. Default: holder.grant." placeholder:"FILE"`
}

func (f cbqsGrantFlag) grant() (*cbqs.Grant, error) {
	g, err := keyfile.ReadGrant(f.Grant)
	if err != nil {
		return nil, exit.Failed(err, "the stream's owner signs a grant with cotalctl cbqs grant")
	}
	return g, nil
}

func (f cbqsSessionFlags) holder() (*cbqs.Grant, ed25519.PrivateKey, error) {
	g, err := f.grant()
	if err != nil {
		return nil, nil, err
	}
	key, err := keyfile.ReadKey(f.Key)
	if err == nil && cbqs.KeyOf(key) != g.HolderKey {
		err = fmt.Errorf("%s is not the key of the grant's holder: its public key is %s, not %s", f.Key, cbqs.KeyOf(key), g.HolderKey)
	}
	if err != nil {
		return nil, nil, exit.Failed(err, "name the holder's key with --key")
	}
	return g, key, nil
}

type cbqsJSONFlag struct {
	flags.OutputFlag
	JSON bool `name:"json" hidden:"" help:"The same as -o json."`
}

func (f cbqsJSONFlag) json() bool { return f.JSON || f.OutputFlag.JSON() }

// print writes facts as a table or as JSON. Their names are those of the specification.
func (f cbqsJSONFlag) print(w io.Writer, schema string, facts []fact) error {
	if !f.json() {
		return writeFacts(w, facts)
	}
	document := map[string]any{"schema": schema}
	for _, fact := range facts {
		document[fact.name] = fact.value
	}
	return app.WriteJSON(w, document)
}

// cbqsMillis is a duration above zero, in milliseconds.
type cbqsMillis uint64

// UnmarshalText parses the flag's value.
func (f *cbqsMillis) UnmarshalText(text []byte) error {
	d, ok := source.ParseDuration(string(text))
	if !ok || d < time.Millisecond {
		return fmt.Errorf("%q is not a duration of at least 1ms, such as 30s or 7d", text)
	}
	*f = cbqsMillis(d.Milliseconds())
	return nil
}

// cbqsByteCount is a size above zero.
type cbqsByteCount uint64

// UnmarshalText parses the flag's value.
func (f *cbqsByteCount) UnmarshalText(text []byte) error {
	for unit, shift := range map[string]int{"": 0, "KiB": 10, "MiB": 20, "GiB": 30} {
		digits, ok := strings.CutSuffix(string(text), unit)
		if n, err := strconv.ParseUint(digits, 10, 64-shift); ok && err == nil && n > 0 {
			*f = cbqsByteCount(n << shift)
			return nil
		}
	}
	return fmt.Errorf("%q is not a size above zero, such as 4096, 64KiB or 1GiB", text)
}

// cbqsSet copies an optional flag to field, unless the flag is nil.
func cbqsSet[F, T ~uint16 | ~uint32 | ~uint64](field *T, flag *F) {
	if flag != nil {
		*field = T(*flag)
	}
}
