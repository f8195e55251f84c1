package wire

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// Link is a join link (§10), such as cotals://nats.example.com/main?channel=team.
type Link struct {
	Server   string // a URL for nats.go, without a login; its scheme is tls if the link requires TLS
	Space    string
	Channels []string

	Token, User, Password string
}

// String returns the link's server and space, and never its login.
func (l Link) String() string { return l.Server + "/" + l.Space }

// GoString returns the same text as String.
func (l Link) GoString() string { return l.String() }

// IsLink reports whether a server's address has the scheme of a join link.
func IsLink(address string) bool {
	scheme, _, _ := strings.Cut(strings.ToLower(address), "://")
	return strings.Contains(address, "://") && (scheme == "cotal" || scheme == "cotals")
}

// ParseLink parses a join link. It ignores unknown parameters. Its errors never quote the login.
func ParseLink(text string) (l Link, err error) {
	const form = "cotal://HOST[:PORT]/SPACE[?channel=A,B], or that with cotals for TLS"
	u, err := url.Parse(text)
	if err != nil || !IsLink(text) || u.Hostname() == "" || strings.Contains(u.Host, ",") || u.Fragment != "" {
		return Link{}, errors.New("a join link must have the form " + form)
	}
	if _, err := strconv.ParseUint(cmp.Or(u.Port(), "0"), 10, 16); err != nil {
		return Link{}, errors.New("the port of a join link must be at most 65535")
	}
	query, err := url.ParseQuery(u.RawQuery)
	if l.Space = strings.Trim(u.Path, "/"); err != nil || ValidateSpace(l.Space) != nil {
		return Link{}, errors.New("a join link must name one space, as in " + form)
	}
	l.Server = map[string]string{"cotal": "nats", "cotals": "tls"}[u.Scheme] + "://" + strings.TrimSuffix(u.Host, ":"+u.Port()) + ":" + cmp.Or(u.Port(), "4222")
	if password, has := u.User.Password(); has {
		l.User, l.Password = u.User.Username(), password
	} else {
		l.Token = u.User.Username()
	}
	for channel := range strings.SplitSeq(strings.Join(slices.Concat(query["channel"], query["channels"]), ","), ",") {
		if channel = strings.TrimSpace(channel); channel == "" || slices.Contains(l.Channels, channel) {
			continue
		} else if err := ValidateChannelPattern(channel); err != nil {
			return Link{}, fmt.Errorf("the join link: %w", err)
		}
		l.Channels = append(l.Channels, channel)
	}
	return l, nil
}
