package main

import (
	"errors"
	"net/url"
	"strings"

	"github.com/cotalctl/cotalctl/internal/exit"
)

// checkLogins refuses URLs with a login that nats.go cannot parse, since its error would quote the password. It runs for every --server.
func checkLogins(list string) error {
	for part := range strings.SplitSeq(list, ",") {
		if part = strings.TrimSpace(part); !strings.Contains(part, "://") {
			part = "nats://" + part
		}
		if _, err := url.Parse(part); err != nil && strings.Contains(list, "@") {
			return exit.Failed(errors.New("--server is not a valid URL; its login may contain a comma or another reserved character"),
				"percent-encode it, as %2C for a comma")
		}
	}
	return nil
}

// checkServerList also refuses valid URLs if a comma may have split a token, whose first half would be dialled as a host.
// Released commands accept such lists.
func checkServerList(list string) error {
	parts := strings.Split(list, ",")
	for i, part := range parts[1:] {
		if strings.Contains(part, "@") && !strings.Contains(part, "://") && !strings.Contains(parts[i], "@") {
			return exit.Usage(errors.New("the login in a server URL seems to contain a comma"), "write it as %2C, and begin each URL with nats://")
		}
	}
	return nil
}
