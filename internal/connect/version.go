package connect

import (
	"fmt"

	"golang.org/x/mod/semver"

	"github.com/cotalctl/cotalctl/internal/exit"
)

// CheckVersion refuses a server below the contract's floor.
func CheckVersion(got, floor string) error {
	if floor != "" && semver.Compare("v"+got, "v"+floor) < 0 {
		return exit.Refused(fmt.Errorf("server version, got %s, want at least %s", got, floor),
			"upgrade nats-server before a space is provisioned on it")
	}
	return nil
}
