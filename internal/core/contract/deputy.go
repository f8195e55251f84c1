package contract

// Deputy classes. A user can make the server publish on a subject of the user's choice, through a reply subject or a subject in a
// request body (docs/broker-facts.md#redirected-replies). Each class names the content that can be placed this way.
const (
	DeputyAck      = "ack"      // the acknowledgement of a publish that a stream captures, or the text of its refusal
	DeputyAPI      = "api"      // the JSON that answers a JetStream API request
	DeputyConfig   = "config"   // messages that a stream's configuration republishes, sources or restores
	DeputyPayload  = "payload"  // a stored message, with its headers or without any, under the redirected subject
	DeputySchedule = "schedule" // any bytes, at a chosen time, on a subject of a stream that allows schedules
	DeputySnapshot = "snapshot" // the contents of a stream, in chunks
	DeputyStatus   = "status"   // an empty message: the status of a pull, or the confirmation of an acknowledgement
	DeputyStored   = "stored"   // a stored message under its own subject, into any stream that captures the redirected one
	DeputySystem   = "system"   // the answer to a request below $SYS.REQ.
)

// DeputyClasses returns all deputy classes, sorted.
func DeputyClasses() []string {
	return []string{DeputyAck, DeputyAPI, DeputyConfig, DeputyPayload, DeputySchedule, DeputySnapshot, DeputyStatus, DeputyStored, DeputySystem}
}
