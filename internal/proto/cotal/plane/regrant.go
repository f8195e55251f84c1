package plane

import (
	"cmp"
	"context"
	"maps"
	"reflect"
	"slices"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/broker/services/registration"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// grant changes what a principal may do. Its lifecycle, its durables and its secret stay.
func (s *Server) grant(ctx context.Context, in api.GrantChange) (none api.Outcome, err error) {
	h, _, err := s.find(ctx, in.Operation)
	if err != nil {
		return none, err
	}
	lock := s.lockOf(h.LifecycleUID) // a new epoch with the old secret would undo a concurrent revocation of the login
	lock.Lock()
	defer lock.Unlock()
	status, err := s.plane.Show(ctx, h.Principal)
	if err == nil {
		status, err = s.issuable(ctx, h, status.Epoch)
	}
	if err != nil {
		return none, err
	}
	if status.Grants[endpointKey] != nil || registration.Own(h.Principal) {
		return none, api.Errorf(api.FailedPrecondition, "remove the instance with cotalctl endpoint remove, and add it again",
			"%s serves an endpoint, so its grants cannot change", h.Dot())
	}
	if in.Params, err = s.withCalls(ctx, in.Params, in.Calls); err != nil {
		return none, err
	}
	grants, err := changed(status.Grants, in)
	if err != nil {
		return none, err
	}
	if err := s.checkFit(false); err != nil {
		return none, err
	}
	if err := s.rehearse(ctx, in.Operation, h.Principal, grants); err != nil {
		return none, err
	}
	if fingerprint(grants) == fingerprint(status.Grants) {
		return s.issue(ctx, in.Operation, h, status.Epoch, false)
	}
	if _, err := s.claims(agentProfile, Act{Owner: h.Owner, Actor: h.Actor, LifecycleUID: h.LifecycleUID, CredentialID: newID()},
		s.loginParams(decodeGrants(grants))); err != nil && status.Root != "" { // it has logged in with a token, and must still be able to
		return none, err
	}
	unrevoked := s.revokeForgotten(ctx, h)
	defer func() { err = cmp.Or(err, unrevoked) }()
	if takesAway(status.Grants, grants) {
		step := h.Dot() + " cannot log in or get a new file, because it has lost grants after the backup; to admit it, run cotalctl principal takeover " + h.Dot() +
			", and repeat cotalctl principal grant"
		defer s.rememberEnd(ctx, h, status, step)
	}
	epoch, err := s.plane.Regrant(ctx, operationOn(status, takeover, fingerprint(grants)), h, grants)
	if err != nil {
		return none, err
	}
	return s.issue(ctx, in.Operation, h, epoch, true)
}

// takesAway reports whether next lacks a channel, a capability or the role of the stored grants.
func takesAway(stored, next cotal.Params) bool {
	for name, was := range stored {
		items, isList := was.([]any)
		kept, _ := next[name].([]any)
		if isList && len(union(kept, items)) > len(kept) || !isList && !reflect.DeepEqual(was, next[name]) {
			return true
		}
	}
	return false
}

// changed returns stored grants with a change applied: first what it drops, then what it adds.
func changed(stored cotal.Params, in api.GrantChange) (cotal.Params, error) {
	var was, more struct {
		Subscribe, AllowSubscribe, AllowPublish []string
		Capabilities                            []cotal.Params
		Role                                    string
	}
	if recode(stored, &was) != nil || recode(in.Params, &more) != nil {
		return nil, api.Errorf(api.BadRequest, "", "channels must be lists of names, and capabilities a list of objects")
	}
	if was.AllowSubscribe == nil {
		was.AllowSubscribe = slices.Clone(was.Subscribe)
	}
	if in.Only {
		was.AllowSubscribe, was.AllowPublish, was.Capabilities, was.Role = nil, nil, nil, ""
	}
	for _, name := range in.Drop {
		is := func(channel string) bool { return channel == name }
		count := func() int { return len(was.AllowSubscribe) + len(was.AllowPublish) + len(was.Capabilities) }
		before := count()
		was.AllowSubscribe, was.AllowPublish = slices.DeleteFunc(was.AllowSubscribe, is), slices.DeleteFunc(was.AllowPublish, is)
		was.Capabilities = slices.DeleteFunc(was.Capabilities, func(c cotal.Params) bool { return c["endpoint"] == name })
		if count() == before && !in.Only {
			return nil, api.Errorf(api.NotFound, "name it as cotalctl principal show -o json lists it; a pattern is dropped as a whole",
				"the principal has no channel or endpoint %.80q", name)
		}
	}
	readOnly := func(channel string) bool {
		return slices.Contains(more.AllowSubscribe, channel) && !slices.Contains(more.AllowPublish, channel)
	}
	read := union(was.AllowSubscribe, more.AllowSubscribe)
	next := maps.Clone(stored)
	setList(next, "allowSubscribe", read)
	setList(next, "allowPublish", union(slices.DeleteFunc(was.AllowPublish, readOnly), more.AllowPublish))
	setList(next, "subscribe", slices.DeleteFunc(was.Subscribe, func(joined string) bool {
		return !slices.ContainsFunc(read, func(pattern string) bool { return ep.Covers(pattern, joined) })
	}))
	setList(next, "capabilities", union(was.Capabilities, more.Capabilities))
	if delete(next, "role"); was.Role+more.Role != "" {
		next["role"] = cmp.Or(more.Role, was.Role)
	}
	plain := cotal.Params{} // as it will be read back from the ledger
	return plain, recode(next, &plain)
}

// union appends the items of more that list lacks.
func union[T any](list, more []T) []T {
	for _, item := range more {
		if !slices.ContainsFunc(list, func(have T) bool { return reflect.DeepEqual(have, item) }) {
			list = append(list, item)
		}
	}
	return list
}

func setList[T any](params cotal.Params, name string, list []T) {
	if delete(params, name); len(list) > 0 {
		params[name] = list
	}
}
