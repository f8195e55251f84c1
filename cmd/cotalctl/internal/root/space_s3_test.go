//go:build integration && clients

package root_test

import (
	"bytes"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/docs"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space/backup"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/seaweed"
)

// startSeaweed runs SeaweedFS on loopback with the bucket "backups", and points the variables of AWS at it alone.
func startSeaweed(t *testing.T) (stop func()) {
	for _, pair := range os.Environ() {
		if name, _, _ := strings.Cut(pair, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	env, stop := seaweed.Start(t, "backups")
	for _, pair := range append(env, "AWS_CONFIG_FILE="+os.DevNull, "AWS_SHARED_CREDENTIALS_FILE="+os.DevNull) {
		name, value, _ := strings.Cut(pair, "=")
		t.Setenv(name, value)
	}
	return stop
}

// TestSpaceLostBroker follows docs/backup.md with a real S3-compatible server.
func TestSpaceLostBroker(t *testing.T) {
	stop := startSeaweed(t)
	t.Chdir(t.TempDir())
	page, err := docs.Files.ReadFile("backup.md")
	natstest.OK(t, err)
	blocks := fenced.FindAllStringSubmatch(strings.ReplaceAll(string(page), " backups --", " s3://backups/broker-1 --"), -1)
	restore, serve, _ := strings.Cut(blocks[1][2], "cotalctl broker run")
	if len(blocks) != 2 || serve != "\n" {
		t.Fatalf("got %q, want a block that backs up, and one that restores and ends with the broker", blocks)
	}
	rig.Paste(t, ".", "cotalctl init shop.yaml; cotalctl apply shop.yaml --yes; cotalctl mint billing -o billing.creds\n"+
		"cotalctl provision space main; cotalctl provision principal --space main "+app.ExampleAgent+
		"\ncotalctl mint agent --space main -o alice.creds "+app.ExampleAgent)

	var before map[string]string
	rig.Visit(t, ".cotal", func(d *keydir.Dir, url string) {
		t.Setenv("OPERATOR", d.OperatorKey())
		publishOrders(t, d, url, "1", "2", "3")
		wantOrders(t, url, "1")
		before = rig.WholeInventory(t, d, url)
		rig.Paste(t, ".", blocks[0][2])
		publishOrders(t, d, url, "lost")
	})
	natstest.OK(t, os.RemoveAll(".cotal"))
	natstest.OK(t, os.Remove("shop.yaml"))

	rig.Paste(t, ".", restore)
	d, err := keydir.Open(".cotal")
	natstest.OK(t, err)
	url := rig.RunBroker(t, ".", "cotalctl broker run --listen 127.0.0.1:-1")
	publishOrders(t, d, url, "4")
	wantOrders(t, url, "2", "3", "4")
	rig.ConnectWith(t, url, "alice.creds")
	if diff := cmp.Diff(before, rig.WholeInventory(t, d, url)); diff != "" {
		t.Errorf("the Cotal space differs:\n%s", diff)
	}

	t.Run("a part of several chunks", largePartInS3)
	t.Run("keep", func(t *testing.T) {
		for range 2 {
			rig.Command(t, 0, "space", "backup", "shop", "--to", "s3://backups", "--recipient", "backup.pub", "--keep", "1")
		}
		if out, _ := rig.Command(t, 0, "space", "restore", "--from", "s3://backups", "--plan"); strings.Contains(out, "other backups") {
			t.Error(out)
		}
	})
	fails := func(location, want string) {
		if _, got := rig.Command(t, 1, "space", "backup", "--all", "--to", location, "--recipient", "backup.pub"); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	fails("s3://absent", "has no bucket absent")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "wrong")
	fails("s3://backups", "refuses the key")
	stop()
	fails("s3://backups", "does not answer")
}

func publishOrders(t *testing.T, d *keydir.Dir, url string, orders ...string) {
	t.Helper()
	js := rig.Admin(t, d, url, "shop", "")
	for _, order := range orders {
		_, err := js.Publish("orders.events.created", []byte(order))
		natstest.OK(t, err)
	}
}

// wantOrders takes and acknowledges the next messages of the durable of billing.
func wantOrders(t *testing.T, url string, orders ...string) {
	t.Helper()
	js := natstest.Must(natstest.JetStream(rig.ConnectWith(t, url, "billing.creds", nats.CustomInboxPrefix("_INBOX_billing"))))(t)
	durable, err := js.CreateConsumer(rig.Bounded(t), "ORDERS",
		jetstream.ConsumerConfig{Durable: "billing", FilterSubject: "orders.events.created"})
	natstest.OK(t, err)
	for _, want := range orders {
		msg, err := durable.Next(jetstream.FetchMaxWait(rig.Patience))
		natstest.OK(t, err)
		if got := string(msg.Data()); got != want {
			t.Fatalf("got order %s, want %s", got, want)
		}
		natstest.OK(t, msg.DoubleAck(rig.Bounded(t)))
	}
}

func largePartInS3(t *testing.T) {
	store, err := backup.Open("s3://backups/large")
	natstest.OK(t, err)
	//lint:ignore SA1019 users have such keys
	identity, err := age.GenerateX25519Identity()
	natstest.OK(t, err)
	operator, err := nkeys.CreateOperator()
	natstest.OK(t, err)
	want := bytes.Repeat([]byte("x"), 17<<20)
	w, err := backup.Create(rig.Bounded(t), store, "main", time.Now(), []age.Recipient{identity.Recipient()})
	natstest.OK(t, err)
	defer w.Abort()
	part, err := w.Part("large")
	natstest.OK(t, err)
	_, err = part.Write(want)
	natstest.OK(t, err)
	natstest.OK(t, part.Close())
	natstest.OK(t, w.Commit(backup.Manifest{}, operator))

	r, err := backup.Find(rig.Bounded(t), store, "main", "")
	natstest.OK(t, err)
	natstest.OK(t, r.Unlock(rig.Bounded(t), []age.Identity{identity}))
	plain, err := r.Part(rig.Bounded(t), "large")
	natstest.OK(t, err)
	defer plain.Close()
	if got, err := io.ReadAll(plain); err != nil || !bytes.Equal(got, want) {
		t.Errorf("got %d bytes, %v, want %d", len(got), err, len(want))
	}
}
