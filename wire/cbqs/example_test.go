package cbqs_test

import (
	"fmt"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

func ExampleDecodeClient() {
	message, _ := cbqs.EncodeClient(&cbqs.Request{Body: &cbqs.Append{LaneID: 1, Payload: []byte("hello")}})
	frame, _ := cbqs.DecodeClient(message)
	fmt.Printf("%s\n", frame.(*cbqs.Request).Body.(*cbqs.Append).Payload)

	message = append(message, 0)
	_, err := cbqs.DecodeClient(message)
	fmt.Println(cbqs.Refuse(cbqs.RequestIDOf(message), err).Err.Code)
	// Output:
	// hello
	// MalformedFrame (3903)
}

func ExampleAnswer() {
	fmt.Println(cbqs.Answer(cbqs.LaneNotFound, nil, cbqs.AccountSuspended, cbqs.VerbDenied))
	// Output: VerbDenied (3908)
}

func ExampleHandshake() {
	s := snapshot() // a real program reads this from the chain

	// The owner signs a grant for the holder's key.
	g := cbqs.Grant{
		ChainInstanceID: s.ChainInstanceID, StreamID: s.Stream.StreamID, AuthorizationGeneration: s.Stream.AuthorizationGeneration,
		HolderKey: cbqs.KeyOf(holder), Verbs: cbqs.VerbAppend, Lanes: cbqs.ScopeOf(1, 2), Groups: cbqs.AnyScope(),
		NotBeforeMS: now, ExpiresAtMS: now + 60_000, MaxMessageBytes: 1024, MaxAppendBytesPerSec: 1 << 20,
	}
	_ = g.Sign(admin)

	// The broker sends a challenge, for which it draws two random ids, and the holder answers.
	h, _ := cbqs.NewHandshake(&cbqs.OpenSession{Grant: g}, s, now, cbqs.ID{1}, cbqs.ID{2})
	proof, _ := g.Prove(holder, &h.Challenge)
	session, _ := h.Complete(&proof, s, now)

	fmt.Println(session.Grant.Authorize(&cbqs.Append{LaneID: 2}))
	fmt.Println(session.Grant.Authorize(&cbqs.Append{LaneID: 3}))
	// Output:
	// <nil>
	// LaneScopeDenied (3928): check 6: lane 3 is outside the grant
}

func ExampleVerifier() {
	batches := chain(500, 500)
	batches[1].records[0].payload = []byte("changed")

	v := cbqs.NewVerifier(snapshot(), nil)
	for _, b := range batches {
		_ = v.Receipt(&b.Receipt) // Close returns the first error again
		for _, r := range b.records {
			_ = v.Record(r.sequence, r.header, r.payload)
		}
	}
	report, err := v.Close()
	fmt.Println(report.Verdict, "after", report.Records, "records")
	fmt.Println(err)
	// Output:
	// invalid after 2 records
	// sequence 3: the records up to 4 are not those that the receipt attests (to blame: source)
}
