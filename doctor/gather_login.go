package doctor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
	"github.com/cotalctl/cotalctl/internal/nats/whoami"
)

// maxStreams limits the streams that an ordinary login reads.
const maxStreams = 1 << 16

// hasLogin reports whether the connection has sent anything that could identify a user. A client certificate may.
func hasLogin(nc *nats.Conn) bool {
	o := nc.Opts
	u, err := url.Parse(nc.ConnectedUrl())
	return err != nil || u.User != nil || o.User != "" || o.Token != "" || o.Nkey != "" || o.UserJWT != nil || o.TokenHandler != nil ||
		o.UserInfo != nil || o.TLSCertCB != nil || o.TLSConfig != nil && len(o.TLSConfig.Certificates) > 0
}

// knownOrdinary reports whether the server has said that the connection is not of the system account.
func knownOrdinary(nc *nats.Conn) bool {
	return serverfacts.NamesSystemAccount.HoldsOn(nc.ConnectedServerVersion()) && !nc.IsSystemAccount()
}

// asUser reads what an ordinary user can see: its account's JetStream, streams and consumers.
func asUser(ctx context.Context, nc *nats.Conn, me whoami.Login, unknown error, named []string) *Login {
	l := &Login{Account: me.Account, Permissions: me.May, Usage: []Usage{}}
	if me.AccountName != "" {
		l.Account = me.AccountName
	}
	if unknown != nil {
		l.Unknown = unknown.Error()
	}
	if errors.Is(unknown, whoami.ErrNoInbox) {
		l.Unasked = l.Unknown
		return l
	}
	l.askAccount(ctx, nc, me)
	if l.Error != nil || l.Silent {
		return l
	}
	names, err := streamNames(ctx, nc, me)
	l.Listed = err == nil
	if errors.Is(err, whoami.ErrRefused) {
		names, err = append(permittedStreams(me), named...), nil
	}
	if err == nil {
		l.Streams, err = inspect(ctx, nc, me, names)
	}
	if err != nil {
		l.Streams = &Inspection{Error: Explain(err), Streams: []Inspected{}}
	}
	return l
}

func (l *Login) askAccount(ctx context.Context, nc *nats.Conn, me whoami.Login) {
	data, err := me.Request(ctx, nc, "$JS.API.INFO", nil)
	var d accountInfoData
	switch {
	case errors.Is(err, nats.ErrNoResponders):
		l.Error = &APIError{Code: noResponders, Description: "no JetStream listens in this account"}
	case errors.Is(err, context.DeadlineExceeded):
		l.Silent = true
	case err != nil:
		l.Unasked = err.Error()
	case json.Unmarshal(data, &d) != nil:
		l.Unasked = "the answer to $JS.API.INFO is not readable"
	case d.Error != nil:
		l.Error = &APIError{Code: d.Error.Code, Description: evidence(d.Error.Description)}
	default:
		l.Usage, l.Domain = d.usage(), d.Domain
	}
}

// noResponders is the status of a request to which nobody subscribes.
const noResponders = 503

// streamNames lists the account's streams, page by page.
func streamNames(ctx context.Context, nc *nats.Conn, me whoami.Login) (names []string, err error) {
	for {
		data, err := me.Request(ctx, nc, "$JS.API.STREAM.NAMES", fmt.Appendf(nil, `{"offset":%d}`, len(names)))
		if err != nil {
			return nil, err
		}
		var page struct {
			Error   *apiError `json:"error"`
			Total   int       `json:"total"`
			Streams []string  `json:"streams"`
		}
		switch {
		case json.Unmarshal(data, &page) != nil:
			return nil, errors.New("the list of streams is not readable")
		case page.Error != nil:
			return nil, errors.New("the streams cannot be listed: " + evidence(page.Error.Description))
		case page.Total > maxStreams:
			return nil, fmt.Errorf("the account has %d streams, and at most %d are read", page.Total, maxStreams)
		}
		names = append(names, page.Streams...)
		if len(page.Streams) == 0 || len(names) >= page.Total {
			return names, nil
		}
	}
}

// permittedStreams returns the streams whose info the login's permissions allow by name.
func permittedStreams(me whoami.Login) (names []string) {
	if me.May == nil {
		return nil
	}
	for _, entry := range me.May.Pub.Allow {
		if name, ok := strings.CutPrefix(entry, streamInfo); ok && !strings.ContainsAny(name, "*>. ") {
			names = append(names, name)
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return !me.Allows(streamInfo + name) })
}
