//go:build integration

package routes

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// Each transform here would match its own result, and FEED would store what ORDERS republishes during a restore.
func TestRestoreRoutesNoMessageTwice(t *testing.T) {
	t.Parallel()
	const policy = `
streams:
  FEED: {subjects: feed.>}
  ORDERS: {subjects: orders.>, subject_transform: {src: orders.>, dest: orders.new.>}, republish: {dest: feed.>}}
  COPY: {sources: [ORDERS], subject_transform: {dest: copy.>}}
profiles:
  worker: {consume: {stream: ORDERS, create: false, backoff: [10s, 1m], max_deliver: 5}}
`
	want := map[string][]string{}
	publish := func(dir, id string) {
		for stream, prefix := range map[string]string{"ORDERS": "", "FEED": "feed.", "COPY": "copy."} {
			want[stream] = append(want[stream], prefix+"orders.new."+id)
		}
		rig.Visit(t, dir, func(d *keydir.Dir, url string) {
			js := rig.Admin(t, d, url, "shop", "")
			natstest.Must(js.Publish("orders."+id, nil))(t)
			got := map[string][]string{}
			for stream := range want {
				got[stream] = subjectsUpTo(t, js, stream, id)
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("after message %s (-want +got):\n%s", id, diff)
			}
			rig.WantText(t, 0, []string{"doctor", "--dir", dir, "--server", url}, "^FIT")
		})
	}
	p := rig.NewPolicyDir(t)
	p.Apply(0, policy, "--yes")
	publish(p.Dir, "1")

	work := t.TempDir()
	key := filepath.Join(work, "backup.key")
	store := filepath.Join(work, "store")
	restored := filepath.Join(work, "restored")
	recipient, _ := rig.Command(t, 0, "space", "key", key)
	rig.Command(t, 0, "space", "backup", "shop", "--dir", p.Dir, "--to", store, "--recipient", strings.TrimSpace(recipient))
	rig.Command(t, 0, "space", "restore", "shop", "--dir", restored, "--from", store, "--identity", key, "--yes")
	publish(restored, "2")
	rig.WantText(t, 0, []string{"apply", p.Dir + ".yaml", "--dir", restored, "--plan"}, "nothing to do")
}

// subjectsUpTo reads a stream until a subject ends in the token last.
func subjectsUpTo(t *testing.T, js nats.JetStreamContext, stream, last string) (subjects []string) {
	t.Helper()
	natstest.Await(t, func() string {
		if m, err := js.GetMsg(stream, uint64(len(subjects)+1)); err == nil {
			subjects = append(subjects, m.Subject)
			if strings.HasSuffix(m.Subject, "."+last) {
				return ""
			}
		}
		return fmt.Sprintf("%s has only %s", stream, subjects)
	})
	return subjects
}
