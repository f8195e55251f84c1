package record

import (
	"os"
	"time"

	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// Issuers returns the contract and the accounts that the space's issuers (its auth callout and its plane) are expected to use. The field Callout of
// the result is "" if the space has no issuer.
func Issuers(d *keydir.Dir, name string, now time.Time) (issuer.Expected, error) {
	rec, err := Read(d.Path(), name)
	want := issuer.Expected{Space: name, Plane: rec.Plane, Now: now}
	if err != nil || !rec.Callout {
		return want, err
	}
	provisioned, err := ProvisionedContract(rec)
	if err != nil {
		return want, err
	}
	if want.Contract, err = sharedContract(provisioned); err != nil {
		return want, err
	}
	want.ID = VersionOf(provisioned)
	if !ManagedByApply(rec) { // want.Earlier loads the earlier versions when they are needed
		want.Earlier = rec.storedVersions
	}
	all, err := (&accounts.Writer{Dir: d, Space: name}).InOrder()
	for _, a := range all {
		if a.Account == keydir.CalloutAccount {
			want.Callout = a.Public
		} else {
			want.Accounts = append(want.Accounts, a.Public)
		}
	}
	// From completes the result from the records that apply keeps in the space's folder.
	return want.From(target.State{Home: Home(d.Path()), Policy: name}), err
}

// storedVersions loads the earlier versions of the space's contract. It skips an unreadable version, whose logins then count as overprivileged.
func (r Record) storedVersions() (all []issuer.Version) {
	current, _ := StoredVersion(r)
	folders, _ := os.ReadDir(keydir.ContractPath(r.Dir, r.Space, "")) // "" names the folder of all versions
	for _, folder := range folders {
		if folder.Name() == current {
			continue
		}
		if c, err := ContractOf(AtEarlierVersion(r, folder.Name())); err == nil {
			all = append(all, issuer.Version{Contract: c, ID: folder.Name()})
		}
	}
	return all
}
