package plane

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"reflect"
	"slices"
	"sync"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/broker/services/registration"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
)

// deferredName is the file in the plane's folder with the operations that wait for room in the ledger.
const deferredName, deferredSchema = "deferred.json", "cotalctl/deferred/v1"

const revocation = "revocation"

// deferred is an operation that the ledger had no room for, or that a restore has undone. Its bar keeps the principal out meanwhile.
type deferred struct {
	Kind  string `json:"kind"`
	Epoch uint64 `json:"epoch,omitempty"` // in which it was asked for
	cotal.Bar

	Handle api.HandleName `json:"handle,omitzero"`
}

type deferredFile struct {
	Schema     string     `json:"schema"`
	Operations []deferred `json:"operations"`
}

// deferrals are the deferred operations of a plane.
type deferrals struct {
	resuming sync.Mutex

	mu  sync.Mutex
	all []deferred
}

func (s *Server) loadDeferred(context.Context) error {
	text, err := source.ReadFile(s.path(deferredName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	var file deferredFile
	if json.Unmarshal(text, &file) != nil || file.Schema != deferredSchema {
		return exit.Failed(fmt.Errorf("%s is damaged, or not in the format %s", show.Path(s.path(deferredName)), deferredSchema),
			"remove it, and repeat the retirements and revocations that were made while the space was full")
	}
	return s.editDeferred(func([]deferred) []deferred { return file.Operations })
}

// editDeferred changes the deferred operations. Their bars count even if the file cannot be written.
func (s *Server) editDeferred(change func([]deferred) []deferred) error {
	s.deferrals.mu.Lock()
	defer s.deferrals.mu.Unlock()
	all := change(slices.Clone(s.deferrals.all))
	s.deferrals.all = all
	s.plane.SetBars(slice.Map(all, func(d deferred) cotal.Bar { return d.Bar }))
	if len(all) == 0 {
		return os.RemoveAll(s.path(deferredName))
	}
	text, _ := json.Marshal(deferredFile{deferredSchema, all}) // cannot fail: strings and numbers
	return files.Replace(s.path(deferredName), text)
}

func (s *Server) deferredNow() []deferred {
	s.deferrals.mu.Lock()
	defer s.deferrals.mu.Unlock()
	return s.deferrals.all
}

// barred reports whether a deferred operation covers a login token. The callout reads only the ledger, where its entry is still active.
func (s *Server) barred(claims map[string]any) bool {
	var act Act
	return len(s.deferredNow()) > 0 && (recode(claims["act"], &act) != nil || s.plane.Barred(act.credential()))
}

// unissued is the failure to issue a credential after an operation that has finished.
type unissued struct{ error }

func (u unissued) Unwrap() error { return u.error }

// orShutOut returns an operation that still shuts its principal out if the ledger is full.
func (s *Server) orShutOut(kind string, run func(context.Context, api.Operation) (api.Outcome, error)) func(context.Context, api.Operation) (api.Outcome, error) {
	return func(ctx context.Context, in api.Operation) (api.Outcome, error) {
		_ = s.resumeDeferred(ctx) // so that no bar refuses the new credential; the sweep reports a failure
		out, err := onReserve(s, run)(ctx, in)
		if !cotal.NoRoom(err) || errors.As(err, new(unissued)) {
			return out, err
		}
		return out, s.shutOut(ctx, kind, in, err)
	}
}

// shutOut defers an operation on a principal, revokes its keys and evicts it. It always returns an error, because the operation is not done.
func (s *Server) shutOut(ctx context.Context, kind string, in api.Operation, cause error) error {
	h, status, err := s.find(ctx, in)
	if err != nil || status.State == retired || h.Principal == registration.Services {
		return cause
	}
	instances, err := s.instancesOf(ctx, h, status)
	if err != nil {
		return errors.Join(cause, err)
	}
	noted := s.postpone(deferred{Kind: kind, Epoch: status.Epoch, Bar: barOf(h)})
	status, err = s.plane.Show(ctx, h.Principal) // nothing is minted from here on
	for _, i := range instances {
		instance, failed := s.plane.ShowInstance(ctx, i)
		status.Credentials, err = append(status.Credentials, instance.Credentials...), errors.Join(err, failed)
	}
	if err == nil {
		err = s.plane.ShutOut(ctx, h.Dot(), status.Credentials)
	}
	return errFull(h.Dot(), kind, err, noted)
}

// shutOutCredentials is shutOut for single credentials.
func (s *Server) shutOutCredentials(ctx context.Context, creds []cotal.Credential) error {
	noted := s.postpone(deferred{Kind: revocation, Bar: cotal.Bar{Credentials: slice.Map(creds, credentialKey)}})
	return errFull("the login", revocation, s.plane.ShutOut(ctx, "", creds), noted)
}

func (s *Server) postpone(d deferred) error {
	return s.editDeferred(func(all []deferred) []deferred {
		return append(slices.DeleteFunc(all, func(other deferred) bool { return reflect.DeepEqual(other, d) }), d)
	})
}

// errFull says how far an operation has got with a full ledger.
func errFull(who, kind string, unenforced, unnoted error) error {
	const room = "give the servers more storage, or let the members read; cotalctl explain cotal/storage says how to prevent this"
	switch {
	case unenforced != nil:
		return api.Errorf(api.Unavailable, room+"; then run this again", "the space is full, and %s is not shut out yet: %v", who, unenforced)
	case unnoted != nil:
		return api.Errorf(api.Unavailable, room+"; then run this again", "the space is full; %s is shut out only until the plane restarts: %v", who, unnoted)
	}
	return api.Errorf(api.Unavailable, room, "%s is shut out, but the space is full: the plane records the %s as soon as there is room", who, kind)
}

// resumeDeferred carries out the deferred operations that now have room.
func (s *Server) resumeDeferred(ctx context.Context) error {
	s.deferrals.resuming.Lock()
	defer s.deferrals.resuming.Unlock()
	var errs []error
	for _, d := range s.deferredNow() {
		err := s.carryOut(context.WithValue(ctx, callKey{}, new(call)), d)
		if err == nil || slices.Contains([]string{api.NotFound, api.Expired}, failureOf(err).Code) { // the latter: it has ended otherwise
			err = s.editDeferred(func(all []deferred) []deferred {
				return slices.DeleteFunc(all, func(other deferred) bool { return reflect.DeepEqual(other, d) })
			})
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

func (s *Server) carryOut(ctx context.Context, d deferred) (err error) {
	in := api.Operation{Who: api.Who{Name: d.Principal}, UID: d.LifecycleUID}
	switch {
	case d.Kind == retirement:
		_, err = s.retire(ctx, in)
	case d.Kind == takeover:
		in.Epoch = d.Epoch
		_, err = s.takeoverForGood(ctx, in)
	case d.Handle.ID != "":
		_, err = s.revokeHandle(anyKey)(ctx, d.Handle)
	case d.Principal == "":
		_, err = s.revokeRows(ctx, d.Credentials, map[string]bool{})
	default:
		var status cotal.Status
		if _, status, err = s.find(ctx, in); err == nil && status.State == active {
			err = s.revokePrincipal(ctx, d.Principal, &api.RevokedLogins{Rows: map[string]bool{}})
		}
	}
	return err
}
