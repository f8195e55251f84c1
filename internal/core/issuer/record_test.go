package issuer

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// recordOf records one text, and leaves another in the logins file.
func recordOf(t *testing.T, provisioned, current string) target.State {
	at := target.State{Home: t.TempDir(), Policy: "shop"}
	r := Record{Schema: recordSchema, Path: filepath.Join(at.Home, "logins.yaml"), Text: provisioned, Signer: "A", Entries: []string{"x"}}
	must.OK(os.WriteFile(r.Path, []byte(current), 0o600))
	must.OK(at.WriteJSON(target.Request{Context: t.Context()}, recordFile, r))
	return at
}

func TestEditThatReadmits(t *testing.T) {
	const rule = "rules: [{id: A, profile: web, params: {user: a}, must: [{key: x}]}]\n"
	for first, version := range map[string]Version{"web": policyWith("publish: a"), "owner": {Contract: &contract.Contract{}}} {
		provisioned := rule + "revoked: [" + first + ".alice, other.alice]\n"
		for _, c := range []struct {
			old, next string
			want      bool
		}{
			{"id: A", "id: B", false},
			{"other.alice", "other.alice, more.bob", false},
			{", must: [{key: x}]", "", true},
			{first + ".alice, ", "", true},
			{"key: x", "key: y", true},
			{"user: a", "user: b", true},
		} {
			at := recordOf(t, provisioned, strings.Replace(provisioned, c.old, c.next, 1))
			found := Expected{Version: version}.From(at).Compare(nil).Of(Down)
			if diff := cmp.Diff(c.want, strings.Contains(fmt.Sprint(found), "revoked")); diff != "" {
				t.Errorf("names of %s, %q becomes %q: %s", first, c.old, c.next, diff)
			}
		}
	}
}

func TestConcurrentRevocationsAreRemembered(t *testing.T) {
	at := recordOf(t, loginsText, loginsText)
	names := strings.Split("abcdefgh", "")
	var all sync.WaitGroup
	for _, name := range names {
		all.Go(func() { must.OK(RememberRevoked(t.Context(), at, Revoked{Names: []string{name}}, nil)) })
	}
	all.Wait()
	if diff := cmp.Diff(names, must.Get(Recorded(at)).Revoked); diff != "" {
		t.Error(diff)
	}
}
