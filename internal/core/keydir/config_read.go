package keydir

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"os"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
)

// ConfigHolds reports whether server.conf preloads the current JWT of each of a space's accounts.
func (d *Dir) ConfigHolds(space string) (bool, error) {
	config, err := d.readFile(ServerFile)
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

// ConfigOptions returns the limits in server.conf, or zero values if there is no such file.
func (d *Dir) ConfigOptions() ServerOptions {
	var o ServerOptions
	text, err := d.readFile(ServerFile)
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

// address returns the listen address and server name in server.conf. Both are "" if the file is missing or was copied from another
// directory.
func (d *Dir) address() (listen, name string) {
	if d.CopiedFrom() != "" {
		return "", ""
	}
	text, err := d.readFile(ServerFile)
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
	configHead  = 64 << 10 // bytes of server.conf to search for the operator; the account JWTs come later
)

// CopiedFrom returns the directory's old path if it was copied, restored or moved, and otherwise "". server.conf then still names the old
// keys, and a nats-server started with it would use the old stores.
func (d *Dir) CopiedFrom() string {
	path := d.join(ServerFile)
	if checkRegular(path) != nil {
		return ""
	}
	f, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer f.Close()
	if from := writtenIn(f); !sameFile(from, d.path) {
		return from
	}
	return ""
}

// Relocate returns the text of a server.conf for a directory at another path.
func Relocate(config []byte, to string) []byte {
	from := writtenIn(bytes.NewReader(config))
	if from == "" {
		return config
	}
	return quotedText().ReplaceAllFunc(config, func(quoted []byte) []byte {
		path, _ := strconv.Unquote(string(quoted))
		rest, begins := strings.CutPrefix(path, from)
		inside := begins && (rest == "" || strings.HasPrefix(rest, separator(from)))
		if !inside {
			return quoted
		}
		return []byte(quote(to + strings.ReplaceAll(rest, separator(from), separator(to))))
	})
}

var (
	quotedText  = lazy.Regexp(`"(?:[^"\\\n]|\\.)*"`)
	windowsRoot = lazy.Regexp(`^(?:[A-Za-z]:|\\)\\`)
)

// separator returns the separator of an absolute path, or "" for a relative path. Another operating system may have written the path.
func separator(path string) string {
	switch {
	case strings.HasPrefix(path, "/"):
		return "/"
	case windowsRoot().MatchString(path):
		return `\`
	}
	return ""
}

// writtenIn returns the directory that a server.conf was written for, or "".
func writtenIn(config io.Reader) string {
	for lines := bufio.NewScanner(io.LimitReader(config, configHead)); lines.Scan(); {
		value, ok := strings.CutPrefix(lines.Text(), operatorKey+": ")
		if !ok {
			continue
		}
		operator, err := strconv.Unquote(value)
		if err != nil || separator(operator) == "" {
			return ""
		}
		return operator[:max(1, strings.LastIndex(operator, separator(operator)))] // the folder of operator.jwt, which may be "/"
	}
	return ""
}
