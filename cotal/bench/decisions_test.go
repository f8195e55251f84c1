//go:build bench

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
	done  chan string // gets the result of each decision
	sent  int
}

func newDecider(b *testing.B, servers int) *decider {
	s := cotaltest.New(b, cotaltest.Options{Servers: servers})
	j := s.Journal("com.acme.jobs", ep.Policy{Capacity: 1_000_000})
	return &decider{Journal: j, space: s, alice: s.Submitter("alice", j.Definition), done: make(chan string, decisionsPerRound)}
}

// deciding is a benchmark that publishes a batch of submissions and calls work for each.
func (d *decider) deciding(b *testing.B, command string, work func(*cotaltest.Submission)) {
	batch := make([]*cotaltest.Submission, timing.Size(decisionsPerRound, 2))
	for b.Loop() {
		b.StopTimer()
		for i := range batch {
			d.sent++
			batch[i] = d.Submission(d.alice, command, "n"+strconv.Itoa(d.sent))
			batch[i].Body = batch[i].Bytes()
		}
		b.StartTimer()
		for _, s := range batch {
			cotaltest.OK(b, d.alice.Conn.Publish(s.Address.Subject(), s.Body))
		}
		for _, s := range batch {
			work(s)
		}
	}
	b.ReportMetric(float64(b.N*len(batch))/b.Elapsed().Seconds(), "decisions/s")
	cotaltest.Await(b, "the last acknowledgement", func() bool {
		return cotaltest.Must(d.Submissions.Info(b.Context()))(b).NumAckPending == 0
	})
}

// bare makes the requests that the canonicalizer makes for a submission, in their order and of about their size. It parses nothing
// but the revision of the obligation.
func (d *decider) bare(b *testing.B) func(*cotaltest.Submission) {
	ingress, own, mediator := d.Submissions.Conn, d.Items.Conn, d.Records.Conn
	cotaltest.OK(b, (&store.Durable{Conn: ingress, Stream: d.Submissions.Stream, Name: d.Submissions.Name, MaxAckPending: 1,
		Filter: cotaltest.Name.Subject("epj.com_acme_jobs.>")}).Ensure(b.Context()))
	inbox, pulled := ingress.NewInbox(), make(chan *nats.Msg, 1)
	sub := cotaltest.Must(ingress.ChanSubscribe(inbox, pulled))(b)
	b.Cleanup(func() { _ = sub.Unsubscribe() })
	var govern ep.Govern
	cotaltest.OK(b, ep.Unmarshal(cotaltest.Must(d.Records.Get(b.Context(), "govern.com_acme_jobs"))(b).Data, &govern))
	ask := func(nc *nats.Conn, subject string, data []byte, header nats.Header) []byte {
		return cotaltest.Must(nc.RequestMsg(&nats.Msg{Subject: subject, Data: data, Header: header}, time.Minute))(b).Data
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
			b.Fatalf("%s: %s", subject, answer)
		}
		return ack.Seq
	}
	head, row, fact := ep.MappingKey(d.alice.ID), make([]byte, 220), make([]byte, 1000)
	return func(s *cotaltest.Submission) {
		cotaltest.OK(b, ingress.PublishRequest("$JS.API.CONSUMER.MSG.NEXT.EPJ_main.canon_com_acme_jobs", inbox, []byte(`{"batch":1}`)))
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

func BenchmarkDecisions(b *testing.B) {
	for _, servers := range []int{1, 3} {
		b.Run(fmt.Sprint("R", servers), func(b *testing.B) {
			served, bare := newDecider(b, servers), newDecider(b, servers)
			env := served.space.Env()
			env.Count = func(_, result string) { served.done <- result }
			for _, command := range []string{"effect", "on-effect", "on-job"} {
				timing.Turns(b, 9, timing.Ways{
					command + "/bare": func(b *testing.B) { bare.deciding(b, command, bare.bare(b)) },
					command + "/served": func(b *testing.B) {
						defer served.space.ServicesIn(env, canonicalizer.Start)() // the canonicalizer's sweep must not slow the baseline
						served.deciding(b, command, func(*cotaltest.Submission) {
							if result := <-served.done; result != ep.Accepted {
								b.Errorf("counted: %s", result)
							}
						})
					},
				})
			}
		})
	}
}
