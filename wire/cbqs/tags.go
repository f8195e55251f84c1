package cbqs

import (
	"reflect"
	"slices"
)

// variant is one case of a tagged union.
type variant struct {
	tag    uint8
	typ    reflect.Type // a pointer
	verbs  Verbs        // a request needs a grant with one of these verbs; 0 means none is needed
	answer reflect.Type // the response type of a request
}

func is[T any](tag uint8) variant { return variant{tag: tag, typ: reflect.TypeFor[*T]()} }

func method[Q, A any](tag uint8, verbs Verbs) variant {
	return variant{tag, reflect.TypeFor[*Q](), verbs, reflect.TypeFor[*A]()}
}

// The tags of §11.1. They are defined only here.
var (
	clientFrames = []variant{is[OpenSession](1), is[CompleteSession](2), is[Request](3)}
	serverFrames = []variant{
		is[SessionChallenge](1), is[SessionOpened](2), is[Response](3), is[Delivery](4), is[ErrorFrame](5), is[DeliveryState](6),
	}
	responses = []variant{
		is[Appended](1), is[LaneCreated](2), is[Lanes](3), is[Settings](4), is[Checkpoint](5),
		is[Group](6), is[GroupCreated](7), is[OK](8), is[CursorProgress](9), is[Backlog](firstExtension),
		is[GivenUp](firstExtension + 1), is[Redelivered](firstExtension + 2),
	}
	requests = []variant{
		method[Append, Appended](1, VerbAppend),
		method[CreateLane, LaneCreated](2, VerbLaneAdmin),
		method[CloseLane, OK](3, VerbLaneAdmin),
		method[ListLanes, Lanes](4, VerbConsume|VerbReplay|VerbLaneAdmin),
		method[CreateGroup, GroupCreated](5, VerbGroupAdmin),
		method[UpdateGroup, OK](6, VerbGroupAdmin),
		method[DeleteGroup, OK](7, VerbGroupAdmin),
		method[OpenSubscription, OK](8, VerbConsume|VerbReplay),
		method[CloseSubscription, OK](9, 0),
		method[Credit, OK](10, 0),
		method[Ack, OK](11, VerbAcknowledge),
		method[Nack, OK](12, VerbAcknowledge),
		method[Extend, OK](13, VerbAcknowledge),
		method[Reject, OK](14, VerbAcknowledge),
		method[SetStreamSettings, OK](15, VerbStreamAdmin),
		method[GetStreamSettings, Settings](16, VerbConsume|VerbReplay|VerbGroupAdmin|VerbLaneAdmin|VerbStreamAdmin),
		method[GetCheckpoint, Checkpoint](17, VerbConsume|VerbReplay),
		method[GetGroup, Group](18, VerbConsume|VerbGroupAdmin),
		method[GetCursorProgress, CursorProgress](19, VerbConsume|VerbReplay), // our choice: CIP-39 gives no tag or verbs
		method[GetBacklog, Backlog](firstExtension, VerbConsume|VerbGroupAdmin),
		method[ListGivenUp, GivenUp](firstExtension+1, VerbConsume|VerbGroupAdmin),
		method[Redeliver, Redelivered](firstExtension+2, VerbGroupAdmin),
		method[DeferAttempts, OK](firstExtension+3, VerbAcknowledge),
		method[Hold, OK](firstExtension+4, VerbAcknowledge),
		method[GiveBack, OK](firstExtension+5, VerbAcknowledge),
	}
)

// firstExtension is the lowest tag of the requests and responses that cotalctl adds. Other brokers answer them with UnknownMethod.
const firstExtension = 192

// The tags of §5.
var instructions = []variant{
	is[RegisterProvider](1), is[UpdateProvider](2), is[CreateStream](3), is[UpdateStream](4),
	is[CloseStream](5), is[TopUpAccount](6), is[SettleAccount](7), is[WithdrawAccount](8),
}

// Method describes one request.
type Method struct {
	Tag      uint8
	Name     string
	Verbs    Verbs  // the grant needs one of these, unless 0; for a subscription, its source decides which
	Response string // name of the response type
}

func (v variant) method() Method {
	return Method{v.tag, v.typ.Elem().Name(), v.verbs, v.answer.Elem().Name()}
}

// Methods returns the methods of §11.1 by their tags.
func Methods() []Method {
	var all []Method
	for _, v := range requests {
		if v.tag < firstExtension {
			all = append(all, v.method())
		}
	}
	return all
}

// MethodOf returns the method of a request. It reports false for nil.
func MethodOf(request RequestBody) (Method, bool) {
	v, ok := variantOf(requests, request)
	if !ok {
		return Method{}, false
	}
	return v.method(), true
}

func variantOf(variants []variant, value any) (variant, bool) {
	i := slices.IndexFunc(variants, func(v variant) bool { return v.typ == reflect.TypeOf(value) })
	if i < 0 || reflect.ValueOf(value).IsNil() {
		return variant{}, false
	}
	return variants[i], true
}

// union codes the tag of *v, then its fields.
func union[T any](c *coder, v *T, variants []variant, fields func(T, *coder), what string, unknown Code) {
	known, ok := variantOf(variants, *v)
	if !ok && !c.reading {
		c.fail(unknown, "the %s is missing", what)
		return
	}
	tag := known.tag
	if number(c, &tag, 1); c.reading {
		i := slices.IndexFunc(variants, func(v variant) bool { return v.tag == tag })
		if i < 0 {
			c.fail(unknown, "unknown %s %d", what, tag)
			return
		}
		*v = reflect.New(variants[i].typ.Elem()).Interface().(T)
	}
	fields(*v, c)
}

func (c *coder) request(v *RequestBody) {
	union(c, v, requests, RequestBody.codeRequest, "method", UnknownMethod)
}

func (c *coder) response(v *ResponseBody) {
	union(c, v, responses, ResponseBody.codeResponse, "response", MalformedFrame)
}

func (c *coder) clientFrame(f *ClientFrame) {
	c.version()
	union(c, f, clientFrames, ClientFrame.codeClient, "frame", MalformedFrame)
}

func (c *coder) serverFrame(f *ServerFrame) {
	c.version()
	union(c, f, serverFrames, ServerFrame.codeServer, "frame", MalformedFrame)
}

func (c *coder) instruction(in *Instruction) {
	c.version()
	union(c, in, instructions, Instruction.codeInstruction, "instruction", MalformedFrame)
}
