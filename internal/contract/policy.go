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

// User is one name below users: in a policy.
type User struct {
	Pos     Pos
	Name    string // with its profile: "web.alice"
	Profile string
	Values  map[string]string // the profile's parameters; the items of a list are sorted and joined by commas
	Key     string            // public key of a holder who keeps the seed, or ""
}

// Statement is one thing that a policy file says, in its own words: profiles, web, request, orders.create.
type Statement struct {
	Section string // "profiles", "streams", "buckets" or "objects"; "" for another top-level key
	Name    string // of the profile or store
	Key     string // "" for the declaration of the name itself
	Value   string
}
