// Package serverfacts says on which releases of nats-server a behaviour holds. It has the one table (table.go) of the facts that differ
// between the supported releases. The tests of internal/dev/test/brokerfacts measure each row on stock servers.
package serverfacts

import (
	"slices"
	"strings"

	"golang.org/x/mod/semver"
)

// Supported lists the oldest and the newest release of each supported line, and the linked release, in ascending order.
var Supported = []string{"2.12.0", "2.12.15", "2.14.0", "2.14.11", "2.15.0", "2.15.3", "2.15.4"}

// Fact is a behaviour of some releases.
type Fact struct {
	Text     string // a sentence about "the server", without a full stop
	Releases []Range
	Hole     bool // a security hole, which a later release closes
}

// Range is the releases from one up to, but not including, another. An empty bound is open. A bound of two numbers stands for the start of
// that line, before its release candidates.
type Range struct{ From, Before string }

// HoldsOn reports whether the fact is known to hold on a version, such as "2.15.3". It is false for a text that is no version.
func (f *Fact) HoldsOn(version string) bool {
	return IsVersion(version) && slices.ContainsFunc(f.Releases, func(r Range) bool { return r.has(version) })
}

// MayHoldOn is [Fact.HoldsOn], but true for an unknown version, such as "".
func (f *Fact) MayHoldOn(version string) bool {
	return !IsVersion(version) || f.HoldsOn(version)
}

// MayHoldOnAny reports whether the fact may hold on one of some servers. Without a version, that is any supported server.
func (f *Fact) MayHoldOnAny(versions []string) bool {
	return len(versions) == 0 || slices.ContainsFunc(versions, f.MayHoldOn)
}

// HoldsOnAll reports whether the versions of some servers are known, and the fact holds on each.
func (f *Fact) HoldsOnAll(versions []string) bool {
	lacks := func(version string) bool { return !f.HoldsOn(version) }
	return len(versions) > 0 && !slices.ContainsFunc(versions, lacks)
}

// Since names the releases that bring the fact, as in "2.14.10, 2.15.3 or newer".
func (f *Fact) Since() string {
	var firsts []string
	for _, r := range f.Releases {
		firsts = append(firsts, r.From)
	}
	return strings.Join(firsts, ", ") + " or newer"
}

// Newest returns the newest supported release.
func Newest() string { return Supported[len(Supported)-1] }

// Holes returns the security holes that a version may have.
func Holes(version string) (holes []*Fact) {
	for _, f := range All {
		if f.Hole && f.MayHoldOn(version) {
			holes = append(holes, f)
		}
	}
	return holes
}

// Hardened returns the oldest supported release without a known security hole.
func Hardened() string {
	return Supported[slices.IndexFunc(Supported, func(release string) bool { return len(Holes(release)) == 0 })]
}

func (r Range) has(version string) bool {
	begun := r.From == "" || reaches(version, r.From)
	ended := r.Before != "" && reaches(version, r.Before)
	return begun && !ended
}

func reaches(version, bound string) bool {
	version = "v" + version
	if strings.Count(bound, ".") == 1 {
		version = semver.MajorMinor(version)
	}
	return semver.Compare(version, "v"+bound) >= 0
}

// IsVersion reports whether a text is a version as a server states it.
func IsVersion(text string) bool { return semver.IsValid("v" + text) }
