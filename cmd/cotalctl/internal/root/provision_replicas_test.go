//go:build integration

package root_test

import (
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// TestClusterReplicas raises a space from one replica to three, as the doctor advises. Everything must be current when the command ends,
// and lowering is refused. TestReplicas in internal/core/provision is the quick version.
func TestClusterReplicas(t *testing.T) {
	t.Parallel()
	dir, d := rig.Provisioned(t, "first")
	_, urls := rig.Cluster(t, d)
	on := []string{"--dir", dir, "--server", urls, "--timeout", rig.Patience.String(), "-o", "json"}
	space := append([]string{"provision", "space", "main"}, on...)
	rig.Command(t, 0, space...)
	rig.Command(t, 0, rig.PrincipalArgs("provision", dir, on[2:]...)...)

	chat := rig.Admin(t, d, urls, "main", "")
	subject := strings.NewReplacer("*", "a", ">", "a").Replace(natstest.Must(chat.StreamInfo("CHAT_main"))(t).Config.Subjects[0])
	stored := natstest.Must(chat.Publish(subject, nil))(t)
	for c := range chat.ConsumersInfo("DM_main") {
		c.Config.Replicas = 1 // as up to release 1.0.0
		natstest.Must(chat.UpdateConsumer(c.Stream, &c.Config))(t)
	}
	doctor := []string{"doctor", "--space", "main", "--dir", dir, "--server", urls, "--timeout", rig.Patience.String()}
	hint := rig.PrintedValues(t, rig.WantText(t, 0, doctor), `^note D067 .*\n.*: run cotalctl (.* --replicas 3)`)[0]
	out, _ := rig.Command(t, 0, append(strings.Fields(hint), "--timeout", rig.Patience.String(), "-o", "json")...)
	grown := 0
	for _, a := range rig.ReadPlan(t, out).Actions {
		if a.Action == "update" && strings.Join(a.Diff, "; ") == "num_replicas: 1 → 3" {
			grown++
		}
	}
	streams, consumers := 0, 0
	for _, account := range []string{"", "authority"} { // the accounts of the default topology
		js := rig.Admin(t, d, urls, "main", account)
		for s := range js.StreamsInfo() {
			streams++
			natstest.WantCurrent(t, "stream "+s.Config.Name, s.Cluster)
			for c := range js.ConsumersInfo(s.Config.Name) {
				consumers++
				natstest.WantCurrent(t, "consumer "+s.Config.Name+"/"+c.Name, c.Cluster)
			}
		}
	}
	if streams != 23 || consumers != 5 || grown != streams+1 { // the consumers are fanout, reader, dm_, dlv_ and svc_
		t.Errorf("got %d streams, %d consumers, and %d grown, want 23, 5, and the streams and dm_", streams, consumers, grown)
	}
	rig.WantText(t, 0, doctor, "^FIT", "!D067")
	natstest.Must(chat.GetMsg(stored.Stream, stored.Sequence))(t)
	natstest.Must(chat.Publish(subject, nil))(t)
	out, _ = rig.Command(t, 0, space...) // the space remembers its replicas
	rig.WantOnlyNone(t, out)
	out, _ = rig.Command(t, 0, rig.PrincipalArgs("provision", dir, on[2:]...)...)
	rig.WantOnlyNone(t, out)

	out, stderr := rig.Command(t, 3, append(space, "--replicas", "1")...)
	if rig.ReadPlan(t, out).Applied || !strings.Contains(stderr, "it keeps its 3 replicas") {
		t.Errorf("fewer replicas: got %s%s, want a refusal", out, stderr)
	}
	out, _ = rig.Command(t, 0, space...)
	rig.WantOnlyNone(t, out)
}
