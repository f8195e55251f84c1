package provision

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
)

// TestHints checks the error codes against the server's constants.
func TestHints(t *testing.T) {
	tried := 0
	for id, want := range map[server.ErrorIdentifier]string{
		server.JSMaximumConsumersLimitErr:      "max_consumers",
		server.JSMaximumStreamsLimitErr:        "limit of streams",
		server.JSAccountResourcesExceededErr:   "limit of stored bytes",
		server.JSInsufficientResourcesErr:      "max_ha_assets",
		server.JSMemoryResourcesExceededErr:    "max_memory_store",
		server.JSStorageResourcesExceededErr:   "free space",
		server.JSClusterNotAvailErr:            "no leader yet",
		server.JSClusterNoPeersErrF:            "as many servers",
		server.JSStreamReplicasNotSupportedErr: "needs a cluster",
		server.JSStreamNotFoundErr:             "",
	} {
		tried++
		if got := (&APIError{Refusal: jsapi.Error{Code: int(id)}}).Hint(); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("code %d: got hint %q, want %q", id, got, want)
		}
	}
	if want := len(remedies) + 1; tried != want { // one code has no hint
		t.Errorf("tried %d codes, want %d", tried, want)
	}
	if got := (&APIError{Refusal: jsapi.Error{Description: "write: no space left on device"}}).Hint(); got != hintSpace {
		t.Errorf("a full disk: got hint %q", got)
	}
}

// A server that is too old or too limited is recognized by the text of its error.
func TestHintsByDescription(t *testing.T) {
	for _, tt := range []struct{ description, want string }{
		{`invalid JSON: json: unknown field "allow_batched"`, hintTooOld},
		{"duplicates window can not be larger then server limit of 1s", hintLimits},
		{server.NewJSConsumerMaxPendingAckExcessError(1).Description, hintLimits},
		{server.NewJSConsumerMaxRequestBatchExceededError(1).Description, hintLimits},
		{"invalid JSON", ""},
	} {
		if diff := cmp.Diff(tt.want, (&APIError{Refusal: jsapi.Error{Description: tt.description}}).Hint()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.description, diff)
		}
	}
}
