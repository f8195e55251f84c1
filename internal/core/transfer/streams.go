package transfer

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"
	"golang.org/x/sync/errgroup"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/nats/snapshot"
)

const (
	// streamsAtOnce is how many streams are copied concurrently. It bounds memory use, since a server sends up to 8 MiB of each ahead.
	streamsAtOnce = 4
)

// Inventory is the streams of a space with their durables, by the name of the account.
type Inventory map[string][]snapshot.Stream

// In fails unless got has every stream, message and durable of i, except those that have expired since.
func (i Inventory) In(got Inventory) error {
	for _, account := range sorted.Keys(i) {
		for _, want := range i[account] {
			at := slices.IndexFunc(got[account], func(s snapshot.Stream) bool { return s.Name == want.Name })
			if at < 0 {
				return fmt.Errorf("account %s: stream %s is missing", account, want.Name)
			}
			if err := want.In(got[account][at]); err != nil {
				return fmt.Errorf("account %s: %w", account, err)
			}
		}
	}
	return nil
}

// ReadInventory reads the state of every stream and durable. It also works after [Block].
func ReadInventory(s *space.Space) (Inventory, error) {
	out := Inventory{}
	return out, eachAccount(s, access{subjects: snapshot.Reading()}, func(a *keydir.Account, c *snapshot.Client) error {
		names, err := c.Names(s.Env.Context)
		if err != nil {
			return err
		}
		streams := make([]snapshot.Stream, len(names))
		out[a.Name] = streams
		return atOnce(s, len(names), func(ctx context.Context, i int) (err error) {
			streams[i], err = c.Inspect(ctx, names[i])
			return err
		})
	})
}

// access describes the connections that a backup or a restore needs.
type access struct {
	subjects []string         // what a connection may publish to
	streams  Inventory        // what it transfers; its credential lasts long enough for these streams
	spare    map[string]int64 // see [importer.spare]
}

// eachAccount connects to each account that has JetStream, one after the other, and calls do.
func eachAccount(s *space.Space, wanted access, do func(*keydir.Account, *snapshot.Client) error) error {
	own, err := s.Writer().InOrder()
	if err != nil {
		return err
	}
	for _, a := range own {
		if !a.Claims.Limits.IsJSEnabled() || s.Info.Callout && a.Account == keydir.CalloutAccount {
			continue
		}
		c, err := streamsOf(s, a, wanted)
		if err == nil {
			err = do(a, c)
			c.Conn.Close()
		}
		if err != nil {
			return fmt.Errorf("account %s: %w", a.Name, err)
		}
	}
	return nil
}

func atOnce(s *space.Space, n int, do func(ctx context.Context, i int) error) error {
	group, ctx := errgroup.WithContext(s.Env.Context)
	group.SetLimit(streamsAtOnce)
	for i := range n {
		group.Go(func() error {
			if ctx.Err() != nil {
				return ctx.Err()
			}
			return do(ctx, i)
		})
	}
	return group.Wait()
}

// inRounds calls do for every stream, in ascending order of round. Streams of the same round and account run concurrently.
func inRounds(s *space.Space, wanted access, round func(snapshot.Stream) int,
	do func(ctx context.Context, c *snapshot.Client, part string, stream *snapshot.Stream) error,
) error {
	rounds := map[int]bool{}
	for _, stream := range slices.Concat(slices.Collect(maps.Values(wanted.streams))...) {
		rounds[round(stream)] = true
	}
	for _, now := range slices.Sorted(maps.Keys(rounds)) {
		err := eachAccount(s, wanted, func(a *keydir.Account, c *snapshot.Client) error {
			own := wanted.streams[a.Name]
			return atOnce(s, len(own), func(ctx context.Context, i int) error {
				if round(own[i]) != now {
					return nil
				}
				return do(ctx, c, streamPart(a.Name, i), &own[i])
			})
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// A credential for copying streams is valid for streamsTime, and slowLink times the transfer time that the server alone would need. That
// allows for a store that takes 20 kB a second. The credential's key exists only in memory.
const (
	streamsTime = 10 * time.Minute
	slowLink    = 50
)

// streamsOf connects to an account's JetStream, whether the account is open or shut. The caller closes the connection.
func streamsOf(s *space.Space, a *keydir.Account, wanted access) (*snapshot.Client, error) {
	var work time.Duration
	for _, stream := range wanted.streams[a.Name] {
		work += stream.Work()
	}
	held, err := s.Servers.JWTsOf(a.Public)
	if err != nil {
		return nil, err
	}
	user, err := nkeys.CreatePairWithRand(nkeys.PrefixByteUser, s.Env.Rand)
	if err != nil {
		return nil, err
	}
	defer user.Wipe()
	public, _ := user.PublicKey()
	now, c := s.Env.Now(), jwt.NewUserClaims(public)
	c.Name, c.Expires = space.ClientName, now.Add(streamsTime+slowLink*work).Unix()
	c.Sub.Allow.Add(connect.OwnInbox(public)+".>", snapshot.Delivery)
	client := &snapshot.Client{Timeout: retry.Limit(s.Env.Context, s.Request.Timeout)}
	var key nkeys.KeyPair
	if slices.ContainsFunc(held, keydir.BlocksConnections) {
		client.Prefix = importPrefix
		key, err = pushRestoreAccount(s, a, held, wanted, time.Unix(c.Expires, 0))
	} else {
		c.IssuerAccount, now = a.Public, time.Unix(max(now.Unix(), a.Claims.Revocations[jwt.All]+1), 0)
		key, _, err = s.Dir.SigningKey(s.Name, a.Account)
	}
	if err != nil {
		return nil, err
	}
	defer key.Wipe()
	for _, subject := range wanted.subjects {
		if subject != snapshot.Chunks {
			subject = client.Prefix + subject
		}
		c.Pub.Allow.Add(subject)
	}
	token, err := keydir.SignUser(c, key, now)
	if err != nil {
		return nil, err
	}
	client.Conn, err = s.Servers.Dial(len(token), nats.UserJWT(func() (string, error) { return token, nil }, user.Sign),
		nats.CustomInboxPrefix(connect.OwnInbox(public)))
	return client, err
}

// pushRestoreAccount pushes a temporary account that imports from a, which accepts no connections itself. It returns the temporary account's key.
// If subjects has [snapshot.Chunks], a gets room for the streams. If it has [snapshot.Entries], a also exports its key-value subjects.
func pushRestoreAccount(s *space.Space, a *keydir.Account, held []string, wanted access, until time.Time) (nkeys.KeyPair, error) {
	p := exportImport
	if slices.Contains(wanted.subjects, snapshot.Entries) {
		p.Services = append(slices.Clip(p.Services), snapshot.Entries)
		if err := pushBlocked(s, a.JWT, held, p, nil); err != nil {
			return nil, err
		}
	}
	key, err := s.Writer().PushRestoreAccount(s.Env.Context, a, p, importPrefix, until, s.Env.Rand)
	if err != nil || !slices.Contains(wanted.subjects, snapshot.Chunks) {
		return key, s.Servers.WithRemedy(err)
	}
	p.Disk = roomFor(a, wanted, contract.LimitDisk)
	p.Memory = roomFor(a, wanted, contract.LimitMemory)
	if err := pushBlocked(s, a.JWT, held, p, key); err != nil {
		key.Wipe()
		return nil, err
	}
	return key, nil
}
