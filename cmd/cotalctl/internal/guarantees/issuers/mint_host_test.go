//go:build integration && unix

package issuers

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/spaces"
)

func TestHostCredentialFollowsItsEntry(t *testing.T) {
	s := rig.NewPlaneShell(t)
	const refusal = "cannot be entered in the ledger"
	mint := func(flags string, unledgered bool) (key string) {
		t.Helper()
		out := s.Run("cotalctl mint timer-writer " + flags)
		key = regexp.MustCompile(`U\w{55}`).FindString(out)
		log, _ := os.ReadFile(filepath.Join(s.Work, ".cotal/spaces/main/log.jsonl"))
		logged := regexp.MustCompile(`"event":"unledgered".*` + key).Match(log)
		if key == "" || logged != unledgered || strings.Contains(out, "in the ledger later") != unledgered {
			t.Errorf("mint %s: logged is %v, want a log entry and a warning to be %v:\n%s", flags, logged, unledgered, out)
		}
		return key
	}
	ledger := func() string { return s.Run("cotalctl principal show local.host_credentials -o json") }
	wantEntered := func(key string) {
		t.Helper()
		if text := ledger(); !strings.Contains(text, key) {
			t.Errorf("%s is not in the ledger: %s", key, text)
		}
	}
	stop := func(job rig.ShellJob) {
		s.OK(job.Process.Signal(syscall.SIGTERM))
		s.Ends(job, 0, "")
	}

	up := s.Up()
	dir := natstest.Must(spaces.Open(spaces.Config{Dir: filepath.Join(s.Work, ".cotal")}))(t)
	host := spaces.User{Profile: "timer-writer"}
	wantEntered(mint("-o beside.creds", false))
	wantEntered(mint("-o needless.creds --unledgered", false))
	wantEntered(natstest.Must(dir.Mint(t.Context(), "main", host))(t).Key)
	stop(up)

	s.Ends(s.Start("cotalctl mint timer-writer -o refused.creds"), 1, refusal)
	if _, err := os.Stat(filepath.Join(s.Work, "refused.creds")); !os.IsNotExist(err) {
		t.Errorf("the file of a refused mint: got %v, want none", err)
	}
	if cred, err := dir.Mint(t.Context(), "main", host); cred != nil || !strings.Contains(fmt.Sprint(err), refusal) {
		t.Errorf("package spaces without a plane: got %v, want a refusal", err)
	}
	keys := []string{mint("-o repair.creds --unledgered", true)}

	broker := s.Service("cotalctl broker run")
	keys = append(keys, mint("-o alone.creds", false))
	s.Online("alone.creds")
	stop(broker)

	const record = ".cotal/spaces/main/space.yaml" // as an earlier release has written it
	s.OK(os.WriteFile(filepath.Join(s.Work, record), []byte(strings.Replace(s.Read(record)+"\n", "ledger_first: true\n", "", 1)), 0o600))
	keys = append(keys, mint("-o earlier.creds", true), natstest.Must(dir.Mint(t.Context(), "main", host))(t).Key)

	s.Await("is ready on", s.Start("cotalctl up --broker 127.0.0.1:-1").Output)
	for _, key := range keys {
		s.Await(key, ledger)
	}
	if strings.Contains(s.Read(record), "ledger_first") {
		t.Error("a start of the plane has changed the rule of an earlier space")
	}
}
