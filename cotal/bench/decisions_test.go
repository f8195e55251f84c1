package bench

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/canonicalizer"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/dev/test/timing"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const decisionsPerRound = 500

// decider is a space in which submissions are decided, by the canonicalizer or by its broker calls alone.
type decider struct {
	*cotaltest.Journal
	space *cotaltest.Space
	alice cotaltest.Submitter
	done  chan struct{} // gets a value for each decision
	sent  int
}

func newDecider(t *testing.T, servers int) *decider {
	s := cotaltest.New(t, cotaltest.Options{Servers: servers})
	j := s.Journal("com.acme.jobs", ep.Policy{Capacity: 1_000_000})
	return &decider{Journal: j, space: s, alice: s.Submitter("alice", j.Definition), done: make(chan struct{}, decisionsPerRound)}
}

// round returns a function that publishes a batch of submissions, calls work for each, and returns decisions per second.
func (d *decider) round(t *testing.T, command string, work func(*cotaltest.Submission)) func() float64 {
	return func() float64 {
		batch := make([]*cotaltest.Submission, decisionsPerRound)
		for i := range batch {
			d.sent++
			batch[i] = d.Submission(d.alice, command, "n"+strconv.Itoa(d.sent))
			batch[i].Body = batch[i].Bytes()
		}
		began := time.Now()
		for _, s := range batch {
			cotaltest.OK(t, d.alice.Conn.Publish(s.Address.Subject(), s.Body))
		}
		for _, s := range batch {
			work(s)
		}
		took := time.Since(began)
		cotaltest.Await(t, "the last acknowledgement", func() bool { return cotaltest.Must(d.Submissions.Info(t.Context()))(t).NumAckPending == 0 })
		return decisionsPerRound / took.Seconds()
	}
}

// bare makes the requests that the canonicalizer makes for a submission, in their order and of about their size. It parses nothing
// but the revision of the obligation.
func (d *decider) bare(t *testing.T) func(*cotaltest.Submission) {
	ingress, own, mediator := d.Submissions.Conn, d.Items.Conn, d.Records.Conn
	cotaltest.OK(t, (&store.Durable{Conn: ingress, Stream: d.Submissions.Stream, Name: d.Submissions.Name, MaxAckPending: 1,
		Filter: cotaltest.Name.Subject("epj.com_acme_jobs.>")}).Ensure(t.Context()))
	inbox, pulled := ingress.NewInbox(), make(chan *nats.Msg, 1)
	cotaltest.Must(ingress.ChanSubscribe(inbox, pulled))(t)
	var govern ep.Govern
	cotaltest.OK(t, ep.Unmarshal(cotaltest.Must(d.Records.Get(t.Context(), "govern.com_acme_jobs"))(t).Data, &govern))
	ask := func(nc *nats.Conn, subject string, data []byte, header nats.Header) []byte {
		return cotaltest.Must(nc.RequestMsg(&nats.Msg{Subject: subject, Data: data, Header: header}, time.Minute))(t).Data
	}
	const records = "$KV.cotal_records_main."
	read := func(keys ...string) {
		for _, key := range keys {
			ask(mediator, "$JS.API.STREAM.MSG.GET.KV_cotal_records_main", []byte(`{"last_by_subj":"`+records+key+`"}`), nil)
		}
	}
	write := func(nc *nats.Conn, subject string, data []byte, last uint64) uint64 {
		var ack struct {
			Seq uint64 `json:"seq"`
		}
		answer := ask(nc, subject, data, nats.Header{nats.ExpectedLastSubjSeqHdr: {strconv.FormatUint(last, 10)}})
		if err := ep.Unmarshal(answer, &ack); err != nil || ack.Seq == 0 {
			t.Fatalf("%s: %s", subject, answer)
		}
		return ack.Seq
	}
	head, row, fact := ep.MappingKey(d.alice.ID), make([]byte, 220), make([]byte, 1000)
	return func(s *cotaltest.Submission) {
		cotaltest.OK(t, ingress.PublishRequest("$JS.API.CONSUMER.MSG.NEXT.EPJ_main.canon_com_acme_jobs", inbox, []byte(`{"batch":1}`)))
		m, w, targeted, pooled := <-pulled, s.Work(), s.Address.Mode != ep.Untargeted, s.Address.Command == "on-job"
		var revision uint64
		if read(head); targeted {
			ask(own, "$JS.API.STREAM.MSG.GET.EPF_main", []byte(`{"last_by_subj":"`+w.Fact("dec")+`"}`), nil)
			if read(head); pooled {
				read("govern.com_acme_jobs", govern.EnforcedPolicyKey)
				ask(ingress, "$JS.API.CONSUMER.INFO.EPJ_main.canon_com_acme_jobs", nil, nil)
				ask(own, "$JS.API.CONSUMER.INFO.EPW_main.pool_com_acme_jobs_main", nil, nil)
			}
			revision = write(mediator, records+w.ObligationKey(d.alice.UID), row, 0)
			if read(head); pooled {
				read("govern.com_acme_jobs")
			}
		}
		if write(own, w.Fact("dec"), fact, 0); pooled {
			write(own, w.Item("main"), fact, 0)
		}
		if targeted {
			write(mediator, records+w.ObligationKey(d.alice.UID), row, revision)
		}
		ask(ingress, m.Reply, []byte("+ACK"), nil)
	}
}

func TestTimingDecisions(t *testing.T) {
	timing.Measuring(t)
	var figures []timing.Figure
	for _, servers := range []int{1, 3} {
		t.Run(fmt.Sprint(servers), func(t *testing.T) {
			served, bare := newDecider(t, servers), newDecider(t, servers)
			env := served.space.Env()
			env.Count = func(_, result string) {
				if result == ep.Accepted {
					served.done <- struct{}{}
				} else {
					t.Errorf("counted: %s", result)
				}
			}
			calls := bare.bare(t)
			for _, c := range [][2]string{{"effect", "untargeted"}, {"on-effect", "with a target"}, {"on-job", "with a target, into a pool"}} {
				round := served.round(t, c[0], func(*cotaltest.Submission) { <-served.done })
				got := timing.Medians(func() float64 {
					defer served.space.ServicesIn(env, canonicalizer.Start)() // the canonicalizer's sweep must not slow the baseline
					return round()
				}, bare.round(t, c[0], calls))
				figures = append(figures, timing.Figure{What: fmt.Sprintf("decisions/s, %s, R%d", c[1], servers), Got: got[0], Beside: got[1], AtLeast: 0.75})
			}
		})
	}
	timing.Report(t, "Decisions", fmt.Sprintf("The canonicalizer decides %d waiting submissions of one endpoint, and runs a few of its broker calls concurrently.\n"+
		"The baseline is a loop in a second space that makes the same broker calls in sequence and checks nothing.\n"+
		"R1 is a single server, and R3 is a cluster of three.\n", decisionsPerRound), "bare calls", figures...)
}
