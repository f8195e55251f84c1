//go:build integration

package traffic_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/cli/applycmd"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/matrix"
)

// policyOf returns the policy of an estate. For the other forms it declares only the accounts and streams.
func policyOf(e *estate) object {
	var accounts []string
	var exports []object
	streams, profiles, users := object{}, object{}, object{}
	for _, a := range e.Accounts {
		accounts = append(accounts, a.name())
		for _, s := range a.Streams {
			o := s.settings()
			put(o, "sources", s.Sources)
			if o["account"], streams[s.Name] = a.name(), o; s.Mirror != nil {
				o["mirror"] = *s.Mirror
			}
		}
		for _, p := range a.Profiles {
			if profiles[p.Name] = p.policy(a.ID); len(p.Users) > 0 {
				users[p.Name] = p.listed()
			}
		}
		for _, x := range a.Exports {
			if e.Form == asPolicy {
				exports = append(exports, object{shareKind(x.Service): x.Subject, "from": a.ID, "to": x.To})
			}
		}
	}
	if len(profiles) == 0 { // a policy needs a profile
		profiles["unused"] = object{}
	}
	policy := object{"policy": "estate", "accounts": accounts, "profiles": profiles}
	put(policy, "exports", exports)
	for key, section := range map[string]object{"streams": streams, "users": users} {
		if len(section) > 0 {
			policy[key] = section
		}
	}
	return policy
}

func (p profile) hasParameter() bool {
	return !p.Admin && slices.ContainsFunc(p.Lines, func(l line) bool { return strings.Contains(toJSON(l.policy()), "{v}") })
}

func (p profile) policy(account string) object {
	o := object{"account": account}
	if p.SharedInbox {
		o["inbox"] = "shared"
	}
	if p.Admin {
		o["admin"] = true
		return o
	}
	if p.hasParameter() {
		o["params"] = object{"v": p.Kind}
	}
	for _, l := range p.Lines {
		for key, value := range l.policy() {
			list, _ := o[key].([]any)
			o[key] = append(list, value)
		}
	}
	return o
}

func (l line) policy() object {
	value := object{"stream": l.Stream}
	switch l.Op {
	case "inspect":
		return object{l.Op: l.Stream}
	case "purge", "update", "delete":
		value["do"] = l.Op
		return object{"manage": value}
	case "read", "consume", "consume existing":
		op, _, existing := strings.Cut(l.Op, " ")
		if existing {
			value["create"] = false
		}
		if l.Subject != "" {
			value["filter"] = l.Subject
		}
		return object{op: value}
	}
	return object{l.Op: l.Subject}
}

func (p profile) listed() object {
	users := object{}
	for _, u := range p.Users {
		if users[u.Name] = (object{}); p.hasParameter() {
			users[u.Name] = object{"v": u.Value}
		}
	}
	return users
}

// appliedSetup lets apply write the policy into a configuration that has only the accounts and their observers.
func appliedSetup(e *estate, scratch string) (*setup, error) {
	bare := &estate{Form: asConf}
	for _, a := range e.Accounts {
		bare.Accounts = append(bare.Accounts, account{ID: a.ID, JetStream: true})
	}
	dir := files{confFile: hubConf(bare, true), policyFile: blockText(policyOf(e), "", 2)}.save(scratch)
	defer os.RemoveAll(dir)

	cmd := &applycmd.ApplyCmd{File: filepath.Join(dir, policyFile), Yes: true, Force: true, Out: filepath.Join(dir, "creds")}
	cmd.Conf, cmd.Offline, cmd.Output = filepath.Join(dir, confFile), true, "json" // offline, because the port in the file is not ours
	cmd.Timeout = flags.WaitFlag(time.Minute)
	a, out := newApp()
	if err := cmd.Run(a); err != nil {
		return nil, fmt.Errorf("apply: %w", err)
	}
	var plan struct {
		Written []struct{ User, Key, File, Inbox string }
	}
	must.OK(json.Unmarshal(out.Bytes(), &plan))

	// The test's pipes stand for standard connections.
	conf := strings.ReplaceAll(string(must.Get(os.ReadFile(cmd.Conf))), `"STANDARD"`, `"IN_PROCESS"`)
	s := &setup{conf: conf, logins: confLogins(bare)}
	for _, w := range plan.Written {
		profile, _, _ := strings.Cut(w.User, ".")
		s.logins = append(s.logins, login{id: w.User, name: w.User, profile: profile, account: strings.TrimRight(profile, "0123456789"),
			key: must.Get(nkeys.ParseDecoratedNKey(must.Get(os.ReadFile(w.File)))), inbox: w.Inbox, consumers: consumerNames(s.conf, w.Key)})
	}
	return s, s.declare(e, cmd.File)
}

var namedConsumer = regexp.MustCompile(`CONSUMER\.MSG\.NEXT\.\w+\.(\w+)`)

// consumerNames returns the consumers that the line of a user's key names.
func consumerNames(conf, key string) (names []string) {
	_, rest, _ := strings.Cut(conf, key)
	rest, _, _ = strings.Cut(rest, "\n")
	for _, match := range namedConsumer.FindAllStringSubmatch(rest, -1) {
		names = append(names, match[1])
	}
	return unique(names)
}

// declare adds the streams and consumers with the settings that apply would give them.
func (s *setup) declare(e *estate, path string) error {
	policy, err := matrix.LoadFile(path)
	if err != nil {
		return err
	}
	topology, _ := policy.Topology("")
	space, err := resources.Declare(policy, topology, policy.Name, 1)
	if err != nil {
		return err
	}
	for _, stream := range streamsOf(e) {
		stream.config = space.Streams[slices.IndexFunc(space.Streams, func(d resources.Stream) bool { return d.Name == stream.name })].Config
		s.streams = append(s.streams, stream)
	}
	for _, d := range space.Durables {
		s.consumers = append(s.consumers, consumer{d.Account, d.Stream, d.Name, d.Config})
	}
	return nil
}
