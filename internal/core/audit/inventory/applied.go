package inventory

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Applied is what the comments of "apply --conf" say about a user of a configuration. Anybody can write such comments, so they name a
// user but prove nothing.
type Applied struct {
	Policy string
	Name   string // the user's name in the policy, such as web.alice
	Own    bool   // the login of apply itself
}

// AppliedWithKey reports whether apply wrote a user that is known by a public key. Such a user is shown by its name in the policy.
func (u *User) AppliedWithKey() bool {
	return u.Applied != nil && (u.Login.ID.Name == "nkey" || u.Applied.Own && nkeys.IsValidPublicUserKey(u.Label))
}

// OwnLoginNote follows the entry of apply's own login.
const OwnLoginNote = " # the login of cotalctl apply"

// OwnLoginName returns the name under which apply's own login for a policy is shown.
func OwnLoginName(policy string) string { return "cotalctl-apply." + policy }

// ProofPrefix begins a subject that ends in the name of a policy and a digest of its lines. Nothing is published there: apply's own login
// subscribes to it, to find out whether a server has loaded those lines.
const ProofPrefix = "_cotalctl."

// Requests that apply's own login may make beyond the profile that provisions. They expose no messages.
var (
	// OwnLookups ask for the account's name, and inspect a stream or consumer that is new in the policy.
	OwnLookups = []string{"$SYS.REQ.USER.INFO", string(jsmodel.StreamInfo.On()), string(jsmodel.ConsumerInfo.On()),
		string(jsmodel.ConsumerList.On())}
	// OwnConnections finds who is disconnected, and who still has old permissions.
	OwnConnections = "$SYS.REQ.ACCOUNT.PING.CONNZ"
	// OwnDeletes is for --delete-consumers.
	OwnDeletes = string(jsmodel.DeleteConsumer.On())
)

var (
	beginMark   = lazy.Regexp(`# cotalctl begin (\S+)`)
	proofDigest = lazy.Regexp(`^(_cotalctl\.[^.]+\.)[0-9a-f]{24}(?:-\d+)?$`)
	appliedName = lazy.Regexp(`\},? # (\S+) [a-z-]+(?: until \S+)?(?: #.*)?\s*$`)
)

// noteApplied records the comments in a file that "apply --conf" wrote to.
func (r *reader) noteApplied(file string, text []byte) {
	if !bytes.Contains(text, []byte("# cotalctl begin ")) {
		return
	}
	policy := ""
	for i, line := range strings.Split(string(text), "\n") {
		at := lineOf{file, i + 1}
		switch begin, name := beginMark().FindStringSubmatch(line), appliedName().FindStringSubmatch(line); {
		case begin != nil:
			policy = begin[1]
		case policy == "" || strings.Contains(line, "# cotalctl end "):
			policy = ""
		case strings.Contains(line, "}"+OwnLoginNote):
			r.applied[at] = &Applied{Policy: policy, Name: OwnLoginName(policy), Own: true}
		case name != nil:
			r.applied[at] = &Applied{Policy: policy, Name: name[1]}
		}
	}
}

type lineOf struct {
	file string
	line int
}

// nameApplied sets User.Applied for the users of a server, and names those that log in with a key. In the permissions of apply's own login
// it writes {digest} for the digest, which every apply changes.
func (r *reader) nameApplied(s *Server) {
	own := map[[2]string][]*User{}
	for _, u := range s.Users {
		if u.Applied = r.applied[lineOf{u.At.File, u.At.Line}]; u.Applied != nil && u.Applied.Own {
			key := [2]string{u.Applied.Policy, u.Login.Account}
			own[key] = append(own[key], u)
		}
	}
	for _, u := range s.Users {
		if u.Applied != nil && u.Applied.Own && len(own[[2]string{u.Applied.Policy, u.Login.Account}]) > 1 {
			u.Applied = nil // apply writes only one for each account
		}
		if !u.AppliedWithKey() {
			continue
		}
		u.Name = strings.Replace(u.Name, u.Label, u.Applied.Name, 1)
		if u.Applied.Own && u.May != nil {
			for i, e := range u.May.Sub.Allow {
				u.May.Sub.Allow[i].Pattern = subject.Pattern(proofDigest().ReplaceAllString(string(e.Pattern), "${1}{digest}"))
			}
		}
	}
}

// isApplyState reports whether a file is in the folder that apply keeps in an nsc store.
func isApplyState(path string) bool {
	dir := filepath.Dir(path)
	if filepath.Base(path) != ".lock" {
		dir = filepath.Join(dir, "..", "..") // cotalctl/ACCOUNT/POLICY
	}
	_, err := os.Stat(filepath.Join(dir, "..", ".nsc"))
	return err == nil && filepath.Base(dir) == "cotalctl"
}

// isHistory reports whether a file is one of the records that apply keeps beside its copy of a policy, such as the previous version.
func isHistory(path string) bool {
	dir, name := filepath.Dir(path), filepath.Base(path)
	_, err := os.Stat(filepath.Join(dir, "policy.yaml"))
	return err == nil && slices.Contains([]string{"spaces", "cotalctl"}, filepath.Base(filepath.Dir(dir))) &&
		(name == "previous.yaml" || name == "returning.yaml" || slices.Contains([]string{".json", ".jsonl", ".merged", ".lock"}, Ext(name)))
}
