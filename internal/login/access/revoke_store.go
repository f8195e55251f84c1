package access

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/yamledit"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// addRevoked adds to the logins file what it lacks. It starts anew if another revocation has changed the file meanwhile.
func (s *Session) addRevoked(more issuer.Revoked) (err error) {
	const attempts = 20
	err = yamledit.ErrChanged
	for i := 0; i < attempts && errors.Is(err, yamledit.ErrChanged); i++ {
		err = addRevoked(s.Rules.Files[0], more)
	}
	return err
}

func addRevoked(path string, more issuer.Revoked) error {
	old, err := issuer.ReadFile(path)
	if err != nil {
		return err
	}
	file, err := issuer.ReadLogins(path, old)
	if err != nil {
		return err
	}
	items := more.Without(file.Revoked).Items()
	if len(items) == 0 {
		return nil
	}
	next := old
	for _, item := range items {
		if next, err = yamledit.Append(next, []string{"revoked"}, strconv.Quote(item)); err != nil {
			return err
		}
	}
	if len(next) > issuer.MaxFileBytes {
		return fmt.Errorf("it would exceed %d bytes, and no longer load", issuer.MaxFileBytes)
	}
	return yamledit.Save(path, old, next)
}

// listIdentities adds those of a revocation that holds without them. So it only warns if the file cannot be changed.
func (s *Session) listIdentities(r *Revocation) {
	if len(r.bound) == 0 {
		return
	}
	identities := issuer.Revoked{Identities: r.bound}
	if err := s.addRevoked(identities); err != nil {
		fmt.Fprintf(s.Env.Notes, "cotalctl: warning: %s: %s; add %q under revoked: by hand, or an edit of the rules may admit this user\n",
			show.Path(s.Rules.Files[0]), err, identities.Items())
		return
	}
	r.identitiesIn = show.Path(s.Rules.Files[0])
}

// recordRevoked keeps a revocation with the records, where no edit of the logins file reaches it.
// entries are those that were revoked without an identity.
func (s *Session) recordRevoked(ctx context.Context, more issuer.Revoked, entries []string) {
	if s.Records == nil && len(more.Items()) == 0 {
		return
	}
	if s.Records == nil {
		fmt.Fprintf(s.Env.Notes, "cotalctl: warning: the records of callout provision are not here, so only %s holds this revocation, "+
			"and the doctor would miss its loss; run callout provision with that file\n", show.Path(s.Rules.Files[0]))
		return
	}
	at := *s.Records
	if s.Later != nil {
		s.Later(func(dir string) error {
			at.Home = record.Home(dir)
			return issuer.RememberRevoked(context.WithoutCancel(ctx), at, more, entries)
		})
	} else if err := issuer.RememberRevoked(ctx, at, more, entries); err != nil {
		fmt.Fprintf(s.Env.Notes, "cotalctl: warning: the revocation is not in the records, so the doctor would miss a logins file that lacks it; "+
			"run this again: %s\n", err)
	}
}
