package plane

import (
	"context"
	"fmt"
	"os"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/keydir/calloutkeys"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire"
)

func checkContract(r *servicehandle.Resident) error {
	for _, name := range []string{agentProfile, authProfile, "auth-barrier", readerProfile} {
		if r.Contract.Profiles[name] == nil {
			return exit.Refused(fmt.Errorf("the contract %s of space %s has no profile %s", r.Contract.Name, r.Name, name),
				"a plane needs cotal-v0.5, or a contract that extends it")
		}
	}
	return nil
}

// hasOtherCallout reports whether the space has a callout whose keys the plane lacks.
func hasOtherCallout(r *servicehandle.Resident, info keydir.SpaceInfo) bool {
	_, err := os.Stat(folderPath(r, calloutkeys.KeysFile))
	return os.IsNotExist(err) && info.Callout
}

// CanEnable refuses a space whose plane could not start.
func CanEnable(r *servicehandle.Resident) error {
	info, err := r.Dir.Space(r.Name)
	if err != nil {
		return err
	} else if err := checkContract(r); err != nil || !hasOtherCallout(r, info) {
		return err
	}
	return exit.Refused(fmt.Errorf("space %s has a callout, and the plane does not have its keys", r.Name),
		fmt.Sprintf("cotalctl plane serve --space %s --dir %s prints the command that replaces it", r.Name, show.Arg(r.Dir.Path())))
}

// Enable permanently marks a space as having a plane. The plane's next start provisions any missing part of the callout.
func Enable(ctx context.Context, r *servicehandle.Resident) error {
	return r.Edit(ctx, func(info *keydir.SpaceInfo) error {
		info.LedgerFirst = info.LedgerFirst || !info.Plane
		info.Plane = true
		return record.Record{SpaceInfo: *info, Dir: r.Dir.Path(), Space: r.Name}.Here()
	})
}

// warnUnledgered logs the credentials and scoped keys that remain from before the space had a plane.
func (s *Server) warnUnledgered(info keydir.SpaceInfo) {
	issued, err := s.space.Unledgered()
	if err != nil {
		s.log.Error("the record of issued credentials is unreadable", "error", err)
	}
	for _, i := range issued {
		s.log.Warn("an earlier credential has no entry in the ledger", "profile", i.Profile, "hint", "revoke it with cotalctl revoke "+i.User)
	}
	for _, key := range info.Scoped {
		if p := s.space.Contract.Profiles[key.Profile]; p != nil && record.Ledgered(p) {
			s.log.Warn("a scoped key can sign users without an entry in the ledger", "profile", key.Profile,
				"hint", "remove it with cotalctl deprovision scoped "+key.Name)
		}
	}
}

// checkNoEarlierCredential refuses a principal that has a credential from before the plane. No takeover or retirement would revoke that
// credential.
func (s *Server) checkNoEarlierCredential(who wire.Principal) error {
	issued, err := s.space.Unledgered()
	for _, i := range issued {
		if slices.Contains(i.Tags, "principal:"+who.Dot()) {
			return api.Errorf(api.FailedPrecondition, "revoke it first: cotalctl revoke "+i.User,
				"%s has a credential from before the plane, which no takeover or retirement would revoke", who.Dot())
		}
	}
	return err
}
