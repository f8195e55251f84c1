//go:build integration && long && linux

package life_test

// histories are short runs that once showed a fault. The default run has them beside its seeds, whose steps change with the drawing.
var histories = map[string][]string{
	"policy": {
		// The system credentials expire.
		"day 31; probe",
		"day 400; kill 1; probe",
		"day 1000; probe; day 2000; probe",
		// After 400 idle days, with one of three servers dead, one revoke shuts a user out of the other two. It exits with 0 only with --servers.
		"day 400; kill 1; mint api.grace; revoke-running api.grace; start",
		"day 400; kill 1; mint api.grace; revoke api.grace; start",
		// A revocation misses what was issued after the backup.
		"mint api.grace; backup; mint api.grace; restore; revoke api.grace",
		"backup; day 21; apply; restore; remove web.alice",
		// The backup has the user as revoked, so removing the user seems to leave nothing to do.
		"revoke web.bob; backup; renew web.bob; restore; remove web.bob",
		"revoke web.bob; backup; renew web.bob; restore; apply; remove web.bob; edit",
		// The revocation is dropped when the credential in the backup has expired, although it was renewed later.
		"backup; day 21; apply; restore; revoke web.alice; day 32; edit",
		// A stale copy reports success for a user or key that it does not know.
		"copy; add job.carol; stale-remove job.carol",
		"copy; renew web.bob; stale-revoke web.bob",
		// A stale copy locks the current directory out.
		"copy; edit; stale-rotate system",
		// A stale copy brings a removed signing key back.
		"mint ops.heidi; copy; rotate-key; remove-old-key; stale-revoke web.bob",
		"mint ops.heidi; copy; rotate-key; remove-old-key; revoke web.alice; adopt; mint ops.heidi; edit; remove web.bob",
		// A copy renews a user whom the original has revoked.
		"copy; revoke web.alice; day 40; probe; stale-remove web.bob",
		// The remedy for a gap.
		"backup; mint api.grace; restore-end; renew web.alice; remove web.bob",
		// The root key goes offline, and then both keys are replaced. Only the servers know one revocation.
		"copy; take-root; probe; stale-revoke web.bob; take-root; probe; day 31; apply",
	},
	"team": {
		// The servers lose their stores, and start on the configuration of day 0. Its system account is from before the renewals.
		"day 16; nightly; lose-stores apply; probe",
		"revoke web.bob; day 16; nightly; day 32; nightly; day 48; nightly; lose-stores nightly; probe",
		"day 16; nightly; day 400; lose-stores apply; probe",
		"day 1000; nightly; lose-stores apply; probe",
		// An old checkout is refused, but its revocation is not.
		"old-checkout; edit; edit; revoke web.bob; nightly",
		// An earlier version of the branch is put back.
		"copy; add job.carol; stale-remove web.bob; adopt; nightly; apply",
		// The state is lost.
		"backup; add job.carol; restore; nightly; remove web.bob",
		"copy; take-root; lose-stores apply; stale-revoke web.bob; take-root; probe; day 31; lose-stores nightly",
	},
	"plane": {
		"day 31; probe",
		"backup; activate alice; restore; retire alice",
		"backup; takeover bob; restore; takeover bob",
		"backup; fetch; takeover bob; restore-end; activate bob; backup; restore; fetch",
		// The plane loses its claim with a server, and must take it again without that server.
		"kill-plane; retire alice; kill 1; fetch; start; kill 2; fetch; start; kill 3; fetch",
		"kill 3; day 17; fetch",
		// A secret outlives a change of grants, the plane's credentials and a server.
		"fetch; grant bob; fetch; grant-only alice; rotate-system; takeover alice; day 400; kill 1; fetch",
	},
}
