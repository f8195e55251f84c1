package access

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/core/minting"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/login"
)

// duty describes the purpose of a connection and the permissions that it needs.
type duty struct {
	purpose, flag, file string
	account             string
	subjects            []string // the request subjects that it must be allowed to publish
}

func (s *Session) connectReader(ctx context.Context) (*nats.Conn, error) {
	var subjects []string
	for _, bucket := range s.Rules.Buckets() {
		subjects = append(subjects, "$JS.API.STREAM.INFO.KV_"+bucket, "$JS.API.STREAM.MSG.GET.KV_"+bucket)
	}
	return s.connect(ctx, duty{"read the entries", "--reader-creds", s.Reader, s.Rules.Reader.Account, subjects})
}

func (s *Session) connect(ctx context.Context, d duty) (*nats.Conn, error) {
	return s.connectTo(ctx, s.Server, d)
}

func (s *Session) connectTo(ctx context.Context, url string, d duty) (*nats.Conn, error) {
	options := slices.Concat(s.Options, []nats.Option{nats.Name("cotalctl login"), connect.Quiet(), nats.NoReconnect(), nats.DontRandomize()})
	if d.account != contract.SystemAccount || d.file != "" || !strings.Contains(s.Server, "@") {
		user, err := s.credential(d)
		if err != nil {
			return nil, err
		}
		url, options = connect.Redacted(url), append(options, user...)
	} else {
		options = append(options, connect.LoginIn(s.Server))
	}
	nc, err := connect.To(ctx, url, options...)
	if err != nil {
		return nil, connect.Explained("server "+connect.Redacted(url)+", to "+d.purpose, err)
	}
	s.conns = append(s.conns, nc)
	return nc, nil
}

// credential reads a .creds file, or an nkey seed for a server without JWTs.
func (s *Session) credential(d duty) ([]nats.Option, error) {
	text, err := s.credentialText(d)
	if errors.Is(err, errNoProfile) && d.account == contract.SystemAccount {
		if admin, failed := space.LoginAdmin(s.Env, s.dir); !errors.Is(failed, keydir.ErrNotFound) {
			return admin, failed
		}
	}
	if err != nil {
		return nil, err
	}
	pair, err := jwt.ParseDecoratedUserNKey(text)
	if err != nil {
		return nil, exit.Usage(fmt.Errorf("%s %s is neither a .creds file nor a user's nkey seed", d.flag, show.Path(d.file)), seeDocs)
	}
	key, err := pair.PublicKey()
	if err != nil {
		return nil, err
	}
	creds, err := mint.ReadCreds(text)
	if err != nil {
		return []nats.Option{nats.Nkey(key, pair.Sign), nats.CustomInboxPrefix(cmp.Or(s.findProfile(d, key, nil).Inbox, connect.SharedInbox))}, nil
	}
	inbox := cmp.Or(s.findProfile(d, key, creds.Claims).Inbox, connect.Inbox(creds.Claims.Sub, key, connect.SharedInbox))
	return []nats.Option{nats.UserCredentialBytes(text), nats.CustomInboxPrefix(cmp.Or(inbox, connect.SharedInbox))}, nil
}

// exampleProfiles maps a credential flag to the profile that the manual suggests for it. System account flags are not listed.
var exampleProfiles = map[string]string{"--reader-creds": "login-reader", "--writer-creds": "login-writer"}

var errNoProfile = errors.New("no profile")

func (s *Session) credentialText(d duty) ([]byte, error) {
	switch {
	case d.file != "":
		return s.readUnexpired(d.file)
	case s.dir == nil:
		return nil, exit.Usage(fmt.Errorf("there is no credential to %s", d.purpose), "give "+d.flag+" FILE; "+seeDocs)
	case d.account == contract.SystemAccount:
		if path, err := space.SystemCredsFor(s.dir, d.subjects); err != nil {
			return nil, err
		} else if path != "" {
			return s.readUnexpired(path)
		}
	}
	profile := s.findProfile(d, "", nil).Profile
	if profile == nil {
		hint := "run cotalctl callout provision again, which makes a key for that"
		if example := exampleProfiles[d.flag]; example != "" {
			hint = "copy " + example + " from cotalctl explain callout/logins#required-entries and apply it"
		}
		return nil, exit.Failed(fmt.Errorf("%w of %s may %s", errNoProfile, s.Rules.Contract.Name, d.purpose), hint+", or give "+d.flag+" FILE")
	}
	return s.mint(profile.Name, d.account)
}

// readUnexpired reads a credential or a seed.
func (s *Session) readUnexpired(path string) ([]byte, error) {
	if _, _, err := connect.Unexpired(path, s.Now()); errors.Is(err, connect.ErrExpired) {
		return nil, err
	}
	return source.ReadFile(path)
}

// findProfile returns the grant of the first parameterless profile that may do what d needs, or the zero grant. It tries the reader profile
// first. If user is not nil, only the profile in the user's tags is considered.
func (s *Session) findProfile(d duty, userKey string, user *jwt.UserClaims) login.Grant {
	profiles := sorted.Values(s.Rules.Contract.Profiles)
	if s.Rules.Reader != nil {
		profiles = slices.Insert(profiles, 0, s.Rules.Reader.Profile)
	}
	for _, p := range profiles {
		if p.Builtin || user != nil && !slices.Contains(user.Tags, "profile:"+p.Name) ||
			!slices.Contains(compile.Accounts(s.Rules.Contract, s.Rules.Topology, p), d.account) {
			continue
		}
		g, err := s.Rules.Apply(&login.Rule{ID: d.flag + " " + p.Name, Profile: p, Account: d.account}, nil, login.Connection{UserKey: userKey})
		if err == nil && g.Inbox != "" && !slices.ContainsFunc(d.subjects, func(subject string) bool { return !g.MayPublish(subject) }) {
			return g
		}
	}
	return login.Grant{}
}

// mint makes a short-lived credential that stays in memory.
func (s *Session) mint(profile, account string) ([]byte, error) {
	minter, err := minting.NewBriefMinter(s.Env, s.Dir, s.Rules.Space)
	if err != nil {
		return nil, err
	}
	seed := make([]byte, ed25519.SeedSize)
	if _, err := io.ReadFull(s.Env.Rand, seed); err != nil {
		return nil, err
	}
	pair, err := nkeys.FromRawSeed(nkeys.PrefixByteUser, seed)
	if err != nil {
		return nil, err
	}
	key, err := pair.PublicKey()
	if err != nil {
		return nil, err
	}
	return minter.Mint(profile, account, compile.Input{UserKey: key, Values: map[string]any{compile.SpaceParam: s.Rules.Space}}, seed)
}
