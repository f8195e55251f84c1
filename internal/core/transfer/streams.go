package transfer

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"
	"golang.org/x/sync/errgroup"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/nats/snapshot"
)

// streamsAtOnce is how many streams are copied concurrently. It bounds memory use, since a server sends up to 8 MiB of each stream ahead.
const streamsAtOnce = 4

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
		return inParallel(s, len(names), func(ctx context.Context, i int) (err error) {
			streams[i], err = c.Inspect(ctx, names[i])
			return err
		})
	})
}

// access describes the connections that a backup or a restore needs.
type access struct {
	subjects []string         // what a connection may publish to
	streams  Inventory        // what the connection transfers; its credential lasts long enough for these streams
	spare    map[string]int64 // see the field spare of [importer]
}

// eachAccount connects to each account that has JetStream, one after the other, and calls do.
func eachAccount(s *space.Space, wanted access, do func(*keydir.Account, *snapshot.Client) error) error {
	all, err := s.Writer().InOrder()
	if err != nil {
		return err
	}
	for _, a := range all {
		isCallout := s.Info.Callout && a.Account == keydir.CalloutAccount
		if isCallout || !a.Claims.Limits.IsJSEnabled() {
			continue
		}
		c, err := connectJetStream(s, a, wanted)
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

func inParallel(s *space.Space, n int, do func(ctx context.Context, i int) error) error {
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
	all := slices.Concat(sorted.Values(wanted.streams)...)
	for _, current := range sorted.Set(slice.Map(all, round)) {
		err := eachAccount(s, wanted, func(a *keydir.Account, c *snapshot.Client) error {
			streams := wanted.streams[a.Name]
			return inParallel(s, len(streams), func(ctx context.Context, i int) error {
				if round(streams[i]) != current {
					return nil
				}
				return do(ctx, c, streamPart(a.Name, i), &streams[i])
			})
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// A credential for copying streams is valid for baseTTL plus slowLink times the transfer time that the server alone would need. That is enough for a
// backup store that takes only 20 kB a second. The credential's key exists only in memory.
const (
	baseTTL  = 10 * time.Minute
	slowLink = 50
)

// connectJetStream connects to an account's JetStream, as a new user. A blocked account admits no user, so the user then belongs to a temporary
// account that imports the JetStream API. The caller closes the connection.
func connectJetStream(s *space.Space, a *keydir.Account, wanted access) (*snapshot.Client, error) {
	var transferTime time.Duration
	for _, stream := range wanted.streams[a.Name] {
		transferTime += stream.Work()
	}
	serverJWTs, err := s.Servers.JWTsOf(a.Public)
	if err != nil {
		return nil, err
	}
	user, err := nkeys.CreatePairWithRand(nkeys.PrefixByteUser, s.Env.Rand)
	if err != nil {
		return nil, err
	}
	defer user.Wipe()
	public, _ := user.PublicKey()
	now := s.Env.Now()
	claims := jwt.NewUserClaims(public)
	claims.Name = space.ClientName
	claims.Expires = now.Add(baseTTL + slowLink*transferTime).Unix()
	claims.Sub.Allow.Add(connect.OwnInbox(public)+".>", snapshot.Delivery)
	client := &snapshot.Client{Timeout: retry.Limit(s.Env.Context, s.Request.Timeout)}
	var key nkeys.KeyPair // signs the user: the temporary account's key, or the account's own signing key
	if slices.ContainsFunc(serverJWTs, keydir.BlocksConnections) {
		client.Prefix = importPrefix
		key, err = pushRestoreAccount(s, a, serverJWTs, wanted, time.Unix(claims.Expires, 0))
	} else {
		claims.IssuerAccount = a.Public
		now = time.Unix(max(now.Unix(), a.Claims.Revocations[jwt.All]+1), 0) // later than a revocation of all users
		key, _, err = s.Dir.SigningKey(s.Name, a.Account)
	}
	if err != nil {
		return nil, err
	}
	defer key.Wipe()
	for _, subject := range wanted.subjects {
		if subject != snapshot.Chunks { // the data of a restore is exported to the blocked account, so it needs no prefix
			subject = client.Prefix + subject
		}
		claims.Pub.Allow.Add(subject)
	}
	token, err := keydir.SignUser(claims, key, now)
	if err != nil {
		return nil, err
	}
	client.Conn, err = s.Servers.Dial(len(token), nats.UserJWT(func() (string, error) { return token, nil }, user.Sign),
		nats.CustomInboxPrefix(connect.OwnInbox(public)))
	return client, err
}

// pushRestoreAccount pushes a temporary account that imports from the blocked account, and returns the temporary account's key. With
// [snapshot.Chunks] in wanted.subjects, the blocked account gets room for the streams. With [snapshot.Entries], it exports its key-value subjects.
func pushRestoreAccount(s *space.Space, blocked *keydir.Account, serverJWTs []string, wanted access, until time.Time) (nkeys.KeyPair, error) {
	passage := exportImport
	if slices.Contains(wanted.subjects, snapshot.Entries) {
		passage.Services = append(slices.Clip(passage.Services), snapshot.Entries)
		if err := pushBlocked(s, blocked.JWT, serverJWTs, passage, nil); err != nil {
			return nil, err
		}
	}
	key, err := s.Writer().PushRestoreAccount(s.Env.Context, blocked, passage, importPrefix, until, s.Env.Rand)
	if err != nil || !slices.Contains(wanted.subjects, snapshot.Chunks) {
		return key, s.Servers.WithRemedy(err)
	}
	passage.Disk = roomFor(blocked, wanted, contract.LimitDisk)
	passage.Memory = roomFor(blocked, wanted, contract.LimitMemory)
	if err := pushBlocked(s, blocked.JWT, serverJWTs, passage, key); err != nil {
		key.Wipe()
		return nil, err
	}
	return key, nil
}
