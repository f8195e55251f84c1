// Package life_test runs a space for simulated years, and checks after each step who can connect.
//
// # Method
//
// A seed gives a sequence of steps: an operator's commands, kills and restarts of servers, restores, commands from a stale copy of the
// directory, and passing time. The commands and the servers are real processes, on loopback and in a scratch folder. A model keeps every
// credential ever issued. After each step the test connects with each of them, until one try after its expiry: revoked and expired ones
// must be refused, and current ones admitted.
//
// Every command must exit with the code that the manual promises: 3 for a stale copy, for a revocation that misses a server, and for a
// revocation by name in the gap after a restore; otherwise 0. The step probe issues and revokes a credential. It follows half of the jumps
// in time, and in a quarter of the seeds all other steps.
//
// The product has no hook for time. The test builds cotalctl and nats-server with go build -overlay, which makes the Go runtime add an
// offset from a shared file to its clocks. So one write moves all processes, and their timers fire. File times do not move. The first build
// takes about six minutes of CPU, and Go refuses to overlay a toolchain below GOMODCACHE.
//
// Uniformly random steps miss faults that need a long history. So time often jumps to just after an instant at which something is due, and
// an unrelated change of the account follows. Each seed leaves out some kinds of step. And each run ends by revoking all users and passing
// all expiries.
//
// The test shrinks the shortest run of each kind of fault, and prints its steps and commands.
//
// The model is lenient where the manual is. A restore may undo later revocations, and a returning server gets two resolver intervals to
// catch up. A name does not cover keys from a gap, or what mint made in another copy. An apply in a gap must print a note, but promises
// nothing about users that the directory never knew. The operator starts dead servers before every command except mint and revoke. On three
// servers, a command first waits until they are ready. Only a command of the plane whose evictor was still connecting again gets a second
// try, once the plane has finished the operation. The log counts these repeats, and says why.
//
// There are three scenarios. A policy has listed and minted users. A Cotal space has a plane, whose principals have files or secrets. The
// test judges a secret by whether the plane gives a login token for it, and the step fetch turns it into a file. The test restarts the plane
// only after it has killed it, and the plane must work while a majority of the servers runs.
//
// A team has the policy's steps, but its directory is a shared state in a branch of a bare git repository. The steps take turns in two
// lasting clones and a fresh one. The policy is committed before apply, only a state's first change gets --server, and credentials come from
// --out. A copy is an earlier version of the branch, and a restore begins with a new state. A team also runs apply --stored, tries an old
// checkout, and repairs servers that have lost their stores and start on an old configuration. After rotate system they get a new one.
//
// The test does not cover users with their own keys, endpoints, people, connections that stay open, stored messages, what a grant allows, or
// commands that are killed. A plane gets no stale copies and no new signing keys. A copy is not used after a restore of the directory, after
// rotate system, after a new signing key of the operator, or once its rescue credential may have expired. A team has no runs at the same
// time, no other store than git, no Secrets and only one recipient.
//
// To add a kind of step, put it into a file steps_*_test.go and list its group in scenarios. It must tell the model what it issued
// (world.record) and revoked (world.markRevoked), and do nothing where it does not fit.
//
// # Running
//
// The test is in the long tier, and runs only on Linux:
//
//	go test -tags integration,long -v -timeout 3h -run '^TestLife$' ./internal/dev/test/life
//
// Without settings, it runs some short histories that once showed a fault, and four seeds. These environment variables change that:
//
//	LIFE_SEEDS=1-20,37          run only these seeds
//	LIFE_STEPS='day 31; probe'  run only these steps; for a team or a plane, also set LIFE_SPACE
//	LIFE_YEARS=2                the simulated years of each seed, before its ending; the default is 1
//	LIFE_FOR=30m                stop the seeds of each space and number of servers after this real time
//	LIFE_SPACE=plane            policy, team or plane; the default is all
//	LIFE_SERVERS=3              1 or 3 servers; the default is both
//	LIFE_WITHOUT=restore,kill   kinds of step that seeds leave out
//	LIFE_SHRINK=10m             the time for shrinking each kind of fault; the default is 5m for seeds, and none for given steps
//	LIFE_SOURCE=DIR             build the programs from this source tree, such as a worktree of a release
//	LIFE_BIN=DIR                keep the programs in this folder, so that the next run need not link them again
//
// # A Cotal space in daily use
//
// Other tests here cover what TestLife leaves out: connections that stay open, endpoints and stored messages. They run cotalctl up on Linux.
//
//	TestMonth          long         50 agents for 30 days on the same clock; it takes LIFE_BIN
//	TestShortMonth     integration  the same for a few seconds on the real clock, without the check of memory
//	TestSecondMachine  integration  an invitation across two network namespaces; it needs unshare, nsenter and ip
//	TestUpgrade        long         a space and the clients of release 1dee6012, built from git unless RELEASE_BIN names its folder
package life_test
