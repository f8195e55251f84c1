package daemon

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"
)

func TestReadinessAnswersWhileItsCheckBlocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		unblocked := make(chan struct{})
		ready := func() bool {
			<-unblocked
			return true
		}
		probes := Probes(prometheus.NewRegistry(), ready, ready, func() []string { return []string{"n1 is silent"} })
		ask := func() string {
			answer := httptest.NewRecorder()
			probes.ServeHTTP(answer, httptest.NewRequest(http.MethodGet, "/readyz", nil))
			return fmt.Sprint(answer.Code, " ", answer.Body)
		}
		blocked := ask()
		close(unblocked)
		if diff := cmp.Diff([]string{"503 unavailable\nn1 is silent\n", "200 ok\n"}, []string{blocked, ask()}); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	})
}
