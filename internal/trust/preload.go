package trust

import (
	"bytes"
	"errors"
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
