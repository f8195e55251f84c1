//go:build integration

package brokerfacts_test

import (
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
)

// measurements has for each fact a function that finds out whether it holds on a release. The function fails the test if its control
// fails, or if the server does neither what the fact says nor what the other releases do.
var measurements = map[*serverfacts.Fact]func(*stock) bool{
	serverfacts.FinalStarAdmitsDeeper:    finalStarAdmitsDeeper,
	serverfacts.AcceptsOlderAccount:      acceptsOlderAccount,
	serverfacts.TrustsAnyCalloutSigner:   trustsAnyCalloutSigner,
	serverfacts.AcceptsJetStreamReply:    acceptsJetStreamReply,
	serverfacts.IgnoresQueueDenies:       ignoresQueueDenies,
	serverfacts.MissesOverlappingDenies:  missesOverlappingDenies,
	serverfacts.QueueDenyCancelsDeny:     queueDenyCancelsDeny,
	serverfacts.LetsLeafPublishAnything:  letsLeafPublishAnything,
	serverfacts.FinalStarDeniesDeeper:    finalStarDeniesDeeper,
	serverfacts.AppliesNewDefaults:       appliesNewDefaults,
	serverfacts.StoresUntrustedAccount:   storesUntrustedAccount,
	serverfacts.ReloadsOperator:          reloadsOperator,
	serverfacts.AcceptsScopedResponder:   acceptsScopedResponder,
	serverfacts.DelaysBadSentinel:        delaysBadSentinel,
	serverfacts.ReadsSecondResponse:      readsSecondResponse,
	serverfacts.KeepsCalloutLogins:       keepsCalloutLogins,
	serverfacts.EnforcesOperatorExpiry:   enforcesOperatorExpiry,
	serverfacts.LimitsConnectSeparately:  limitsConnectSeparately,
	serverfacts.AppliesCalloutLimits:     appliesCalloutLimits,
	serverfacts.ShowsCalloutTags:         showsCalloutTags,
	serverfacts.NamesSystemAccount:       namesSystemAccount,
	serverfacts.ChecksLeafRemotes:        checksLeafRemotes,
	serverfacts.ReportsWriteErrors:       reportsWriteErrors,
	serverfacts.ResetsConsumers:          resetsConsumers,
	serverfacts.LimitsConsumersByDefault: limitsConsumersByDefault,
	serverfacts.SnapshotsMessages:        snapshotsMessages,
	serverfacts.RefusesSourceHeader:      refusesSourceHeader,
	serverfacts.RestartsSources:          restartsSources,
	serverfacts.RefusesCopiedRollups:     refusesCopiedRollups,
	serverfacts.AcceptsLongAcks:          acceptsLongAcks,
	serverfacts.CopiesScheduleSource:     copiesScheduleSource,
}

// TestFactsOnReleases measures every row of the table on stock servers.
func TestFactsOnReleases(t *testing.T) {
	t.Parallel()
	equal(t, "number of measurements", len(serverfacts.All), len(measurements))
	for _, release := range measuredReleases() {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			for _, fact := range serverfacts.All {
				t.Run(fact.Text, func(t *testing.T) {
					t.Parallel()
					measure := measurements[fact]
					if measure == nil {
						t.Fatal("the fact has no measurement")
					}
					got := measure(newStock(t, release))
					if want := fact.HoldsOn(release); got != want {
						t.Errorf("holds: got %t, but the table says %t", got, want)
					}
				})
			}
		})
	}
}

// measuredReleases returns the oldest, the linked and the newest release. SLOW=1 adds the other supported ones, and those on both sides of
// each bound of the table.
func measuredReleases() []string {
	supported := serverfacts.Supported
	releases := []string{supported[0], server.VERSION, supported[len(supported)-1]}
	if os.Getenv("SLOW") == "1" {
		releases = append(releases, supported...)
		for _, fact := range serverfacts.All {
			for _, r := range fact.Releases {
				releases = slices.Concat(releases, around(r.From), around(r.Before))
			}
		}
	}
	slices.Sort(releases)
	return slices.Compact(releases)
}

// around returns a patch release and the one before it. It returns none for the start of a line, whose neighbours are supported releases.
func around(bound string) []string {
	var major, minor, patch int
	_, err := fmt.Sscanf(bound, "%d.%d.%d", &major, &minor, &patch)
	if err != nil || patch == 0 {
		return nil
	}
	if bound == "2.12.14" {
		patch-- // the module proxy does not have 2.12.13
	}
	return []string{fmt.Sprintf("%d.%d.%d", major, minor, patch-1), bound}
}
