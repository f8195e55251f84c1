// Package secrets hands the credentials of a policy's listed users to Kubernetes, as one Secret each (docs/team.md#deliver-credentials-as-kubernetes-secrets). cluster.go
// keeps the Secrets of a cluster equal to the credentials, and folder.go writes manifests and copies.
package secrets

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/tool/kube"
)

const (
	recordFile   = "secrets.json"
	recordSchema = "cotalctl/secrets/v1"

	policyLabel = "cotalctl/policy"
	userNote    = "cotalctl/user"
	ownerNote   = "cotalctl/owner"
	digestNote  = "cotalctl/digest"

	none = "none" // as the only namespace, it ends the delivery
)

// Settings say where the Secrets go, and what they contain besides the credential.
type Settings struct {
	Namespaces map[string]string `json:"namespaces"` // by profile; "" stands for all others
	URL        string            `json:"url"`
	CA         string            `json:"ca,omitempty"`
}

// delivery is what apply remembers about a policy's Secrets.
type delivery struct {
	Schema string `json:"schema"`
	Settings
	Owner     string   `json:"owner"`     // tells these Secrets from those of another deployment of the same policy
	Used      []string `json:"used"`      // the namespaces that may have Secrets
	Delivered bool     `json:"delivered"` // the cluster should have at least one
}

// readRecord returns a record without an owner if the policy has no Secrets.
func readRecord(at target.State) (r delivery, err error) {
	data, err := at.Read(recordFile)
	if data != nil && (json.Unmarshal(data, &r) != nil || r.Schema != recordSchema) {
		err = exit.Failed(fmt.Errorf("%s is damaged, or a newer cotalctl wrote it", show.Path(at.Path(recordFile))),
			"restore it, or delete it and apply with --secrets and --replace")
	}
	return r, err
}

// parseNamespaces reads values of the form NAMESPACE or PROFILE=NAMESPACE.
func parseNamespaces(values []string, policy *contract.Contract) (map[string]string, error) {
	out := map[string]string{}
	if len(values) == 1 && values[0] == none {
		return out, nil
	}
	for _, value := range values {
		profile, namespace, named := strings.Cut(value, "=")
		if !named {
			profile, namespace = "", value
		}
		const hint = "write --secrets NAMESPACE for all users, and --secrets PROFILE=NAMESPACE for those that go elsewhere"
		switch {
		case !kube.Namespace().MatchString(namespace):
			return nil, exit.Usage(fmt.Errorf("--secrets: %q is not the name of a namespace", namespace), hint)
		case named && policy.Profiles[profile] == nil:
			return nil, exit.Usage(fmt.Errorf("--secrets: the policy has no profile %q", profile), hint)
		case out[profile] != "":
			return nil, exit.Usage(fmt.Errorf("--secrets names both %s and %s for the same users", out[profile], namespace), hint)
		}
		out[profile] = namespace
	}
	return out, nil
}

var unfit = lazy.Regexp(`[^a-z0-9]+`)

// fitName returns name if Kubernetes takes it as a name and as a label. Otherwise it cleans it, and adds a hash that keeps it unique.
func fitName(name string, most int) string {
	if len(name) <= most && kube.Name().MatchString(name) {
		return name
	}
	clean := strings.Trim(unfit().ReplaceAllString(strings.ToLower(name), "-"), "-")
	return fmt.Sprintf("%.*s-%.4x", most-9, clean, sha256.Sum256([]byte(name)))
}

func label(policy string) string { return fitName(policy, 63) }

// metadata returns the name and place of a user's Secret. The namespace is "" if the settings have none for the user.
func (s Settings) metadata(policy, user string) kube.Metadata {
	profile, _, _ := strings.Cut(user, ".")
	return kube.Metadata{Namespace: cmp.Or(s.Namespaces[profile], s.Namespaces[""]), Name: fitName("nats-"+policy+"-"+user, 253),
		Labels: map[string]string{policyLabel: label(policy)}, Annotations: map[string]string{userNote: user}}
}

// keys are the keys of a credential in a Secret, by the extension of its file.
var keys = map[string]string{".creds": "nats.creds", ".jwt": "nats.jwt", ".nk": "nats.nk", ".password": "password"}

// contents returns the data of each Secret, by user. It leaves out the users whose current credential is in no file.
func (s Settings) contents(policy *contract.Contract, holders map[string]apply.Credential) (map[string]map[string][]byte, error) {
	out := map[string]map[string][]byte{}
	for _, u := range policy.Users {
		held := holders[u.Name]
		if held.File == "" {
			continue
		}
		text, err := target.ReadFile(held.File)
		if err != nil {
			return nil, err
		}
		inbox, err := inboxOf(policy, u, held.Key)
		if err != nil {
			return nil, err
		}
		key := keys[filepath.Ext(held.File)]
		data := map[string][]byte{key: text, "NATS_URL": []byte(s.URL), "NATS_INBOX_PREFIX": []byte(inbox)}
		if key == "password" { // as a variable it must have no line end
			data[key], data["user"] = []byte(strings.TrimSpace(string(text))), []byte(cmp.Or(held.Login, u.Name))
		}
		if s.CA != "" {
			data["ca.crt"] = []byte(s.CA)
		}
		out[u.Name] = data
	}
	return out, nil
}

func inboxOf(policy *contract.Contract, u contract.User, key string) (string, error) {
	profile := policy.Profiles[u.Profile]
	topology, _ := policy.Topology("")
	in, err := apply.Input(policy, profile, u.Values)
	if err != nil {
		return "", err
	}
	in.UserKey = key
	scope, err := compile.NewScope(policy, topology, profile, in)
	if err != nil {
		return "", err
	}
	return scope.Text(profile.Inbox)
}
