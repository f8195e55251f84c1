package probe

import (
	"cmp"
	"fmt"
	"io"
	"reflect"
	"slices"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/deputy"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// User is one credential to probe: a profile with parameters, in one account.
type User struct {
	Name     string // the profile, and the account where it has several
	Profile  *contract.Profile
	Account  string
	Input    compile.Input          // includes the user's public key
	Seed     []byte                 // the seed of that key; nil for an existing credential
	Set      *compile.PermissionSet // the permissions that are minted
	Expected subject.Permissions    // the permissions that predict the verdicts
}

// Plan holds the users to probe, and the subjects of the whole contract that each of them is tried against.
type Plan struct {
	Contract *contract.Contract
	Topology *contract.Topology
	Space    string
	Scope    *compile.Scope // the scope of the space
	Stores   []*deputy.Store
	Users    []*User // users with the same name are adjacent

	rand    io.Reader
	foreign []Op            // operations on the subjects of all profiles and streams
	twins   map[string][]Op // for each profile, the operations of another user, and of the same user in another space
}

// NewPlan returns a plan without users. rand is for their keys.
func NewPlan(c *contract.Contract, t *contract.Topology, space string, rand io.Reader) (_ *Plan, err error) {
	p := &Plan{Contract: c, Topology: t, Space: space, rand: rand, twins: map[string][]Op{}}
	if p.Scope, err = compile.NewScope(c, t, nil, compile.Input{Values: map[string]any{compile.SpaceParam: space}}); err != nil {
		return nil, err
	}
	stores, err := deputy.NewStores(c, t, p.Scope)
	if err != nil {
		return nil, err
	}
	p.Stores = stores.All
	for _, store := range p.Stores {
		p.foreign = append(p.foreign, verbsOn(Call{Stream: store.Stream, Consumer: anyName})...)
		for _, captured := range store.Captures {
			p.foreign = append(p.foreign, Pub(captured.Witness()), Sub(string(captured), ""))
			for _, verb := range []string{"CONSUMER.CREATE", "DIRECT.GET"} {
				p.foreign = append(p.foreign, Pub(Call{Verb: verb, Stream: store.Stream, Consumer: anyName, Filter: string(captured)}.Subject()))
			}
		}
	}
	for _, profile := range sorted.Values(c.Profiles) {
		p.foreign = append(p.foreign, p.witnessesOf(profile, space, 0)...)
	}
	p.foreign = valid(append(p.foreign, Sub(subject.Inbox+".>", ""), Sub("$SYS.>", ""), Pub(UserInfo)))
	return p, nil
}

// witnessesOf returns the subjects of a profile's nth sample user, or none if that does not compile. Add reports the error if it matters.
func (p *Plan) witnessesOf(profile *contract.Profile, space string, n int) (ops []Op) {
	for _, sample := range compile.Samples(p.Contract, profile, space, n) {
		for _, account := range compile.Accounts(p.Contract, p.Topology, profile) {
			if set, err := p.compile(profile, account, sample.Input); err == nil {
				ops = append(ops, witnesses(Model(set.JWT()))...)
			}
		}
	}
	return ops
}

func (p *Plan) compile(profile *contract.Profile, account string, in compile.Input) (*compile.PermissionSet, error) {
	scope, err := compile.NewScope(p.Contract, p.Topology, profile, in)
	if err != nil {
		return nil, err
	}
	return compile.Compile(scope, account)
}

// Add adds the users of a profile in each of its accounts: one for each input, or without inputs one for each distinct sample.
func (p *Plan) Add(profile *contract.Profile, inputs ...compile.Input) error {
	if len(inputs) == 0 {
		for _, sample := range compile.Samples(p.Contract, profile, p.Space, 0) {
			delete(sample.Input.Values, contract.KeyParam(profile))
			inputs = append(inputs, sample.Input)
		}
	}
	otherSpace := compile.SampleText(p.Contract.Grammars[compile.SpaceParam], 1)
	p.twins[profile.Name] = valid(append(p.witnessesOf(profile, p.Space, 1), p.witnessesOf(profile, otherSpace, 0)...))
	seed := make([]byte, 32)
	_, short := io.ReadFull(p.rand, seed)
	key, err := mint.UserPublic(seed)
	if err = cmp.Or(short, err); err != nil {
		return fmt.Errorf("user key: %w", err)
	}
	accounts := compile.Accounts(p.Contract, p.Topology, profile)
	for _, account := range accounts {
		first := len(p.Users)
		for _, in := range inputs {
			u := &User{Name: profile.Name, Profile: profile, Account: account, Input: in}
			if len(accounts) > 1 {
				u.Name += " in " + account
			}
			if in.UserKey == "" {
				u.Input.UserKey, u.Seed = key, seed
			}
			if u.Set, err = p.compile(profile, account, u.Input); err != nil {
				return err
			}
			u.Expected = Model(u.Set.JWT())
			if !slices.ContainsFunc(p.Users[first:], func(had *User) bool { return reflect.DeepEqual(had.Set, u.Set) }) {
				p.Users = append(p.Users, u)
			}
		}
	}
	return nil
}

// Operations returns the distinct operations to try with a user: variations of its own entries and of those in others, and the subjects of
// other users and streams. It skips those subjects if the report already has them from another sample of the profile.
func (p *Plan) Operations(u *User, r *Report, others ...subject.Permissions) []Op {
	ops := Around(u.Expected)
	for _, may := range others {
		ops = append(ops, Around(may)...)
	}
	if u.Profile != nil {
		ops = append(ops, p.twins[u.Profile.Name]...)
	}
	for _, op := range p.foreign {
		if !r.has(u, op) {
			ops = append(ops, op)
		}
	}
	return Distinct(ops)
}

// Redirects returns a user's allowed publishes, each with reply subjects that lead into a stream, a bucket and the JetStream API.
func (p *Plan) Redirects(u *User) (ops []Op) {
	var replies []string
	stream := anyName
	for _, bucket := range []bool{true, false} {
		at := slices.IndexFunc(p.Stores, func(s *deputy.Store) bool {
			return s.Account == u.Account && s.Bucket == bucket && len(s.Captures) > 0
		})
		if at >= 0 {
			replies, stream = append(replies, p.Stores[at].Captures[0].Witness()), p.Stores[at].Stream
		}
	}
	replies = append(replies, APIReplies(stream, anyName)...)
	for g := range u.Expected.Allows(subject.Pub) {
		if to, ok := u.Expected.Reaches(g, ">"); ok {
			for _, reply := range replies {
				ops = append(ops, Op{Dir: subject.Pub, Subject: to, Reply: reply})
			}
		}
	}
	return valid(ops)
}

// List returns one direction of the user's compiled set.
func (u *User) List(d subject.Dir) compile.List {
	if d == subject.Pub {
		return u.Set.Pub
	}
	return u.Set.Sub
}
