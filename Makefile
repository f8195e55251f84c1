# Every target needs Go, git, bash and make; clients and bench also need Node.js and Chromium, and clients SeaweedFS.
GO       ?= go
BIN      ?= bin/cotalctl
FUZZTIME ?= 10s

# One way to compile for every target, and for the programs that tests build: another one compiles all dependencies again.
# Static binaries, as the net and os/user resolvers of libc are not needed.
export CGO_ENABLED := 0
export GOFLAGS     := $(shell $(GO) env GOFLAGS) -trimpath

# As abspath, for one path that may have spaces.
absolute = $(if $1,$(if $(filter /%,$(firstword $1)),,$(CURDIR)/)$1)

PAGE := internal/tool/report/testdata/browser

.DEFAULT_GOAL := build
.PHONY: build tour test test-services test-long doctor-faults lint platforms release installed fuzz bench mutants demo interop clients browser fixtures drift api check clean

# Leaves out the debugger's symbols, which are a quarter of the size. Stack traces and profiles keep their function names.
build:
	$(GO) build -ldflags='-s -w' -o "$(BIN)" ./cmd/cotalctl

# The main job in a temporary folder: matrix, provision, audit, doctor, mint.
tour: build
	@bash examples/tour.sh "$(call absolute,$(BIN))"

# The slowest tests of -short: they kill processes, break clusters or wait for timeouts. test leaves them to test-services, which runs
# more of them at a time.
SLOW    := Killed(Space|Scoped|Principal|Deprovision|Endpoint|Trust)Converges|Killed(BesideRunning|TrustBeside)Broker
SLOW    := $(SLOW)|(Apply|Nsc)FinishesAStopped(Run|Return)|ApplyKeepsWhomAStoppedRunDidNotRevoke|RevokeAfterAStoppedApply
SLOW    := $(SLOW)|NscNamesTheServerThatLacksIt|NscRevokesWithoutStreams|CalloutProvision(Rotates|AddsNotesToApplyAndRevoke)
SLOW    := $(SLOW)|FaultsOf(ACluster|ASupercluster|Processes)|SuperclusterAndLeaf|RevokedUserIsConnected|ForgedCopies
SLOW    := $(SLOW)|SettingsOfRealServers|DigestsOfProcesses|Measure(Mint|Callout)
SLOW    := $(SLOW)|Processes(FormOneCluster|OfSuperclusterWithLeaf)|WhatServersSay|BlastRadius|Redirects|DoctorChangesNothing
SLOW_IN  = $(sort $(dir $(shell grep -rlE '^func Test($(SLOW))[^[:alnum:]_]' --include='*_test.go' --exclude-dir=interop .)))
# The scripts that skip under -short, and that test-services runs.
SCRIPTS := aep_demo_page|cbqs_|batch_|space_|host_|login|plane_|handle_plane|call$$|chat|endpoint_traits|manager$$|registration

# The tests of every push. The long differential runs skip themselves under -short and belong to test-long.
# Vet is left to lint, which vets more. GOGC trades memory for time: a fifth of what the tests work is collecting garbage.
# The timeout is for a machine that is busy with other work.
test:
	GOGC=400 $(GO) test -short -vet=off -timeout 20m -skip '^Test($(SLOW))$$' ./...

# SLOW, and the tests that wait for evictions and clusters and so skip under -short.
test-services:
	GOGC=400 $(GO) test -short -vet=off -parallel 3 -run '^Test($(SLOW))$$' $(SLOW_IN)
	GOGC=400 $(GO) test -vet=off ./doctor -run '^TestServices'
	GOGC=400 $(GO) test -vet=off -parallel 3 -skip '^TestLong(RegistrationKilled|KilledBeforeEachWrite|RevokedLoginEndsWithinOneSecond)$$' ./internal/proto/...
	GOGC=400 $(GO) test -vet=off -parallel 3 -skip '^TestLong' ./cotal/... ./broker/services/... ./broker/aep/... ./broker/cbqs/store
	GOGC=400 $(GO) test -vet=off -parallel 3 ./cmd/cotalctl/internal/root -run 'LongPlane|Cutover|ProbeLive|WithRows|TestUp$$|TestAEPKilled|TestCBQS|^Test(Batch|Host|Space[MT])|^TestManual$$|TestScripts/^($(SCRIPTS))'

test-long:
	$(GO) test -timeout 180m ./...
	$(GO) test -timeout 60m ./internal/nats/subject -run TestDecisionsAgainstBroker -long

# Injects every fault of docs/doctor/faults.md into live clusters, in one process and as stock servers.
doctor-faults:
	$(GO) test -count=1 -timeout 20m -v ./doctor -run TestFault

lint:
	@out=$$(gofmt -l .); test -z "$$out" || { echo "gofmt: not formatted:" >&2; echo "$$out" >&2; exit 1; }
	$(GO) vet ./...
	$(GO) tool staticcheck ./...

# Checks the types of every package for Windows and macOS.
platforms:
	$(GO) test -count=1 -vet=off ./internal/dev/test/imports -run TestPlatforms

# Every Fuzz target of the module for FUZZTIME each; it fails when it finds no target, or fuzzed nothing.
fuzz:
	GO="$(GO)" .ci/fuzz $(FUZZTIME)

# Mints, compiles and provisions beside what they are made of, in one run; BENCH takes flags, such as BENCH='-d 1m'.
# The doctor and apply are measured with the stock programs, which the other module has.
bench: $(PAGE)/node_modules
	$(GO) run ./internal/dev/tools/bench -o docs/performance.md $(BENCH)
	cd interop && $(GO) test -count=1 -run Timing -timing ../docs/performance.md .
	$(GO) test -count=1 -vet=off ./internal/tool/report -run TestTiming -node node -timing "$(CURDIR)/docs/performance.md"
	$(GO) test -count=1 -vet=off -timeout 40m ./cotal/bench -run Timing -timing "$(CURDIR)/docs/performance.md"
	$(GO) test -count=1 -vet=off ./broker/aep/bench -run Timing -rounds 5 -timing "$(CURDIR)/docs/performance.md"
	$(GO) test -count=1 -vet=off ./broker/cbqs/bench -run Timing -rounds 5 -timing "$(CURDIR)/docs/performance.md"
	$(GO) test -count=1 -vet=off -timeout 40m ./cmd/cotalctl/internal/root -run TestHostTiming -timing "$(CURDIR)/docs/performance.md"

# Puts one fault at a time into what the contracts give and counts those that the audit finds; it fails where one survives.
# MUTANTS takes flags, such as MUTANTS='-class token-widened -v'.
mutants:
	$(GO) run ./internal/dev/tools/mutants $(MUTANTS)

# An archive for each platform and SHA256SUMS, in dist. RELEASE takes flags, such as RELEASE='-platforms host'.
release:
	$(GO) run ./internal/dev/tools/release $(RELEASE)

# Installs HEAD in each way that the README names, and takes the first steps in an empty directory.
installed:
	GO="$(GO)" .ci/installed

demo: build
	"$(call absolute,$(BIN))" demo
	"$(call absolute,$(BIN))" demo --contract cotal-v0.3
	"$(call absolute,$(BIN))" demo --login
	"$(call absolute,$(BIN))" demo --plane
	"$(call absolute,$(BIN))" aep demo
	"$(call absolute,$(BIN))" cbqs demo

# The stock nats client lives in a module of its own, so that its dependencies stay out of go.mod.
interop: build
	cd interop && $(GO) test ./...

# Repeats the calls of docs/client-calls.md with the nats command and with nats.js. The Go calls are part of test-long.
# Then runs the JavaScript of docs/callout/clients.md, and its Python where nats-py is installed.
# The ten programs of docs/learn/lines.md are learned and run again here too.
# A lost broker is brought back from SeaweedFS; naming its program keeps that test from skipping.
WEED ?= $(or $(shell command -v weed),$(CURDIR)/bin/seaweedfs/bin/weed)
JS := internal/dev/test/clientcalls/testdata/js
clients: $(JS)/node_modules browser
	cd interop && $(GO) build -buildvcs=false -o bin/ github.com/nats-io/natscli/nats
	$(GO) test -count=1 -vet=off ./internal/dev/test/clientcalls -skip TestGoCalls -nats "$(CURDIR)/interop/bin/nats" -node node
	$(GO) test -count=1 -vet=off -v ./cmd/cotalctl/internal/root -run TestLearnedPolicy -nats "$(CURDIR)/interop/bin/nats" -node node
	$(GO) test -count=1 -vet=off -v ./cmd/cotalctl/internal/root -run 'TestScripts/call_python$$'
	$(GO) test -count=1 -vet=off -v ./cmd/cotalctl/internal/root -run TestSpaceLostBroker -weed "$(WEED)"
	cd interop && $(GO) test -count=1 -v -run TestScriptClients . -node-modules "$(CURDIR)/$(JS)/node_modules"

# Checks the types of the scripts of the report and of the AEP page, lints them, and tests both in the chromium of PATH or CHROMIUM.
# SHOTS=DIR also saves screenshots and PDFs of every size.
browser: $(PAGE)/node_modules
	cd $(PAGE) && npm run --silent lint
	$(GO) test -count=1 -vet=off -v ./internal/tool/report -run TestBrowser -node node -shots "$(call absolute,$(SHOTS))"
	cd broker/aep/page && export PATH="$(CURDIR)/$(PAGE)/node_modules/.bin:$$PATH" && tsc -p testdata/browser && eslint -c testdata/browser/eslint.config.js .
	$(GO) test -count=1 -vet=off -v ./broker/aep/page -run TestBrowser -node node -shots "$(call absolute,$(SHOTS))"

%/node_modules: %/package-lock.json
	cd $* && npm ci
	touch $@

# Rewrites fixtures/jwt after a change of the contract or the compiler; the diff says by how many bytes.
fixtures:
	$(GO) run ./cmd/cotalctl fixtures update

drift:
	GO="$(GO)" .ci/drift

# Compares the exported Go API with that of the released version; docs/compatibility.md says what is promised.
api:
	GO="$(GO)" .ci/api

check: lint test drift

clean:
	rm -rf bin dist interop/bin $(JS)/node_modules $(PAGE)/node_modules
