//go:build integration && unix

package changes

import (
	"fmt"
	"maps"
	"regexp"
	"strconv"
	"sync/atomic"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/guarantee"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestRunsSayWhatTheyDid(t *testing.T) { honestRuns.Run(t, changePaths) }

var honestRuns = changeSuite{Name: "4 honest runs", Checks: []changeCheck{
	{Name: "plan", Run: planChangesNothing},
	{Name: "plan cuts a leaf link", Run: largeAnswer},
	{Name: "refused run", Run: allOrNothing(limit("storage", "memory"))},
	{Name: "most users removed", Run: mostUsersRemoved, NotApplicable: listsNoUsers},
	{Name: "renamed stream", Run: allOrNothing(renameStream)},
	{Name: "subjects taken", Run: allOrNothing(takeSubjects)},
	{Name: "killed run: first step", Run: killedAt(1)},
	{Name: "killed run: second step", Run: killedAt(2)},
	{Name: "killed run: third step", Run: killedAt(3)},
}}

// grow changes grants, streams and consumers at once.
func (s *site) grow() {
	s.profiles["till"].publish = []string{"orders.>", "returns.>"}
	s.streams["ORDERS"]["max_msgs"] = 1000
	s.streams["RETURNS"] = settings{"subjects": []string{"returns.>"}}
	s.profiles["clerk"] = &profile{consume: &consumer{stream: "RETURNS", name: "refunding", filter: "returns.>"}}
}

// hasGrown reports whether all changes of grow are in effect.
func (s *site) hasGrown() bool {
	s.Helper()
	till := s.login("till")
	till.store("returns.1")
	works := s.login("clerk").takes("RETURNS.refunding") == "returns.1"
	limited := s.stores()["ORDERS"].Config.MaxMsgs == 1000
	return works && limited && !till.may("news")
}

// everything has the files of the team and of the server, and what the server stores.
func (s *site) everything() map[string]string {
	all := s.digests(".", "../origin.git", serverConfig, "../server/cotalctl", "../server/resolver")
	maps.Copy(all, s.holdings())
	return all
}

func planChangesNothing(t *guarantee.T, s *site) {
	s.deployWithBacklog()
	session := s.login("till").connect()
	s.grow()
	s.commit()
	before := s.everything()
	s.job("--plan").want(0, 3)
	if diff := gocmp.Diff(before, s.everything()); diff != "" {
		t.Violated("the plan has changed something (-before +after):\n%s", diff)
	}
	if !publishes(session.Conn, "news") {
		t.Violated("the plan has stopped a client")
	}
	s.job().want(0)
	if maps.Equal(before, s.everything()) {
		t.Error("the control has changed nothing either")
	}
}

// A leaf node closes its link, for all its clients, if a message above max_payload arrives over it. The plan must not ask for one.
func largeAnswer(t *guarantee.T, s *site) {
	s.deploy()
	var subjects []string
	for i := range 1100 {
		subjects = append(subjects, fmt.Sprintf("orders.%01000d", i))
	}
	s.login("till").store(subjects...)
	var answers, tooLarge atomic.Int32
	answer := regexp.MustCompile(`->> \[H?MSG .* (\d+)\]`)
	s.server.SetLogger(trace(func(line string) {
		if match := answer.FindStringSubmatch(line); match != nil {
			answers.Add(1)
			if size, _ := strconv.Atoi(match[1]); size > server.MAX_PAYLOAD_SIZE {
				tooLarge.Add(1)
			}
		}
	}), false, true)
	s.profiles["mailer"] = &profile{consume: &consumer{stream: "ORDERS", name: "mailing", filter: "orders.>", ofClient: true}}
	s.change("--plan").want(0, 3)
	if answers.Load() == 0 {
		t.Fatal("the trace has no answer")
	}
	if tooLarge.Load() > 0 {
		t.Violated("the plan asked for an answer above max_payload")
	}
}

func renameStream(s *site) {
	s.streams["SALES"] = s.streams["ORDERS"]
	delete(s.streams, "ORDERS")
	s.profiles["packer"].consume.stream = "SALES"
}

// takeSubjects adds a stream whose subjects another program's stream has.
func takeSubjects(s *site) {
	natstest.Must(s.path.stranger(s).AddStream(&nats.StreamConfig{Name: "THEIRS", Subjects: []string{"returns.>"}}))(s)
	s.streams["RETURNS"] = settings{"subjects": []string{"returns.>"}}
}

// allOrNothing adds a grant, together with an edit that the server would refuse as it is.
func allOrNothing(edit func(*site)) func(*guarantee.T, *site) {
	return func(t *guarantee.T, s *site) {
		s.deployWithBacklog()
		edit(s)
		s.profiles["till"].publish = []string{"orders.>", "news", "refunds"}
		before := s.holdings()
		run := s.change().want(0, 1, 3)
		granted := s.login("till").control("news").may("refunds")
		changed := granted || !maps.Equal(before, s.holdings())
		switch {
		case run.code == 0:
			s.checkBacklog(t)
		case changed && !run.names("were skipped"):
			t.Violated("the run failed, and does not say what it has changed")
		case !changed && !run.names("nothing was changed", "nothing was applied"):
			t.Violated("the run does not say that it has changed nothing")
		}
	}
}

func mostUsersRemoved(t *guarantee.T, s *site) {
	s.profiles["till"].users = []string{"ann", "bob", "cy"}
	s.deploy()
	bob := s.login("till.bob").control("news")
	s.profiles["till"].users = []string{}
	run := s.change().want(0, 3)
	if run.code == 0 || !bob.may("news") {
		t.Violated("three of five users were removed without consent")
	}
	if !run.names("nothing was changed") {
		t.Violated("the run does not say that it has changed nothing")
	}
	s.job("--force").want(0)
	if bob.may("news") {
		t.Violated("the forced run has not removed the user")
	}
}

// killedAt kills the command when the server gets its nth change.
func killedAt(n int32) func(*guarantee.T, *site) {
	changesServer := regexp.MustCompile(`^Reloaded server|<<- \[H?PUB \S+(CLAIMS|STREAM|CONSUMER)\.(CREATE|UPDATE)`)
	return func(t *guarantee.T, s *site) {
		s.deployWithBacklog()
		var seen atomic.Int32
		s.server.SetLogger(trace(func(line string) {
			if changesServer.MatchString(line) && seen.Add(1) == n {
				_ = s.running.Load().Kill() // the exit code shows whether it worked
			}
		}), false, true)
		s.grow()
		s.change().want(-1)
		if code := s.job().code; code != 0 {
			t.Violated("the next run exits with %d", code)
			return
		}
		s.checkBacklog(t)
		if !s.hasGrown() {
			t.Violated("the next run has not finished the change")
		}
	}
}
