package natstest

import "testing"

func TestMetaGroupIsFound(t *testing.T) {
	t.Parallel()
	if metaGroup(Start(t, Places(t, 2)[0].apply).Server) == nil {
		t.Error("this nats-server keeps its Raft nodes elsewhere: change metaGroup, or clusters start slowly")
	}
}
