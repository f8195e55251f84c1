package keydir

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// The rescue credential may only read and push the system account, and subscribe to other programs' pushes. It lets a directory renew creds/ after
// those files have expired. It is not in creds/, which people copy to other machines.
const (
	rescueFile     = "rescue.creds"
	rescueLifetime = 5 * 365 * 24 * time.Hour

	// formerFile has the credential that pushed the system account before the current rescue credential was made. A broker that missed that renewal
	// accepts only the former credential. The file is encoded, so that audit and doctor do not report its expiry.
	formerFile = "rescue.former"
	probeFile  = systemFile + ".renewing" // written and removed again, to test for disk space

	credsFileSize = 4096 // the disk space to allow for one credential, in bytes
)

// PushSubjects returns the subjects to which programs push account JWTs.
func PushSubjects() []string {
	return []string{"$SYS.REQ.ACCOUNT.*.CLAIMS.UPDATE", "$SYS.REQ.CLAIMS.UPDATE"}
}

// Rescuers returns the texts of the credentials that may push the system account, by file, in the order in which to try them.
func (d *Dir) Rescuers() (all []files.File) {
	if text, err := d.readFile(rescueFile); err == nil {
		all = append(all, files.File{Path: d.join(rescueFile), Data: text})
	}
	users := d.systemUsers()
	for _, rel := range sorted.Keys(users) {
		if text, err := d.readFile(rel); err == nil && users[rel].Pub.Allow.Contains("$SYS.REQ.CLAIMS.UPDATE") {
			all = append(all, files.File{Path: d.join(rel), Data: text})
		}
	}
	var former []byte
	if there, _ := d.readJSON(formerFile, &former); there { // a damaged file counts as missing
		all = append(all, files.File{Path: d.join(formerFile), Data: former})
	}
	return all
}

// mintRescue returns the text of a new rescue credential.
func mintRescue(by SystemIssuer, o Options) ([]byte, error) {
	const user = "USER" // mintLike puts the new user's key in its place, and counts Expires from now
	c := jwt.NewUserClaims(user)
	c.Name, c.IssuerAccount, c.Expires = "cotalctl-rescue", by.Account, int64(rescueLifetime.Seconds())
	c.Pub.Allow.Add("$SYS.REQ.ACCOUNT."+by.Account+".CLAIMS.LOOKUP", "$SYS.REQ.ACCOUNT."+by.Account+".CLAIMS.UPDATE")
	c.Sub.Allow.Add("_INBOX_" + user + ".>")
	c.Sub.Allow.Add(PushSubjects()...)
	c.AllowedConnectionTypes.Add(jwt.ConnectionTypeStandard, jwt.ConnectionTypeWebsocket)
	return mintLike(c, by.Key, o)
}

// mintLike returns a credential with the permissions and the lifetime of c. It has a new user key, and so a new inbox. With the old key, a
// thief of the old file would only need the new JWT, which servers show to system users.
func mintLike(c *jwt.UserClaims, signer nkeys.KeyPair, o Options) ([]byte, error) {
	key, public, err := newKey(nkeys.PrefixByteUser, o.Rand)
	if err != nil {
		return nil, err
	}
	defer key.Wipe()
	next := *c
	next.Subject, next.Expires, next.Sub.Allow = public, o.Now.Unix()+c.Expires-c.IssuedAt, nil
	for _, subject := range c.Sub.Allow {
		next.Sub.Allow.Add(strings.ReplaceAll(subject, c.Subject, public))
	}
	token, err := SignUser(&next, signer, o.Now)
	if err != nil {
		return nil, err
	}
	seed, err := key.Seed()
	if err != nil {
		return nil, err
	}
	return jwt.FormatUserConfig(token, seed)
}

// systemUsers returns the claims of the rescue credential and of the files in creds/, by relative path. It skips credentials that the directory
// cannot have minted: they are unreadable, belong to another account or to a scoped key, or never expire.
func (d *Dir) systemUsers() map[string]*jwt.UserClaims {
	names, _ := d.ListCreds(noSpace) // a command that needs a missing file reports it
	rels := []string{rescueFile}
	for _, name := range names {
		rels = append(rels, filepath.Join("creds", name+credsSuffix))
	}
	out := map[string]*jwt.UserClaims{}
	for _, rel := range rels {
		text, _ := d.readFile(rel)
		token, _ := jwt.ParseDecoratedJWT(text)
		c := new(jwt.UserClaims)
		if Payload(token, c) != nil || c.IssuerAccount != d.system.Subject {
			continue
		}
		scoped := c.HasEmptyPermissions()
		if !scoped && c.Expires > c.IssuedAt {
			out[rel] = c
		}
	}
	return out
}

func halfUsed(c *jwt.UserClaims, now time.Time) bool { return now.Unix() >= (c.IssuedAt+c.Expires)/2 }

// SystemDue reports whether a file in creds/ has used half of its lifetime, and whether a new rescue credential is needed.
func (d *Dir) SystemDue(now time.Time) (creds, rescue bool) {
	return d.dueIn(d.system, d.systemUsers(), now)
}

// Widen makes creds/ due for renewal, and makes that renewal allow the credential of a profile to publish to one more subject.
func Widen(d *Dir, profile, subject string) {
	d.extraPublish = map[string]string{filepath.Join("creds", profile+credsSuffix): subject}
}

// dueIn reports whether creds/ and the rescue credential must be renewed. A credential is due if it has used half of its lifetime, if system no
// longer lists its signing key, or if it lacks a permission.
func (d *Dir) dueIn(system *jwt.AccountClaims, users map[string]*jwt.UserClaims, now time.Time) (creds, rescue bool) {
	rescue = true // if it is missing
	for rel, c := range users {
		due := halfUsed(c, now) || !system.SigningKeys.Contains(c.Issuer)
		if rel == rescueFile {
			rescue = due || !c.Sub.Allow.Contains(PushSubjects()[0]) // an earlier release's credential cannot subscribe to pushes
		} else {
			lacksSubject := d.extraPublish[rel] != "" && !c.Pub.Allow.Contains(d.extraPublish[rel])
			creds = creds || due || lacksSubject
		}
	}
	return creds, rescue
}

// expiryTag returns the prefix of the system account's tag that says when the last credential of a signing key expires. The tag is in the JWT, so
// that every copy of the directory can remove the key afterwards. Tags are lower case.
func expiryTag(key string) string { return "cotalctl-key:" + strings.ToLower(key[:13]) + ":" }

// expiryOf returns until when a signing key is needed, or 0 if c has no such tag for the key.
func expiryOf(c *jwt.AccountClaims, key string) (until int64) {
	for _, tag := range c.Tags {
		text, found := strings.CutPrefix(tag, expiryTag(key))
		if at, err := strconv.ParseInt(text, 10, 64); found && err == nil {
			until = max(until, at)
		}
	}
	return until
}

// recordExpiry records that a signing key is needed at least until the given time.
func recordExpiry(c *jwt.AccountClaims, key string, until int64) {
	until = max(until, expiryOf(c, key))
	removeExpiry(c, key)
	if until > 0 {
		c.Tags.Add(expiryTag(key) + strconv.FormatInt(until, 10))
	}
}

func removeExpiry(c *jwt.AccountClaims, key string) {
	c.Tags = slices.DeleteFunc(slices.Clone(c.Tags), func(tag string) bool { return strings.HasPrefix(tag, expiryTag(key)) })
}

// dropExpiredKeys removes the signing keys whose credentials have all expired, and sorts the expiry tags of the others.
func dropExpiredKeys(c *jwt.AccountClaims, now time.Time) {
	for _, key := range plainSigners(c) {
		if until := expiryOf(c, key); until > 0 && expired(until, now) {
			c.SigningKeys.Remove(key)
			removeExpiry(c, key)
		} else {
			recordExpiry(c, key, until) // leaves one tag for each key, in the order of the keys
		}
	}
}

// joinRenewals adds to c the signing keys that have an expiry in other, and if that adds or changes a tag, drops the expired keys.
func joinRenewals(c, other *jwt.AccountClaims, now time.Time) {
	had := slices.Clone(c.Tags)
	for _, key := range plainSigners(other) {
		if until := expiryOf(other, key); until > 0 {
			c.SigningKeys.Add(key)
			recordExpiry(c, key, until)
		}
	}
	if slices.ContainsFunc(c.Tags, func(tag string) bool { return !had.Contains(tag) }) {
		dropExpiredKeys(c, now)
	}
}

// Renewal is the next JWT of the system account, and the credentials that depend on it.
type Renewal struct {
	JWT   string
	Taken []string // the changes that were taken over from the servers' JWT
	files map[string][]byte
}

// DraftRenewal adds a signing key to the newest JWT of the system account, mints the credentials that are due, and discards the key's seed. It
// removes only keys whose credentials have all expired, so a renewal disconnects no client. It stores nothing, but tests that the disk has room for
// the result.
func (d *Dir) DraftRenewal(serverJWTs []string, now time.Time, rand io.Reader) (*Renewal, error) {
	c, taken, err := d.newestSystem(serverJWTs, now)
	if err != nil {
		return nil, err
	}
	r := &Renewal{Taken: taken}
	if r.files, err = d.mintDue(c, now, rand); err != nil {
		return nil, err
	}
	if u := d.admittedUser; u != nil { // a credential for repairs, which a key of its own has signed; see [Admit]
		c.SigningKeys.Add(u.Issuer)
		recordExpiry(c, u.Issuer, u.Expires)
	}
	dropExpiredKeys(c, now)
	// A renewal cannot count the servers, and may be on a minority. So it takes the earliest date, which a majority's revocation beats.
	if r.JWT, err = d.signAfterServers(c, serverJWTs, time.Time{}); err != nil {
		return nil, err
	}
	// Test for disk space before the push. Otherwise each attempt on a full disk would add a key to the servers' JWT.
	_, err = d.write(probeFile, make([]byte, len(r.JWT)+len(r.files)*credsFileSize))
	return r, errors.Join(err, d.remove(probeFile))
}

// mintDue mints the system credentials that are due with a new signing key, and returns the files to write, by relative path. It adds that key
// to c if anything was due. It also records in c until when the new key and the keys of the existing credentials are needed.
func (d *Dir) mintDue(c *jwt.AccountClaims, now time.Time, rand io.Reader) (map[string][]byte, error) {
	signer, signing, err := newKey(nkeys.PrefixByteAccount, rand)
	if err != nil {
		return nil, err
	}
	defer signer.Wipe()
	minted := map[string][]byte{}
	users := d.systemUsers()
	o := Options{Now: now, Rand: rand}
	credsDue, rescueDue := d.dueIn(c, users, now)
	for _, rel := range sorted.Keys(users) {
		old := users[rel]
		if c.SigningKeys.Contains(old.Issuer) { // the old key stays until its credentials have expired
			recordExpiry(c, old.Issuer, old.Expires)
		}
		if credsDue && rel != rescueFile { // if one file of creds/ is due, all are renewed
			old.Pub.Allow.Add(d.extraPublish[rel]) // Add ignores ""
			recordExpiry(c, signing, now.Unix()+old.Expires-old.IssuedAt)
			if minted[rel], err = mintLike(old, signer, o); err != nil {
				return nil, err
			}
		}
	}
	if rescueDue {
		if former := d.Rescuers(); len(former) > 0 { // keep a credential for a broker that misses this renewal
			minted[formerFile], _ = json.Marshal(former[0].Data) // bytes always encode
		}
		recordExpiry(c, signing, now.Add(rescueLifetime).Unix())
		if minted[rescueFile], err = mintRescue(SystemIssuer{c.Subject, signer}, o); err != nil {
			return nil, err
		}
	}
	if credsDue || rescueDue {
		c.SigningKeys.Add(signing)
	}
	return minted, nil
}

// newestSystem returns the claims that a renewal starts from: the result of [Dir.MergedSystem], or the servers' claims if the servers are ahead.
// diff lists how the servers' newest JWT differs from the directory's JWT. It is empty if the servers are only behind.
func (d *Dir) newestSystem(serverJWTs []string, now time.Time) (c *jwt.AccountClaims, diff []string, err error) {
	if c, err = d.MergedSystem(serverJWTs); err != nil {
		return nil, nil, err
	}
	onServers, revoked := d.Newest(d.System(), serverJWTs, now)
	if d.SystemAhead(serverJWTs) {
		if c, err = d.decodeAccount(onServers); err != nil {
			return nil, nil, err
		}
		KeepRevocations(c, map[string]jwt.RevocationList{c.Subject: revoked})
	} else if onServers == "" || oldestFirst(onServers, d.loaded.system) < 0 { // the servers have no JWT, or an older one than the directory
		return c, nil, nil
	}
	if c.SigningKeys == nil {
		c.SigningKeys = jwt.SigningKeys{}
	}
	diff, err = systemDiff(d.loaded.system, onServers)
	return c, diff, err
}

// systemDiff returns plan lines for the differences between two JWTs of the system account, except for expiry tags.
func systemDiff(was, next string) ([]string, error) {
	diff, err := (&Account{JWT: next}).DiffAccount(was)
	return slices.DeleteFunc(diff, func(line string) bool { return strings.Contains(line, "cotalctl-key:") }), err
}

// CommitRenewal stores a renewal that the servers have accepted, discards an unfinished rotation of the system account, and updates server.conf.
// After a kill, the files that were not replaced are still due.
func (d *Dir) CommitRenewal(r *Renewal) error {
	token, err := d.withSystemRevocations(r.JWT)
	if err != nil {
		return err
	}
	if _, err := d.write(systemFile, []byte(token)); err != nil {
		return err
	}
	for _, rel := range slices.Sorted(maps.Keys(r.files)) {
		if _, err := d.write(rel, r.files[rel]); err != nil {
			return err
		}
	}
	err = d.EndSystem()                     // an interrupted rotation starts over, because its staged credentials are old too
	if err == nil && d.CopiedFrom() == "" { // in a copied directory, only server.conf names the old location
		_, _, err = d.WriteServerConfig(d.ConfigOptions())
	}
	return errors.Join(err, d.load())
}

// withSystemRevocations adds to a JWT of the system account the revocations that the directory has stored since that JWT was signed.
func (d *Dir) withSystemRevocations(token string) (string, error) {
	c, err := d.decodeAccount(token)
	if err != nil {
		return token, err
	}
	added := KeepRevocations(c, map[string]jwt.RevocationList{c.Subject: d.system.Revocations})
	if added == 0 {
		return token, nil
	}
	return d.signAccount(c, After(time.Time{}, max(c.IssuedAt, d.system.IssuedAt)))
}

// FollowRenewals stores the renewals and revocations that other copies have added to the servers' JWT of the system account.
//
// Deprecated: use [Dir.MergeSystem].
func (d *Dir) FollowRenewals(serverJWTs []string) (taken []string, err error) {
	if d.SystemAhead(serverJWTs) {
		return nil, nil
	}
	return d.MergeSystem(serverJWTs, nil, time.Time{})
}

// onlyRenewed reports whether two JWTs are equal, except for revocations and the signing keys that have an expiry in either.
func onlyRenewed(a, b *jwt.AccountClaims) bool {
	all := slices.Concat(a.Tags, b.Tags)
	rest := func(c jwt.Account) []byte {
		c.Tags, c.Revocations, c.SigningKeys = nil, nil, maps.Clone(c.SigningKeys)
		maps.DeleteFunc(c.SigningKeys, func(key string, _ jwt.Scope) bool {
			return slices.ContainsFunc(all, func(tag string) bool { return strings.HasPrefix(tag, expiryTag(key)) })
		})
		text, _ := json.Marshal(&c) // it was decoded from JSON
		return text
	}
	return bytes.Equal(rest(a.Account), rest(b.Account))
}
