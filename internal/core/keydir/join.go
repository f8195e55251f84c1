package keydir

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// A restore into a directory that has the space meets two versions of each file. One side leads: its accounts and its policy come into force.

// The rules of a [Kind].
const (
	Stays   = "stays"   // it is about the directory, so no backup brings it
	Follows = "follows" // it belongs to one version, so the leader decides, even by lacking it
	Either  = "either"  // the leader's, or else that of the other side
	Joined  = "joined"  // the entries of both
)

// Kind is a kind of file in the folder of a space, with the rule of a restore.
type Kind struct {
	Pattern string // for the first part of the path
	Rule    string
	join    func(leader, other []byte, now time.Time) ([]byte, error)
}

var kinds = []Kind{
	{"*.lock", Stays, nil},
	{LogFile, Stays, nil},
	{restoringFile, Stays, nil},
	{"log-open.json", Stays, nil},

	{spaceFile, Follows, nil},
	{"policy.yaml", Follows, nil},
	{"previous.yaml", Follows, nil},
	{"returning.yaml", Follows, nil},
	{"consumers.json", Follows, nil},
	{contractsFile, Follows, nil},
	{"contract", Follows, nil},
	{CalloutFile, Follows, nil},
	{"account*.jwt" + rotatingSuffix, Follows, nil},
	{"account*.making", Follows, nil},

	{"secrets.json", Either, nil},
	{contractsFolder, Either, nil},
	{DenialsFolder, Either, nil},
	{"creds", Either, nil},
	{"plane", Either, nil},

	{"account*.jwt", Joined, nil}, // by unpackAccount
	{"account*.jwt" + mergedSuffix, Joined, decoded(joinSeen)},
	{"account*.jwt.covered", Joined, decoded(joinTimes)},
	{revokedFile, Joined, decoded(joinTimes)},
	{rosterFile, Joined, decoded(joinRosters)},
	{"gap.json", Joined, decoded(joinGaps)},
	{"lockouts.jsonl", Joined, joinLockouts},
	{"callout-logins.json", Joined, decoded(joinRevokedNames)},
	{"deployment.json", Joined, decoded(joinFolders)},
}

// KindOf returns the kind of a file, by its path in the folder of a space. One that somebody else has put there has no pattern.
func KindOf(name string) Kind {
	first, _, _ := strings.Cut(name, "/")
	for _, k := range kinds {
		if is, _ := path.Match(k.Pattern, first); is { // the patterns are valid
			return k
		}
	}
	return Kind{Rule: Either}
}

// joinFiles returns the files of a space after a restore.
func joinFiles(leader, other map[string][]byte, now time.Time) (map[string][]byte, error) {
	out := maps.Clone(leader)
	for _, name := range sorted.Keys(other) {
		kind := KindOf(name)
		switch text, inBoth := leader[name]; {
		case !inBoth && kind.Rule != Follows:
			out[name] = other[name]
		case inBoth && kind.join != nil && !bytes.Equal(text, other[name]):
			var err error
			if out[name], err = kind.join(text, other[name], now); err != nil {
				return nil, exit.Failed(fmt.Errorf("%s of the directory cannot be joined with that of the backup: %w", name, err),
					"if the directory's is damaged, move it away")
			}
		}
	}
	return out, nil
}

// CheckJoin fails if the records of two bundles cannot be joined.
func (b *Bundle) CheckJoin(other *Bundle, now time.Time) error {
	_, err := joinFiles(b.Files, other.Files, now)
	return err
}

func decoded[T any](join func(leader *T, other T, now time.Time) error) func(leader, other []byte, now time.Time) ([]byte, error) {
	return func(leader, other []byte, now time.Time) ([]byte, error) {
		var a, b T
		if err := cmp.Or(json.Unmarshal(leader, &a), json.Unmarshal(other, &b)); err != nil {
			return nil, err
		}
		if err := join(&a, b, now); err != nil {
			return nil, err
		}
		return json.Marshal(a)
	}
}

// joinSeen keeps a JWT of the other side, which a server may have, from counting as another program's.
func joinSeen(leader *mergeNote, other mergeNote, _ time.Time) error {
	for _, seen := range other.Seen {
		leader.Seen = slice.AppendNew(leader.Seen, seen)
	}
	slices.SortStableFunc(leader.Seen, func(a, b seenJWT) int { return cmp.Compare(a.Issued, b.Issued) })
	return nil
}

func joinTimes(leader *map[string]int64, other map[string]int64, _ time.Time) error {
	all := map[string]int64{}
	maps.Copy(all, *leader)
	for user, at := range other {
		all[user] = max(all[user], at)
	}
	*leader = all
	return nil
}

func joinGaps(leader *Gap, other Gap, now time.Time) error {
	if other.Open(now) && (!leader.Open(now) || other.From < leader.From) {
		leader.From = other.From
	}
	leader.To = max(leader.To, other.To)
	leader.Until = max(leader.Until, other.Until)
	leader.Ended = max(leader.Ended, other.Ended)
	return nil
}

// joinLockouts puts the lines of the other side first, so that its marks of a restore do not settle the leader's.
func joinLockouts(leader, other []byte, _ time.Time) ([]byte, error) {
	known := slice.Group(strings.Split(string(leader), "\n"), strings.TrimSpace)
	var more []byte
	for line := range strings.Lines(string(other)) {
		if line = strings.TrimSpace(line); known[line] == nil {
			more = append(more, line+"\n"...)
		}
	}
	return append(more, leader...), nil
}

func joinRevokedNames(leader *map[string]any, other map[string]any, _ time.Time) error {
	names := func(record map[string]any) []string {
		list, _ := record["revoked"].([]any)
		return slice.Map(list, func(name any) string { return fmt.Sprint(name) })
	}
	if *leader != nil && len(names(other)) > 0 {
		(*leader)["revoked"] = sorted.Set(names(*leader), names(other))
	}
	return nil
}

// joinFolders keeps the leader's commit, and adds the folders that only the other side has delivered to.
func joinFolders(leader *map[string]json.RawMessage, other map[string]json.RawMessage, _ time.Time) error {
	if *leader == nil || other["folders"] == nil {
		return nil
	}
	var folders, more []map[string]string
	_ = json.Unmarshal((*leader)["folders"], &folders) // it may have none
	if err := json.Unmarshal(other["folders"], &more); err != nil {
		return err
	}
	for _, folder := range more {
		if !slices.ContainsFunc(folders, func(known map[string]string) bool { return maps.Equal(known, folder) }) {
			folders = append(folders, folder)
		}
	}
	var err error
	(*leader)["folders"], err = json.Marshal(folders)
	return err
}

// joinRosters keeps every unexpired credential on record, so that the removal of a user revokes those of both sides.
func joinRosters(leader *Roster, other Roster, now time.Time) error {
	if !leader.complete() || !other.complete() {
		return errIncomplete
	}
	known := latestOf(leader.Records())
	isNews := func(i Issued) bool { return !known.covers(i) && !i.Expired(now) }
	endedHere := leader.hasEnded()
	endedThere := other.hasEnded()
	byKey := map[string]*Member{} // a profile may have been renamed
	for _, m := range sorted.Values(leader.Users) {
		byKey[m.Newest().User] = m
	}
	for _, name := range sorted.Keys(other.Users) {
		theirs := other.Users[name]
		newest := theirs.Newest()
		switch own := cmp.Or(leader.Users[name], byKey[newest.User]); {
		case own == nil && theirs.Revoked: // the mark outlasts a removal, so that the user stays out if it is listed again
			leader.Users[name] = theirs
		case endedHere(newest):
			leader.Ended = append(leader.Ended, slice.Filter(theirs.Issued, isNews)...)
		case own == nil && isNews(newest):
			leader.Users[name] = theirs
		case own == nil:
		case leader.Users[name] != nil && endedThere(own.Newest()): // the other side has replaced it
			leader.End(name)
			leader.Users[name] = theirs
		default:
			own.Revoked = own.Revoked || theirs.Revoked && !newest.Expired(now)
			own.Removed = own.Removed && (theirs.Removed || !theirs.Revoked)
			current := own.Newest()
			for _, i := range append(slice.Filter(theirs.Issued, isNews), current) {
				own.Add(i)
			}
		}
	}
	for name, own := range leader.Users {
		if other.Users[name] == nil && !own.Revoked && endedThere(own.Newest()) {
			own.Revoked = true
			own.Removed = true
		}
	}
	leader.Ended = append(leader.Ended, slice.Filter(other.Ended, isNews)...)
	return nil
}

// hasEnded returns whether the roster has ended a credential, or its key for good: the other side may have renewed that since.
func (r *Roster) hasEnded() func(Issued) bool {
	ended := latestOf(r.Ended)
	spent := slice.Group(r.Ended, func(i Issued) string { return i.User })
	for _, m := range r.Users {
		delete(spent, m.Newest().User)
	}
	return func(i Issued) bool { return ended.covers(i) || spent[i.User] != nil }
}

// overdue returns the revocations that an account lacks for a joined roster. One side may have renewed a user whom the other has revoked.
func (r *Roster) overdue(c *jwt.AccountClaims) jwt.RevocationList {
	ended := slice.Filter(r.Ended, func(i Issued) bool { return r.Leaving[i.Name] == nil })
	for _, m := range sorted.Values(r.Users) {
		if m.Revoked {
			ended = append(ended, m.Issued...)
		}
	}
	due := jwt.RevocationList{}
	for _, i := range ended {
		if at := time.Unix(i.IssuedAt, 0); c.SigningKeys.Contains(i.Issuer) && !c.Revocations.IsRevoked(i.User, at) {
			due.Revoke(i.User, at)
		}
	}
	return due
}
