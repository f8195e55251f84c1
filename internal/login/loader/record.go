package loader

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

const (
	recordFile   = "callout-logins.json"
	recordSchema = "cotalctl/logins-record/v1"
)

// record is the logins file that callout provision last ran with.
type record struct {
	Schema string `json:"schema"`
	Path   string `json:"path"` // absolute, on the machine of that run
	Text   string `json:"text"`
}

// Record keeps a logins file with the records of its policy, for [CheckRecorded].
func Record(req target.Request, at target.State, path string) error {
	if _, err := os.Stat(at.Home); err != nil {
		return nil //nolint:nilerr // no policy is applied there, and the run may only have printed edits
	}
	text, err := source.ReadFile(path)
	if err != nil {
		return nil //nolint:nilerr // it was a pipe, which has been read
	}
	if was, _ := recorded(at); was.Text == string(text) && filepath.Base(was.Path) == filepath.Base(path) { // a colleague's clone is no change
		return nil
	}
	if path, err = filepath.Abs(path); err != nil {
		return err
	}
	return at.WriteJSON(req, recordFile, record{recordSchema, path, string(text)})
}

func recorded(at target.State) (r record, err error) {
	text, err := at.Read(recordFile)
	if err == nil && text != nil && (json.Unmarshal(text, &r) != nil || r.Schema != recordSchema) {
		err = exit.Failed(fmt.Errorf("%s is damaged", show.Path(at.Path(recordFile))), "run cotalctl callout provision again")
	}
	return r, err
}

// CheckRecorded refuses a policy with which the recorded logins file would no longer load. The service would then keep the old policy. It reads
// the file where callout provision found it, else in the policy's folder, and else takes the recorded text. Faults that the file has with the
// applied policy too do not count, such as a certificate that is on another machine.
func CheckRecorded(at target.State, next *contract.Contract, policyFile string) error {
	r, err := recorded(at)
	if err != nil || r.Path == "" {
		return err
	}
	path, text := r.Path, []byte(r.Text)
	hint := "change the logins file with the policy, and run cotalctl callout provision with it"
	for _, place := range []string{filepath.Join(filepath.Dir(policyFile), filepath.Base(r.Path)), r.Path} {
		if now, err := source.ReadFile(place); err == nil {
			path, text, hint = place, now, "change the logins file with the policy"
		}
	}
	faults := func(policy *contract.Contract) problem.Problems {
		_, err := Parse(path, text, Options{Loaded: policy})
		all, _ := errors.AsType[problem.Problems](err)
		return all
	}
	found := faults(next)
	if len(found) == 0 {
		return nil
	}
	if old, _ := at.Applied(); old != nil { // the plan reports a policy that cannot be read
		known := faults(old)
		found = slices.DeleteFunc(found, func(p *problem.Problem) bool {
			return slices.ContainsFunc(known, func(k *problem.Problem) bool { return k.Pos == p.Pos })
		})
	}
	if len(found) == 0 {
		return nil
	}
	return exit.Refused(fmt.Errorf("the callout could not load this policy, and would keep the old one; nothing was changed: %s: %s", found[0].Pos, found[0].What), hint)
}
