package census

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/nats/sysapi"
	"github.com/cotalctl/cotalctl/internal/nats/whoami"
)

// Audience is the servers that a question goes to.
type Audience struct {
	Conn    *nats.Conn
	Servers map[string]string // the names of those that must answer, by id; if there are none, all of Wait is used
	Wait    time.Duration     // for the others, after the first answer
	Census  *Census           // may be nil; with it, no answer is asked for that would cost a link
}

// Audience returns the members of a census that was taken over a connection.
func (c *Census) Audience(nc *nats.Conn) Audience {
	return Audience{Conn: nc, Servers: Names(c.Members()), Wait: nc.Opts.Timeout, Census: c}
}

// Answer is one server's answer to a monitoring request.
type Answer struct {
	Server struct {
		ID, Name, Cluster string
		Version           string `json:"ver"`
	}
	Data   json.RawMessage
	Error  *struct{ Description string }
	Spared bool `json:"-"` // it was not asked; see [Census.Split]
}

// AccountJWT returns the JWT in an answer to ACCOUNTZ, or "" if the server has not loaded the account.
func (a Answer) AccountJWT() string {
	var data struct {
		Account struct{ JWT string } `json:"account_detail"`
	}
	_ = json.Unmarshal(a.Data, &data) // an answer with an error has no data
	return data.Account.JWT
}

// Ask returns the answers by server id. Servers with logins of their own are left out. That some are silent is no error: see
// [Audience.Silent].
func (a Audience) Ask(ctx context.Context, subject string, options map[string]any) (map[string]Answer, error) {
	if !whoami.Claimed(a.Conn).Allows(subject) {
		return nil, fmt.Errorf("%w publish to %s", whoami.ErrRefused, subject)
	}
	var body []byte
	if options != nil {
		body, _ = json.Marshal(options) // they are strings, numbers and booleans
	}
	answers := map[string]Answer{}
	bodies, spared := a.Census.Split(ctx, a.Conn, subject, body)
	for _, s := range spared {
		answers[s.ID] = Answer{Spared: true}
	}
	for _, body := range bodies {
		err := sysapi.Gather(ctx, a.Conn, subject, body, a.Wait, func(text []byte) (bool, error) {
			var answer Answer
			if err := json.Unmarshal(text, &answer); err != nil {
				return false, fmt.Errorf("answer: %w", err)
			}
			answers[answer.Server.ID] = answer
			allIn := len(a.Servers) > 0 && len(answers) >= len(a.Servers) && a.Silent(answers) == nil
			return allIn || len(spared) > 0, nil
		})
		if err != nil {
			return nil, err
		}
	}
	if a.Census != nil {
		for _, s := range slice.Filter(a.Census.Servers, a.Census.OwnLogins) {
			delete(answers, s.ID)
		}
	}
	return answers, nil
}

// Silent returns an error that names the servers without an answer, or nil.
func (a Audience) Silent(answers map[string]Answer) error {
	var names []string
	for id, name := range a.Servers {
		if _, has := answers[id]; !has {
			names = append(names, name)
		}
	}
	if names == nil {
		return nil
	}
	return fmt.Errorf("server %s did not answer", strings.Join(sorted.Set(names), ", "))
}
