# Every target needs Go, git, bash and make; test-race also needs a C compiler,
# clients and bench need Node.js and Chromium, and clients SeaweedFS and mosquitto's clients; team needs the programs that .ci/run installs from conda-forge.
GO       ?= go
BIN      ?= bin/cotalctl
FUZZTIME ?= 10s

# The build tags of the tiers of tests; CONTRIBUTING.md says what each may do.
TAGS   := integration,long,clients,bench
# As go test -tags, but only the tests that the last tag adds.
TAGGED := GO="$(GO)" .ci/tagged

# As abspath, for one path that may have spaces.
absolute = $(if $1,$(if $(filter /%,$(firstword $1)),,$(CURDIR)/)$1)

PAGE := internal/tool/report/testdata/browser

.DEFAULT_GOAL := build
.PHONY: build tour test test-integration test-race test-long doctor-faults lint release installed fuzz bench mutants demo interop clients team browser pictures fixtures drift api check clean

# Leaves out the debugger's symbols, which are a quarter of the size. Stack traces and profiles keep their function names.
build:
	$(GO) build -ldflags='-s -w' -o "$(BIN)" ./cmd/cotalctl

# The main job in a temporary folder: matrix, provision, audit, doctor, mint.
tour: build
	@bash examples/tour.sh "$(call absolute,$(BIN))"

# It has no flags, so that make and plain go share their builds and results.
test:
	$(GO) test ./...

# Most of these tests wait, so more of them run at a time than two cores would allow. GOGC trades memory for time: a fifth of what they
# work is collecting garbage. Vet is left to lint, which vets more. The timeout is for a machine that is busy with other work.
test-integration:
	GOGC=400 $(TAGGED) integration ./... -vet=off -p 3 -parallel 4 -timeout 30m

# The packages of the services and clients that start goroutines. The stores run their integration tests too, which are short.
STORES     := ./broker/ledger ./broker/cbqs/store ./broker/aep/eventlog ./cotal/store
GOROUTINES  = $(sort $(patsubst %/,./%,$(dir $(shell grep -rlE '^\s*go |\.Go\b' --include='*.go' --exclude='*_test.go' \
	broker cotal doctor internal/base internal/login internal/proto))))
test-race:
	CGO_ENABLED=1 $(GO) test -race -vet=off -tags integration $(STORES)
	CGO_ENABLED=1 $(GO) test -race -vet=off -p 3 $(filter-out $(STORES),$(GOROUTINES))

test-long:
	$(GO) test -tags integration,long -timeout 180m ./...

# Injects every fault of docs/reference/doctor-faults.md into live clusters, in one process and as stock servers.
doctor-faults:
	$(GO) test -tags integration,long -count=1 -timeout 20m -v ./doctor -run TestFault

lint:
	@out=$$(gofmt -l .); test -z "$$out" || { echo "gofmt: not formatted:" >&2; echo "$$out" >&2; exit 1; }
	$(GO) vet -tags $(TAGS) ./...
	$(GO) tool staticcheck -tags $(TAGS) ./...

# Every Fuzz target of the module for FUZZTIME each; it fails when it finds no target, or fuzzed nothing.
fuzz:
	GO="$(GO)" .ci/fuzz $(FUZZTIME)

# Runs the benchmarks that match BENCH, or all but the long ones, and fills their rows of the page. bin/bench.txt keeps the results.
# With QUICK=1 each runs once at a small size, and the page is only checked.
BENCHMARK = $(GO) test -vet=off -tags integration,clients,bench -run '^$$' -timeout 90m $(if $(BENCH),-bench '$(BENCH)',-bench . -skip Long) \
	$(if $(QUICK),-short -benchtime 1x,-benchtime 50ms)
bench: $(PAGE)/node_modules
	@mkdir -p bin
	{ $(BENCHMARK) ./internal/dev/test/bench ./internal/tool/report ./cotal/bench ./broker/aep/bench ./broker/cbqs/bench && \
		cd interop && $(BENCHMARK) . || echo FAIL; } | tee bin/bench.txt
	$(GO) run ./internal/dev/tools/bench $(if $(QUICK),-n) docs/reference/performance.md < bin/bench.txt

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

# Repeats the calls of docs/reference/client-calls.md with the nats command and with nats.js. The Go calls are part of test-long.
# Then runs the JavaScript of docs/callout.md#clients, and its Python where nats-py is installed.
# The ten programs of docs/learn.md#from-operations-to-lines are learned and run again here too.
# Programs that others wrote are moved to a policy, and run with the recipes of examples/programs.
# The official TypeScript SDK of MCP drives cotalctl mcp.
# A lost broker is brought back from SeaweedFS; naming its program keeps that test from skipping.
WEED ?= $(or $(shell command -v weed),$(PROGRAMS)/weed)
JS := internal/dev/test/clientcalls/testdata/js
CLIENTS := -nats "$(CURDIR)/interop/bin/nats" -node node
FOREIGN := interop/testdata/programs
MCP := cmd/cotalctl/internal/root/testdata/mcp
clients: $(JS)/node_modules $(FOREIGN)/node_modules $(MCP)/node_modules browser
	cd interop && $(GO) build -buildvcs=false -o bin/ github.com/nats-io/natscli/nats
	$(TAGGED) integration,clients ./internal/dev/test/clientcalls -count=1 -vet=off $(CLIENTS)
	$(TAGGED) integration,clients ./cmd/cotalctl/internal/root -count=1 -vet=off -v $(CLIENTS) -weed "$(WEED)"
	cd interop && $(GO) test -count=1 -v -run TestScriptClients . -node-modules "$(CURDIR)/$(JS)/node_modules"
	cd interop && $(GO) test -tags clients -count=1 -parallel 4 -run TestForeignPrograms .

# A team's clones with git, SeaweedFS and a Kubernetes API server. TEAM=long races 100 times on each store.
PROGRAMS := $(CURDIR)/bin/programs/bin
team:
	PATH="$$PATH:$(PROGRAMS)" $(GO) test -tags integration,clients$(TEAM:long=,long) -count=1 -vet=off -parallel 4 -timeout 60m ./internal/dev/test/team

# Checks the types of the scripts of the report and of the AEP page, lints them, and tests both in the chromium of PATH or CHROMIUM.
# SHOTS=DIR also saves screenshots and PDFs of every size.
browser: $(PAGE)/node_modules
	cd $(PAGE) && npm run --silent lint
	$(TAGGED) integration,clients ./internal/tool/report -count=1 -vet=off -v -node node -shots "$(call absolute,$(SHOTS))"
	cd broker/aep/page && export PATH="$(CURDIR)/$(PAGE)/node_modules/.bin:$$PATH" && tsc -p testdata/browser && eslint -c testdata/browser/eslint.config.js .
	$(TAGGED) integration,clients ./broker/aep/page -count=1 -vet=off -v -node node -shots "$(call absolute,$(SHOTS))"

%/node_modules: %/package-lock.json
	cd $* && npm ci
	touch $@

# Draws the pictures of docs/images from their sources and from what the program prints. It needs Graphviz and Chromium.
pictures:
	$(GO) test -tags integration -count=1 ./cmd/cotalctl/internal/root -run '^TestPicture' -pictures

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
	rm -rf bin dist interop/bin $(JS)/node_modules $(FOREIGN)/node_modules $(MCP)/node_modules $(PAGE)/node_modules
