//go:build integration

package eventlog

import (
	"context"
	"testing"

	"github.com/nats-io/nats.go/jetstream"
)

// replica is a server that always has the same state of the stream.
type replica struct {
	jetstream.JetStream
	info jetstream.StreamInfo
}

func (r *replica) Stream(context.Context, string) (jetstream.Stream, error) {
	return replicaStream{info: &r.info}, nil
}

type replicaStream struct {
	jetstream.Stream
	info *jetstream.StreamInfo
}

func (s replicaStream) CachedInfo() *jetstream.StreamInfo { return s.info }

// A replica that answers during an election may lack acknowledged events.
func TestHeadNeedsALeader(t *testing.T) {
	var server replica
	server.info.Config.Replicas = 3
	server.info.State.LastSeq = 7
	server.info.Cluster = &jetstream.ClusterInfo{}
	l := &Log{js: &server}
	if head, err := l.Head(t.Context()); err == nil {
		t.Errorf("without a leader: got %d, want an error", head)
	}
	server.info.Cluster.Leader = "n1"
	if head, err := l.Head(t.Context()); head != 7 || err != nil {
		t.Errorf("with a leader: got %d, %v; want 7", head, err)
	}
}
