package doctor_test

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/matrix"
)

// declaredSpace is what the contract declares for the recorded space.
var declaredSpace = sync.OnceValues(func() (*resources.Space, error) {
	c, err := matrix.Embedded("cotal-v0.5")
	if err != nil {
		return nil, err
	}
	topology, _ := c.Topology("split")
	return resources.Declare(c, topology, "main", 3)
})

// recordedSpace loads the snapshot of TestRecordSpace and its expectations.
func recordedSpace(t testing.TB) (*doctor.Snapshot, doctor.Expect) {
	t.Helper()
	data, err := os.ReadFile(filepath.Join("testdata", "space.json"))
	if err != nil {
		t.Fatal(err)
	}
	s, err := doctor.ReadSnapshot(bytes.NewReader(data))
	if err != nil {
		t.Fatal(err)
	}
	e := doctor.Expect{Servers: 3, Keys: map[string]string{}, Proof: true}
	if e.Shape, err = declaredSpace(); err != nil {
		t.Fatal(err)
	}
	for _, a := range s.Accounts {
		e.Keys[a.Name] = a.Key
	}
	return s, e
}

// snapshot adds editing helpers to a recorded snapshot.
type snapshot struct {
	*doctor.Snapshot
	e *doctor.Expect
}

func (s snapshot) account(name string) *doctor.AccountView {
	return &s.Accounts[slices.IndexFunc(s.Accounts, func(a doctor.AccountView) bool { return a.Name == name })]
}

// copies calls edit for the copy of a stream on every server, with the server's name.
func (s snapshot) copies(account, stream string, edit func(server string, st *doctor.Stream)) {
	for _, a := range s.account(account).Streams.Answers {
		for i := range a.Data.Streams {
			if a.Data.Streams[i].Name == stream {
				edit(a.Server.Name, &a.Data.Streams[i])
			}
		}
	}
}

// leader makes all servers report name as the stream's leader, with healthy replicas.
func (s snapshot) leader(account, stream, name string) {
	s.copies(account, stream, func(server string, st *doctor.Stream) {
		st.Group = &doctor.Group{Leader: name}
		for _, other := range []string{"n1", "n2", "n3"} {
			if other != server {
				st.Group.Replicas = append(st.Group.Replicas, doctor.Replica{Name: other, Current: server == name})
			}
		}
	})
}

// drop takes a stream away everywhere.
func (s snapshot) drop(account, stream string) {
	view := s.account(account)
	for _, a := range view.Streams.Answers {
		a.Data.Streams = slices.DeleteFunc(a.Data.Streams, func(st doctor.Stream) bool { return st.Name == stream })
	}
	for _, a := range view.Consumers.Answers {
		a.Data.Streams = slices.DeleteFunc(a.Data.Streams, func(st doctor.StreamConsumers) bool { return st.Stream == stream })
	}
	for i := range view.Inspection.Streams {
		if in := &view.Inspection.Streams[i]; in.Stream == stream {
			in.Data, in.Consumers, in.Error = nil, nil, &doctor.APIError{Code: 10059, Description: "stream not found"}
		}
	}
}

func (s snapshot) inspected(account, stream string) *doctor.Inspected {
	in := s.account(account).Inspection
	return &in.Streams[slices.IndexFunc(in.Streams, func(i doctor.Inspected) bool { return i.Stream == stream })]
}

func (s snapshot) consumer(account, stream, name string) *doctor.Consumer {
	in := s.inspected(account, stream)
	return &in.Consumers[slices.IndexFunc(in.Consumers, func(c doctor.Consumer) bool { return c.Name == name })]
}

// gone is like lose, and also removes the server's answers about accounts.
func (s snapshot) gone(name string) {
	lose(s.Snapshot, name)
	for i := range s.Accounts {
		s.Accounts[i].Streams.Answers = without(s.Accounts[i].Streams.Answers, name)
		s.Accounts[i].Consumers.Answers = without(s.Accounts[i].Consumers.Answers, name)
	}
	s.Identities = slices.DeleteFunc(s.Identities, func(id doctor.Identity) bool { return id.Found.Name == name })
}
