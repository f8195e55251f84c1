package demo

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/cbqs/keyfile"
	"github.com/cotalctl/cotalctl/broker/cbqs/native"
	"github.com/cotalctl/cotalctl/internal/core/minting"
	"github.com/cotalctl/cotalctl/internal/proto/cbqs/cbqsd"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// produceOverNATS uses a grant as a NATS credential, as cotalctl cbqs creds makes it.
func (d *cbqsDemo) produceOverNATS(ctx context.Context) error {
	holder, keyFile := newKey(), filepath.Join(filepath.Dir(d.dir), "sensor.key")
	if err := keyfile.WriteKey(keyFile, holder); err != nil {
		return err
	}
	g, s, err := d.grant(holder, cbqs.VerbAppend, cbqs.ScopeOf(0))
	if err != nil {
		return err
	}
	minted, err := cbqsd.MintGrant(d.env, minting.Request{Dir: d.dir, KeyFile: keyFile}, g, s)
	if err != nil {
		return err
	}
	prefixes := native.PrefixesOf(minted.Space, g)
	sensor, err := d.dial(principal{actor: "sensor", inbox: prefixes.Inbox},
		[]nats.Option{nats.UserCredentialBytes(minted.Text), nats.CustomInboxPrefix(prefixes.Inbox)})
	if err != nil {
		return err
	}
	defer sensor.nc.Close()
	answer, err := sensor.nc.RequestWithContext(ctx, prefixes.Do+".append.0", []byte("door open"))
	if err != nil {
		return err
	}
	if refusal := answer.Header.Get(native.HeaderError); refusal != "" {
		return fmt.Errorf("append over NATS: %s", refusal)
	}
	var appended cbqs.Appended
	err = json.Unmarshal(answer.Data, &appended)
	d.accepted("a grant for lane 0 becomes a NATS credential, and a plain NATS client appends", string(answer.Data),
		d.stored(appended.Sequence, err))
	denial, err := sensor.tryPublish(prefixes.Do+".append.1", nil)
	d.refused("that client appends to lane 1", "by the NATS server itself: "+strings.Replace(denial, prefixes.Do, "…", 1), err)
	return nil
}
