package revoke

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"reflect"
	"slices"
	"strings"
	"sync"
	"syscall"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/condition"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/minted"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// revokeTarget holds the users that the arguments of a revocation stand for.
type revokeTarget struct {
	users  []string        // public keys, or "*"; sorted
	given  []keydir.Issued // the credentials in the files that were named
	unsure []keydir.Issued // credentials that may belong to the named user; they are not revoked
	named  bool            // the argument is a name, which covers only the keys on record
	unread error           // the error of an unreadable record, which may be a further credential of the name

	unreadKeys []string // all user keys of the space whose records are damaged, and which may so be in any account
}

// resolver finds the users that an argument stands for. It reads the accounts once, however many users are revoked.
type resolver struct {
	space       *space.Space
	chosen      []string // the names of the accounts to revoke in
	records     []keydir.Issued
	listedUsers *keydir.Roster // the users whom the policy lists

	unread     error    // why records lacks a credential
	unreadKeys []string // the user keys whose records are damaged
	listUnread error    // why listedUsers is empty; their keys are then unknown

	named     []keydir.Issued // the credentials that have a name; includes expired ones of listed users, because apply would renew them
	users     func() *minted.Users
	accountOf map[string]string // the names of the space's accounts, by public key
}

func newResolver(s *space.Space, chosen []string) (*resolver, error) {
	listed, listUnread := s.Dir.Roster(s.Name)
	if listUnread != nil {
		listed = &keydir.Roster{}
	}
	records, unreadKeys, unread := keydir.IssuedAndUnread(s.Dir, s.Name, s.Env.Now()) // it reads the listed users too
	if unread != nil && !errors.Is(unread, keydir.ErrDamaged) {
		return nil, unread
	}
	accountOf, err := s.AccountNames()
	if err != nil {
		return nil, err
	}
	hasName := func(i keydir.Issued) bool { return i.Name != "" || i.Alias != "" }
	return &resolver{space: s, chosen: chosen, records: records, listedUsers: listed, accountOf: accountOf,
		unread: unread, unreadKeys: unreadKeys, listUnread: listUnread,
		named: slice.Filter(append(listed.Records(), records...), hasName),
		users: sync.OnceValue(func() *minted.Users { return minted.UsersOf(s.Contract, records) })}, nil
}

// refreshed returns a new resolver if the listed users have changed or cannot be read, and otherwise r.
func (r *resolver) refreshed() (*resolver, error) {
	listed, err := r.space.Dir.Roster(r.space.Name)
	if err == nil && reflect.DeepEqual(listed, r.listedUsers) {
		return r, nil
	}
	return newResolver(r.space, r.chosen)
}

// resolveAll sets each revocation's target or error, and returns the union of the targets. With stop, all after the first error get [ErrStopped].
func (r *resolver) resolveAll(all []*Revocation, stop bool) (union revokeTarget) {
	stopped := false
	for _, rev := range all {
		if stopped {
			rev.Err = ErrStopped
			continue
		}
		rev.target, rev.Err = r.targetOf(rev.User)
		stopped = stop && rev.Err != nil
		union.users = append(union.users, rev.target.users...)
		union.given = append(union.given, rev.target.given...)
	}
	union.users = sorted.Set(union.users)
	union.unreadKeys = r.unreadKeys
	return union
}

// targetOf tries to read arg as "*" or a public key, then as a file, then as a name. After an error, the target is empty.
func (r *resolver) targetOf(arg string) (revokeTarget, error) {
	if arg == jwt.All || nkeys.IsValidPublicUserKey(arg) {
		return revokeTarget{users: []string{arg}}, nil
	}

	var fileErr error
	if mayBeFile := strings.ContainsAny(arg, "./"); mayBeFile {
		t, err := r.inFile(arg)
		if !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENAMETOOLONG) {
			return t, err
		}
		fileErr = err
	}

	t, err := r.byNameOrID(arg)
	switch {
	case err != nil || len(t.users) > 0:
		return t, err
	case r.unread != nil: // the name may be in a record that could not be read
		return revokeTarget{}, exit.Refused(fmt.Errorf("no readable record has the name %q: %w", arg, r.unread), exit.Advice(r.unread))
	case fileErr != nil: // arg looks like a path, but there is no such file
		return revokeTarget{}, exit.Failed(fileErr, "no unexpired credential on record has that name either; "+r.unknownNameHint(arg))
	}
	return revokeTarget{}, exit.Usage(fmt.Errorf("%q is not a public user key, a .creds or .jwt file, \"*\", a public signing key, "+
		"or the name of a user with an unexpired credential", arg), r.unknownNameHint(arg))
}

func (r *resolver) inFile(path string) (revokeTarget, error) {
	creds, err := credential.Credentials(path)
	if err != nil {
		return revokeTarget{}, err
	}
	for _, cred := range creds {
		if err := r.checkInSpace(cred); err != nil {
			return revokeTarget{}, err
		}
	}
	return revokeTarget{users: minted.Keys(creds), given: creds}, nil
}

// byNameOrID finds a user by name, or by the id with which a policy's user was minted, as in web.alice@example.com.
func (r *resolver) byNameOrID(name string) (revokeTarget, error) {
	named, err := r.byName(name)
	profile, _, _ := strings.Cut(name, ".")
	encoded := cmp.Or(subject.NameOfID(name, profile+".", ""), name)
	mayBeID := r.space.Contract.Policy && encoded != name // in a user's name, the special characters of an id are encoded
	if err != nil || !mayBeID {
		return named, err
	}
	byID, err := r.byName(encoded)
	switch {
	case len(named.users) == 0:
		return byID, err
	case len(byID.users) == 0:
		return named, nil
	}
	return revokeTarget{}, exit.Usage(fmt.Errorf("%q is the name of one user and the id of another; nobody was revoked", name),
		"revoke by key: the name has "+strings.Join(named.users, ", ")+", and the id "+strings.Join(byID.users, ", "))
}

func (r *resolver) byName(name string) (revokeTarget, error) {
	creds, err := r.recordsOf(name)
	if err != nil {
		return revokeTarget{}, err
	}
	same, unsure := r.users().Same(creds...) // the user may have credentials with other tags, and so with another name
	names := slice.Group(creds, func(i keydir.Issued) string { return i.Name })
	ofOtherUser := func(i keydir.Issued) bool {
		otherListedUser := minted.IsListed(i) && names[i.Name] == nil // two listed users may have the same parameters
		return otherListedUser || r.keyReassigned(i)
	}
	creds = append(creds, slices.DeleteFunc(same, ofOtherUser)...)
	unsure = slices.DeleteFunc(unsure, ofOtherUser)
	for _, cred := range creds {
		if cred.Account == r.space.Dir.SystemAccount() { // skip the check: its signing key may have been replaced, which invalidated it
			continue
		}
		if err := r.checkInSpace(cred); err != nil {
			return revokeTarget{}, err
		}
	}
	return revokeTarget{users: minted.Keys(creds), named: true, unsure: unsure, unread: r.unread}, nil
}

// recordsOf finds the credentials of a name, whether apply or mint has issued them.
func (r *resolver) recordsOf(name string) ([]keydir.Issued, error) {
	if !r.space.Contract.Policy {
		return r.contractRecordsOf(name)
	}
	alias := name // a listed user's alias is the name that mint would give the same parameters
	for _, i := range r.named {
		if i.Name == name && i.Alias != "" {
			alias = i.Alias
		}
	}
	return slice.Filter(r.named, func(i keydir.Issued) bool {
		hasName := i.Name == name || i.Name == alias || i.Alias == name
		return hasName && name != "" && !r.keyReassigned(i)
	}), nil
}

// keyReassigned reports whether a credential's key now belongs to another listed user.
func (r *resolver) keyReassigned(i keydir.Issued) bool {
	holder := r.listedUsers.NameOf(i.User)
	return holder != "" && holder != i.Name
}

// checkInSpace fails unless a credential belongs to one of the chosen accounts or to the space's system keys.
func (r *resolver) checkInSpace(cred keydir.Issued) error {
	account, inSpace := r.accountOf[cred.Account]
	switch {
	case inSpace && slices.Contains(r.chosen, account), r.space.SignedBySystemKey(cred):
		return nil
	case inSpace:
		return exit.Refused(fmt.Errorf("user %s is not in account %s", cred.User, r.chosen[0]), "leave --account out")
	case cred.Account == r.space.Dir.SystemAccount():
		return exit.Refused(fmt.Errorf("user %s is in the system account, not in space %s", cred.User, r.space.Name),
			condition.HowToReplaceSystem(r.space.Dir))
	}
	return exit.Refused(fmt.Errorf("user %s is in account %s, which does not belong to space %s", cred.User, cred.Account, r.space.Name),
		"name its space with --space, or its directory with --dir")
}
