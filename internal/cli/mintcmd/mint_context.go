package mintcmd

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/alecthomas/kong"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/minting"
)

// contextMark starts the description of a context that mint wrote. mint overwrites no other file.
const contextMark = "cotalctl mint: "

// ContextPath returns the nats context file to write: --context-out, or else a name such as web.json for web.creds.
func (c *MintCmd) ContextPath() string {
	return cmp.Or(c.ContextOut, strings.TrimSuffix(c.Out, ".creds")+".json")
}

// checkContext refuses a bad --context-out before anything is minted.
func (c *MintCmd) checkContext(a *app.App) error {
	switch {
	case !a.Given["context-out"]:
		return nil
	case c.NoContext:
		return exit.Usage(errors.New("--context-out cannot be used with --no-context"), "")
	case !strings.HasSuffix(c.ContextOut, ".json") || kong.ExpandPath(c.ContextOut) == kong.ExpandPath(c.Out):
		return exit.Usage(fmt.Errorf("--context-out must be a separate file that ends in .json, not %q", c.ContextOut), "")
	}
	if _, err := os.Stat(filepath.Dir(c.ContextOut)); err != nil {
		return err
	}
	_, err := earlierContext(c.ContextOut)
	return err
}

// earlierContext returns the settings of the context that mint wrote at path, or none where there is no file. It refuses any other file.
func earlierContext(path string) (map[string]any, error) {
	settings := map[string]any{}
	info, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return settings, nil
	}
	if err != nil {
		return nil, err
	}
	if info.Mode().IsRegular() {
		data, err := source.ReadFile(path)
		if err != nil {
			return nil, err
		}
		if json.Unmarshal(data, &settings) == nil && strings.HasPrefix(fmt.Sprint(settings["description"]), contextMark) {
			return settings, nil
		}
	}
	return nil, exit.Refused(fmt.Errorf("%s is not a context that mint wrote", show.Path(path)), "name another file with --context-out")
}

// ContextFor returns the nats context to write, or nil. A failure is an error with --context-out, and otherwise a note.
func (c *MintCmd) ContextFor(a *app.App, m *minting.Minted, tls connect.TLS) ([]byte, error) {
	if c.ContextOut != "" {
		return c.contextText(m, tls)
	}
	if !m.Policy || c.NoContext || !m.Of.ConnectsVia(contract.ViaStandard, contract.ViaWebSocket) {
		return nil, nil
	}
	text, err := c.contextText(m, tls)
	if err != nil {
		app.PrintLines(a.Stderr, fmt.Sprintf("cotalctl: note: no context for the nats command was written: %s", err))
	}
	return text, nil
}

// contextText builds the context. It keeps what the user added to the existing context file, and that file's URL if no server is known.
func (c *MintCmd) contextText(m *minting.Minted, tls connect.TLS) ([]byte, error) {
	settings, err := earlierContext(c.ContextPath())
	if err != nil {
		return nil, err
	}
	url, err := m.ClientURL()
	if err != nil {
		return nil, err
	}
	if earlier, _ := settings["url"].(string); url == "" && m.Of.ConnectsVia(contract.ViaStandard) {
		url = cmp.Or(earlier, nats.DefaultURL)
	}
	if url == "" {
		return nil, exit.Refused(fmt.Errorf("profile %s connects only as %s, and no server address of that kind is known for the nats command", m.Profile,
			strings.ToLower(strings.Join(m.Of.ConnTypes, " or "))), "for websocket, name one with --server ws://HOST:PORT")
	}
	if settings["creds"], err = filepath.Abs(c.Out); err != nil {
		return nil, err
	}
	settings["description"], settings["url"], settings["inbox_prefix"] = contextMark+m.Name+" of space "+m.Space, url, m.Inbox
	for key, file := range map[string]string{"ca": tls.CA, "cert": tls.Cert, "key": tls.Key} {
		if file != "" {
			settings[key] = file
		}
	}
	if tls.First {
		settings["tls_first"] = true
	}
	text, err := json.MarshalIndent(settings, "", "  ")
	return append(text, '\n'), err
}

// writeContext writes the context and prints how to use it.
func (c *MintCmd) writeContext(a *app.App, text []byte) error {
	path := c.ContextPath()
	if err := files.Replace(path, text); err != nil {
		return err
	}
	if path = show.Path(path); filepath.Base(path) == path {
		path = "./" + path
	}
	_, err := fmt.Fprintf(a.Stdout, "with the nats command: nats --context %s\n", show.Arg(path))
	return err
}
