package target

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
)

// DeploymentFile is the name of a [Deployment] among the records of a policy or space.
const DeploymentFile = "deployment.json"

const deploymentSchema = "cotalctl/deployment/v1"

// ErrOutdated is in the refusal of a run that would undo a newer one. The users whom it lacks are not leaving.
var ErrOutdated = errors.New("is out of date")

// Deployment is what every target knows of its earlier runs. Its environment is a part of the stored policy, see [State.Environment], so
// that no kill can separate the two.
type Deployment struct {
	Schema  string   `json:"schema"` // "" if there is no record
	Commit  Commit   `json:"commit,omitzero"`
	Policy  string   `json:"policy,omitempty"`  // the digest of the stored text, which shows a run of version 1.0
	Undone  []string `json:"undone,omitempty"`  // digests of the changes that a way back has taken out
	Leavers []string `json:"leavers,omitempty"` // the users who were removed without a commit
	Folders []Folder `json:"folders,omitempty"` // the one that was last used comes first
}

// Commit says where the applied version of a policy or contract came from.
type Commit struct {
	ID string `json:"id"` // the last commit that touched one of its files
	// Departed means that another text was applied since, as by --previous. That commit must not silently undo it.
	Departed bool `json:"departed,omitempty"`

	// A squash or a rebase replaces the commit by another with the same text. But so does a revert, and a checkout from before that is old.
	Text    string   `json:"text,omitempty"`    // identifies the text
	Include []string `json:"include,omitempty"` // what the policy included then
	Earlier []string `json:"earlier,omitempty"` // the commits before ID that had that text too
	At      int64    `json:"at,omitempty"`      // when ID was committed; its replacement is not older

	Behind []string `json:"behind,omitempty"` // some ancestors of ID, which a shallow clone cannot look up
	Left   *Commit  `json:"left,omitempty"`   // the later one from which --replace has gone back; those in between are old too
}

// Folder is one that credentials were delivered to.
type Folder struct {
	Path string `json:"path"` // absolute, or from the target's home
	Use  string `json:"use"`
	Home string `json:"home"` // the way back to the target; a copy of that elsewhere does not own the folder
}

// Manifest is a user's Secret in a folder.
type Manifest struct {
	Path      string
	Secret    []byte // the text of its credential, or nil
	Rewritten bool   // by this run
}

// The values of Folder.Use.
const (
	ByDefault    = "default"
	ByFlag       = "out"
	ForCopies    = "copies" // of a shared state
	ForManifests = "manifests"
)

// Deployment reads the record.
func (s State) Deployment() (d Deployment, err error) {
	text, err := s.Read(DeploymentFile)
	if text == nil {
		return d, err
	}
	if text, err = source.Text(DeploymentFile, text); err != nil || json.Unmarshal(text, &d) != nil || d.Schema != deploymentSchema {
		return d, exit.Failed(fmt.Errorf("%s is damaged, or a newer cotalctl wrote it", show.Path(s.Path(DeploymentFile))),
			"restore it; or delete it, and run your usual command on the newest commit")
	}
	return d, nil
}

// WriteDeployment replaces the record.
func (s State) WriteDeployment(d Deployment) error {
	d.Schema = deploymentSchema
	return s.WriteJSON(Request{}, DeploymentFile, d)
}
