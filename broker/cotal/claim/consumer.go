package claim

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
)

const (
	answerWait = 10 * time.Second // timeout for one request
	retryPause = 5 * time.Millisecond
)

// consumerConfig has every setting that changes which entries a consumer delivers, where to, or how long it lives.
type consumerConfig struct {
	Name     string            `json:"name"`
	Filter   string            `json:"filter_subject"`
	Deliver  string            `json:"deliver_policy"`
	Ack      string            `json:"ack_policy"`
	Replay   string            `json:"replay_policy"`
	Memory   bool              `json:"mem_storage"`
	Inactive time.Duration     `json:"inactive_threshold"`
	Metadata map[string]string `json:"metadata"`

	// These must stay unset.
	Durable     string     `json:"durable_name,omitempty"`
	PushTo      string     `json:"deliver_subject,omitempty"`
	Filters     []string   `json:"filter_subjects,omitempty"`
	HeadersOnly bool       `json:"headers_only,omitempty"`
	PauseUntil  *time.Time `json:"pause_until,omitempty"`
}

// forced returns the consumer configuration for one scan. A random ID distinguishes it from another scan's consumer of the same name.
func (s *scanner) forced(pattern string) consumerConfig {
	return consumerConfig{Name: s.consumer, Filter: s.prefix() + pattern, Deliver: "last_per_subject", Ack: "none", Replay: "instant",
		Memory: true, Inactive: time.Minute, Metadata: map[string]string{"scan": rand.Text()}}
}

// answer is a response of the consumer API.
type answer struct {
	Success   bool              `json:"success"`
	Config    consumerConfig    `json:"config"`
	Delivered nats.SequenceInfo `json:"delivered"`
	Pending   *uint64           `json:"num_pending"`
}

func (s *scanner) stream() string { return "KV_" + s.bucket }
func (s *scanner) prefix() string { return "$KV." + s.bucket + "." }

func (s *scanner) subject(verb string) string {
	return "$JS.API.CONSUMER." + verb + "." + s.stream() + "." + s.consumer
}

func (s *scanner) request(ctx context.Context, subject string, body []byte) (a answer, err error) {
	data, err := jsapi.Once(s.conn, answerWait).Request(ctx, &nats.Msg{Subject: subject, Data: body})
	if err == nil {
		err = jsapi.Decode(data, &a)
	}
	if err != nil {
		return a, fmt.Errorf("%s: %w", subject, err)
	}
	return a, nil
}

// remove deletes the consumer. It succeeds only if the server confirms the deletion or reports that there is no such consumer.
func (s *scanner) remove(ctx context.Context) error {
	a, err := s.request(ctx, s.subject("DELETE"), nil)
	switch {
	case jsapi.CodeOf(err) == jsapi.CodeNoConsumer:
		return nil
	case err == nil && !a.Success:
		return errors.New("the server did not delete the consumer")
	}
	return err
}

func (s *scanner) create(ctx context.Context, config consumerConfig) error {
	body, err := json.Marshal(map[string]any{"stream_name": s.stream(), "action": "create", "config": config})
	if err == nil {
		_, err = s.request(ctx, s.subject("CREATE")+"."+config.Filter, body)
	}
	return err
}

// verify returns the number of pending entries. It fails if the consumer's configuration has changed, or if it has delivered entries that this
// scan did not receive.
func (s *scanner) verify(ctx context.Context, want consumerConfig, received uint64) (pending uint64, err error) {
	a, err := s.request(ctx, s.subject("INFO"), nil)
	maps.DeleteFunc(a.Config.Metadata, func(name, _ string) bool { return strings.HasPrefix(name, "_nats.") })
	switch {
	case err != nil:
		return 0, err
	case !reflect.DeepEqual(a.Config, want) || a.Pending == nil:
		return 0, fmt.Errorf("the consumer %s was changed or replaced", s.consumer)
	case a.Delivered.Consumer > received:
		return 0, fmt.Errorf("the consumer %s delivered %d entries, but %d arrived", s.consumer, a.Delivered.Consumer, received)
	}
	return *a.Pending, nil
}
