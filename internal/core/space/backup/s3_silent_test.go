//go:build integration

package backup

import (
	"net/http"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

func TestS3ThatIsSilent(t *testing.T) {
	configure(t, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	_, err := Spaces(t.Context(), must.Get(openBucket("bucket", 20*time.Millisecond)))
	wantError(t, err, exit.CodeFailed, "does not answer")
}
