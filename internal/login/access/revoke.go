package access

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/evict"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/condition"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/rows"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Row is a row that is now revoked.
type Row struct {
	login.Ref
	Changed bool `json:"changed"`
}

// Revocation is the answer of [Session.Revoke].
type Revocation struct {
	Schema string `json:"schema"`
	Name   string `json:"name,omitempty"`
	Done   bool   `json:"done"` // all servers were checked, and the user has no known way to reconnect
	Coverage
	Rows     []Row     `json:"rows"`
	Listed   string    `json:"listed,omitempty"` // the logins file that now lists the name as revoked
	Dropped  int       `json:"dropped"`
	Findings []Problem `json:"findings"` // ways in which the user can still connect

	StaticChecked bool `json:"static_checked"` // whether a space directory listed the issued credentials

	Subjects []Subject `json:"subjects,omitempty"`
	NameOnly string    `json:"name_only,omitempty"` // why a subject is left alone, or none is known

	bound        []issuer.Revocation
	identitiesIn string // the logins file, if it lists them
	hasOtherName bool   // one of them has a name that only the identity refuses
	isSeen       bool   // a server has or remembers such a login
}

// ExitCode is 0 if and only if Done is set.
func (r *Revocation) ExitCode() int { return r.exitCode(r.Findings) }

func (r *Revocation) revoked(ref login.Ref) bool {
	return slices.ContainsFunc(r.Rows, func(row Row) bool { return row.Ref == ref })
}

func (r *Revocation) denies(h Identity) bool {
	byName := r.Listed != "" && h.Kind == kindLogin && h.mayBe(r.Name)
	return byName || slices.ContainsFunc(h.Rows, r.revoked) || r.isBound(h)
}

// mayBe reports whether a login has a name, or may have had it but for a profile that has since been renamed or filled otherwise.
// Whoever is dropped by mistake logs in again, under today's name.
func (h Identity) mayBe(name string) bool {
	values := strings.Split(h.Name, ".")[1:]
	wanted := strings.Split(name, ".")[1:]
	isOther := func(value string) bool {
		return !slices.Contains(wanted, value) && !slices.Contains(wanted, subject.Encode(value))
	}
	return h.Name == name || h.former && len(values) > 0 && !slices.ContainsFunc(values, isOther)
}

func (r *Revocation) concerns(h Identity) bool { return h.Name == r.Name || r.denies(h) }

// Revoke revokes the rows of a name, or the rows with the given keys, and disconnects their logins. It is idempotent.
func (s *Session) Revoke(ctx context.Context, name string, keys []string) (*Revocation, error) {
	refs, err := s.findRows(keys)
	if err != nil {
		return nil, err
	}
	r := &Revocation{Schema: "cotalctl/login-revoke/v1", Name: name, Rows: []Row{}, Findings: []Problem{}}
	revoke := s.revokeHere
	if s.Plane != nil {
		revoke = s.revokeByPlane
	}
	// Ignore servers that do not answer, so that the rows are revoked without delay. The final scan reports those servers.
	if err := revoke(ctx, r, refs, s.reachable(ctx, new(Coverage))); err != nil {
		return nil, err
	}
	if roll := s.brokers.Roll(); s.dir != nil && roll.HasGaps() {
		_ = space.RememberServers(s.Env, s.dir, roll) // this run fails anyway; the next must miss a leaf node even if that has left by then
	}
	issued, err := s.issued()
	r.StaticChecked = s.dir != nil && err == nil
	if err != nil {
		r.miss(Problem{Reason: "records", Detail: err.Error(), Hint: "repair the space directory and run it again"})
	}
	for _, h := range issued {
		if r.concerns(h) {
			r.reportOtherAccess(h)
		}
	}
	if s.dir != nil && name != "" {
		doubt := condition.FailureAfter(condition.OfDirectory(s.dir, s.Now(), s.Rules.Space), condition.RevokeByRecord, "the recorded credentials are revoked")
		if doubt != nil {
			r.Findings = append(r.Findings, Problem{Reason: "restored", Detail: doubt.Error(), Hint: exit.Advice(doubt)})
		}
	}
	r.Done = r.ExitCode() == exit.CodeClean
	return r, nil
}

// reportOtherAccess reports a user that can still connect although the rows are revoked, once for each credential.
func (r *Revocation) reportOtherAccess(h Identity) {
	p := withoutRow(h)
	if h.Kind == kindLogin && len(h.Rows) > 0 {
		p = Problem{"other_row", "was admitted by the entry " + h.Rows[0].String(), "revoke it with --row " + h.Rows[0].Key, &h}
	}
	if !slices.ContainsFunc(r.Findings, func(old Problem) bool { return old.Detail == p.Detail && old.Hint == p.Hint }) {
		r.Findings = append(r.Findings, p)
	}
}

func (s *Session) revokeByPlane(ctx context.Context, r *Revocation, refs []login.Ref, before []Identity) error {
	name, revoked, err := s.Plane.Revoke(ctx, r.Name, refs)
	if err != nil {
		return err
	}
	r.Name, r.Rows = name, append(r.Rows, revoked...)
	after := slices.DeleteFunc(s.connections(ctx, &r.Coverage), func(h Identity) bool { return !r.concerns(h) })
	for _, h := range after {
		r.reportOtherAccess(h)
	}
	for _, h := range before {
		if r.concerns(h) && !r.denies(h) {
			r.reportOtherAccess(h)
		} else if r.denies(h) && !slices.ContainsFunc(after, func(a Identity) bool { return a.ServerID == h.ServerID && a.CID == h.CID }) {
			r.Dropped++
		}
	}
	return nil
}

func (s *Session) revokeHere(ctx context.Context, r *Revocation, refs []login.Ref, before []Identity) (err error) {
	if id, is := s.readIdentity(r.Name); is {
		r.Name = id.String()
		return s.revokeByName(ctx, r, before)
	}
	if r.Name != "" {
		if r.Name, err = s.readName(ctx, r.Name, before); err != nil {
			return err
		}
	}
	if s.listsAsRevoked(r.Name) {
		return s.revokeByName(ctx, r, before)
	}
	if r.Name != "" {
		if refs, err = s.rowsOf(r, before); err != nil {
			return err
		}
	}
	reader, writer, err := s.prepare(ctx, refs)
	if err != nil {
		return err
	}
	early := make(chan int, 1)
	slow := time.AfterFunc(slowWrite, func() { early <- s.dropSeen(ctx, admittedBy(refs, before)) })
	if err = s.checkKnown(ctx, rows.New(reader), r.Name, refs, before); err == nil {
		err = s.revokeRows(ctx, r, refs, reader, writer)
	}
	if !slow.Stop() {
		r.Dropped += <-early
	}
	if err != nil {
		return err
	}
	s.revokeIdentity(ctx, r, before, refs)
	s.drop(ctx, r)
	instances, unseen := s.instances(ctx)
	if err := lagging(instances); err != nil { // its rules may require no entry
		r.missCallout(err, s.file.File)
	} else if unseen != nil && !r.Partial {
		fmt.Fprintf(s.Env.Notes, "cotalctl: note: it was not checked that every instance of the callout has these rules: %s\n", unseen)
	}
	return nil
}

// revokeIdentity follows the revocation of entries. It waits for the instances only if the entries do not end all its connections.
func (s *Session) revokeIdentity(ctx context.Context, r *Revocation, connected []Identity, entries []login.Ref) {
	r.Dropped += s.dropSeen(ctx, admittedBy(entries, connected))
	if r.Name == "" {
		s.bindOwners(r, connected, entries)
	} else {
		s.bind(r, connected, s.closed(ctx), entries)
	}
	s.listIdentities(r)
	var unbound []string
	if r.NameOnly != "" || len(r.bound) == 0 {
		unbound = slice.Map(entries, func(ref login.Ref) string { return ref.Key })
	}
	s.recordRevoked(ctx, issuer.Revoked{Identities: r.bound}, unbound)
	if !r.hasOtherName {
		return
	}
	if err := s.awaitRefusal(ctx, r); err != nil {
		r.missCallout(err, s.file.File)
	}
}

// slowWrite is how long connections stay while their entries cannot be written, as during an election. No login can read them then either.
const slowWrite = 750 * time.Millisecond

func admittedBy(refs []login.Ref, connected []Identity) []Identity {
	return slice.Filter(connected, func(h Identity) bool {
		return slices.ContainsFunc(h.Rows, func(ref login.Ref) bool { return slices.Contains(refs, ref) })
	})
}

func (s *Session) revokeRows(ctx context.Context, r *Revocation, refs []login.Ref, reader, writer *nats.Conn) error {
	for _, ref := range refs {
		changed, err := rows.Revoke(ctx, reader, writer, s.Rules, ref)
		switch {
		case err == nil:
			r.Rows = append(r.Rows, Row{ref, changed})
			s.remember(ref)
		case len(r.Rows) == 0:
			return err
		default:
			r.miss(Problem{Reason: "rows", Detail: err.Error(), Hint: "run it again with --row " + ref.Key})
		}
	}
	return nil
}

// remember records a revoked entry in the directory, so that a restore does not undo it.
func (s *Session) remember(ref login.Ref) {
	if s.dir == nil {
		return
	}
	bucket, _ := rows.Revocable(s.Rules, ref) // prepare has checked it
	account := keydir.AccountID(s.Rules.Topology.Accounts, s.Rules.Reader.Account)
	line := keydir.KVRevocation{At: s.Now(), Kind: keydir.RevokedEntry, Account: account, Bucket: bucket, Key: ref.Key}
	write := func(dir string) error { return keydir.AddKVRevocation(dir, s.Rules.Space, line) }
	if s.Later != nil {
		s.Later(write)
	} else if err := write(s.Dir); err != nil {
		fmt.Fprintf(s.Env.Notes, "cotalctl: warning: repeat this after a restore, because it is not on record: %s\n", err)
	}
}

// prepare checks the rows and opens all connections before the first write, so that a revocation does not stop halfway.
func (s *Session) prepare(ctx context.Context, refs []login.Ref) (reader, writer *nats.Conn, err error) {
	write := duty{"write the entries", "--writer-creds", s.Writer, s.Rules.Reader.Account, nil}
	for _, ref := range refs {
		bucket, err := rows.Revocable(s.Rules, ref)
		if err != nil {
			return nil, nil, err
		}
		write.subjects = append(write.subjects, "$KV."+bucket+"."+ref.Key)
	}
	if err := s.connectKicker(ctx); err != nil {
		return nil, nil, err
	}
	if reader, err = s.connectReader(ctx); err == nil {
		writer, err = s.connect(ctx, write)
	}
	return reader, writer, err
}

// drop disconnects the revoked logins. It skips static users of the same name, which would reconnect at once.
func (s *Session) drop(ctx context.Context, r *Revocation) {
	var reporting sync.Mutex
	match := func(c evict.Conn) bool {
		reporting.Lock()
		defer reporting.Unlock()
		h := s.holderOf(c)
		if c.TagsUnknown || !r.concerns(h) || s.owns(c) {
			return false
		}
		if !r.denies(h) {
			r.reportOtherAccess(h)
		}
		return h.Kind == kindLogin
	}
	dropped, err := s.evict(ctx, match)
	r.Dropped += dropped
	if s.complete(ctx, &r.Coverage) {
		dropped, err = s.evict(ctx, match)
		r.Dropped += dropped
	}
	r.missServers(err)
}

// checkKnown fails for a name or key that matches no row and no connection, so that a typo is not reported as "done".
func (s *Session) checkKnown(ctx context.Context, reader *rows.Reader, name string, refs []login.Ref, connected []Identity) error {
	unknown := slices.DeleteFunc(slices.Clone(refs), func(ref login.Ref) bool {
		refusal := s.checkRow(ctx, reader, "", ref)
		return refusal == nil || refusal.Reason != rows.Absent ||
			slices.ContainsFunc(connected, func(h Identity) bool { return h.Name == name || slices.Contains(h.Rows, ref) })
	})
	if len(unknown) == len(refs) || name == "" && len(unknown) > 0 {
		return exit.Refused(fmt.Errorf("there is no entry %s, and no connection was seen with it; nothing was changed", unknown[0]), checkName)
	}
	return nil
}
