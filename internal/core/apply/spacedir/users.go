package spacedir

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/minted"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// planProfiles decides which scoped keys the space keeps, gets and loses. It returns the new keys.
func (r *Rollout) planProfiles() (newKeys []nkeys.KeyPair, err error) {
	s, p := r.space, r.planner
	p.AddKeys(s.Info.Scoped...)
	p.MaxJWT = s.Servers.MaxPayload()
	p.Usable = s.HasSeedOf
	p.OwnSystemKeys = true // planSystem plans the keys in the system account, so the planner must not
	p.NewKey = func(profile string) (string, error) {
		key, public, err := s.NewScopedKey(profile)
		if err == nil {
			newKeys = append(newKeys, key)
		}
		return public, err
	}
	err = target.InTurn(r.readAccounts, p.PlanProfiles)
	return newKeys, err
}

// readAccounts gives the planner the accounts and their valid credentials. It plans to drop the scoped keys that a killed run did not record.
func (r *Rollout) readAccounts() error {
	s, p := r.space, r.planner
	if s.Dir == nil {
		return nil
	}
	records, err := s.Dir.Issued(s.Name, s.Env.Now())
	if err != nil {
		return err
	}
	// Begin with the users in the system account. The loop below adds the valid credentials of the space's accounts.
	p.Issued = slices.DeleteFunc(slices.Clone(records), func(i keydir.Issued) bool { return !s.SignedBySystemKey(i) })
	p.System = s.Dir.SystemAccount()
	byAccount := slice.Group(records, func(i keydir.Issued) string { return i.Account })
	for _, name := range s.Topology.Accounts {
		acc, err := s.Account(name)
		if errors.Is(err, keydir.ErrNotFound) {
			continue
		} else if err != nil {
			return err
		}
		p.Accounts[acc.Public] = &jwtplan.Account{Claims: acc.Claims, Signing: acc.Signing}
		for _, i := range byAccount[acc.Public] {
			if acc.Claims.SigningKeys.Contains(i.Issuer) && !jwtplan.IsRevoked(acc.Claims.Revocations, i) {
				p.Issued = append(p.Issued, i)
			}
		}
		for _, key := range sorted.Keys(acc.Claims.SigningKeys) {
			scope := jwtplan.ScopeIn(acc.Claims, key)
			ofThisSpace := scope != nil && strings.HasPrefix(scope.Role, s.Name+"/")
			if !ofThisSpace || p.Recorded(key) {
				continue
			}
			if err := r.dropUnrecordedKey(key); err != nil {
				return err
			}
		}
	}
	return nil
}

// dropUnrecordedKey plans to remove a scoped key that space.yaml lacks. A key signs only after it is recorded, so one with valid credentials is
// no leftover of a killed run: space.yaml has lost it.
func (r *Rollout) dropUnrecordedKey(key string) error {
	signed := r.planner.Credentials(func(i keydir.Issued) bool { return i.Issuer == key })
	if len(signed) > 0 && !r.req.Force {
		return exit.Refused(fmt.Errorf("space.yaml lacks the signing key %s, whose removal would lock out %s; nothing was changed",
			key, apply.Names(minted.HolderNames(signed))), "restore space.yaml from a backup, or give up these credentials with --force")
	}
	r.planner.Dropped = append(r.planner.Dropped, key)
	const invalidated = true
	r.planner.Reissue(signed, invalidated, "space.yaml lacks its signing key")
	return nil
}

// planUsers decides which credentials to issue and which to revoke. It returns the listed users' credentials that were revoked by hand before
// the plan, so that [Rollout.writeListedUsers] can recognize a later revocation.
func (r *Rollout) planUsers() (revokedBefore map[string]bool, err error) {
	if u, listed := apply.SystemUser(r.planner.Req.Policy); listed {
		return nil, &problem.Problem{Pos: u.Pos, What: "user " + u.Name + " is in the system account, where a space directory lists no users",
			Hint: "make its credentials with cotalctl mint"}
	}
	if err := r.readListedUsers(); err != nil {
		return nil, err
	}
	roster := r.planner.Roster // the content of users.json: the listed users and their credentials
	hadListedUsers := r.old != nil && len(r.old.Users) > 0
	fileMissing := hadListedUsers && !roster.InUse
	if fileMissing && !r.req.Force {
		return nil, exit.Refused(errors.New("users.json is missing, so the listed users' credentials cannot be revoked"), keydir.LostRosterHint)
	}
	revokedBefore = map[string]bool{}
	for _, user := range roster.Users {
		revokedBefore[minted.ID(user.Newest())] = user.Revoked
	}
	r.planner.LosesRenewals = true // a restore can drop the record of a renewal, so a revocation must be dated now to cover it
	// Bring the roster up to date before PlanUsers compares it with the policy.
	r.planner.RenameUsers(roster)
	r.planner.KeepUnrevoked() // puts back the users that a killed run removed but did not revoke
	var unrecorded keydir.Gap // the period whose records were lost, such as between a backup and its restore
	if r.space.Provisioned() {
		if unrecorded, err = r.space.Dir.Gap(r.space.Name); err != nil {
			return nil, err
		}
	}
	if err := r.planner.RecoverUsers(unrecorded); err != nil { // puts back the credentials that were delivered in that period
		return nil, err
	}
	return revokedBefore, r.planner.PlanUsers()
}

// readListedUsers reads the record of the listed users, and the servers' account JWTs, which may have revocations that the directory lacks.
func (r *Rollout) readListedUsers() (err error) {
	s, p := r.space, r.planner
	if s.Dir == nil {
		return nil
	}
	if p.Roster, err = s.Dir.Roster(s.Name); err != nil {
		return err
	}
	if len(p.Roster.Users)+len(p.Roster.Ended) == 0 { // there are no current and no former users
		return nil
	}
	for _, acc := range sorted.Values(p.Accounts) {
		serverJWTs, err := s.Servers.JWTsOf(acc.Claims.Subject)
		if err != nil {
			return err
		}
		for _, token := range serverJWTs {
			if claims, err := jwt.DecodeAccountClaims(token); err == nil { // planAccounts reports JWTs that do not decode
				acc.Held = append(acc.Held, claims) // Held is the servers' versions of the account
			}
		}
	}
	return nil
}

// userSigners returns a function that opens the signing keys of the space. It reads each account once.
func userSigners(s *space.Space) func(jwtplan.SignerID) (*jwtplan.Signer, error) {
	read := map[string]*keydir.Account{}
	return func(id jwtplan.SignerID) (_ *jwtplan.Signer, err error) {
		acc := read[id.Account]
		if acc == nil {
			if acc, err = s.Account(id.Account); err != nil {
				return nil, err
			}
			read[id.Account] = acc
		}
		if id.Scoped != "" && jwtplan.ScopeIn(acc.Claims, id.Scoped) == nil { // without a scope, the key's users would be unrestricted
			return nil, fmt.Errorf("account %s: scoped signing key %s: %w", acc.Name, id.Scoped, keydir.ErrNotFound)
		}
		key, err := s.Dir.SignerOf(acc, cmp.Or(id.Scoped, acc.Signing))
		if err != nil {
			return nil, err
		}
		defer key.Wipe()
		issuer, err := credential.IssuerFrom(key, acc.Public)
		// When the JWT of the operator or of the account expires, no user can log in any more.
		end := jwtplan.EndOfLogins(s.Servers.Set.Links(), keydir.OperatorOf(s.Dir), acc.Claims)
		return &jwtplan.Signer{Issuer: issuer, Revoked: acc.Claims.Revocations, End: end}, err
	}
}

// renameMinted rewrites the records of a renamed profile, so that cotalctl revoke finds its credentials by their new names.
func (r *Rollout) renameMinted() error {
	if len(r.planner.Renames) == 0 {
		return nil
	}
	return keydir.RewriteIssued(r.space.Dir, r.space.Name, r.planner.Rename)
}

func (r *Rollout) issueUsers() error {
	if err := r.planner.Mint(userSigners(r.space)); err != nil {
		return err
	}
	return target.InTurn(r.writeListedUsers, r.planner.WriteFiles, r.planner.RemoveEndedFiles)
}

// writeListedUsers saves the listed users. cotalctl revoke does not wait for apply, so it may have revoked a user since the plan. That user stays
// revoked, and the run fails if it was about to give the user a new credential.
func (r *Rollout) writeListedUsers() error {
	s, p := r.space, r.planner
	return s.Update(func(accounts.Locked) error {
		current, err := s.Dir.Roster(s.Name)
		if err != nil {
			return err
		}
		for _, name := range sorted.Keys(current.Users) {
			revokedSincePlan := current.Users[name].Revoked && !r.revokedBefore[minted.ID(current.Users[name].Newest())]
			if !revokedSincePlan {
				continue
			}
			newName := p.Renames.Of(name)
			getsCredential := slices.ContainsFunc(p.Orders, func(o jwtplan.UserOrder) bool { return o.Name == newName })
			if getsCredential {
				return exit.Refused(fmt.Errorf("user %s was revoked while this command ran; no credential was written", name), "run it again")
			}
			if user := p.Roster.Users[newName]; user != nil {
				user.Revoked = true
			}
		}
		return s.Dir.WriteRoster(s.Name, p.Roster, s.Env.Now())
	})
}
