package travel

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// A source or mirror may filter and rename subjects. The model must name the subject under which a server stores each copy.
func TestSourceRenames(t *testing.T) {
	type transforms = []server.SubjectTransformConfig
	published := []string{"in.a.1", "in.b.2", "in.c.3"} // every case copies the last one
	origin := &inventory.StreamConfig{Name: "ORIGIN", Subjects: []string{"in.>"}, Storage: server.MemoryStorage}
	s := natstest.Start(t)
	nc := s.Connect(t, s.User(t, jwt.Permissions{}))
	createStream(t, nc, origin)
	for _, to := range published {
		natstest.Must(nc.Request(to, []byte(to), time.Minute))(t)
	}
	for _, tt := range []struct {
		name   string
		source server.StreamSource
		holds  []subject.Pattern
	}{
		{"unchanged", server.StreamSource{}, []subject.Pattern{"in.>"}},
		{"filter", server.StreamSource{FilterSubject: "in.c.*"}, []subject.Pattern{"in.c.*"}},
		{"prefix", server.StreamSource{SubjectTransforms: transforms{{Source: "in.>", Destination: "out.>"}}}, []subject.Pattern{"out.>"}},
		{"swap", server.StreamSource{SubjectTransforms: transforms{{Source: "in.*.*", Destination: "out.{{wildcard(2)}}.{{wildcard(1)}}"}}},
			[]subject.Pattern{"out.*.*"}},
		{"two", server.StreamSource{SubjectTransforms: transforms{{Source: "in.a.*"}, {Source: "in.c.*", Destination: "out.$1"}}},
			[]subject.Pattern{"in.a.*", "out.*"}},
	} {
		tt.source.Name = origin.Name
		for _, copied := range []*inventory.StreamConfig{
			{Name: "source-" + tt.name, Sources: []*server.StreamSource{&tt.source}, Storage: server.MemoryStorage},
			{Name: "mirror-" + tt.name, Mirror: &tt.source, Storage: server.MemoryStorage},
		} {
			createStream(t, nc, copied) // the server sets up all copies at the same time
			t.Run(copied.Name, func(t *testing.T) {
				t.Parallel()
				m, at := New(), Place{Account: "APP", Stream: copied.Name}
				m.AddStreams([]*Stream{{Place: Place{Account: "APP", Stream: origin.Name}, Config: origin}, {Place: at, Config: copied}})
				if diff := cmp.Diff(tt.holds, m.Holds(at)); diff != "" {
					t.Errorf("held subjects (-want +got):\n%s", diff)
				}
				if diff := cmp.Diff(storedSubjects(t, nc, copied.Name, published), predictedSubjects(m, at, published)); diff != "" {
					t.Errorf("copies (-server +model):\n%s", diff)
				}
			})
		}
	}
}

func createStream(t *testing.T, nc *nats.Conn, config *inventory.StreamConfig) {
	t.Helper()
	request := natstest.Must(json.Marshal(config))(t)
	reply := natstest.Must(nc.Request("$JS.API.STREAM.CREATE."+config.Name, request, time.Minute))(t)
	var response server.ApiResponse
	natstest.OK(t, json.Unmarshal(reply.Data, &response))
	natstest.OK(t, response.ToError())
}

// storedSubjects reads a stream up to the last published message. It returns the stored subjects by published subject, which is the payload.
func storedSubjects(t *testing.T, nc *nats.Conn, stream string, published []string) map[string][]string {
	t.Helper()
	js := natstest.Must(nc.JetStream(nats.MaxWait(time.Minute)))(t)
	sub := natstest.Must(js.SubscribeSync("", nats.BindStream(stream), nats.AckNone()))(t)
	stored := map[string][]string{}
	for stored[published[len(published)-1]] == nil {
		msg := natstest.Must(sub.NextMsg(time.Minute))(t)
		stored[string(msg.Data)] = append(stored[string(msg.Data)], msg.Subject)
	}
	return stored
}

// predictedSubjects is storedSubjects for the model.
func predictedSubjects(m *Map, at Place, published []string) map[string][]string {
	predicted := map[string][]string{}
	for _, to := range published {
		may := &subject.Permissions{Pub: subject.List{Allow: []subject.Entry{{Pattern: subject.Pattern(to)}}}, Sub: subject.List{AllowNone: true}}
		for _, v := range m.Views(at.Account, may) {
			if v.Place == at {
				predicted[to] = append(predicted[to], string(v.May.Pub.Allow[0].Pattern))
			}
		}
	}
	return predicted
}
