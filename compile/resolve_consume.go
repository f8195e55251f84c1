package compile

import (
	"cmp"
	"fmt"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// consumer is a JetStream consumer with its templates evaluated.
type consumer struct {
	stream, name, filter string // name is empty if the client chooses it
	unpinned             bool
}

func (s *Scope) consumer(op *contract.Op) (c consumer, err error) {
	res, name, filter := op.Resource, op.Name, op.Filter
	if op.Consumer != "" {
		d := s.c.Consumers[op.Consumer]
		res, name, c.unpinned = d.Resource, d.Name, d.Unpinned
		if filter == nil {
			filter = d.Filter
		}
	}
	if c.stream, err = s.StreamName(res); err != nil {
		return c, err
	}
	if c.name, err = s.Text(name); err != nil {
		return c, err
	}
	if filter != nil {
		if c.filter, err = s.Text(*filter); err != nil {
			return c, err
		}
	}
	if op.Unnamed {
		return c, nil
	}
	return c, checkToken("consumer name", c.name)
}

func (r *resolver) consume(s *Scope) error {
	c, err := s.consumer(&r.row.Op)
	if err != nil {
		return err
	}
	stored, err := s.storedFamilies(c)
	if err != nil {
		return err
	}
	for _, verb := range r.row.Op.Verbs {
		if err := r.consumerVerb(c, verb, stored); err != nil {
			return err
		}
	}
	return nil
}

func (r *resolver) consumerVerb(c consumer, verb string, stored []subject.Pattern) error {
	// For a consumer without a name, write "*" inside a subject but ">" at its end, because a final "*" would admit ">" anyway.
	inner, last := c.stream+"."+cmp.Or(c.name, "*"), c.stream+"."+cmp.Or(c.name, ">")
	switch verb {
	case "create":
		return r.create(c, inner)
	case "create-any":
		return cmp.Or(r.add(Pub, apiPrefix+"CONSUMER.CREATE."+last, ""), r.add(Pub, apiPrefix+"CONSUMER.CREATE."+inner+".>", ""))
	case "create-legacy":
		// The requests from before nats-server 2.9. The body chooses the filter, and without a name in the subject also the consumer.
		if c.name == "" {
			return r.add(Pub, apiPrefix+"CONSUMER.CREATE."+c.stream, "")
		}
		return r.add(Pub, apiPrefix+"CONSUMER.DURABLE.CREATE."+inner, "")
	case "info":
		return r.add(Pub, apiPrefix+"CONSUMER.INFO."+last, "")
	case "delete":
		return r.add(Pub, apiPrefix+"CONSUMER.DELETE."+last, "")
	case "next":
		return r.add(Pub, apiPrefix+"CONSUMER.MSG.NEXT."+last, "", stored...)
	case "ack":
		// An acknowledgement with +NXT pulls messages, like MSG.NEXT (broker-facts J4c).
		return r.add(Pub, ackPrefix+inner+".>", "", stored...)
	case "ack-v2":
		// Require at least eleven tokens. With fewer, the first two wildcards would match the stream and consumer of any short ack subject.
		return r.add(Pub, ackPrefix+"*.*."+inner+".*.*.*.*.>", "", stored...)
	case "flow":
		return cmp.Or(r.add(Pub, subject.FlowControl+inner+".>", "", stored...), r.add(Pub, subject.FlowControl+"*.*."+inner+".>", ""))
	}
	return fmt.Errorf("consumer verb %q is not known", verb)
}

// create allows creating a consumer with its filter. The server checks that the request body has the filter named in the subject.
func (r *resolver) create(c consumer, id string) error {
	switch {
	case c.filter != "":
		return r.add(Pub, apiPrefix+"CONSUMER.CREATE."+id+"."+c.filter, "")
	case c.unpinned:
		return r.add(Pub, apiPrefix+"CONSUMER.CREATE."+id, "")
	}
	return &problem.Problem{What: "consumer create on " + quote(id) + " needs a filter, which the broker pins to the request body",
		Hint: "give the row or the consumer a filter:"}
}
