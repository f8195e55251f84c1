package plane

import (
	"cmp"
	"context"
	"path/filepath"
	"regexp"
	"strconv"
	"time"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/broker/services/registration"
	"github.com/cotalctl/cotalctl/cotal/creds"
	"github.com/cotalctl/cotalctl/internal/core/minting"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// issuable returns the status of an incarnation, and fails unless it is current and may get credentials.
func (s *Server) issuable(ctx context.Context, h wire.Holder, epoch uint64) (cotal.Status, error) {
	status, err := s.plane.Show(ctx, h.Principal)
	switch p := describe(status); {
	case err != nil:
	case p.Pending != "":
		err = api.Errorf(api.Conflict, "the plane's log says what it waits for", "the %s of %s is unfinished", p.Pending, h.Dot())
	case p.UID != h.LifecycleUID || p.Epoch != epoch || p.State != active:
		err = api.Errorf(api.Expired, "", "%s has changed since: lifecycle %s is %s at epoch %d", h.Dot(), p.UID, p.State, p.Epoch)
	case p.Revoked:
		err = api.Errorf(api.FailedPrecondition, "cotalctl principal takeover admits it again", "the login of %s is revoked", h.Dot())
	}
	return status, err
}

// issue checks that an incarnation is still current, and creates the requested credential file and secret.
func (s *Server) issue(ctx context.Context, in api.Operation, h wire.Holder, epoch uint64, changed bool) (none api.Outcome, err error) {
	status, err := s.issuable(ctx, h, epoch)
	if err != nil {
		return none, err
	}
	out := api.Outcome{Principal: describe(status), Changed: changed}
	if in.Secret {
		if out.Secret, epoch, err = s.currentSecret(ctx, h); err != nil {
			return none, err
		} else if epoch != status.Epoch {
			return none, api.Errorf(api.Expired, "", "%s has been taken over since", h.Dot())
		}
		out.Plane, out.Pin = s.url, s.config.Pin
		if out.Pin != "" {
			out.PlaneCA, _ = filepath.Abs(s.config.Web.Cert) // it is only for a hint
		}
	}
	if in.Creds {
		if err := s.mintFile(ctx, status, h, servicehandle.Duty{TTL: in.TTL}, &out); err != nil {
			return out, unissued{err}
		}
	}
	return out, nil
}

// mintFile records a credential file in the ledger, and adds it to out. how has the file's lifetime, and whether a secret fetches it.
func (s *Server) mintFile(ctx context.Context, status cotal.Status, h wire.Holder, how servicehandle.Duty, out *api.Outcome) error {
	agent := agentDuty(h, status.Grants, how.TTL)
	agent.Fetched = how.Fetched
	minted, err := s.issuing().Mint(ctx, agent)
	if err != nil {
		return err
	}
	if _, err := s.plane.MintStatic(ctx, h, status.Epoch, minted.JWT); err != nil {
		return err
	}
	note(ctx, "credential", minted.PublicKey)
	users := []*minting.Minted{minted}
	if endpoint, ok := status.Grants[endpointKey].(string); ok {
		serving, err := s.mintServe(ctx, cotal.Instance{Endpoint: endpoint, ID: h.Actor}, status.Epoch, how)
		if err != nil {
			return err
		}
		users = append(users, serving...)
	}
	out.Inbox, out.Expires = minted.Inbox, time.Unix(minted.Expires, 0)
	out.Creds, err = s.credsFile(users, status.Epoch)
	return err
}

// rehearse signs a throwaway credential. If the real one could not be issued, the operation thus fails before it writes anything.
func (s *Server) rehearse(ctx context.Context, in api.Operation, who wire.Principal, grants cotal.Params) error {
	act := Act{Owner: who.Owner, Actor: who.Actor, LifecycleUID: newID(), CredentialID: newID()}
	if _, err := s.issuing().Sign(ctx, agentDuty(act.holder(), grants, in.TTL)); err != nil {
		return badRequest(err)
	}
	if !in.Secret && in.Subject == "" || grants[endpointKey] != nil { // an instance's secret only fetches files
		return nil
	}
	_, err := s.claims(agentProfile, act, s.loginParams(decodeGrants(grants)))
	return err
}

func agentDuty(h wire.Holder, grants cotal.Params, ttl time.Duration) servicehandle.Duty {
	params := paramsOf(grants)
	params["owner"], params["actor"], params["uid"] = h.Owner, h.Actor, h.LifecycleUID
	return servicehandle.Duty{Profile: agentProfile, Values: params, TTL: ttl, KeyParam: "credential"}
}

// credsFile builds a credential file. It includes the URLs of the broker and the plane, so that its user needs nothing else.
func (s *Server) credsFile(users []*minting.Minted, epoch uint64) (string, error) {
	file := creds.File{Server: cmp.Or(s.config.PublicServer, withoutLogins(s.config.Space.Server)), Plane: s.url, Pin: s.config.Pin,
		Epoch: strconv.FormatUint(epoch, 10)}
	for _, user := range users {
		one, err := creds.Parse(user.Text)
		if err != nil {
			return "", err
		}
		file.Users = append(file.Users, one.Users...)
	}
	return string(file.Text()), nil
}

// withoutLogins drops the user and password of each URL.
func withoutLogins(servers string) string {
	return regexp.MustCompile(`[^/,]*@|\s`).ReplaceAllString(servers, "")
}

// issueInstance calls [Server.issue], but first finishes any takeover that advanced only the instance or only its principal.
func (s *Server) issueInstance(ctx context.Context, in api.Operation, h wire.Holder, status cotal.Status, changed bool) (api.Outcome, error) {
	instances, err := s.instancesOf(ctx, h, status)
	if err == nil && len(instances) > 0 {
		status.Epoch, err = s.registrar.Takeover(ctx, h, instances, status.Epoch)
	}
	if err != nil {
		return api.Outcome{}, err
	}
	return s.issue(ctx, in, h, status.Epoch, changed)
}

// mintServe mints an instance's endpoint-serve users, one for each account in which the contract grants it permissions.
func (s *Server) mintServe(ctx context.Context, i cotal.Instance, epoch uint64, how servicehandle.Duty) (users []*minting.Minted, err error) {
	gate, err := s.plane.ShowInstance(ctx, i)
	if err != nil {
		return nil, err
	}
	spec, _, err := duty.Instance(ctx, s.registrar.Registry.Records, i.Endpoint, i.ID)
	if err != nil {
		return nil, err
	}
	c, err := s.registrar.Contract(ctx, spec.ClusterDigests)
	if err != nil {
		return nil, err
	}
	who, _ := wire.ParsePrincipal(gate.Principal) // validated by the ledger
	params := registration.ServeParams(i.Endpoint, c, who, ep.Incarnation{Instance: i.ID, Epoch: epoch})
	for accounts := []string{""}; len(accounts) > 0; accounts = accounts[1:] {
		how.Profile, how.Account, how.Values, how.KeyParam = serveProfile, accounts[0], params, "credential"
		minted, err := s.issuing().Mint(ctx, how)
		if err != nil {
			return nil, err
		}
		row, err := s.plane.MintInstance(ctx, i, epoch, gate.Gate.Generation, minted.JWT)
		if err == nil && users == nil { // only the first user replies to calls, so only its key becomes an anchor
			err = s.registrar.AddAnchor(ctx, row)
		}
		if err != nil {
			return nil, err
		}
		if users = append(users, minted); len(users) == 1 && c.Journaled() {
			accounts = append(accounts, minted.Others...)
		}
	}
	return users, nil
}
