//go:build integration

package learned_test

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/raw"
)

// oracle is a server that has loaded the files as they were at one moment. It uses none of the product's reasoning about subjects.
type oracle struct {
	t       *testing.T
	server  *natstest.Server
	user    raw.Login
	peer    raw.Login // may publish everything in the user's account
	entries []string  // of all the user's lists
	types   []string  // the user's connection types; none means all
	terms   terms
}

// terms are what no step may change, as upstream's parsers read it.
type terms struct {
	Responses *server.ResponsePermission
	Limits    jwt.Limits
	Bearer    bool
	Bystander *server.Permissions
}

func (o *oracle) start(opts *server.Options) {
	opts.JetStream = false // a probe must have no effect
	o.server = natstest.Run(o.t, opts)
	o.server.SetLogger(nil, false, false) // it would log each refused probe
}

func (o *oracle) connect(login raw.Login) *raw.Conn {
	conn := natstest.Must(net.Dial("tcp", o.server.Addr().String()))(o.t)
	c := natstest.Must(raw.Open(conn, natstest.Patience))(o.t)
	if err := c.Login(login); err != nil {
		c.Close()
		o.t.Fatalf("%s cannot log in: %v", login.Name, err)
	}
	return c
}

func (o *oracle) do(c *raw.Conn, ops ...string) []raw.Reply { return natstest.Must(c.Do(ops...))(o.t) }

// play reports for each step of a run whether it works.
func (o *oracle) play(run []step) []bool {
	user := o.connect(o.user)
	defer user.Close()
	peer := o.connect(o.peer)
	defer peer.Close()
	done := make([]bool, len(run))
	for i, s := range run {
		switch s.verb {
		case "sub":
			done[i] = o.do(user, raw.Sub(s.subject, s.queue, "1"))[0].Errs == nil
		case "hear":
			o.do(peer, raw.Pub(s.subject, s.reply, ""))
			done[i] = o.do(user, "UNSUB 1")[0].Msgs != nil
		default:
			done[i] = (s.verb == "pub" || done[i-1]) && o.do(user, raw.Pub(s.subject, "", ""))[0].Errs == nil
		}
	}
	return done
}

// probes returns the subjects of some entries, and those that are a little wider, narrower, longer or beside them.
func probes(entries []string) (subjects, queues []string) {
	subjects = []string{">", "*", "foreign.a", "$JS.API.STREAM.INFO.FOREIGN", "$KV.foreign.a"}
	queues = []string{"", "foreign"}
	for _, entry := range entries {
		pattern, queue, _ := strings.Cut(entry, " ")
		queues = append(queues, filled(queue, "a"))
		subjects = append(subjects, pattern, filled(pattern, "z"), filled(pattern, "a"), filled(pattern, "a")+".b")
		if parent := pattern[:strings.LastIndex(pattern, ".")+1]; pattern[0] != '$' {
			subjects = append(subjects, parent+">", parent+"*", parent+"z", filled(pattern, "b"), filled(pattern, "17"))
		}
	}
	return sorted.Set(subjects), sorted.Set(queues)
}

// access returns the probes that the server accepts, and the messages that it then delivers.
func (o *oracle) access(subjects, queues []string) []string {
	user := o.connect(o.user)
	defer user.Close()
	peer := o.connect(o.peer)
	defer peer.Close()
	var ops, names, messages, may []string
	for _, s := range subjects {
		ops = append(ops, raw.Pub(s, "", ""))
		names = append(names, "publish "+s)
		if !strings.ContainsAny(s, "*>") {
			messages = append(messages, raw.Pub(s, "", "probe"))
		}
	}
	groups := map[string]string{}
	for _, s := range subjects {
		for _, queue := range queues {
			if queue != "" && strings.HasPrefix(s, "$JS.") {
				continue // these are many, and only the publish lists name them
			}
			sid := strconv.Itoa(len(ops))
			groups[sid] = queue
			ops = append(ops, raw.Sub(s, queue, sid))
			names = append(names, "subscribe "+s+" "+queue)
		}
	}
	for i, reply := range o.do(user, ops...) {
		if reply.Errs == nil {
			may = append(may, names[i])
		}
	}
	o.do(peer, strings.Join(messages, "\r\n"))
	heard := natstest.Must(user.Flush())(o.t).Msgs
	// The server notices a closed connection only later. Until then, its queue subscriptions would take messages from the next one.
	o.do(user, "UNSUB "+strings.Join(sorted.Keys(groups), "\r\nUNSUB "))
	for _, m := range heard {
		if m.Data == "probe" {
			may = append(may, "receive "+m.Subject+" "+groups[m.SID])
		}
	}
	for _, via := range []string{"STANDARD", "WEBSOCKET", "LEAFNODE", "LEAFNODE_WS", "MQTT", "MQTT_WS", "IN_PROCESS"} {
		if len(o.types) == 0 || slices.Contains(o.types, via) {
			may = append(may, "connect by "+via)
		}
	}
	return sorted.Set(may)
}

// compare returns what the user may do on only one of two servers.
func compare(before, after *oracle, run []step) (gained, lost []string) {
	entries := slices.Concat(before.entries, after.entries)
	for _, s := range run {
		entries = append(entries, fmt.Sprint(s.subject, " ", s.queue))
	}
	subjects, queues := probes(entries)
	was := before.access(subjects, queues)
	is := after.access(subjects, queues)
	return without(is, was), without(was, is)
}

func without(list, sortedOthers []string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(s string) bool {
		_, found := slices.BinarySearch(sortedOthers, s)
		return found
	})
}
