package contract

// Test is one line below tests: in a policy. It says what a user must, or must never, be able to do.
type Test struct {
	Pos     Pos
	User    string // as written: "web.alice"
	Profile string
	Values  map[string]string // the profile's parameters
	Can     bool
	Op      string // "publish", "subscribe", "request", …
	Target  string // what follows the operation

	Resource string // id of the stream or bucket that Target names, or ""
	Subject  string // of Target: the subject, filter or keys; "" is the whole store
}
