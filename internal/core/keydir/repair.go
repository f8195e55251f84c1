package keydir

import (
	"io"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// RepairProfile is the name and the profile tag of a credential for repairs.
const RepairProfile = "repair"

// Repair describes a short-lived credential for the stock nats command.
type Repair struct {
	Publish []string
	Now     time.Time
	TTL     time.Duration
	Rand    io.Reader
}

// Sign returns the text of the credential, and its claims.
func (r Repair) Sign(account string, signer nkeys.KeyPair) ([]byte, *jwt.UserClaims, error) {
	c := jwt.NewUserClaims("USER")
	c.Name = RepairProfile
	c.IssuerAccount = account
	c.Expires = int64(r.TTL.Seconds()) // mintLike counts this from now, and puts a new key in place of "USER"
	c.Tags.Add("profile:" + RepairProfile)
	c.Pub.Allow.Add(r.Publish...)
	c.Sub.Allow.Add(subject.Inbox + ".>") // the nats command's default
	c.AllowedConnectionTypes.Add(jwt.ConnectionTypeStandard, jwt.ConnectionTypeWebsocket)
	text, err := mintLike(c, signer, Options{Now: r.Now, Rand: r.Rand})
	if err != nil {
		return nil, nil, err
	}
	token, err := jwt.ParseDecoratedJWT(text)
	if err != nil {
		return nil, nil, err
	}
	c, err = jwt.DecodeUserClaims(token)
	return text, c, err
}

// SystemSigner returns a key that signs users of the system account. A directory under an external operator stores such a key. Any other directory
// generates a key, which becomes valid when the caller has called [Admit] and then renewed the system account.
func SystemSigner(d *Dir, rand io.Reader) (nkeys.KeyPair, error) {
	if d.Guest() {
		return d.key(d.GuestKey())
	}
	key, _, err := newKey(nkeys.PrefixByteAccount, rand)
	return key, err
}

// Admit makes the next renewal add the key that has signed a system user. A later renewal removes the key, once that user has expired.
func Admit(d *Dir, user *jwt.UserClaims) { d.admittedUser = user }
