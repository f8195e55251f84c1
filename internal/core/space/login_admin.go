package space

import (
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// AdminRole is the role of the admin key: the scoped key in the system account with which "cotalctl login" lists and drops connections. No policy's
// key can have this role, because the role does not begin with a space's name and a slash.
const AdminRole = "cotalctl:login"

// adminRequests are the only subjects that the admin key's users may publish to.
var adminRequests = jwt.StringList{"$SYS.REQ.SERVER.PING.JSZ", "$SYS.REQ.SERVER.PING.STATSZ", "$SYS.REQ.ACCOUNT.*.CONNZ", "$SYS.REQ.SERVER.*.KICK"}

// LacksAdmin reports whether the admin key is missing and can be added. A contract needs none if its own system credentials will do.
func LacksAdmin(s *Space) (bool, error) {
	if hasOwnAdmin(s) {
		return false, nil
	}
	if externalOperator := s.Dir.Guest(); externalOperator {
		fmt.Fprintln(s.Env.Notes, "cotalctl: note: the system account is the operator's, so cotalctl login will not list or drop connections")
		return false, nil
	}
	key, _, _, err := s.Dir.SystemSigner(AdminRole)
	if err == nil {
		key.Wipe()
	}
	if !errors.Is(err, keydir.ErrNotFound) {
		return false, err
	}
	serverJWTs, err := s.Servers.JWTsOf(s.Dir.SystemAccount())
	return err == nil && !s.Dir.SystemAhead(serverJWTs), err // no key can be added if the servers have changes that cannot be merged
}

func hasOwnAdmin(s *Space) bool {
	isStored := func(subjects ...string) bool {
		name, _ := credsForSubjects(s.Dir, subjects) // cotalctl login reports it
		return name != ""
	}
	return !s.Contract.Policy && isStored("$SYS.REQ.SERVER.PING.STATSZ", "$SYS.REQ.ACCOUNT.ANY.CONNZ") && isStored("$SYS.REQ.SERVER.ANY.KICK")
}

// RestoreAdmin makes a missing admin key for a restored callout and pushes the system account, because a backup does not contain the system account.
func RestoreAdmin(s *Space) error {
	if !s.Info.Callout || hasOwnAdmin(s) {
		return nil
	}
	lacks, err := LacksAdmin(s)
	if lacks {
		err = AddAdmin(s)
	}
	if err != nil {
		return err
	}
	return s.Servers.pushAndVerifySystem()
}

// AddAdmin generates the admin key, and puts it into the directory's system account in place of any earlier admin key. It pushes nothing.
func AddAdmin(s *Space) error {
	key, public, err := s.newSigningKey()
	if err != nil {
		return err
	}
	serverJWTs, err := s.Servers.JWTsOf(s.Dir.SystemAccount())
	if err != nil {
		return err
	}
	if err := s.Dir.KeepSigningKey(key); err != nil {
		return err
	}
	scope := jwt.NewUserScope()
	scope.Key, scope.Role, scope.Description = public, AdminRole, "lists and drops connections for cotalctl login"
	scope.Template.Pub.Allow, scope.Template.Sub.Allow = adminRequests, jwt.StringList{"_INBOX_login.{{subject()}}.>"}
	scope.Template.AllowedConnectionTypes = jwt.StringList{jwt.ConnectionTypeStandard, jwt.ConnectionTypeWebsocket}
	return s.Update(func(locked accounts.Locked) error {
		return locked.EditSystem(serverJWTs, func(c *jwt.AccountClaims) {
			for _, lost := range keydir.ScopesByRole(c, AdminRole) {
				c.SigningKeys.Remove(lost.Key)
			}
			c.SigningKeys.AddScopedSigner(scope)
		})
	})
}

// LoginAdmin returns the options to connect as a system user who may list and drop connections. The user exists only in memory. It fails with
// [keydir.ErrNotFound] unless "callout provision" has made the admin key.
func LoginAdmin(env *Env, d *keydir.Dir) ([]nats.Option, error) {
	signer, system, _, err := d.SystemSigner(AdminRole)
	if err != nil {
		return nil, err
	}
	defer signer.Wipe()
	user, err := nkeys.CreatePairWithRand(nkeys.PrefixByteUser, env.Rand)
	if err != nil {
		return nil, err
	}
	public, _ := user.PublicKey() // a new pair has one
	c := jwt.NewUserClaims(public)
	c.Name, c.IssuerAccount, c.Expires = ClientName+" login", system.Public, env.Now().Add(BriefLifetime).Unix()
	c.SetScoped(true)
	token, err := keydir.SignUser(c, signer, env.Now())
	return []nats.Option{nats.UserJWT(func() (string, error) { return token, nil }, user.Sign),
		nats.CustomInboxPrefix("_INBOX_login." + public)}, err
}

// BriefLifetime limits the lifetime of an unrecorded credential.
const BriefLifetime = 5 * time.Minute
