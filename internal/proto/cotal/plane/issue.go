package plane

import (
	"context"
	"regexp"
	"time"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/broker/services/registration"
	"github.com/cotalctl/cotalctl/cotal/creds"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// issue checks that an incarnation is still current, and creates the requested credential file and secret.
func (s *Server) issue(ctx context.Context, in api.Operation, h wire.Holder, epoch uint64, changed bool) (none api.Outcome, err error) {
	status, err := s.plane.Show(ctx, h.Principal)
	if err != nil {
		return none, err
	}
	out := api.Outcome{Principal: describe(status), Changed: changed}
	switch p := out.Principal; {
	case p.Pending != "":
		return none, api.Errorf(api.Conflict, "the plane's log says what it waits for", "the %s of %s is unfinished", p.Pending, h.Dot())
	case p.UID != h.LifecycleUID || p.Epoch != epoch || p.State != active:
		return none, api.Errorf(api.Expired, "", "%s has changed since: lifecycle %s is %s at epoch %d", h.Dot(), p.UID, p.State, p.Epoch)
	case p.Revoked:
		return none, api.Errorf(api.FailedPrecondition, "cotalctl principal takeover admits it again", "the login of %s is revoked", h.Dot())
	}
	if in.Secret {
		out.Secret = s.keys.secret(incarnation{h.Principal, h.LifecycleUID, epoch})
	}
	if !in.Creds {
		return out, nil
	}
	minted, err := s.space.Mint(ctx, agentDuty(h, status.Grants, in.TTL))
	if err != nil {
		return none, err
	}
	if _, err := s.plane.MintStatic(ctx, h, epoch, minted.JWT); err != nil {
		return none, err
	}
	note(ctx, "credential", minted.PublicKey)
	users := []*space.Minted{minted}
	if endpoint := out.Principal.Endpoint; endpoint != "" {
		serving, err := s.mintServe(ctx, cotal.Instance{Endpoint: endpoint, ID: h.Actor}, epoch, in.TTL)
		if err != nil {
			return none, err
		}
		users = append(users, serving...)
	}
	out.Inbox, out.Expires = minted.Inbox, time.Unix(minted.Expires, 0)
	out.Creds, err = s.credsFile(users)
	return out, err
}

// rehearse signs a throwaway credential. If the real one could not be issued, the operation thus fails before it writes anything.
func (s *Server) rehearse(ctx context.Context, in api.Operation, who wire.Principal, grants cotal.Params) error {
	act := Act{Owner: who.Owner, Actor: who.Actor, LifecycleUID: newID(), CredentialID: newID()}
	if _, err := s.space.Sign(ctx, agentDuty(act.holder(), grants, in.TTL)); err != nil {
		return badRequest(err)
	}
	if !in.Secret && in.Subject == "" {
		return nil
	}
	_, err := s.claims(agentProfile, act, s.loginParams(decodeGrants(grants)))
	return err
}

func agentDuty(h wire.Holder, grants cotal.Params, ttl time.Duration) space.Duty {
	params := paramsOf(grants)
	params["owner"], params["actor"], params["uid"] = h.Owner, h.Actor, h.LifecycleUID
	return space.Duty{Profile: agentProfile, Values: params, TTL: ttl, KeyParam: "credential"}
}

// credsFile builds a credential file. It includes the URLs of the broker and the plane, so that its user needs nothing else.
func (s *Server) credsFile(users []*space.Minted) (string, error) {
	file := creds.File{Server: withoutLogins(s.config.Space.Server), Plane: s.url}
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
func (s *Server) mintServe(ctx context.Context, i cotal.Instance, epoch uint64, ttl time.Duration) (users []*space.Minted, err error) {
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
		minted, err := s.space.Mint(ctx, space.Duty{Profile: serveProfile, Account: accounts[0], Values: params, TTL: ttl, KeyParam: "credential"})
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
