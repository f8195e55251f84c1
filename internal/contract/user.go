package contract

// User is one name below users: in a policy.
type User struct {
	Pos     Pos
	Name    string // with its profile: "web.alice"
	Profile string
	Values  map[string]string // the profile's parameters; the items of a list are sorted and joined by commas
	Key     string            // public key of a holder who keeps the seed, or ""
}
