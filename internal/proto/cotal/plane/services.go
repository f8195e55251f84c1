package plane

import (
	"context"
	"crypto/hmac"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/broker/cotal/evictor"
	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/broker/services/lease"
	"github.com/cotalctl/cotalctl/broker/services/records"
	"github.com/cotalctl/cotalctl/broker/services/registration"
	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// dutyLifetime is the lifetime of a service's login token. Its ledger entry lasts an hour longer, so that few logins have to renew it.
const dutyLifetime, dutyRowLifetime = 24 * time.Hour, 25 * time.Hour

// servicesState caches the services' registration and root credential.
type servicesState struct {
	mu         sync.Mutex
	registered string // the lifecycle whose endpoints this plane has registered
	of         ep.Incarnation
	root       cotal.Credential
}

func servicesHolder(uid string) wire.Holder {
	return wire.Holder{Principal: registration.Services, LifecycleUID: uid}
}

const recordWriter = "record-writer"

// principalOf returns the principal of a trusted service (§13.9). kind is that of a record writer. Only the manager has a lifecycle: the logins
// of the others depend on its root credential.
func principalOf(profile, kind string) wire.Principal {
	switch profile {
	case "supervisor":
		return registration.Services
	case recordWriter:
		return wire.Principal{Owner: registration.Services.Owner, Actor: "records_" + kind}
	}
	return wire.Principal{Owner: registration.Services.Owner, Actor: "service_" + strings.ReplaceAll(profile, "-", "_")}
}

// dependants returns the principals of the services other than the manager.
var dependants = sync.OnceValue(func() (principals []string) {
	for _, profile := range ServiceProfiles() {
		for _, kind := range records.Kinds() {
			if p := principalOf(profile, kind); p != registration.Services {
				principals = slice.AppendNew(principals, p.Dot())
			}
		}
	}
	return principals
})

// serveServices registers the routes of the services. admit authenticates each caller.
func (s *Server) serveServices(mux *api.Mux, admit func(context.Context) error) {
	api.JoinServices.Handle(mux, behind(admit, s.joinServices))
	api.MayReplace.Handle(mux, behind(admit, s.mayReplace))
	api.ReplaceServices.Handle(mux, behind(admit, s.replaceServices))
	api.TakeoverServices.Handle(mux, behind(admit, s.takeoverServices))
	api.LoginService.Handle(mux, behind(admit, s.loginService))
	api.StoreFloors.Handle(mux, behind(admit, s.storeFloors))
	api.Manage.Handle(mux, behind(admit, s.manage))
	api.CheckRelation.Handle(mux, behind(admit, s.relation))
	s.serveRoom(mux, admit)
}

func behind[In, Out any](admit func(context.Context) error, handle func(context.Context, In) (Out, error)) func(context.Context, In) (Out, error) {
	return func(ctx context.Context, in In) (none Out, err error) {
		if err := admit(ctx); err != nil {
			return none, err
		}
		return handle(ctx, in)
	}
}

func anybody(context.Context) error { return nil }

func (s *Server) servicesSecret(ctx context.Context, _ api.Done) (string, error) {
	joined, err := s.joinServices(ctx, api.Done{})
	return s.keys.servicesSecret(joined.Instance), err
}

// hasServicesSecret checks that the caller presented the secret of the services' current lifecycle.
func (s *Server) hasServicesSecret(ctx context.Context) error {
	token := callOf(ctx).token
	uid, _, _ := strings.Cut(strings.TrimPrefix(token, api.ServicesSecretPrefix), ":")
	if !hmac.Equal([]byte(token), []byte(s.keys.servicesSecret(uid))) {
		return api.Errorf(api.Unauthenticated, "write one with cotalctl services secret", "the secret was not issued for this plane's services")
	}
	current, err := s.plane.Resolve(ctx, registration.Services)
	ended := cotal.CodeOf(err) == cotal.Expired || cotal.CodeOf(err) == cotal.NotFound
	if ended || err == nil && current.LifecycleUID != uid {
		return api.Errorf(api.Unauthenticated, "write a new one with cotalctl services secret", "the secret belongs to a retired lifecycle of the services")
	}
	return err
}

func (s *Server) joinServices(ctx context.Context, _ api.Done) (out api.Services, err error) {
	s.services.mu.Lock()
	defer s.services.mu.Unlock()
	status, err := s.plane.Show(ctx, registration.Services)
	if cotal.CodeOf(err) == cotal.NotFound || err == nil && (status.State == retired || pending(status) == activation) {
		var activated api.Outcome
		if activated, err = s.activate(ctx, api.Activation{Operation: api.Operation{Who: api.Who{Name: registration.Services.Dot()}}}); err == nil {
			status, err = s.plane.Show(ctx, registration.Services)
		}
		out.New = activated.Changed && status.Epoch == 1
	}
	if err != nil {
		return out, err
	} else if status.State != active {
		return out, api.Errorf(api.Conflict, "", "%s is being retired", status.Principal)
	}
	if err := s.registerServices(ctx, status); err != nil {
		return out, err
	}
	out.Incarnation, out.Pending = ep.Incarnation{Instance: status.LifecycleUID, Epoch: status.Epoch}, pending(status) != ""
	out.Space, out.Server = s.space.Name, withoutLogins(s.config.Space.Server)
	return out, nil
}

// registerServices registers the services' endpoints. It does so once per run of the plane, because a new version may have a newer contract
// for them.
func (s *Server) registerServices(ctx context.Context, status cotal.Status) error {
	if s.services.registered == status.LifecycleUID {
		return nil
	}
	for _, def := range servicesEndpoints() {
		request := registration.Request{Definition: def, Owner: registration.Services.Owner, ID: status.LifecycleUID}
		if _, err := s.registrar.Register(ctx, request); err != nil {
			return err
		}
	}
	h := servicesHolder(status.LifecycleUID)
	instances, err := s.instancesOf(ctx, h, status)
	if err == nil && pending(status) == "" {
		_, err = s.registrar.Takeover(ctx, h, instances, status.Epoch) // a new instance starts at epoch 1 and must catch up
	}
	if err == nil {
		s.services.registered = status.LifecycleUID
	}
	return err
}

func (s *Server) takeoverServices(ctx context.Context, seen ep.Incarnation) (done api.Done, err error) {
	if seen.Instance == "" || seen.Epoch == 0 {
		return done, api.Errorf(api.BadRequest, "", "a takeover of the services must name the lifecycle and the epoch to end")
	}
	_, err = s.takeover(ctx, api.Operation{Who: api.Who{Name: registration.Services.Dot()}, UID: seen.Instance, Epoch: seen.Epoch})
	return done, err
}

// mayReplace asks whether every server answers. A takeover revokes first and then waits for them all (§13.1), so it would end a working
// copy that has only lost its server, and put none in its place.
func (s *Server) mayReplace(ctx context.Context, _ api.Done) (done api.Done, err error) {
	_, err = s.evictor.PrincipalLiveness(ctx, registration.Services.Dot())
	if err == nil || errors.Is(err, evictor.ErrUnavailable) {
		return done, err
	}
	return done, api.Errorf(api.FailedPrecondition, "start that server; if it is gone for good, cotalctl doctor prints the command that removes it",
		"a takeover needs every server: %v", err)
}

func (s *Server) replaceServices(ctx context.Context, in api.Replacement) (done api.Done, err error) {
	if in.Holder == "" {
		return done, api.Errorf(api.BadRequest, "", "a replacement of the services must name the holder of the lease")
	}
	own := cotal.Params{"actor": self.Actor, "uid": newID(), "instance": newID(), "epoch": "1"} // the takeover evicts the manager's name
	nc, err := s.dial(ctx, servicehandle.Duty{Profile: "supervisor", Account: s.accountOf(duty.InAuthority), Values: own})
	if err != nil {
		return done, err
	}
	defer nc.Close()
	held := lease.Lease{Space: ep.Space(s.space.Name), Holder: in.Holder}
	err = held.While(ctx, nc, func() error {
		_, err := s.takeoverServices(ctx, in.Of)
		return err
	})
	if errors.Is(err, lease.ErrLost) {
		return done, api.Errorf(api.Conflict, "", "%v", err)
	}
	return done, err
}

// accountOf returns the account in which a service logs in.
func (s *Server) accountOf(split string) string {
	if len(s.space.Topology.Accounts) == 1 {
		return s.space.Topology.Accounts[0]
	}
	return split
}

// servicesRoot returns the root credential behind the services' logins. It fails unless by is the current incarnation.
func (s *Server) servicesRoot(ctx context.Context, by ep.Incarnation) (root cotal.Credential, err error) {
	now, kept := s.config.Env.Now(), &s.services
	kept.mu.Lock()
	root, known := kept.root, kept.of == by && kept.root.Expires.After(now.Add(dutyLifetime))
	kept.mu.Unlock()
	if known {
		if _, err := s.plane.Verify(ctx, root); err == nil {
			return root, nil
		}
	}
	if root, err = s.plane.MintRoot(ctx, servicesHolder(by.Instance), by.Epoch, now.Add(dutyRowLifetime)); err == nil {
		kept.mu.Lock()
		defer kept.mu.Unlock()
		kept.of, kept.root = by, root
	}
	if cotal.CodeOf(err) == cotal.PermissionDenied {
		err = s.unlessTakenOver(ctx, by, err)
	}
	return root, err
}

// unlessTakenOver returns the refusal of an incarnation's root credential only if no takeover is the cause. A copy of the services exits
// over that refusal, but after a takeover it joins again.
func (s *Server) unlessTakenOver(ctx context.Context, by ep.Incarnation, refusal error) error {
	status, err := s.plane.Show(ctx, registration.Services)
	switch {
	case err != nil:
		return err
	case status.Epoch != by.Epoch || pending(status) == takeover:
		return api.Errorf(api.Expired, "", "epoch %d of the services has ended", by.Epoch)
	}
	return refusal
}

func (s *Server) loginService(ctx context.Context, in api.ServiceLogin) (none api.Bearer, err error) {
	note(ctx, "profile", ep.Cut(in.Login.Profile, 64))
	profile := s.space.Contract.Profiles[in.Login.Profile]
	if profile == nil || !slices.Contains(dutyProfiles(s.space.Contract), profile) {
		return none, api.Errorf(api.PermissionDenied, "", "%.64q is not a profile of the services", in.Login.Profile)
	} else if kind, _ := in.Login.Params["kind"].(string); profile.Name == recordWriter && !slices.Contains(records.Kinds(), kind) {
		return none, api.Errorf(api.PermissionDenied, "", "the services have no writer for records of the kind %.64q", kind)
	}
	root, err := s.servicesRoot(ctx, in.By)
	if err != nil {
		return none, err
	}
	params := cotal.Params{}
	maps.Copy(params, in.Login.Params)
	for _, p := range profile.Params {
		if own, ok := map[string]string{"instance": in.By.Instance, "epoch": strconv.FormatUint(in.By.Epoch, 10)}[p.Name]; ok {
			params[p.Name] = own
		} else if _, given := params[p.Name]; !given && p.Type.Kind == contract.TypeList {
			params[p.Name] = []any{}
		}
	}
	return s.bearer(dutyName(profile.Name, s.accountOf(in.Login.Account)), actOf(root), params, s.config.Env.Now().Add(dutyLifetime))
}

// manage runs a takeover or retirement for the manager, with the operator's authority. The caller must be the services' current incarnation.
func (s *Server) manage(ctx context.Context, in api.Management) (none api.Outcome, err error) {
	note(ctx, "by", registration.Services.Dot(), "do", ep.Cut(in.Do, 16))
	if _, err := s.servicesRoot(ctx, in.By); err != nil {
		return none, err
	}
	o := api.Operation{Who: api.Who{Name: in.Name}, UID: in.UID, Epoch: in.Epoch, Creds: true}
	switch {
	case o.Name == registration.Services.Dot() || o.Name == registration.Services.Actor:
		return none, api.Errorf(api.PermissionDenied, "", "the services cannot take over or retire their own principal")
	case o.Name == registration.Hosts.Dot() || o.Name == registration.Hosts.Actor:
		return none, api.Errorf(api.PermissionDenied, "", "the services cannot revoke the credentials of host profiles")
	case in.Do == api.DoRenew && in.Epoch != 0:
		h, _, err := s.find(ctx, o)
		if err != nil {
			return none, err
		}
		return s.issue(ctx, o, h, in.Epoch, false)
	case in.Do == api.DoTakeover && in.Epoch != 0:
		_, status, err := s.find(ctx, o)
		if err != nil {
			return none, err
		}
		if endpoint, ok := status.Grants[endpointKey].(string); ok {
			lock := s.lockOf(endpoint).RLocker()
			lock.Lock()
			defer lock.Unlock()
		}
		return s.takeover(ctx, o)
	case in.Do == api.DoRetire:
		return s.retire(ctx, o)
	}
	return none, api.Errorf(api.BadRequest, "", "the operation must be retire, or takeover or renew with an epoch")
}

var placeholder = lazy.Regexp(`\{[^}]*\}`)

// storeFloors returns the stream configurations that the contract declares. The services need them, and have no copy of the contract.
func (s *Server) storeFloors(context.Context, api.Done) (api.Floors, error) { return floorsOf(s.space) }

func floorsOf(of *servicehandle.Resident) (floors api.Floors, err error) {
	c := of.Contract
	scope, err := compile.NewScope(c, of.Topology, nil, compile.Input{Values: map[string]any{compile.SpaceParam: of.Name}})
	if err != nil {
		return floors, err
	}
	for _, r := range sorted.Values(c.Resources) {
		if r.ID == "auth" { // no service reads it, and the plane checks it itself
			continue
		}
		declared, err := resources.StreamConfig(scope, r, 1)
		if err != nil {
			return floors, err
		}
		floor := api.Floor{Account: scope.Account(r.ID), Protect: r.Protect, FormerRetention: r.FormerRetention}
		floor.Name, _ = declared["name"].(string)
		if floor.Config, err = json.Marshal(declared); err != nil {
			return floors, err
		}
		if r.Formerly != nil {
			floor.Formerly, _ = json.Marshal(r.Formerly) // cannot fail: plain values
		}
		floors.Streams = append(floors.Streams, floor)
	}
	for _, kind := range sorted.Values(c.Kinds) {
		if kind.NeverDeleted {
			floors.NeverDeleted = append(floors.NeverDeleted, placeholder().ReplaceAllString(kind.Key.Source, "*"))
		}
	}
	return floors, nil
}
