// Package survey asks running servers for their accounts, streams and connected users. It sends only requests that change nothing, and
// only those that its login may send.
package survey

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/nats/whoami"
)

const ping = "$SYS.REQ.SERVER.PING."

// survey is one call of Read.
type survey struct {
	*inventory.Seen
	ctx     context.Context
	nc      *nats.Conn
	me      whoami.Login
	wait    time.Duration
	servers int // how many have answered the doctor
}

// Read asks the servers behind a connection. An ordinary login shows only the streams of its own account.
func Read(ctx context.Context, nc *nats.Conn, name string, wait time.Duration) (*inventory.Seen, error) {
	snapshot, err := doctor.Gather(ctx, nc, doctor.Options{Timeout: wait, Health: &doctor.HealthOptions{Survey: true}})
	if err != nil {
		return nil, exit.Failed(fmt.Errorf("%s: %w", name, err), "")
	}
	s := &survey{Seen: &inventory.Seen{Name: name}, ctx: ctx, nc: nc, me: whoami.Claimed(nc), wait: wait}
	if own := snapshot.Health.Login; own != nil {
		s.ownStreams(own)
		return s.Seen, nil
	}
	report := doctor.Judge(snapshot, doctor.Floors{}, doctor.Expect{NoContract: true})
	s.servers = len(report.Servers)
	if !report.Complete {
		s.Unread = append(s.Unread, "some servers may not have answered; cotalctl doctor --contract none names them")
	}
	s.allStreams(snapshot)
	trust := s.trust()
	known, connected := s.accounts(trust.Operators != nil), s.connections()
	s.Accounts = sorted.Keys(known)
	if trust.Operators == nil {
		s.Conf, s.Unseen = configuration(known, connected), []string{"users who are not connected", "permissions"}
	} else {
		s.System = trust.System
		s.addJWTs(trust.Tokens, known, connected)
	}
	return s.Seen, ctx.Err()
}

func (s *survey) addStream(account string, stream doctor.Stream) {
	config, _ := json.Marshal(stream.Config) // it was decoded from JSON
	s.Streams = append(s.Streams, inventory.SeenStream{Account: account, Name: stream.Name, Config: config})
}

func (s *survey) ownStreams(own *doctor.Login) {
	s.Unseen = []string{"accounts", "users", "the streams of other accounts"}
	for _, i := range cmp.Or(own.Streams, &doctor.Inspection{}).Streams {
		if i.Data != nil {
			s.addStream(own.Account, *i.Data)
		} else {
			s.Unread = append(s.Unread, "stream "+i.Stream+" could not be read")
		}
	}
	if own.Unasked != "" || own.Silent || len(own.Usage) > 0 && !own.Listed {
		s.Unread = append(s.Unread, "this login cannot list the streams of its account; use one of the system account")
	}
}

func (s *survey) allStreams(snapshot *doctor.Snapshot) {
	had := map[[2]string]bool{}
	for _, page := range snapshot.Health.Stores {
		if page.Refused != "" || len(page.Answers) < s.servers {
			s.Unread = sorted.Set(s.Unread, []string{"some streams may be missing: " + cmp.Or(page.Refused, "a server has not answered JSZ")})
		}
		for _, answer := range page.Answers {
			for _, a := range cmp.Or(answer.Data, &doctor.Storez{}).Accounts {
				for _, stream := range a.Streams {
					if at := [2]string{a.Key, stream.Name}; !had[at] {
						had[at] = true
						s.addStream(a.Key, stream)
					}
				}
			}
		}
	}
	slices.SortFunc(s.Streams, func(a, b inventory.SeenStream) int {
		return cmp.Or(cmp.Compare(a.Account, b.Account), cmp.Compare(a.Name, b.Name))
	})
}

// ask passes the data of the answers to take, until that has enough or all servers have answered.
func (s *survey) ask(subject, body string, take func(data []byte) (enough bool)) error {
	ctx, cancel := context.WithTimeout(s.ctx, s.wait)
	defer cancel()
	sub, err := s.me.Send(ctx, s.nc, subject, []byte(body))
	if err != nil {
		return err
	}
	defer sub.Unsubscribe() //nolint:errcheck // the connection is closed soon
	for range s.servers {
		m, err := sub.NextMsgWithContext(ctx)
		if err != nil {
			return fmt.Errorf("no answer to %s: %w", subject, err)
		}
		var answer struct{ Data json.RawMessage }
		if json.Unmarshal(m.Data, &answer) != nil { // the answer to a lookup is a bare JWT
			answer.Data = m.Data
		}
		if len(answer.Data) > 0 && take(answer.Data) {
			break
		}
	}
	return nil
}

func (s *survey) note(what string, err error) {
	if err != nil {
		s.Unread = sorted.Set(s.Unread, []string{what + " could not be read: " + err.Error()})
	}
}

// trust returns whom the servers trust. Its Operators are nil if they take no JWTs.
func (s *survey) trust() (trust accounts.Trust) {
	s.note("the operator", s.ask(ping+"VARZ", "", func(data []byte) bool { return json.Unmarshal(data, &trust) == nil }))
	return trust
}

// account is what ACCOUNTZ says of one account.
type account struct {
	System    bool `json:"is_system"`
	JetStream bool `json:"jetstream_enabled"`
	JWT       string
	Exports   []struct {
		jwt.Export
		Approved []string `json:"approved_accounts"`
	}
	Imports  []jwt.Import
	Mappings map[string][]struct {
		Subject, Cluster string
		Weight           int
	}
}

// accounts returns the accounts that a server has loaded, by name or key. With stored, it adds those that only a resolver has.
func (s *survey) accounts(stored bool) map[string]*account {
	var names []string
	s.note("the accounts", s.ask(ping+"ACCOUNTZ", "", func(data []byte) bool {
		var z struct{ Accounts []string }
		_ = json.Unmarshal(data, &z) // then this server has none
		names = append(names, z.Accounts...)
		return false
	}))
	all := map[string]*account{}
	for _, name := range sorted.Set(names) {
		request, _ := json.Marshal(map[string]string{"account": name}) // strings always encode
		s.note("some accounts", s.ask(ping+"ACCOUNTZ", string(request), func(data []byte) bool {
			var z struct {
				Detail *account `json:"account_detail"`
			}
			if json.Unmarshal(data, &z) == nil && z.Detail != nil {
				all[name] = z.Detail
			}
			return all[name] != nil
		}))
	}
	if stored {
		s.addStored(all)
	}
	return all
}

func (s *survey) addStored(all map[string]*account) {
	var keys []string
	err := s.ask("$SYS.REQ.CLAIMS.LIST", "", func(data []byte) bool { return json.Unmarshal(data, &keys) == nil })
	if errors.Is(err, whoami.ErrRefused) || errors.Is(err, nats.ErrNoResponders) {
		s.Unseen = append(s.Unseen, "accounts that no client has used since the servers started")
		return
	}
	s.note("the accounts", err)
	for _, key := range keys {
		if all[key] != nil || !nkeys.IsValidPublicAccountKey(key) {
			continue
		}
		s.note("some accounts", s.ask("$SYS.REQ.ACCOUNT."+key+".CLAIMS.LOOKUP", "", func(token []byte) bool {
			all[key] = &account{JWT: string(token)}
			return true
		}))
	}
}

func (s *survey) connections() []accounts.Connection {
	if !s.me.Allows(ping + "CONNZ") {
		s.note("the connected users", fmt.Errorf("%w publish to %sCONNZ", whoami.ErrRefused, ping))
		return nil
	}
	all, err := accounts.Connections(s.ctx, s.nc, "", s.servers, false)
	s.note("the connected users", err)
	return all
}

func (s *survey) addJWTs(operators []string, known map[string]*account, connected []accounts.Connection) {
	s.JWTs, s.Unseen = operators, append(s.Unseen, "users who are not connected")
	for _, a := range sorted.Values(known) {
		if a.JWT != "" {
			s.JWTs = append(s.JWTs, a.JWT)
		}
	}
	var tokens, hidden []string
	for _, c := range connected {
		if c.JWT != "" {
			tokens = append(tokens, c.JWT)
		} else {
			hidden = append(hidden, cmp.Or(c.User, c.Name, "one without a name"))
		}
	}
	s.JWTs = append(s.JWTs, sorted.Set(tokens)...)
	if hidden != nil {
		s.Unread = append(s.Unread, "the servers do not show the JWT of a bearer or of a login through a callout: "+textfmt.Some(sorted.Set(hidden), 5))
	}
}
