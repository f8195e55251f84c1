package demo

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"

	"github.com/cotalctl/cotalctl/broker/cbqs/client"
	"github.com/cotalctl/cotalctl/broker/cbqs/evidence"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// The payload of the stream's last record, and a forgery of that payload. The record is alone in its batch.
const lastPayload, forgedPayload = "pay Carol 10", "pay Carol 90"

func (d *cbqsDemo) fetch(ctx context.Context, from *client.Session) error {
	var file bytes.Buffer
	err := evidence.Fetch(ctx, &file, from, evidence.Options{})
	d.evidence = file.Bytes()
	return err
}

func (d *cbqsDemo) audit(context.Context) error {
	d.step("5. With the provider stopped, an auditor checks the saved file with the keys on the chain")
	d.standby.Stop()
	s, err := d.chain.Snapshot(d.stream)
	if err != nil {
		return err
	}
	r, err := evidence.Check(bytes.NewReader(d.evidence), s, evidence.Options{})
	if err != nil {
		return err
	}
	if r.Verdict != cbqs.Valid || r.Records != d.last {
		return fmt.Errorf("the verdict is %s for %d of %d records: %s", r.Verdict, r.Records, d.last, r.Reason)
	}
	d.accepted("the file as it was saved", fmt.Sprintf("%s: %d records under %d receipts, without a gap", r.Verdict, r.Records, r.Receipts), nil)

	text := func(payload string) []byte { return base64.StdEncoding.AppendEncode(nil, []byte(payload)) }
	changed := bytes.Replace(d.evidence, text(lastPayload), text(forgedPayload), 1)
	d.blames(cbqs.BlameSource, fmt.Sprintf("one byte is changed: %q becomes %q", lastPayload, forgedPayload), changed, s, nil)

	lie := *r.Latest
	lie.RecordsDigest = cbqs.RecordsDigest([]cbqs.ID{cbqs.RecordDigest(cbqs.RecordHeader{StreamID: d.stream}, []byte(forgedPayload))})
	lie.Sign(d.provider)
	before, _ := r.Latest.MarshalText() // every receipt has an encoding
	after, _ := lie.MarshalText()
	d.blames(cbqs.BlameProvider, "the provider's key signs that change, but the auditor has kept the first receipt for it",
		bytes.Replace(changed, before, after, 1), s, r.Latest)
	return nil
}

func (d *cbqsDemo) blames(want cbqs.Blame, tried string, file []byte, s *cbqs.Snapshot, kept *evidence.Receipt) {
	r, err := evidence.Check(bytes.NewReader(file), s, evidence.Options{Anchor: kept})
	if err != nil {
		d.refused(tried, "", err)
		return
	}
	who := string(r.Blame)
	if r.Blame == cbqs.BlameSource {
		who = "whoever supplied the file"
	}
	d.line("refused", tried, fmt.Sprintf("%s: %s; to blame: %s", r.Verdict, r.Reason, who), r.Verdict == cbqs.Invalid && r.Blame == want)
}
