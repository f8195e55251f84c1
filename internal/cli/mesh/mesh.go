// Package mesh recognises the folder and the credentials that the reference implementation of Cotal makes. It calls a running space a mesh.
package mesh

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

const (
	// Maker names it in messages.
	Maker = "the reference implementation of Cotal"
	// Page is the page of the manual.
	Page = "cotal/meshes"
	// Topology is the one of ours that matches it: a space is one account.
	Topology = "single"

	// Renew says how its credentials are replaced.
	Renew = "for a system credential, run cotal down and then cotal up --rotate-sys; cotal doctor auth --fix renews those of the daemons"

	folder = ".cotal"
)

var maker = &inventory.Maker{Name: Maker, Page: Page, Adds: adds, Keeps: func(subject string) bool { return ofFanOut().MatchString(subject) },
	Renew: "The mesh renews it: " + Renew + "; an agent's is minted again.", Provision: "Mint the agent with cotal mint and its flag --provision."}

// adds reports whether it grants an entry. Its subjects name the holder, except in a subscription to event payloads.
func adds(g subject.Grant, principal string) bool {
	entry := string(g.Pattern)
	return added().MatchString(entry) && (strings.HasPrefix(entry, subject.API) || strings.Contains(entry+".", "."+principal+".") ||
		g.Dir == subject.Sub && g.Pattern.Tokens()[2] == "evp")
}

// added matches what it grants to agents, observers and admins beyond the text of the specification that we have.
var added = lazy.Regexp(`^(` + strings.Join([]string{
	`cotal\.[\w-]+\.(evp|ctl\.delivery|live|take|perm|ep\.v1)\..*`,
	`\$JS\.API\.CONSUMER\.(CREATE|DELETE|INFO|MSG\.NEXT)\.EVP_[\w-]+\.[\w-]+(\..*)?`,
	`\$JS\.API\.STREAM\.INFO\.(EVP|TASK)_.*`,
	`\$JS\.API\.(DIRECT\.GET|STREAM\.INFO|STREAM\.MSG\.GET)\.(EPC|KV_cotal_(presence|channels|membership|delivery|accepted))_.*`,
}, "|") + `)$`)

// ofFanOut matches the requests that name the durable of our services. Appendix B grants them to observers and admins.
var ofFanOut = lazy.Regexp(`^\$JS\.(API\.CONSUMER\.(CREATE|DELETE|MSG\.NEXT)|ACK)\.CHAT_[\w-]+\.fanout(\..*)?$`)

// Conf returns the path of a mesh's server configuration.
func Conf(dir string) string { return filepath.Join(dir, "auth", "server.conf") }

// Is reports whether dir is the folder of a mesh. It opens no file.
func Is(dir string) bool {
	root, below := find(dir)
	return root != "" && below == "" && !shared(root)
}

// shared reports whether the folder is also a space directory of ours. Both tools use the same name by default.
func shared(root string) bool {
	_, err := os.Stat(filepath.Join(root, "operator.jwt"))
	return err == nil
}

// find returns the folder of the mesh that a path is in, and the rest of the path with forward slashes. root is "" if there is none.
func find(path string) (root, below string) {
	path, _ = filepath.Abs(path) // on an error it is empty
	at := strings.LastIndex(filepath.ToSlash(path)+"/", "/"+folder+"/")
	if at < 0 {
		return "", ""
	}
	root = path[:at+1+len(folder)]
	for _, name := range []string{"broker.json", "auth.json"} {
		if _, err := os.Stat(filepath.Join(root, "auth", name)); err == nil {
			return root, strings.TrimPrefix(filepath.ToSlash(path[len(root):]), "/")
		}
	}
	return "", ""
}

// Reference implements [inventory.Recognizer].
type Reference struct{}

// Ignores keeps a reader out of the broker's store, and out of all files of a mesh but its credentials and its server configuration. The
// others hold signing seeds and secrets.
func (Reference) Ignores(path string, isDir bool) bool {
	root, below := find(path)
	if root == "" || below == "" || isDir { // the folder itself may be a link
		return below == "nats"
	} else if shared(root) && !strings.HasPrefix(below, "auth/") {
		return false
	}
	return inventory.Ext(path) != ".creds" && below != "auth/server.conf"
}

// Adopt derives the tags that our own credentials have. Like those, they select the rules and grant nothing. Only in a mesh's folder is a
// credential without a profile spared the contract's rules.
func (Reference) Adopt(u *inventory.User) {
	if u.JWT == nil || u.May == nil || u.Tags[contract.Tag] != "" || u.Tags[compile.SpaceParam] != "" || len(u.DoubledTags) > 0 {
		return
	}
	space, profile := granted(u, "$JS.API.STREAM.INFO.CHAT_"), cmp.Or(grantee.ClaimedProfile(u), u.JWT.Name)
	known := space != "" && slices.Contains([]string{"agent", "observer", "admin"}, profile)
	root, _ := find(u.At.File)
	inMesh := root != "" && !shared(root)
	switch {
	case known && u.Tags["principal"] != "":
		u.Tags[grantee.ProfileTag], u.Tags[compile.SpaceParam] = profile, space
		if uid := granted(u, "$JS.API.CONSUMER.INFO.DM_"+space+".dm_"+u.Tags["owner"]+"-"+u.Tags["actor"]+"-"); uid != "" {
			u.Tags["uid"] = uid
		}
	case known && len(u.JWT.Tags) == 0:
		if u.Generation = "cotal-v0.3"; !inMesh {
			return
		}
	case !inMesh:
		return
	default:
		delete(u.Tags, grantee.ProfileTag) // its services are not ours, even where the name is the same
	}
	u.Maker = maker
	if inventory.Ext(u.At.File) == ".creds" { // the JWT's name is the profile, and its actor is a key
		u.Label = strings.TrimSuffix(filepath.Base(u.At.File), filepath.Ext(u.At.File))
		u.Name = u.Label
	}
}

// granted returns the rest of the first publish grant that has the prefix, if that is part of one token.
func granted(u *inventory.User, prefix string) string {
	for g := range u.May.Allows(subject.Pub) {
		if rest, ok := strings.CutPrefix(string(g.Pattern), prefix); ok && subject.IsToken(rest) {
			return rest
		}
	}
	return ""
}

// Adapt changes a copy of our contract to what a mesh has: its client library turns direct gets on for every bucket that it creates.
func Adapt(c *contract.Contract) {
	for _, id := range []string{"presence", "channels", "membership"} {
		if r := c.Resources[id]; r != nil {
			r.Config["allow_direct"] = true
		}
	}
}
