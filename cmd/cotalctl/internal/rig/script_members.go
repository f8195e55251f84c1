//go:build integration

package rig

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/rogpeppe/go-internal/testscript"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// members are the joined servers of one script, by the files of their configurations.
type members map[string]*natstest.Server

func (m members) all() []*natstest.Server { return slices.Collect(maps.Values(m)) }

// member FILE…: run a server on each configuration until the script ends, and wait until all members so far are ready as one JetStream
// group. A server that already runs on such a file is stopped first.
//
// ! member FILE: the members refuse the login of this server, which is then stopped.
func member(ts *testscript.TestScript, neg bool, files []string) {
	if len(files) == 0 || neg && len(files) > 1 {
		ts.Fatalf("usage: member FILE..., or ! member FILE")
	}
	t := ts.Value("T").(testing.TB)
	running := ts.Value("members").(members)
	if neg {
		running.refuse(ts, t, files[0])
		return
	}
	first := len(running) == 0
	for _, file := range files {
		if running[file] != nil {
			running[file].Stop()
		}
		running[file] = startMember(ts, t, file)
	}
	if first {
		natstest.HastenElection(t, running.all())
	}
	natstest.AwaitReady(t, running.all())
	leaders := 0
	for _, s := range running {
		if s.JetStreamIsLeader() {
			leaders++
		}
	}
	if leaders > 1 {
		ts.Fatalf("JetStream has %d leaders", leaders)
	}
}

func startMember(ts *testscript.TestScript, t testing.TB, file string) *natstest.Server {
	opts, err := server.ProcessConfigFile(ts.MkAbs(file))
	ts.Check(err)
	s := natstest.Run(t, opts)
	ts.Defer(s.Stop) // before the script's folder, which has the store, is removed
	return s
}

func (m members) refuse(ts *testscript.TestScript, t testing.TB, file string) {
	var logs []*natstest.Log
	for _, s := range m {
		logs = append(logs, natstest.Warnings(s.Server))
	}
	stranger := startMember(ts, t, file)
	defer stranger.Stop()
	natstest.Until(t, "a member to refuse the login of "+file, func() bool {
		return slices.ContainsFunc(logs, func(l *natstest.Log) bool { return strings.Contains(l.String(), "authentication error") })
	})
	for name, s := range m {
		if slices.Contains(s.ActivePeers(), stranger.Node()) {
			ts.Fatalf("the server of %s has joined that of %s", file, name)
		}
	}
}

// replicas N STREAM MESSAGES: wait until exactly N members store the stream, each with that many messages.
func replicas(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 3 {
		ts.Fatalf("usage: replicas N STREAM MESSAGES")
	}
	n, err := strconv.Atoi(args[0])
	ts.Check(err)
	t := ts.Value("T").(testing.TB)
	want := slices.Repeat(args[2:], n)
	natstest.Await(t, func() string {
		var got []string
		for _, s := range ts.Value("members").(members) {
			for _, account := range natstest.Must(s.Jsz(&server.JSzOptions{Accounts: true, Streams: true}))(t).AccountDetails {
				for _, stream := range account.Streams {
					if stream.Name == args[1] {
						got = append(got, fmt.Sprint(stream.State.Msgs))
					}
				}
			}
		}
		if slices.Equal(got, want) {
			return ""
		}
		return fmt.Sprintf("messages in the replicas of %s: got %v, want %v", args[1], got, want)
	})
}
