//go:build integration

package rig

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
)

// ActingUser is a connection that learns of a missing permission at once, and not by a timeout.
type ActingUser struct{ *nats.Conn }

func (c ActingUser) Refusal() error { return cmp.Or(c.FlushTimeout(Patience), c.LastError()) }

func (c ActingUser) Send(subject, body string) (*nats.Subscription, error) {
	sub, err := c.SubscribeSync(c.NewInbox())
	if err != nil {
		return nil, err
	}
	return sub, cmp.Or(c.PublishRequest(subject, sub.Subject, []byte(body)), c.Refusal())
}

func (c ActingUser) Request(subject, body string) (string, error) {
	sub, err := c.Send(subject, body)
	if err != nil {
		return "", err
	}
	m, err := sub.NextMsg(Patience)
	if err != nil {
		return "", err
	}
	if jsapi.Refusal(m.Data) != nil {
		return "", errors.New(string(m.Data))
	}
	return string(m.Data), nil
}

func (c ActingUser) Create(stream, name, filter, fields string) (string, error) {
	subject := "$JS.API.CONSUMER.CREATE." + stream + "." + name
	if strings.Contains(filter, ",") {
		list, _ := json.Marshal(strings.Split(filter, ","))
		fields += `,"filter_subjects":` + string(list)
	} else if filter != "" {
		subject, fields = subject+"."+filter, fields+fmt.Sprintf(`,"filter_subject":%q`, filter)
	}
	return c.Request(subject, fmt.Sprintf(`{"stream_name":%q,"config":{"name":%q,%s}}`, stream, name, fields))
}

// Pull returns the subjects of the messages that wait for a consumer, given as STREAM.NAME.
func (c ActingUser) Pull(consumer string, ack bool) (string, error) {
	got, err := c.next(consumer, ack, `{"batch":100,"no_wait":true}`)
	if got != "" || err != nil {
		return got, err
	}
	// The server answers that from a counter, which can lag behind a confirmed publish. With an expiry it reads the stream.
	return c.next(consumer, ack, `{"batch":100,"no_wait":true,"expires":250000000}`)
}

func (c ActingUser) next(consumer string, ack bool, request string) (string, error) {
	sub, err := c.Send("$JS.API.CONSUMER.MSG.NEXT."+consumer, request)
	var subjects []string
	for err == nil {
		var m *nats.Msg
		if m, err = sub.NextMsg(Patience); err != nil || m.Header.Get("Status") != "" {
			break
		}
		subjects = append(subjects, m.Subject)
		if ack {
			err = m.AckSync(nats.AckWait(Patience))
		}
	}
	return strings.Join(subjects, " "), err
}

func (c ActingUser) state(stream string) (string, error) {
	var info nats.StreamInfo
	var list struct{ Consumers []nats.ConsumerInfo }
	for api, into := range map[string]any{"STREAM.INFO.": &info, "CONSUMER.LIST.": &list} {
		text, err := c.Request("$JS.API."+api+stream, "")
		if err = cmp.Or(err, json.Unmarshal([]byte(text), into)); err != nil {
			return "", err
		}
	}
	var consumers []string
	for _, one := range list.Consumers {
		consumers = append(consumers, one.Name+"="+one.Config.FilterSubject+strings.Join(one.Config.FilterSubjects, ","))
	}
	slices.Sort(consumers)
	return strings.Join(append([]string{fmt.Sprint(info.State.Msgs)}, consumers...), " "), nil
}
