package plane

import (
	"slices"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/plane/api"
	"github.com/cotalctl/cotalctl/internal/space"
	"github.com/cotalctl/cotalctl/internal/trust"
	"github.com/cotalctl/cotalctl/wire"
)

// warnUnledgered logs the credentials and scoped keys that remain from before the space had a plane.
func (s *Server) warnUnledgered(info trust.SpaceInfo) {
	issued, err := s.space.Unledgered()
	if err != nil {
		s.log.Error("the record of issued credentials is unreadable", "error", err)
	}
	for _, i := range issued {
		s.log.Warn("an earlier credential has no row in the ledger", "profile", i.Profile, "hint", "end it with cotalctl revoke "+i.User)
	}
	for _, key := range info.Scoped {
		if p := s.space.Contract.Profiles[key.Profile]; p != nil && space.Ledgered(p) {
			s.log.Warn("a scoped key can sign users without a row in the ledger", "profile", key.Profile,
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
			return api.Errorf(api.FailedPrecondition, "end it first: cotalctl revoke "+i.User,
				"%s has a credential from before the plane, which no takeover or retirement would end", who.Dot())
		}
	}
	return err
}
