package contract

// Statement is one thing that a policy file says, in its own words: profiles, web, request, orders.create.
type Statement struct {
	Section string // "profiles", "streams", "buckets" or "objects"; "" for another top-level key
	Name    string // of the profile or store
	Key     string // "" for the declaration of the name itself
	Value   string
}
