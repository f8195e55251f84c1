package checks_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	natsserver "github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Each subject that the server listens on is a known verb with the right number of tokens. One token more or less is A036 and no power.
func TestEveryVerbIsKnown(t *testing.T) {
	subjects := []string{natsserver.JSDirectMsgGet, natsserver.JSDirectGetLastBySubject, natsserver.JSApiAccountInfo,
		natsserver.JSApiStreamCreate, natsserver.JSApiStreamUpdate, natsserver.JSApiStreams, natsserver.JSApiStreamList,
		natsserver.JSApiStreamInfo, natsserver.JSApiStreamDelete, natsserver.JSApiStreamPurge, natsserver.JSApiStreamSnapshot,
		natsserver.JSApiStreamRestore, natsserver.JSApiMsgDelete, natsserver.JSApiMsgGet, natsserver.JSApiConsumerCreate,
		natsserver.JSApiConsumerCreateEx, natsserver.JSApiDurableCreate, natsserver.JSApiConsumers, natsserver.JSApiConsumerList,
		natsserver.JSApiConsumerInfo, natsserver.JSApiConsumerDelete, natsserver.JSApiConsumerPause, natsserver.JSApiRequestNextT,
		natsserver.JSApiConsumerResetT, natsserver.JSApiConsumerUnpin, natsserver.JSApiStreamRemovePeer,
		natsserver.JSApiStreamEvacuatePeer, natsserver.JSApiStreamCancelMove, natsserver.JSApiStreamLeaderStepDown,
		natsserver.JSApiConsumerLeaderStepDown, natsserver.JSApiConsumerRemovePeer, natsserver.JSApiConsumerEvacuatePeer,
		natsserver.JSApiLeaderStepDown, natsserver.JSApiRemoveServer, natsserver.JSApiEvacuateServer, natsserver.JSApiMetaRescue,
		natsserver.JSApiAccountPurge, natsserver.JSApiServerStreamMove, natsserver.JSApiServerStreamCancelMove}
	tried := map[string]bool{}
	for _, v := range contract.APIVerbs() {
		for n := range 6 {
			request := subject.API + v.API + strings.Repeat(".x", n)
			at := slices.IndexFunc(subjects, func(s string) bool { return subject.Pattern(strings.ReplaceAll(s, "%s", "*")).Matches(request) })
			got := setCodes(perms([]string{request}, ownInbox))
			if at >= 0 {
				tried[subjects[at]] = true
			}
			if at < 0 && !slices.Equal(got, []string{"A036"}) || at >= 0 && (slices.Contains(got, "A036") || slices.Contains(got, "A020")) {
				t.Errorf("%s: got %v; the server listens: %t", request, got, at >= 0)
			}
		}
	}
	if diff := cmp.Diff(slices.Sorted(slices.Values(subjects)), sorted.Keys(tried)); diff != "" {
		t.Errorf("subjects (-server +known):\n%s", diff)
	}
}
