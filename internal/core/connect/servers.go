package connect

import (
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
)

// Servers says how to reach a broker. Package workspace resolves it for the commands.
type Servers struct {
	URLs    string // separated by commas; "" leaves the choice to the command, as a rule the broker that runs on the directory
	TLS     TLS
	Options []nats.Option // for every connection: TLS, or the certificate of the built-in broker
	Timeout time.Duration // longest wait for a server
	Offline bool          // contact no server

	Expected int            // servers in the cluster; 0 if not stated
	Recalled bool           // Expected was remembered, so nobody has said that it still holds
	Clusters map[string]int // servers in further clusters, by name
}

// HasLogin reports whether a URL has a password or a token.
func (s Servers) HasLogin() bool { return Redacted(s.URLs) != s.URLs }

// Within returns the options to connect within the timeout, followed by more. It splits the timeout among the URLs, so that one frozen
// server cannot use it all up.
func (s Servers) Within(more ...nats.Option) []nats.Option {
	wait := s.Timeout
	if n := strings.Count(s.URLs, ",") + 1; n > 1 {
		wait /= time.Duration(n + 1)
	}
	return slices.Concat(s.Options, []nats.Option{nats.Timeout(wait)}, more)
}

// As is [Servers.Within] with the login of a credential file, if one is named.
func (s Servers) As(creds string, now time.Time, more ...nats.Option) ([]nats.Option, error) {
	if creds == "" {
		return s.Within(more...), nil
	}
	user, _, err := Unexpired(creds, now)
	return s.Within(append(user, more...)...), err
}

// LoginIn returns the option for the first user and password in a list of URLs, or nil.
func LoginIn(urls string) nats.Option {
	for text := range strings.SplitSeq(urls, ",") {
		if text = strings.TrimSpace(text); !strings.Contains(text, "://") {
			text = "nats://" + text
		}
		if parsed, err := url.Parse(text); err == nil && parsed.User != nil {
			password, _ := parsed.User.Password()
			return nats.UserInfo(parsed.User.Username(), password)
		}
	}
	return nil
}
