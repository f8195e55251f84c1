package evict

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/nats/census"
	"github.com/cotalctl/cotalctl/internal/nats/sysapi"
)

// server is the server block of every system reply.
type server struct {
	ID, Name, Cluster, Domain string
	Version                   string `json:"ver"`
}

// reply has the fields that this package reads from JSZ, CONNZ, STATSZ and KICK replies.
type reply struct {
	Server server
	Error  *struct{ Description string }
	Data   struct {
		ServerID    string `json:"server_id"`
		Disabled    bool
		Meta        *metaGroup `json:"meta_cluster"`
		Total       *int
		Connections []census.Connection
	}
	Statsz *struct{ Routes, Gateways []struct{ Name string } }
}

// replies are the answers to one request, by server ID.
type replies map[string]*reply

// gather sends one request and collects replies until the function missing lists no more servers. On an error it returns the replies so far.
func (e *Evictor) gather(ctx context.Context, subject string, body []byte, missing func(replies) []string) (replies, error) {
	ctx, cancel := context.WithTimeout(ctx, e.config.Timeout)
	defer cancel()
	got := replies{}
	if err := e.collect(ctx, subject, body, got, missing); err != nil {
		return got, fmt.Errorf("%w: %s: %w", ErrIncomplete, subject[strings.LastIndex(subject, ".")+1:], err)
	}
	return got, nil
}

func (e *Evictor) collect(ctx context.Context, subject string, body []byte, got replies, missing func(replies) []string) error {
	if len(missing(got)) == 0 {
		return nil
	}
	var faulty error
	err := sysapi.Broadcast(ctx, e.config.Observer, subject, body, func(msg *nats.Msg) (bool, error) {
		faulty = got.add(msg.Data)
		return faulty == nil && len(missing(got)) == 0, faulty
	})
	if err == nil || faulty != nil || sysapi.Denied(err, subject) {
		return err
	}
	return fmt.Errorf("no answer from %s: %w", strings.Join(missing(got), ", "), err)
}

func (got replies) add(data []byte) error {
	r := new(reply)
	switch err := json.Unmarshal(data, r); {
	case err != nil:
		return fmt.Errorf("unreadable answer: %w", err)
	case !isToken(r.Server.ID) || r.Server.Name == "":
		return errors.New("an answer names no server")
	case r.Error != nil:
		return fmt.Errorf("server %s answered %q", r.Server.Name, r.Error.Description)
	case got[r.Server.ID] != nil:
		return fmt.Errorf("server %s answered twice", r.Server.Name)
	}
	got[r.Server.ID] = r
	return nil
}

// allOf makes gather wait for each of the servers.
func allOf(servers []server) func(replies) []string {
	return func(got replies) (silent []string) {
		for _, s := range servers {
			if got[s.ID] == nil {
				silent = append(silent, s.Name)
			}
		}
		return silent
	}
}
