package space

import (
	"testing"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/exit"
)

func TestJudgeStorageNeedsAnAnswer(t *testing.T) {
	t.Parallel()
	one, two := "n1", "n2"
	floors := doctor.Floors{Sync: true}
	silent := doctor.Result{ID: syncCheck, Status: doctor.Skip, Server: &one}
	if code := codeOf(t, judgeStorage([]doctor.Result{silent}, floors, "c")); code != exit.CodeFailed {
		t.Errorf("no server answers: got exit code %d, want %d", code, exit.CodeFailed)
	}
	if err := judgeStorage([]doctor.Result{silent, {ID: syncCheck, Status: doctor.Pass, Server: &two}}, floors, "c"); err != nil {
		t.Errorf("one of two servers answers: %v", err)
	}
}
