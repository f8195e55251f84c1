package rig

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// runWatched is the command "watched STEP…", a program for learn to watch. It logs in with $CREDS or $LOGIN, or else with a new nkey.
func runWatched() {
	key, _ := nkeys.CreateUser()
	public, _ := key.PublicKey()
	login := nats.Nkey(public, key.Sign)
	if file := os.Getenv("CREDS"); file != "" {
		login = nats.UserCredentials(file)
	} else if user, password, ok := strings.Cut(os.Getenv("LOGIN"), ":"); ok {
		login = nats.UserInfo(user, password)
	}
	nc, err := nats.Connect(os.Getenv("NATS_URL"), login, nats.Name("watched"), nats.Timeout(time.Minute), nats.NoReconnect())
	for _, step := range os.Args[1:] {
		if err == nil {
			err = watchedStep(nc, step)
		}
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "watched:", err)
		os.Exit(7)
	}
}

func watchedStep(nc *nats.Conn, step string) (err error) {
	js, _ := natstest.LegacyJetStream(nc)
	switch verb, arg, _ := strings.Cut(step, "="); verb {
	case "pub":
		_ = nc.Publish(arg, nil)
		err = nc.FlushTimeout(time.Minute)
	case "sub": // a subject, and perhaps a space and a queue group
		subject, queue, _ := strings.Cut(arg, " ")
		_, _ = nc.QueueSubscribeSync(subject, queue)
		err = cmp.Or(nc.FlushTimeout(time.Minute), nc.LastError())
	case "stream":
		_, err = js.AddStream(&nats.StreamConfig{Name: arg, Subjects: []string{strings.ToLower(arg) + ".>"}})
	case "request":
		_, err = nc.Request(arg, nil, time.Minute)
	case "bucket":
		_, err = js.KeyValue(arg)
	case "create":
		_, err = js.CreateKeyValue(&nats.KeyValueConfig{Bucket: arg})
	case "consumer":
		_, err = js.ConsumerInfo("ORDERS", arg)
	case "pull": // from an existing durable
		_, err = OrPanic(js.PullSubscribe("", arg, nats.Bind("ORDERS", arg), nats.SkipConsumerLookup())).Fetch(1)
	case "say":
		fmt.Println(arg)
	case "signal": // signals learn, and waits to be stopped
		ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
		defer stop()
		learn, _ := os.FindProcess(os.Getppid())
		err = learn.Signal(map[string]os.Signal{"TERM": syscall.SIGTERM, "INT": os.Interrupt}[arg])
		<-ctx.Done()
	case "stay":
		<-nc.StatusChanged(nats.CLOSED)
	}
	return err
}
