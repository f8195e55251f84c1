package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/mod/semver"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
)

// judgeVersion (D002) fails on a server that is older than the contract allows.
func judgeVersion(j *judging) []Result {
	if j.floors.Version == "" {
		return nil
	}
	return j.perServer(">= "+j.floors.Version, func(m *member) (string, Status, string) { return compareVersion(m.Version, j.floors.Version) })
}

// judgeHardened (D003) always passes. A server with known security holes works, but gets a hint. So does one below Floors.Hardened.
func judgeHardened(j *judging) []Result {
	if j.floors.Hardened == "" {
		return nil
	}
	hardened := serverfacts.Hardened()
	if stricter, _ := atLeastVersion(j.floors.Hardened, hardened); stricter {
		hardened = j.floors.Hardened
	}
	return j.perServer(">= "+hardened+" (advice)", func(m *member) (string, Status, string) {
		if above, _ := atLeastVersion(m.Version, hardened); above {
			return m.Version, Pass, ""
		}
		hint := "upgrade this server to " + hardened + " or newer, which closes known holes"
		if holes := slice.Map(serverfacts.Holes(m.Version), func(f *serverfacts.Fact) string { return f.Text }); len(holes) > 0 {
			hint += ": " + strings.Join(holes, "; ")
		}
		return m.Version + ", below the hardened version", Pass, hint
	})
}

// atLeastVersion compares semantic versions, so 2.12.0-RC.1 is below 2.12. ok is false if either version is invalid.
func atLeastVersion(got, floor string) (above, ok bool) {
	got, floor = "v"+got, "v"+floor
	if !semver.IsValid(got) || !semver.IsValid(floor) {
		return false, false
	}
	return semver.Compare(got, floor) >= 0, true
}

func compareVersion(got, floor string) (string, Status, string) {
	above, ok := atLeastVersion(got, floor)
	switch {
	case !ok:
		return got + ", which cannot be compared", Fail, "run a released nats-server: a version is three numbers"
	case !above:
		return got, Fail, "upgrade this server to " + floor + " or newer"
	}
	return got, Pass, ""
}

func judgeControlLine(j *judging) []Result {
	return j.atLeast(j.floors.ControlLine, (*Varz).connectLine)
}

func judgePayload(j *judging) []Result {
	return j.atLeast(j.floors.Payload, func(v *Varz) (int, string) { return v.MaxPayload, "max_payload" })
}

// atLeast compares a size that VARZ reports, in bytes, with its minimum. read returns the size and the name of the setting.
func (j *judging) atLeast(floor int, read func(*Varz) (int, string)) []Result {
	if floor <= 0 {
		return nil
	}
	return j.perServing(fmt.Sprintf(">= %d", floor), func(m *member) (string, Status, string) {
		got, setting := read(m.varz)
		switch {
		case got == 0:
			return "the server's greeting does not state it", Skip, hintCredential
		case got >= floor:
			return fmt.Sprint(got), Pass, ""
		}
		return fmt.Sprint(got), Fail, fmt.Sprintf("set %s: %d in this server's configuration, then reload or restart it", setting, floor)
	})
}

// judgeJetStream (D006) fails on a server without JetStream. Without a contract that is only advice, and only if no server has it.
func judgeJetStream(j *judging) []Result {
	const hint = "add a jetstream block with a store_dir to this server's configuration and restart it"
	some := slices.ContainsFunc(j.usable(), func(m *member) bool { return m.varz.JetStream != nil })
	return j.perServing("enabled", func(m *member) (string, Status, string) {
		switch {
		case m.varz.JetStream != nil:
			return "enabled", Pass, ""
		case j.floors.CoreOnly:
			return "disabled", Pass, ""
		case !j.expect.NoContract && j.hasStopped(m):
			return "stopped", Fail, "see " + idHealth
		case !j.expect.NoContract && !j.onlyRoutes(m):
			return "disabled", Fail, hint
		case some:
			return "disabled", Pass, ""
		}
		return "disabled", Pass, "for streams and buckets, " + hint
	})
}

// onlyRoutes reports whether a server without JetStream is meant to have none: the policy's clients reach that of a cluster through it, and
// all peers of that cluster have answered.
func (j *judging) onlyRoutes(m *member) bool {
	whole := func(peer *member) bool {
		return peer.varz != nil && peer.varz.meta() != nil && peer.Cluster == m.Cluster && j.peersOf(peer) >= peer.varz.meta().Size
	}
	return j.floors.Policy && slices.ContainsFunc(j.view.members, whole)
}

// hasStopped reports whether a server says that it has stopped its JetStream.
func (j *judging) hasStopped(m *member) bool {
	faults, _ := cmp.Or(j.snap.Health, &Health{}).faultsOf(m.ID)
	return slices.ContainsFunc(faults, Fault.stopped)
}
