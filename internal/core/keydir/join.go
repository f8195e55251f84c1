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

// If the directory already has the space, a restore has two versions of each file: the directory's and the backup's. To join them is to make one
// file of the two. The side whose accounts and policy apply is the winner.

// The rules of a [Kind]: what a restore does with the two versions of a file.
const (
	Stays   = "stays"   // the file belongs to the directory, and is never taken from a backup
	Follows = "follows" // use the winner's file; if the winner has none, remove the file
	Either  = "either"  // use the winner's file; if the winner has none, use the other side's file
	Joined  = "joined"  // combine the entries of both files
)

// Kind is a kind of file in the folder of a space, and the rule by which a restore treats such a file.
type Kind struct {
	Pattern string // matches the first element of the path
	Rule    string
	join    func(winner, other []byte, now time.Time) ([]byte, error)
}

var kinds = []Kind{
	{"*.lock", Stays, nil},
	{LogFile, Stays, nil},
	{restoringFile, Stays, nil},
	{"log-open.json", Stays, nil}, // marks the last apply in the log as unconfirmed
	{"stores.json", Stays, nil},   // the stores that this directory's servers have had

	{spaceFile, Follows, nil},
	{"policy.yaml", Follows, nil},
	{"previous.yaml", Follows, nil},  // the policy that was applied before policy.yaml
	{"returning.yaml", Follows, nil}, // the policy that an unfinished apply --previous returns to
	{"consumers.json", Follows, nil}, // consumers that may be left from earlier policies
	{contractsFile, Follows, nil},
	{"contract", Follows, nil}, // the contract that a backup has brought along
	{CalloutFile, Follows, nil},
	{"account*.jwt" + rotatingSuffix, Follows, nil},
	{"account*.making", Follows, nil},

	{"secrets.json", Either, nil}, // the record of credentials that were delivered as Kubernetes Secrets
	{contractsFolder, Either, nil},
	{WaitingFolder, Either, nil},
	{"creds", Either, nil},
	{"plane", Either, nil},

	{"account*.jwt", Joined, nil}, // by unpackAccount
	{"account*.jwt" + mergedSuffix, Joined, joinJSON(joinSeen)},
	{"account*.jwt.covered", Joined, joinJSON(joinTimes)},
	{revokedFile, Joined, joinJSON(joinTimes)},
	{listedUsersFile, Joined, joinJSON(joinListedUsers)},
	{"gap.json", Joined, joinJSON(joinUnrecordedPeriods)},
	{"lockouts.jsonl", Joined, joinKVRevocations},
	{"callout-logins.json", Joined, joinJSON(joinRevokedNames)},
	{"deployment.json", Joined, joinJSON(joinFolders)},
}

// KindOf returns the kind of a file, given its path in the folder of a space. For an unknown file, the result has no Pattern.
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
func joinFiles(winner, other map[string][]byte, now time.Time) (map[string][]byte, error) {
	out := maps.Clone(winner)
	for _, name := range sorted.Keys(other) {
		kind := KindOf(name)
		switch text, inBoth := winner[name]; {
		case !inBoth && kind.Rule != Follows: // only the other side has the file
			out[name] = other[name]
		case inBoth && kind.join != nil && !bytes.Equal(text, other[name]): // two different versions, which can be combined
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

// joinJSON turns a function that adds one decoded record to another into a function that joins two JSON files.
func joinJSON[T any](join func(winner *T, other T, now time.Time) error) func(winner, other []byte, now time.Time) ([]byte, error) {
	return func(winner, other []byte, now time.Time) ([]byte, error) {
		var a, b T
		if err := cmp.Or(json.Unmarshal(winner, &a), json.Unmarshal(other, &b)); err != nil {
			return nil, err
		}
		if err := join(&a, b, now); err != nil {
			return nil, err
		}
		return json.Marshal(a)
	}
}

// joinSeen marks the other side's JWTs as seen. A server may still have such a JWT, which must not count as another program's change.
func joinSeen(winner *mergeRecord, other mergeRecord, _ time.Time) error {
	for _, seen := range other.Seen {
		winner.Seen = slice.AppendNew(winner.Seen, seen)
	}
	slices.SortStableFunc(winner.Seen, func(a, b seenJWT) int { return cmp.Compare(a.Issued, b.Issued) })
	return nil
}

// joinTimes keeps the later time of each user.
func joinTimes(winner *map[string]int64, other map[string]int64, _ time.Time) error {
	all := map[string]int64{}
	maps.Copy(all, *winner)
	for user, at := range other {
		all[user] = max(all[user], at)
	}
	*winner = all
	return nil
}

// joinUnrecordedPeriods widens the winner's period to cover both; see [Gap]. The start of a period counts only while the period is open, which
// means that credentials from it may still be valid.
func joinUnrecordedPeriods(winner *Gap, other Gap, now time.Time) error {
	replacesStart := other.From < winner.From || !winner.Open(now)
	if other.Open(now) && replacesStart {
		winner.From = other.From
	}
	winner.To = max(winner.To, other.To)
	winner.Until = max(winner.Until, other.Until) // when the period's last credential expires
	winner.Ended = max(winner.Ended, other.Ended) // not the period's end, but when all secrets were last revoked
	return nil
}

// joinKVRevocations puts the other side's lines first, so that its [Repeated] lines do not mark the winner's revocations as repeated.
func joinKVRevocations(winner, other []byte, _ time.Time) ([]byte, error) {
	known := slice.Group(strings.Split(string(winner), "\n"), strings.TrimSpace)
	var more []byte
	for line := range strings.Lines(string(other)) {
		if line = strings.TrimSpace(line); known[line] == nil {
			more = append(more, line+"\n"...)
		}
	}
	return append(more, winner...), nil
}

// joinRevokedNames joins callout-logins.json. It adds the other side's revoked names and entries, and keeps the rest of the winner's file.
func joinRevokedNames(winner *map[string]any, other map[string]any, _ time.Time) error {
	for _, key := range []string{"revoked", "entries"} {
		names := func(record map[string]any) []string {
			list, _ := record[key].([]any)
			return slice.Map(list, func(name any) string { return fmt.Sprint(name) })
		}
		if *winner != nil && len(names(other)) > 0 {
			(*winner)[key] = sorted.Set(names(*winner), names(other))
		}
	}
	return nil
}

// joinFolders joins deployment.json. It keeps the winner's commit, and adds the folders that only the other side delivered credentials to.
func joinFolders(winner *map[string]json.RawMessage, other map[string]json.RawMessage, _ time.Time) error {
	if *winner == nil || other["folders"] == nil {
		return nil
	}
	var folders, more []map[string]string
	_ = json.Unmarshal((*winner)["folders"], &folders) // the winner may have no folders
	if err := json.Unmarshal(other["folders"], &more); err != nil {
		return err
	}
	for _, folder := range more {
		if !slices.ContainsFunc(folders, func(known map[string]string) bool { return maps.Equal(known, folder) }) {
			folders = append(folders, folder)
		}
	}
	var err error
	(*winner)["folders"], err = json.Marshal(folders)
	return err
}

// joinListedUsers joins users.json by two rules. A credential that either side has revoked stays revoked, and is not renewed. And every unexpired
// credential stays on record, so that removing a user later revokes the credentials from both sides. A record is either with its user, or in
// Ended, which has the credentials that must be revoked.
func joinListedUsers(winner *Roster, other Roster, now time.Time) error {
	if !winner.complete() || !other.complete() {
		return errIncomplete
	}
	known := issueTimesOf(winner.Records())
	isUnrecorded := func(i Issued) bool { return !known.covers(i) && !i.Expired(now) }
	revokedByWinner := winner.revocationCheck()
	revokedByOther := other.revocationCheck()
	byKey := map[string]*Member{} // finds a user whose name differs between the sides, because its profile was renamed
	for _, m := range sorted.Values(winner.Users) {
		byKey[m.Newest().User] = m
	}
	for _, name := range sorted.Keys(other.Users) {
		theirs := other.Users[name]
		newest := theirs.Newest()
		switch own := cmp.Or(winner.Users[name], byKey[newest.User]); {
		case own == nil && theirs.Revoked: // only the other side has the user, as revoked; keep that, in case it is listed again
			winner.Users[name] = theirs
		case revokedByWinner(newest): // the winner has revoked the user, so revoke the other side's credentials too
			winner.Ended = append(winner.Ended, slice.Filter(theirs.Issued, isUnrecorded)...)
		case own == nil && isUnrecorded(newest): // only the other side knows the user
			winner.Users[name] = theirs
		case own == nil: // nothing to add: the credential has expired, or the winner has its record already
		case winner.Users[name] != nil && revokedByOther(own.Newest()): // the other side has replaced the winner's credential
			winner.End(name)
			winner.Users[name] = theirs
		default: // both sides have the user
			own.join(theirs, slice.Filter(theirs.Issued, isUnrecorded), now)
		}
	}
	// The winner's policy may still list a user that the other side has removed. Revoked keeps apply from issuing it a new credential.
	for name, own := range winner.Users {
		removedByOther := other.Users[name] == nil && revokedByOther(own.Newest())
		if removedByOther && !own.Revoked {
			own.Revoked = true
			own.Removed = true
		}
	}
	winner.Ended = append(winner.Ended, slice.Filter(other.Ended, isUnrecorded)...)
	return nil
}

// join adds to m what the other side knows of the same user: its revocation, and the credentials in unrecorded. m keeps its current credential.
func (m *Member) join(theirs *Member, unrecorded []Issued, now time.Time) {
	if theirs.Revoked && !theirs.Newest().Expired(now) {
		m.Revoked = true
	}
	if revokedByHand := theirs.Revoked && !theirs.Removed; revokedByHand {
		m.Removed = false
	}
	current := m.Newest() // added again last, so that it stays the newest
	for _, i := range append(unrecorded, current) {
		m.Add(i)
	}
}

// revocationCheck returns a test for whether r revoked a credential. That is so if Ended covers the credential, or if its user key is abandoned:
// the key is in Ended, and no listed user has it now. The second test finds credentials that the other side renewed after the revocation.
func (r *Roster) revocationCheck() func(Issued) bool {
	revoked := issueTimesOf(r.Ended)
	abandonedKeys := slice.Group(r.Ended, func(i Issued) string { return i.User })
	for _, m := range r.Users {
		delete(abandonedKeys, m.Newest().User)
	}
	return func(i Issued) bool { return revoked.covers(i) || abandonedKeys[i.User] != nil }
}

// missingRevocations returns the revocations that an account lacks after a join: one side may have renewed a user that the other side revoked.
func (r *Roster) missingRevocations(c *jwt.AccountClaims) jwt.RevocationList {
	revoked := slice.Filter(r.Ended, func(i Issued) bool { return r.Leaving[i.Name] == nil }) // a leaving user may still be put back
	for _, m := range sorted.Values(r.Users) {
		if m.Revoked {
			revoked = append(revoked, m.Issued...)
		}
	}
	missing := jwt.RevocationList{}
	for _, i := range revoked {
		if at := time.Unix(i.IssuedAt, 0); c.SigningKeys.Contains(i.Issuer) && !c.Revocations.IsRevoked(i.User, at) {
			missing.Revoke(i.User, at)
		}
	}
	return missing
}
