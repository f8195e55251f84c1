package cbqs

import "errors"

// ClientFrame is an *OpenSession, a *CompleteSession or a *Request.
type ClientFrame interface{ codeClient(*coder) }

// ServerFrame is a *SessionChallenge, a *SessionOpened, a *Response, a *Delivery, an *ErrorFrame or a *DeliveryState.
type ServerFrame interface{ codeServer(*coder) }

// EncodeClient returns the WebSocket message of a client's frame.
func EncodeClient(f ClientFrame) ([]byte, error) { return encode(func(c *coder) { c.clientFrame(&f) }) }

// EncodeServer returns the WebSocket message of a broker's frame.
func EncodeServer(f ServerFrame) ([]byte, error) { return encode(func(c *coder) { c.serverFrame(&f) }) }

// DecodeClient reads a client's message. The frame shares no memory with it. Refuse turns an error into the answer.
func DecodeClient(message []byte) (ClientFrame, error) {
	return decodeFrame(message, (*coder).clientFrame)
}

// DecodeServer reads a broker's message. The frame shares no memory with it.
func DecodeServer(message []byte) (ServerFrame, error) {
	return decodeFrame(message, (*coder).serverFrame)
}

func decodeFrame[F any](message []byte, code func(*coder, *F)) (F, error) {
	var f, none F
	if len(message) > MaxFrameBytes {
		return none, Errorf(FrameTooLarge, "the frame has %d bytes; the limit is %d", len(message), MaxFrameBytes)
	}
	if err := decode(message, func(c *coder) { code(c, &f) }); err != nil {
		return none, err
	}
	return f, nil
}

// RequestIDOf returns the request id of a client's message, even if the message does not decode. It returns nil for fewer than 34 bytes
// (§14).
func RequestIDOf(message []byte) *ID {
	const header = 2 // version and tag
	if len(message) < header+len(ID{}) {
		return nil
	}
	return new(ID(message[header:]))
}

// OpenSession presents a grant.
type OpenSession struct {
	RequestID ID
	Grant     Grant
}

func (f *OpenSession) codeClient(c *coder) {
	c.id(&f.RequestID)
	f.Grant.code(c)
}

// CompleteSession answers a SessionChallenge.
type CompleteSession struct {
	RequestID ID
	Proof     Proof
}

func (f *CompleteSession) codeClient(c *coder) {
	c.id(&f.RequestID)
	f.Proof.code(c)
}

// Request is one call in a session.
type Request struct {
	RequestID ID
	SessionID ID
	Body      RequestBody
}

func (f *Request) codeClient(c *coder) {
	c.id(&f.RequestID)
	c.id(&f.SessionID)
	c.request(&f.Body)
}

// SessionChallenge answers OpenSession.
type SessionChallenge struct {
	RequestID   ID
	SessionID   ID
	Challenge   ID
	ExpiresAtMS uint64
}

func (f *SessionChallenge) codeServer(c *coder) {
	c.id(&f.RequestID)
	c.id(&f.SessionID)
	c.id(&f.Challenge)
	c.u64(&f.ExpiresAtMS)
}

// SessionOpened answers CompleteSession.
type SessionOpened struct {
	RequestID      ID
	SessionID      ID
	SnapshotHeight uint64
}

func (f *SessionOpened) codeServer(c *coder) {
	c.id(&f.RequestID)
	c.id(&f.SessionID)
	c.u64(&f.SnapshotHeight)
}

// Response answers a Request.
type Response struct {
	RequestID ID
	Body      ResponseBody
}

func (f *Response) codeServer(c *coder) {
	c.id(&f.RequestID)
	c.response(&f.Body)
}

// Delivery carries one record.
type Delivery struct {
	SessionID      ID
	SubscriptionID ID
	Lease          *ID // nil for a cursor
	Header         RecordHeader
	Sequence       uint64
	Payload        []byte
}

func (f *Delivery) codeServer(c *coder) {
	c.id(&f.SessionID)
	c.id(&f.SubscriptionID)
	option(c, &f.Lease, c.id)
	f.Header.code(c)
	c.u64(&f.Sequence)
	c.payload(&f.Payload)
}

// DeliveryState says why a subscription waits. CreditShort is the only state.
type DeliveryState struct {
	SessionID      ID
	SubscriptionID ID
	NeededBytes    uint32
}

func (f *DeliveryState) codeServer(c *coder) {
	const creditShort = 1
	c.id(&f.SessionID)
	c.id(&f.SubscriptionID)
	c.tag("delivery state", creditShort, creditShort, creditShort)
	c.u32(&f.NeededBytes)
}

// ErrorFrame is the Error frame. An unknown code can be decoded, so that a client can report it, but not encoded.
type ErrorFrame struct {
	RequestID *ID
	Err       Error
}

func (f *ErrorFrame) codeServer(c *coder) {
	option(c, &f.RequestID, c.id)
	if number(c, &f.Err.Code, 2); !c.reading && !f.Err.Code.Known() {
		c.fail(MalformedFrame, "unknown error code %d", uint16(f.Err.Code))
	}
	c.text(&f.Err.Message, bound{"error message", MaxErrorMessageBytes, 1, MalformedFrame})
	c.bytes(&f.Err.Details, bound{"error details", MaxErrorMessageBytes, 1, MalformedFrame})
}

// Refuse returns the frame for an error. An error without a known code becomes Internal, without a message.
func Refuse(requestID *ID, err error) *ErrorFrame {
	f := &ErrorFrame{requestID, Error{Code: CodeOf(err)}}
	if !f.Err.Code.Known() || f.Err.Code == Internal {
		f.Err.Code = Internal
	} else if e, ok := errors.AsType[*Error](err); ok {
		f.Err.Message, f.Err.Details = e.Message, e.Details
	}
	return f
}
