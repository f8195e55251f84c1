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
}
