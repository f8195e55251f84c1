package inventory

// Server is a nats-server configuration.
type Server struct {
	Origin              // Name is "server", and Origin.Server is the server itself
	Accounts []*Account // of the configuration itself; they stand in the estate too

	SystemKey   string // public key of the system account under an operator, else ""
	ConnectLine int    // the longest CONNECT that it takes, in bytes; 0 where that is not known
	ConnectKey  string // the setting that says so: max_connect_line or max_control_line
	LongAcks    bool   // js_ack_fc_v2
}

// Login is how a user of a configuration proves who it is.
type Login struct{}

// Trusts reports whether users of an account JWT may log in here. The account, or its operator, may be nil: not known.
func (s *Server) Trusts(a *Account) bool { return false }

// Hide removes the secrets of the configuration from a text. The server may be nil.
func (s *Server) Hide(text string) string { return text }
