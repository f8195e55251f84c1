//go:build integration

package conf

import (
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"
)

// randomPolicy returns a policy with users in each account, and what each user may publish.
func randomPolicy(random *mathrand.Rand) (policy string, granted map[string]string) {
	profiles, users, granted := "", "", map[string]string{}
	for _, account := range []string{"a", "b", "c"} {
		topic := fmt.Sprint("t", random.IntN(4))
		profiles += fmt.Sprintf("  %s: {account: %s, publish: %s}\n", account, account, topic)
		var names []string
		for _, n := range random.Perm(5)[:1+random.IntN(3)] {
			names, granted[fmt.Sprint(account, ".n", n)] = append(names, fmt.Sprint("n", n)), "pub "+topic
		}
		users += fmt.Sprintf("  %s: [%s]\n", account, strings.Join(names, ", "))
	}
	return "accounts: [a, b, c]\nprofiles:\n" + profiles + "users:\n" + users, granted
}

func TestOthersKeepTheirRights(t *testing.T) {
	t.Parallel()
	f := newFixture(t, "accounts {\nA {include a.conf}\nB {include b.conf}\nC {include c.conf}\n}\nno_auth_user: a1\n")
	topics, files, logins := []string{"t0", "t1", "t2", "t3"}, map[string]string{}, []nats.Option{nats.Name("anonymous")}
	for _, account := range []string{"a", "b", "c"} {
		text := "default_permissions: {publish: t0, subscribe: {deny: t1}}\nusers: [\n"
		for i := range 10 {
			own := []string{"", fmt.Sprintf(", permissions: {publish: t%d, subscribe: t%d}", i%4, i%3), ", permissions: {publish: {deny: t2}}"}
			text += fmt.Sprintf("  {user: %s%d, password: pw%s}\n", account, i, own[i%3])
			logins = append(logins, siteUser(fmt.Sprint(account, i)))
		}
		files[account+".conf"] = text + "]\n"
		f.write(account+".conf", text+"]\n")
	}
	f.start("nats.conf")
	rights := func() (all []string) {
		for _, login := range logins {
			nc := f.connect(login)
			all = append(all, f.can(nc, topics...))
			nc.Close()
		}
		return all
	}
	before, connected, random, keys := rights(), f.connect(logins[1]), mathrand.New(mathrand.NewPCG(1, 2)), map[string]nats.Option{}
	f.equal(before[1], "pub t0, sub t0, sub t2, sub t3")
	for range 11 {
		policy, granted := randomPolicy(random)
		for _, cred := range f.apply(policy).Written {
			keys[cred.User] = f.key(cred.User)
		}
		for user, key := range keys {
			if nc := f.connect(key); nc != nil || granted[user] != "" {
				f.equal(f.can(nc, topics...), granted[user])
			}
		}
		f.equal(rights(), before)
	}
	f.equal(f.can(connected, topics...), before[1])
	for name, text := range files {
		f.equal(sections.ReplaceAllString(f.read(name), ""), text)
	}
}

func TestKilledAfterEachStep(t *testing.T) {
	t.Parallel()
	const next = stream + web + "users: {web: [alice, app, carol]}"
	killed := errors.New("killed")
	for at := 1; ; at++ {
		f, steps := running(t, jetstream+twoUsers), 0
		f.apply(aliceBob)
		first, bob := f.key("web.alice"), f.key("web.bob")
		f.now = f.now.AddDate(0, 0, 25)
		_, err := f.try(next, adopting("app"), atSteps(func(string) error {
			if steps++; steps == at {
				return killed
			}
			return nil
		}))
		if !errors.Is(err, killed) {
			f.check(err)
			f.equal(steps, 12)
			return
		}
		for range 2 { // check before and after the server reloads what the killed run left
			f.equal(f.admits(first, f.key("web.alice"), siteUser("app"), siteUser("admin")), []bool{true, true, true, true})
			f.check(f.servers[0].Reload())
		}
		f.apply(next, adopting("app"))
		f.equal(f.admits(first, f.key("web.alice"), f.key("web.carol"), siteUser("app"), bob), []bool{true, true, true, true, false})
		f.equal(strings.Count(f.read("nats.conf"), " # web."), 4)
		f.equal(strings.Contains(f.read("cotalctl/shop/logins.json"), "secret"), false)
		f.equal(f.servers[0].GlobalAccount().JetStreamUsage().Streams, 1)
	}
}
