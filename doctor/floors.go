package doctor

import (
	"fmt"

	"github.com/cotalctl/cotalctl/internal/contract"
)

func floorChecks() []check {
	return []check{
		{"D002", "version floor", func(j *judging) []Result {
			if j.floors.Version == "" {
				return nil
			}
			return j.perServer(">= "+j.floors.Version, func(m *member) (string, Status, string) {
				return lookFloor(m.Version, j.floors.Version)
			})
		}},
		{"D003", "hardened version", func(j *judging) []Result {
			if j.floors.Hardened == "" {
				return nil
			}
			return j.perServer(">= "+j.floors.Hardened+" (advice)", func(m *member) (string, Status, string) {
				return lookHardened(m.Version, j.floors.Hardened)
			})
		}},
		{"D004", "max_control_line", func(j *judging) []Result {
			return j.atLeast(j.floors.ControlLine, (*Varz).connectLine)
		}},
		{"D005", "max_payload", func(j *judging) []Result {
			return j.atLeast(j.floors.Payload, func(v *Varz) (int, string) { return v.MaxPayload, "max_payload" })
		}},
		{idJetStream, "JetStream enabled", func(j *judging) []Result { return j.perServing("enabled", lookJetStream) }},
		{"D028", "sync to disk", func(j *judging) []Result {
			if !j.floors.Sync {
				return nil
			}
			return j.perServing(contract.SyncAlways, lookSync)
		}},
	}
}

// atLeast compares a size of VARZ, in bytes, with its floor; read also names the setting.
func (j *judging) atLeast(floor int, read func(*Varz) (int, string)) []Result {
	if floor <= 0 {
		return nil
	}
	return j.perServing(fmt.Sprintf(">= %d", floor), func(m *member) (string, Status, string) {
		got, setting := read(m.varz)
		if got >= floor {
			return fmt.Sprint(got), Pass, ""
		}
		return fmt.Sprint(got), Fail, fmt.Sprintf("set %s: %d in this server's configuration, then reload or restart it", setting, floor)
	})
}

func lookJetStream(m *member) (string, Status, string) {
	if m.varz.JetStream != nil {
		return "enabled", Pass, ""
	}
	return "disabled", Fail, "add a jetstream block with a store_dir to this server's configuration and restart it"
}

// lookSync checks that a server syncs each message to disk before it acknowledges it. A server that syncs periodically loses acknowledged
// messages in a power failure.
func lookSync(m *member) (string, Status, string) {
	js := m.varz.JetStream
	switch {
	case js == nil:
		return "", "", "" // reported by D006
	case js.Sync == "":
		return "the server does not say", Skip, "upgrade this server, or gather again with this release"
	case js.Sync == contract.SyncAlways:
		return js.Sync, Pass, ""
	}
	return "every " + js.Sync, Fail, "set sync_interval: always in the jetstream block of this server, then restart it"
}
