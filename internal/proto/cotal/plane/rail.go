package plane

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire"
)

const (
	retireCommand = "retire-lifecycle"
	railWorkers   = 16
	railQueue     = 1024
)

// railRequest is the body of a retirement request on ep.one.auth. §13.9 prescribes it there instead of the envelope of §13.3.
type railRequest struct {
	ID   string `json:"id"`
	Op   string `json:"op"`
	Args struct {
		OpID     string `json:"opId"`
		Endpoint string `json:"serveEndpoint"`
		Instance string `json:"serveInstanceId"`
		Epoch    uint64 `json:"serveEpoch"`
	} `json:"args"`
}

type railReply struct {
	ID    string          `json:"id"`
	OK    bool            `json:"ok"`
	Data  map[string]bool `json:"data,omitempty"`
	Error string          `json:"error,omitempty"`
}

// serveRail lets a manager retire a lifecycle over ep.one.auth.
func (s *Server) serveRail(ctx context.Context) error {
	instance := newID()
	nc, err := s.keep(ctx, servicehandle.Duty{Profile: "auth-listener", Values: cotal.Params{"instance": instance, "epoch": "1"}})
	if err != nil {
		return err
	}
	requests := make(chan *nats.Msg, railQueue)
	if _, err := nc.ChanQueueSubscribe(s.rail()+">", self.Actor, requests); err != nil {
		return err
	}
	for range railWorkers {
		s.work.Go(func() {
			for {
				select {
				case <-s.life.Done():
					return
				case msg := <-requests:
					if err := s.answerRail(nc, instance, msg); err != nil {
						s.log.Warn("a request on the rail was not answered", "subject", fmt.Sprintf("%.512s", msg.Subject), "error", err)
					}
				}
			}
		})
	}
	return errors.Join(nc.Flush(), nc.LastError())
}

func (s *Server) rail() string { return "cotal." + s.space.Name + ".ep.one.auth." }

// answerRail handles one retirement request. It takes target, caller and reply subject from the request's subject, which the broker has
// authorized.
func (s *Server) answerRail(nc *nats.Conn, instance string, msg *nats.Msg) error {
	tail, onRail := strings.CutPrefix(msg.Subject, s.rail()+retireCommand+".handle.")
	t := strings.Split(tail, ".")
	if !onRail || len(t) != 7 || strings.ContainsAny(tail, "*>") {
		return errors.New("the subject is not a retirement request")
	}
	if rail.Replayed(msg) {
		return errors.New("a stream sent the message, not the caller")
	}
	target := wire.Holder{Principal: wire.Principal{Owner: t[0], Actor: t[1]}, LifecycleUID: t[2]}
	caller, request, begun := t[3]+"."+t[4], railRequest{}, false
	failure := s.answer(&call{route: retireCommand, attrs: []any{"principal", target.Dot(), "by", caller}}, func(ctx context.Context) error {
		if err := api.Decode(bytes.NewReader(msg.Data), &request); err != nil || request.ID == "" || request.Op != retireCommand {
			return api.Errorf(api.BadRequest, "", "the request must be {id, op: %s, args: {opId, serveEndpoint, serveInstanceId, serveEpoch}}", retireCommand)
		}
		err := s.retireFor(ctx, caller, target, request)
		begun = errors.Is(err, cotal.ErrUnfinished)
		return err
	})
	reply := railReply{ID: request.ID, OK: failure == nil}
	if reply.OK {
		reply.Data = map[string]bool{retired: true}
	} else if reply.Error = failure.Error(); !begun {
		reply.Error += "; nothing was changed"
	}
	body, err := json.Marshal(reply)
	if err != nil {
		return err
	}
	return nc.Publish(fmt.Sprintf("cotal.%s.ep.reply.auth.%s.1.%s", s.space.Name, instance, strings.Join(t[3:], ".")), body)
}

// retireFor retires target, after checking that the caller serves the instance named in r. It checks every request: knowing an
// operation's id grants nothing.
func (s *Server) retireFor(ctx context.Context, caller string, target wire.Holder, r railRequest) error {
	serving, err := s.plane.ShowInstance(ctx, cotal.Instance{Endpoint: r.Args.Endpoint, ID: r.Args.Instance})
	switch {
	case err != nil && cotal.CodeOf(err) != cotal.NotFound:
		return err
	case err != nil || serving.Gate.State == retired || serving.Principal != caller:
		return api.Errorf(api.PermissionDenied, "", "%s does not serve instance %s of %s", caller, r.Args.Instance, r.Args.Endpoint)
	case serving.Epoch != r.Args.Epoch:
		return api.Errorf(api.Expired, "", "instance %s is at epoch %d, not %d", r.Args.Instance, serving.Epoch, r.Args.Epoch)
	case r.Args.OpID == "":
		return api.Errorf(api.BadRequest, "", "opId is missing")
	}
	status, err := s.plane.Show(ctx, target.Principal)
	if undecided(err) {
		return err
	}
	if err == nil && status.Grants[endpointKey] != nil {
		_, err := s.retire(ctx, api.Operation{Who: api.Who{Name: target.Dot()}, UID: target.LifecycleUID}) // also removes the principal's instance
		return err
	}
	unrevoked := s.revokeForgotten(ctx, target)
	// Hash the id, so that a manager cannot occupy the id of the operator's next operation.
	err = s.retireForGood(ctx, cotal.Op{ID: digest(retireCommand, caller, r.Args.OpID), By: caller}, target, status.Credentials)
	return cmp.Or(err, unrevoked)
}
