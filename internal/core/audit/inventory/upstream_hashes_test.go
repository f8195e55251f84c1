package inventory_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/audit/travel"
	"github.com/cotalctl/cotalctl/internal/dev/test/audittest"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/accounthash"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// hashFunction tries a function that names an account in each place where a subject can stand.
func hashFunction(call string) func(*testing.T) {
	return func(t *testing.T) {
		t.Run("scope", scopeFunction(call, false))
		t.Run("user JWT", func(t *testing.T) { hashInUser(t, call) })
		for _, place := range sorted.Keys(hashInConfigs) {
			t.Run("conf "+place, func(t *testing.T) { hashInConfig(t, call, hashInConfigs[place]) })
		}
		for _, place := range sorted.Keys(hashInClaims) {
			t.Run("JWT "+place, func(t *testing.T) { hashInAccount(t, call, place) })
		}
		for _, list := range []string{"deny_exports", "deny_imports"} {
			t.Run(list, func(t *testing.T) { hashInLeaf(t, call, list) })
		}
	}
}

// hashInUser shows that a user's own permissions keep the call as text.
func hashInUser(t *testing.T, call string) {
	s := natstest.Start(t)
	user := s.User(t, jwt.Permissions{Pub: jwt.Permission{Allow: []string{"$SYS.REQ.USER.INFO", "a." + call}}})
	may := inventory.ReadBytes("user.jwt", []byte(user.JWT)).Users[0].May
	asTheServer(t, "permissions", ask(t, s.Raw(t, user)), written(may))
}

// accountPair has the lines of two accounts and of the user of A. Messages go from A to B. CALL stands for the function.
type accountPair struct{ a, b, user string }

const (
	exportAll = `exports: [{stream: "a.>"}]`
	importAll = `imports: [{stream: {account: A, subject: "a.>"}}]`
)

var hashInConfigs = map[string]accountPair{
	"permission":     {a: exportAll, b: importAll, user: `permissions: {publish: ["a.CALL", "a.plain"]}`},
	"mapping from":   {a: exportAll + `, mappings: {"a.CALL": "a.mapped"}`, b: importAll},
	"mapping to":     {a: exportAll + `, mappings: {"a.plain": "a.CALL"}`, b: importAll},
	"export":         {a: `exports: [{stream: "a.CALL"}]`, b: `imports: [{stream: {account: A, subject: "a.` + hashOf("A") + `"}}]`},
	"import":         {a: exportAll, b: `imports: [{stream: {account: A, subject: "a.CALL"}}]`},
	"import prefix":  {a: exportAll, b: `imports: [{stream: {account: A, subject: "a.plain"}, prefix: "a.CALL"}]`},
	"import to":      {a: exportAll, b: `imports: [{stream: {account: A, subject: "a.plain"}, to: "a.CALL"}]`},
	"service import": {a: `imports: [{service: {account: B, subject: "a.CALL"}}]`, b: `exports: [{service: "a.>"}]`},
}

func hashOf(account string) string { return accounthash.Resolve("{{account-hash()}}", account, "") }

func hashInConfig(t *testing.T, call string, pair accountPair) {
	const config = "listen: 127.0.0.1:-1\naccounts {\nA {users: [{user: A, password: p, %s}], %s}\nB {users: [{user: B, password: p}], %s}\n}\n"
	dir := t.TempDir()
	s := startIfValid(t, filepath.Join(dir, "nats.conf"), strings.ReplaceAll(fmt.Sprintf(config, pair.user, pair.a, pair.b), "CALL", call))
	if s == nil {
		return
	}
	estate := must.Get(inventory.Read(inventory.Options{}, dir))
	sent := hashedSubjects(call, "A", "B")
	allowed := slice.Filter(sent, func(text string) bool { return estate.Users[0].May.CanPublish(text).Allowed })
	seen := arrivals(t, loginTo(t, s, "A"), loginTo(t, s, "B"), sent)
	asTheServer(t, "messages", seen, expectedArrivals(estate, "A", "B", allowed))
	asTheServer(t, "some message arrives", len(seen) > 0, true)
}

// startIfValid returns nil if the server has no value for a function in its place. The audit must then find fault with the file too.
func startIfValid(t *testing.T, path, config string) *server.Server {
	audittest.WriteFile(t, path, []byte(config))
	refusals := must.Get(inventory.Read(inventory.Options{}, path)).Servers[0].Conf.Refusals()
	err := refusalOf(path)
	asTheServer(t, "refuses the file", err != nil, len(refusals) > 0)
	if err == nil {
		return natstest.StartConfigured(t, path)
	}
	if !strings.Contains(err.Error(), server.ErrMappingFunctionNotAvailable.Error()) {
		t.Fatal(err)
	}
	return nil
}

func refusalOf(path string) error {
	options, err := server.ProcessConfigFile(path)
	if err != nil {
		return err
	}
	s, err := server.NewServer(options)
	if err == nil {
		s.Shutdown()
	}
	return err
}

func loginTo(t *testing.T, s *server.Server, user string) *nats.Conn {
	quiet := nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {})
	nc := must.Get(natstest.Dial(s.ClientURL(), nats.UserInfo(user, "p"), quiet))
	t.Cleanup(nc.Close)
	return nc
}

// hashInClaims edits an account that exports a.>, and the import of another one.
var hashInClaims = map[string]func(hashed jwt.Subject, a *jwt.AccountClaims, in *jwt.Import){
	"mapping from": func(hashed jwt.Subject, a *jwt.AccountClaims, _ *jwt.Import) {
		a.AddMapping(hashed, jwt.WeightedMapping{Subject: "a.mapped"})
	},
	"mapping to": func(hashed jwt.Subject, a *jwt.AccountClaims, _ *jwt.Import) {
		a.AddMapping("a.plain", jwt.WeightedMapping{Subject: hashed})
	},
	"export": func(hashed jwt.Subject, a *jwt.AccountClaims, in *jwt.Import) {
		a.Exports[0].Subject = hashed
		in.Subject = jwt.Subject("a." + hashOf(a.Subject))
	},
	"import": func(hashed jwt.Subject, _ *jwt.AccountClaims, in *jwt.Import) { in.Subject = hashed },
	"import to": func(hashed jwt.Subject, _ *jwt.AccountClaims, in *jwt.Import) {
		in.Subject = "a.plain"
		in.LocalSubject = jwt.RenamingSubject(hashed)
	},
}

func hashInAccount(t *testing.T, call, place string) {
	s := natstest.Start(t)
	in := &jwt.Import{Subject: "a.>", Type: jwt.Stream}
	a := s.NewAccount(t, "A", func(c *jwt.AccountClaims) {
		c.Exports.Add(&jwt.Export{Subject: "a.>", Type: jwt.Stream})
		hashInClaims[place](jwt.Subject("a."+call), c, in)
	})
	in.Account = a.PublicKey()
	b := s.NewAccount(t, "B", func(c *jwt.AccountClaims) { c.Imports.Add(in) })
	dir := t.TempDir()
	audittest.WriteFile(t, filepath.Join(dir, "a.jwt"), []byte(a.JWT(t)))
	audittest.WriteFile(t, filepath.Join(dir, "b.jwt"), []byte(b.JWT(t)))
	estate := must.Get(inventory.Read(inventory.Options{}, dir))
	sent := hashedSubjects(call, a.PublicKey(), b.PublicKey())
	seen := arrivals(t, s.Connect(t, a.User(t, jwt.Permissions{})), s.Connect(t, b.User(t, jwt.Permissions{})), sent)
	asTheServer(t, "messages", seen, expectedArrivals(estate, a.PublicKey(), b.PublicKey(), sent))
}

// hashInLeaf joins the account A of a leaf node to the account B of its hub.
func hashInLeaf(t *testing.T, call, list string) {
	const config = "listen: 127.0.0.1:-1\naccounts {%s {users: [{user: %[1]s, password: p}]}}\nleafnodes {%s}\n"
	dir := t.TempDir()
	hub := startIfValid(t, filepath.Join(dir, "hub.conf"), fmt.Sprintf(config, "B", `listen: "127.0.0.1:-1"`))
	port := must.Get(hub.Varz(nil)).LeafNode.Port
	remote := fmt.Sprintf(`remotes: [{url: "nats://B:p@127.0.0.1:%d", account: A, %s: ["a.%s"]}]`, port, list, call)
	leaf := startIfValid(t, filepath.Join(dir, "leaf.conf"), fmt.Sprintf(config, "A", remote))
	if leaf == nil {
		return
	}
	servers := map[string]*server.Server{"A": leaf, "B": hub}
	from, to := "A", "B"
	if list == "deny_imports" {
		from, to = to, from
	}
	sub := must.Get(loginTo(t, servers[to], to).SubscribeSync("a.>"))
	account := must.Get(servers[from].LookupAccount(from))
	natstest.Until(t, "the subscription spreads", func() bool { return account.SubscriptionInterest("a.plain") })
	sent := hashedSubjects(call, "A", "B")
	publishAll(loginTo(t, servers[from], from), sent)
	var seen []string
	for !slices.Contains(seen, "a.plain as a.plain") {
		seen = append(seen, nextArrival(t, sub))
	}
	estate := must.Get(inventory.Read(inventory.Options{}, dir))
	asTheServer(t, "messages", seen, expectedArrivals(estate, from, to, sent))
}

// hashedSubjects returns what a call could stand for, and last a subject that it cannot.
func hashedSubjects(call, a, b string) []string {
	return []string{"a." + call, "a." + hashOf(a), "a." + hashOf(b), "a.plain"}
}

func publishAll(nc *nats.Conn, subjects []string) {
	for _, text := range subjects {
		must.OK(nc.Publish(text, []byte(text)))
	}
	must.OK(nc.FlushTimeout(natstest.Patience))
}

func nextArrival(t *testing.T, sub *nats.Subscription) string {
	msg := natstest.Must(sub.NextMsg(natstest.Patience))(t)
	return string(msg.Data) + " as " + msg.Subject
}

// arrivals returns the messages that get from one client of a server to another, as "sent as received".
func arrivals(t *testing.T, from, to *nats.Conn, sent []string) (seen []string) {
	sub := must.Get(to.SubscribeSync("a.>"))
	must.OK(to.FlushTimeout(natstest.Patience))
	publishAll(from, sent)
	must.OK(to.FlushTimeout(natstest.Patience))
	pending, _, _ := sub.Pending()
	for range pending {
		seen = append(seen, nextArrival(t, sub))
	}
	return seen
}

// expectedArrivals is arrivals by the files. It asks where the messages of each likely subscription come from.
func expectedArrivals(estate *inventory.Estate, from, to string, sent []string) (expected []string) {
	m := travel.New()
	m.AddEstate(estate, time.Now())
	hashes := []string{"a." + hashOf(from), "a." + hashOf(to)}
	likely := sorted.Set(sent, hashes, []string{"a.mapped", hashes[0] + ".a.plain", hashes[1] + ".a.plain"})
	for _, text := range sent {
		mappedAway := subject.CoveredBy(subject.Pattern(text), m.MappedAway(from))
		for _, received := range likely {
			for _, view := range m.Around(travel.Place{Account: to}, []subject.Pattern{subject.Pattern(received)}) {
				_, hears := view.May.MaySome(subject.Sub, subject.Pattern(text))
				if hears && view.Account == from && !view.Passing && (view.Unmapped() || !mappedAway) {
					expected = slice.AppendNew(expected, text+" as "+received)
				}
			}
		}
	}
	return expected
}
