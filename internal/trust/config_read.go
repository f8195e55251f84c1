package trust

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// ConfigHolds reports whether server.conf brings along every account of a space as the directory has it.
func (d *Dir) ConfigHolds(space string) (bool, error) {
	config, err := d.readFile(serverFile)
	if errors.Is(err, ErrNotFound) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	ids, err := d.AccountIDs(space)
	for _, id := range ids {
		text, err := d.readFile(accountRel(space, id))
		if err != nil || !bytes.Contains(config, text) {
			return false, err
		}
	}
	return true, err
}

// ConfigOptions are the limits that server.conf sets; zero where there is none.
func (d *Dir) ConfigOptions() ServerOptions {
	var o ServerOptions
	text, err := d.readFile(serverFile)
	if err != nil {
		return o
	}
	for line := range strings.Lines(string(text)) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), ": ")
		n, _ := strconv.Atoi(value)
		switch key {
		case "max_control_line":
			o.MaxControlLine = n
		case "max_payload":
			o.MaxPayload = n
		case "sync_interval":
			o.SyncAlways = value == "always"
		}
	}
	return o
}

// address is the listener and server name that a written server.conf says, "" where there is none. What one of another directory says is
// of the server there.
func (d *Dir) address() (listen, name string) {
	if d.CopiedFrom() != "" {
		return "", ""
	}
	text, err := d.readFile(serverFile)
	if err != nil {
		return "", ""
	}
	for line := range strings.Lines(string(text)) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), ": ")
		switch key {
		case "listen":
			listen = strings.Trim(value, `"`)
		case "server_name":
			name = strings.Trim(value, `"`)
		}
	}
	return listen, name
}

const (
	operatorKey = "operator"
	configHead  = 64 << 10 // bytes of server.conf in which the operator is named; the JWTs of all accounts follow
)

// CopiedFrom is the directory whose keys server.conf names, where that is another one: this directory was copied, restored or moved from
// there. A nats-server that is started with such a server.conf works on the stores of that directory. "" where it names this directory,
// or names none.
func (d *Dir) CopiedFrom() string {
	path := d.join(serverFile)
	if regular(path) != nil {
		return ""
	}
	f, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer f.Close()
	for lines := bufio.NewScanner(io.LimitReader(f, configHead)); lines.Scan(); {
		value, ok := strings.CutPrefix(lines.Text(), operatorKey+": ")
		if !ok {
			continue
		}
		operator, err := strconv.Unquote(value)
		if err != nil || !filepath.IsAbs(operator) || sameFile(filepath.Dir(operator), d.path) {
			return ""
		}
		return filepath.Dir(operator)
	}
	return ""
}
