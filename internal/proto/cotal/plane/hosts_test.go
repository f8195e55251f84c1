//go:build integration

package plane

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/broker/services/registration"
	"github.com/cotalctl/cotalctl/internal/core/minting"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
)

func TestHostCredentialsAreInTheLedger(t *testing.T) {
	r, notes := newRig(t, "split"), new(strings.Builder)
	env := *r.config.Env
	env.Notes = notes
	space.UsePlane(&env, EnterHosts, nil)
	unledgered := false
	mint := func(keyFile string, ttl time.Duration) *minting.Minted {
		return natstest.Must(minting.Mint(&env, minting.Request{Dir: r.config.Space.Dir, Profile: "inspector", KeyFile: keyFile, TTL: ttl,
			Server: r.config.Space.Server, Unledgered: unledgered}))(t)
	}
	login := func(m *minting.Minted) []nats.Option { return []nats.Option{nats.UserCredentialBytes(m.Text)} }
	entry := func(m *minting.Minted) cotal.Credential {
		all := r.shown(registration.Hosts.Dot()).Credentials
		if i := slices.IndexFunc(all, func(c cotal.Credential) bool { return c.ID == m.PublicKey }); i >= 0 {
			return all[i]
		}
		return cotal.Credential{}
	}

	first := mint("", 3*time.Minute)
	want(t, "the entry after a mint", entry(first).State, active)
	file := filepath.Join(t.TempDir(), "inspector.creds")
	natstest.OK(t, os.WriteFile(file, first.Text, 0o600))
	renewed := mint(file, 5*time.Minute)
	want(t, "the key of the renewal", renewed.PublicKey, first.PublicKey)
	want(t, "the entry lasts as long as the renewal", time.Until(entry(renewed).Expires) > 3*time.Minute, true)
	want(t, "the notes beside a plane", notes.String(), "")

	natstest.OK(t, r.stop())
	mint("", 3*time.Minute)
	want(t, "the notes of a mint that takes the plane's place", notes.String(), "")
	space.UsePlane(&env, nil, nil)
	unledgered = true
	late := mint("", 3*time.Minute)
	want(t, "a warning without a plane", strings.Contains(notes.String(), "enters it in the ledger later"), true)
	unledgered = false
	r.start(r.config)
	natstest.Until(t, "the entry after the plane's start", func() bool { return entry(late).State == active })

	bystander, all := r.admitted(withCreds(r.agent("ben"))), []*minting.Minted{first, renewed, late}
	var conns []*nats.Conn
	for _, m := range all {
		conns = append(conns, r.admitted(login(m)))
	}
	natstest.Must(api.Takeover.Call(t.Context(), r.admin, api.Operation{Who: api.Who{Name: registration.Hosts.Dot()}}))(t)
	for i, m := range all {
		natstest.Until(t, "the connection to close", conns[i].IsClosed)
		r.denied(login(m))
	}
	natstest.OK(t, bystander.Flush())
	next := mint("", 3*time.Minute)
	want(t, "the entry of a mint after the takeover", entry(next).State, active)
	r.admitted(login(next))
}
