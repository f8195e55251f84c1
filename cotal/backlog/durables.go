package backlog

import (
	"strconv"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// durable is one of the consumers that a [Queue] reads.
type durable struct {
	store.Durable
	shared bool                                    // shared by all holders of a role
	open   func(*store.Delivery) (ep.Stored, bool) // returns false for a message that does not belong in this durable
	pull   *pull                                   // the pull in progress
}

func asStored(m *store.Delivery) (ep.Stored, bool) {
	return ep.Stored{Subject: m.Subject, Seq: m.Seq, Data: m.Data}, true
}

// durablesOf returns the durables that serve a query without a name (§8, §13.9).
func durablesOf(nc *nats.Conn, space ep.Space, who ep.Caller, acl *ep.ACL, of string) (all []*durable) {
	add := func(stream, name string, open func(*store.Delivery) (ep.Stored, bool)) {
		all = append(all, &durable{Durable: store.Durable{Conn: nc, Stream: stream, Name: name, BatchBytes: 1, MustAnswer: true}, open: open,
			shared: of == ep.OfTasks})
	}
	grant := func(r ep.Reader) string { return r.Grant + "-" + strings.Trim(string(r.N), `"`) }
	switch of {
	case ep.OfDirect:
		add(space.Stream("DM"), "dm_"+who.Dash(), asStored)
		add(space.Stream("DLV"), "dlv_"+who.Dash(), func(m *store.Delivery) (ep.Stored, bool) { return OpenCopy(space, m.Msg) })
	case ep.OfTasks:
		if acl.Role != "" {
			add(space.Stream("TASK"), "svc_"+acl.Role, asStored)
		}
	case ep.OfDecisions, ep.OfResults:
		kind := map[string]string{ep.OfDecisions: "dec", ep.OfResults: "goal"}[of]
		for _, r := range acl.ReadersOf(kind) {
			add(space.Stream("EPF"), kind+"_"+who.UID+"-"+ep.Token(r.Endpoint), asStored)
		}
	case ep.OfEvents:
		for _, r := range append(acl.ReadersOf("events"), acl.ReadersOf("progress")...) {
			add(space.Stream("EPE"), "eve_"+who.UID+"-"+ep.Token(r.Endpoint)+"-"+grant(r), asStored)
		}
	case ep.OfRecord:
		for _, r := range acl.ReadersOf("record") {
			if bucket := space.Bucket("records"); r.Subtree != "" {
				add("KV_"+bucket, "rec_"+who.UID+"-"+grant(r), func(m *store.Delivery) (ep.Stored, bool) {
					return ep.Stored{Subject: strings.TrimPrefix(m.Subject, "$KV."+bucket+"."), Seq: m.Seq, Data: m.Data}, true
				})
			}
		}
	}
	return all
}

// OpenCopy returns the channel message inside a member's durable copy. The result has no data if the copy only refers to the stream CHAT.
func OpenCopy(space ep.Space, msg *nats.Msg) (ep.Stored, bool) {
	subject := msg.Header.Get(ep.CopySubject)
	origin, unparsed := wire.ParseSubject(subject)
	seq, err := strconv.ParseUint(msg.Header.Get(ep.CopySeq), 10, 53)
	return ep.Stored{Subject: subject, Seq: seq, Data: msg.Data},
		err == nil && seq > 0 && unparsed == nil && origin.Kind == wire.KindChat && origin.Space == string(space) && origin.Validate() == nil
}

// receipt returns a delivery's id, durable.streamSequence.consumerSequence. It is enough to acknowledge the message, so any process
// of the services can do that.
func receipt(d *durable, m *store.Delivery) string {
	return d.Name + "." + strconv.FormatUint(m.Seq, 10) + "." + strconv.FormatUint(m.ConsumerSeq, 10)
}

// Entry is the part of a receipt that stays the same when the item is delivered again.
func Entry(receipt string) string { return receipt[:max(strings.LastIndexByte(receipt, '.'), 0)] }

// delivery returns the delivery of a receipt. It refuses a receipt from another queue.
func (q *Queue) delivery(receipt string) (*store.Delivery, error) {
	if parts := strings.Split(receipt, "."); len(parts) == 3 {
		seq, errSeq := strconv.ParseUint(parts[1], 10, 63)
		delivery, errDelivery := strconv.ParseUint(parts[2], 10, 63)
		for _, d := range q.durables {
			if d.Name == parts[0] && errSeq == nil && errDelivery == nil {
				return d.Delivered(seq, delivery), nil
			}
		}
	}
	return nil, ep.Refuse(ep.BadRequest, "%.200q is not a receipt of this read", receipt)
}
