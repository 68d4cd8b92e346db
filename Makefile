# People and CI use the same targets. `make` builds; `make help` lists the rest.

GO       ?= go
FUZZTIME ?= 20s
PORT     ?= 6379
ARGS     ?=
SEEDS    ?= 10000
ROUNDS   ?= 20

export CGO_ENABLED = 0

.PHONY: build help run packages clean \
	check fmt vet staticcheck lint cross workflows vuln \
	test test-clients cover test-sample servers \
	test-all needs install-needs peers test-unit test-invariants test-portable test-cold race test-removal test-packages \
	exhaustive compat faults fleets sentinels clusters quorum shards kubernetes sim fuzz repeat clients outages readme examples \
	bench bench-inputs profile

# -w leaves out what only a debugger needs, a fifth of the file. Stack traces and profiles still work.
build: ## build bin/sigrun
	$(GO) build -trimpath -ldflags=-w -o bin/sigrun ./cmd/sigrun

help: ## show this list
	@sed -nE 's/^([a-z-]+):.* ## (.*)/  \1\t\2/p' $(MAKEFILE_LIST) | expand -t 20

# The loop copies the log, and adds a hint once the server is ready. It outlasts Ctrl-C, to show
# how the server saves and stops.
# The server sees a pipe here, so the loop gives its log the name that it would have on a terminal.
run: SHELL := bash
run: PORT_OPTION = $(if $(filter 6379,$(PORT)),, -p $(PORT))
run: build ## build, then serve on PORT (6379) with ARGS
	@exec bin/sigrun server --port $(PORT) $(ARGS) > >(trap '' INT; while IFS= read -r line; do \
		[[ -t 1 && $$line == *'* Valkey version='* ]] && continue; \
		[[ -t 1 ]] && line=$${line/ Valkey is / Sigrun is }; \
		printf '%s\n' "$$line"; \
		[[ $$line != *'Ready to accept connections tcp'* ]] || printf '\n%s\n\n    %s\n    %s\n\n' \
			'Sigrun is serving at localhost:$(PORT) until you press Ctrl-C. Talk to it from another terminal:' \
			'bin/sigrun cli$(PORT_OPTION)' 'bin/sigrun console$(PORT_OPTION)    # in the browser'; \
	done)

packages: ## build packages, images and archives into dist/; TARGETS=linux/amd64 selects some, WITH_SHELL=1 adds an image
	$(GO) run -C packaging . $(if $(WITH_SHELL),-shell) $(TARGETS)

clean: ## remove builds and downloads
	rm -rf bin dist .cache

# --- flags for checks and tests -------------------------------------------------

# With cold caches, compiling takes longer than testing. So all these targets use the same flags, and
# compile a package only once between them. The flags save what they can:
#   - the compiler's profile would compile every package a second time, and nobody needs debug information;
#   - the compiler spends a fifth of its time collecting garbage unless it may use more memory;
#   - several compilers run at once, so the threads of each would only compete with the others;
#   - the two client libraries are huge, and take less than half the time without optimization.
QUICK_FLAGS := -trimpath -pgo=off -gcflags=all=-dwarf=false '-toolexec=env GOGC=off GOMEMLIMIT=1GiB GOMAXPROCS=1' \
	$(foreach library,redis valkey-io,'-gcflags=github.com/$(library)/...=-dwarf=false -N -l')
QUICK_TARGETS := vet staticcheck lint cross workflows vuln \
	test test-clients test-sample test-unit test-invariants test-portable test-cold race test-removal test-packages repeat examples
$(QUICK_TARGETS): export GOFLAGS += $(QUICK_FLAGS)

# Inlining takes about half of the compiler's time. The checks and quick tests do without it in all that is not on the path
# of an ordinary command. `make test-all` compiles these packages as they are shipped.
NOT_INLINED := $(addprefix sigrun/,cmd test) \
	$(addprefix sigrun/internal/,admin cluster persist quorum sentinel server testkit tools) \
	$(addprefix sigrun/internal/module/,search timeseries) \
	github.com/minio github.com/peterstace github.com/reeflective go.etcd.io google.golang.org pgregory.net \
	net/http html text
vet staticcheck lint cross workflows test test-clients test-sample: \
	export GOFLAGS += $(foreach folder,$(NOT_INLINED),'-gcflags=$(folder)/...=-dwarf=false -l')

# Go's test cache cannot tell that the code of a server started by a test has changed, hence -count=1.
# `make vet` does the vetting.
GO_TEST = $(GO) test -count=1 -vet=off

# The suites that need client libraries, a terminal emulator or a browser are a module of their own.
CLIENTS_MODULE := test/e2e/clients
CLIENTS_TEST    = $(GO) test -C $(CLIENTS_MODULE) -count=1 -vet=off

# Whether a change passes must not depend on luck, so the model tests try the same cases in every run.
# RAPID_SEED=0 and `make repeat` try new ones.
test test-clients test-sample cover test-unit test-invariants test-portable test-cold race: export RAPID_SEED ?= 20261

# $(call with_server,FLAGS) begins a command line. It builds the server once, for all test processes.
with_server = set -e; dir=$$(mktemp -d); trap 'rm -rf "$$dir"' EXIT; export SIGRUN_BIN=$$dir/sigrun; \
	$(GO) build -buildvcs=false -ldflags=-w $(1) -o "$$SIGRUN_BIN" ./cmd/sigrun;

# --- static checks --------------------------------------------------------------

# test/tools is a module of its own, which pins the versions of these tools.
TOOL         = $(GO) tool -modfile=test/tools/go.mod
TYPECHECK   := $(CURDIR)/.cache/tools/typecheck
STATICCHECK := $(CURDIR)/.cache/tools/staticcheck
build_tool   = $(GO) build -C test/tools -buildvcs=false -o $(CURDIR)/.cache/tools/

# In the workspace of the clients' module, one run of a tool covers both modules.
IN_WORKSPACE := GOWORK=$(CURDIR)/$(CLIENTS_MODULE)/go.work
ALL_PKGS     := ./... ./$(CLIENTS_MODULE)/...

CROSS := linux/arm64 darwin/arm64 windows/amd64

check: fmt vet staticcheck lint cross workflows ## run all static checks

fmt: ## check formatting with gofmt
	@out=$$(gofmt -l *.go bench cmd internal packaging test) || exit; \
	if [ -n "$$out" ]; then echo "not gofmt-ed:"; echo "$$out"; exit 1; fi

# With invariants or portable, Go would compile the whole tree again. So these tags go only to the packages whose files
# they select.
TAGGED_PKGS := $(addprefix ./internal/,base/invariant net/netio tools/loadgen testkit)
vet: ## run go vet, also on code behind build tags
	$(IN_WORKSPACE) $(GO) vet -tags clients,coverage $(ALL_PKGS)
	$(GO) vet -tags invariants,portable $(TAGGED_PKGS)

staticcheck: ## find bugs and dead code that vet misses
	@$(build_tool) honnef.co/go/tools/cmd/staticcheck
	GOGC=400 GOMEMLIMIT=4GiB $(IN_WORKSPACE) $(STATICCHECK) $(ALL_PKGS)

lint: ## check the project's style rules: layers, doors, sizes, comments
	$(GO_TEST) ./internal/testkit/lint

# go vet would compile the whole tree for each system. It is needed only to check the assembly.
ARM64_ASSEMBLY = $(addprefix ./,$(sort $(dir $(shell find internal -name '*_arm64.s'))))
cross: ## type-check code and tests for the other supported systems
	@$(build_tool) ./typecheck
	@set -e; for target in $(CROSS); do \
		echo "cross $$target"; \
		GOOS=$${target%/*} GOARCH=$${target#*/} $(IN_WORKSPACE) $(TYPECHECK) $(ALL_PKGS); \
	done
	GOOS=linux GOARCH=arm64 $(GO) vet $(ARM64_ASSEMBLY)

workflows: ## check the workflows in .github with actionlint
	$(TOOL) actionlint -shellcheck= -pyflakes= .github/workflows/*.yml

# Its result changes with the database that it downloads, so it is no part of `make check`.
vuln: ## look for known vulnerabilities in Go and the dependencies; needs the internet
	$(TOOL) govulncheck ./...

# --- the tests that need only Go --------------------------------------------------

# Go takes packages in the order of its arguments. These come first, because their tests mostly wait for
# servers, and the rest compiles meanwhile. For the same reason, twice as many run at once as there are cores.
WAITING_PKGS := ./test/... ./cmd/... ./internal/server/... ./internal/tools/...
JOBS         ?= $(shell echo $$((2 * $$(getconf _NPROCESSORS_ONLN))))

# `make check` runs the lint, and `make test-all` the tests of the benchmarks.
TEST_PKGS = $(filter-out sigrun/internal/testkit/lint sigrun/bench%,$(shell $(GO) list $(WAITING_PKGS) ./...))

# With -short, the slow tests are skipped, and the random ones try a fifth of their cases.
test: ## run the quick tests; PKGS selects some, and TESTFLAGS=-short=false adds the slow ones
	@$(with_server) $(GO_TEST) -short -p $(JOBS) $(or $(PKGS),$(TEST_PKGS)) $(TESTFLAGS)
	@echo 'The tests that are slow, or need more than Go, were left to `make test-all`.'

test-clients: ## test the Go client libraries, the cli in a terminal and the console's API; needs only Go
	@$(with_server) $(CLIENTS_TEST) -p $(JOBS) ./... $(TESTFLAGS)

# Counts the statements of the packages that the server or the library contains, in the tests and in the servers
# that they start. To measure a part: make cover COVER=internal/module/json PKGS=./internal/module/json/...
comma     := ,
COVER_DIR := $(abspath .cache/cover)
SHIPPED    = $(shell $(GO) list -deps -f '{{if and .Module .Module.Main}}{{.ImportPath}}{{end}}' . ./cmd/sigrun)
COUNTED    = $(if $(COVER),$(filter $(foreach f,$(COVER),sigrun/$(f) sigrun/$(f)/%),$(SHIPPED)),$(SHIPPED))
cover: export GOFLAGS += -pgo=off
cover: ## report what `make test test-clients` covers; PKGS selects tests, and COVER the folders that count
	@rm -rf $(COVER_DIR) && mkdir -p $(COVER_DIR)/counters
	@counted=$$(echo $(COUNTED) | tr ' ' ,); \
	$(call with_server,-tags coverage -cover -coverpkg="$$counted"$(comma)./cmd/sigrun) \
	SIGRUN_COVER=$(COVER_DIR)/counters $(IN_WORKSPACE) $(GO_TEST) -short -cover -coverpkg="$$counted" \
		$(or $(PKGS),$(ALL_PKGS)) $(TESTFLAGS) -args -test.gocoverdir=$(COVER_DIR)/counters >$(COVER_DIR)/tests.txt 2>&1 || \
		{ grep -v 'coverage: ' $(COVER_DIR)/tests.txt; exit 1; }; \
	$(GO) tool covdata textfmt -pkg="$$counted" -i $(COVER_DIR)/counters -o $(COVER_DIR)/profile.txt
	@$(GO) run ./test/coverage -packages <$(COVER_DIR)/profile.txt >$(COVER_DIR)/packages.txt
	@$(GO) run ./test/coverage -uncovered <$(COVER_DIR)/profile.txt >$(COVER_DIR)/uncovered.txt
	@$(GO) tool cover -func $(COVER_DIR)/profile.txt >$(COVER_DIR)/functions.txt
	@echo 'Details are in .cache/cover: packages.txt, functions.txt and uncovered.txt.'
	@$(GO) run ./test/coverage <$(COVER_DIR)/profile.txt

# --- a sample against real servers --------------------------------------------------

servers: ## download the Valkey and Redis servers that tests need into .cache/
	@test/peers/install

# One test for each way in which Sigrun meets Valkey and Redis: random commands, the recorded scripts, files, replication,
# Sentinels and clusters.
SAMPLE_TESTS := Streams|Arity|AgainstRedis|Scripts|SearchScript|(JSON)?FilesGoBothWays|Chains
SAMPLE_TESTS := $(SAMPLE_TESTS)|RepliesAndEventsMatchValkey|PlannedFailoverAndCrash|Cluster
SAMPLE_PKGS  := $(addprefix ./test/,e2e/replication e2e/sentinel e2e/cluster compat) \
	$(addprefix ./internal/,server datatype/...cmd module/...cmd)

# Quorum groups have no peer. They get the tests with real processes that `make test` has skipped as slow.
test-sample: servers test-clients ## run a sample of `make test-all`: real servers, quorum groups and clients
	@$(with_server) \
	SIGRUN_TESTS=all $(GO_TEST) -short -p $(JOBS) -run '^Test($(SAMPLE_TESTS))$$' $(SAMPLE_PKGS); \
	SIGRUN_TESTS=all $(ALL_COLD) $(GO_TEST) -short -run '^TestStreams$$' ./test/compat; \
	$(GO_TEST) ./test/e2e/quorum

# --- the whole suite --------------------------------------------------------------

# These targets also run the tests that need real servers or much time.
test-unit test-cold exhaustive compat faults fleets sentinels clusters quorum shards sim clients outages readme: export SIGRUN_TESTS = all

# The special builds repeat the tests that need only Go. With TESTS=all, as every night, they repeat those of test-unit.
test-invariants test-portable race: export SIGRUN_TESTS = $(TESTS)

test-all: needs ## run every test that a change has to pass; `make needs` says what that takes
	@$(MAKE) --no-print-directory test-unit test-invariants test-portable test-cold race test-removal test-packages

needs: ## name all that `make test-all` needs and this machine lacks
	@test/needs peers browser monitoring race packages

install-needs: ## install what `make test-all` needs with apt; needs root
	@test/install-needs all

peers: servers ## download those servers, and an S3 service for the tests of backups
	@test/peers/install-s3

# Some machines cannot inject every fault or install every peer, and `go test` is silent about
# skipped tests. $(call listing_skipped,COMMAND) runs a command and then lists them.
NOT_RUN := $(abspath .cache/faults-not-run)
listing_skipped = mkdir -p .cache; rm -f $(NOT_RUN); echo "$(1)"; status=0; \
	env SIGRUN_NOT_RUN=$(NOT_RUN) $(1) || status=$$?; \
	if [ -s $(NOT_RUN) ]; then echo "TESTS NOT RUN on this machine:"; cat $(NOT_RUN); fi; \
	exit $$status

# Here the server is compiled with its profile, like the one that people run.
test-unit: peers ## run all tests once, also those against real servers
	@$(call with_server,-pgo=auto) $(call listing_skipped,$(GO_TEST) -timeout 30m $(WAITING_PKGS) ./...)
	@$(call with_server,-pgo=auto) $(call listing_skipped,$(CLIENTS_TEST) -timeout 30m ./...)

# The long runs of mixed fleets. The builds below leave them to test-unit.
FLEET_TESTS := TestChains|TestWaitSurvivesFailover|TestKillAtAnyByteOfSync|TestFrozenReplica

# These spend their time outside the data structures, so only TESTS=all repeats them with invariants.
FEW_INVARIANTS = $(if $(TESTS),,$(addprefix sigrun/internal/,tools/% testkit% quorum/wal sentinel%))
INVARIANT_PKGS = ./test/e2e/replication $(filter-out $(FEW_INVARIANTS),$(shell $(GO) list ./internal/...))
test-invariants: peers ## run tests with all invariants checked
	@$(GO_TEST) -timeout 30m -tags invariants -skip '^($(FLEET_TESTS))$$' $(INVARIANT_PKGS)

# The net.Conn driver is the only one outside Linux.
PORTABLE_PKGS := ./test/compat ./test/e2e/replication $(addprefix ./internal/,server exec net/netio tools/loadgen)
# These do not depend on the driver: they either start no Sigrun or send it one command at a time.
PORTABLE_SKIP := TestPeerEqualsItself|TestFindsSeededDifference|TestEdges|TestReplay|TestStreamDumps
test-portable: peers ## run tests with the net.Conn driver
	$(GO_TEST) -timeout 30m -tags portable -skip '^($(PORTABLE_SKIP)|$(FLEET_TESTS))$$' $(PORTABLE_PKGS)

# The servers inherit this variable. It works for other targets too, such as `clients` and `faults`.
ALL_COLD    := SIGRUN_DEBUG_TIER_ALWAYS=yes
COLD_FAULTS := '^Test(Kill|Lives)'
test-cold: peers ## run tests with every value sent to the tier after every command
	@$(call with_server,-tags invariants) \
	$(ALL_COLD) $(GO_TEST) -timeout 30m -skip '^(TestPeer|TestControl|TestFindsSeededDifference)' \
		./test/compat ./test/robustness/linearizability; \
	$(ALL_COLD) $(GO_TEST) -timeout 30m -run $(COLD_FAULTS) ./test/robustness/faults

# The concurrent packages, and the root package, which joins them all. The servers that their tests start
# are built with the detector too.
RACE_PKGS := . $(addprefix ./test/,e2e/replication e2e/sentinel robustness/tier) $(addprefix ./internal/, \
	base/clock sys/thread sys/vfs sys/offheap sys/bigbuf net/netio net/netio/handshake net/peer \
	storage/keyspace storage/tier storage/feed storage/rdb storage/aof config acl notify/pubsub notify/tracking \
	telemetry/stats telemetry/audit telemetry/metrics telemetry/prefixes telemetry/history admin/statscmd \
	persist persist/snapshot \
	exec exec/state exec/blocking exec/messages exec/reply exec/scripting sentinel/notifier \
	quorum/transport quorum/pipe quorum/member module/search/knn server tools/loadgen tools/benchmark testkit)
# Long tests of file contents and of recall, in which the detector has nothing to find.
RACE_SKIP := GoBothWays|Flips|TestRecall
# Clusters of Sigrun alone, which cover the bus, failover, migration and searches.
RACE_CLUSTERS := '^Test(TLS|FailedMigrations|Handover|KeysLeftBehind|DirtySlots|SearchAnswersLikeOneServer)$$'
# The searches that run beside writes, in the test's own process.
RACE_SEARCHES := '^Test(SearchesSeeWholeTransactions|NoAnswerDuringALoad)$$'
# Clusters of groups: moves, failovers, messages, settings and searches.
RACE_SHARDS := 'ClusterGrows|DuringMoves|MovingSlot|CancelsAMove|AllShards|OfTheHome|SpanTheShards|ColdValuesMove'
race: export CGO_ENABLED = 1
race: peers ## run tests under the race detector
	@test/needs race
	$(GO_TEST) -timeout 30m -race -skip '($(RACE_SKIP)|$(FLEET_TESTS))$$' $(RACE_PKGS)
	$(GO_TEST) -timeout 30m -race -run $(RACE_CLUSTERS) ./test/e2e/cluster
	$(GO_TEST) -timeout 30m -race -run $(RACE_SHARDS) ./test/e2e/quorum
	$(GO_TEST) -timeout 30m -race -run $(RACE_SEARCHES) ./internal/module/search/searchcmd
	$(CLIENTS_TEST) -timeout 30m -race . ./embedded

test-removal: ## type-check the tree without each removable module; THEN=test runs `make test` on it too
	@$(build_tool) ./typecheck
	@test/remove-modules $(TYPECHECK) $(THEN)

# It changes nothing outside temporary folders and .cache/. Without the compiler's profile, the packages
# take minutes less to build, and have the same form.
test-packages: ## install and run the packages, the image and the Helm chart; needs root
	@packaging/test/install-tools
	$(GO) vet -C packaging -tags kubernetes ./...
	@$(call listing_skipped,$(GO) test -C packaging -count=1 -timeout 30m ./...)

# --- long runs, by hand or nightly ------------------------------------------------

exhaustive faults fleets sentinels clusters quorum shards: export SIGRUN_FAULTS = all

exhaustive: peers ## run the long forms that have no target of their own
	@$(call listing_skipped,$(GO_TEST) -timeout 60m ./bench/... ./internal/quorum/wal)
	$(CLIENTS_TEST) -timeout 60m ./embedded
	$(GO_TEST) -timeout 60m -run TestPeerEqualsItself ./test/compat

compat: peers ## compare against Valkey, with new commands in every run; RAPID='-rapid.checks=5000' runs longer
	SIGRUN_EXPLORE=1 $(GO_TEST) -timeout 60m -v ./test/compat $(RAPID)

faults: peers ## run the whole fault matrix, of which `make test-all` runs a sample
	@$(call listing_skipped,$(GO_TEST) -timeout 120m -v ./test/robustness/faults ./test/robustness/linearizability)
	$(GO_TEST) -timeout 60m -v -run 'Flips$$|^TestLongestStrings$$' ./internal/server

fleets: peers ## run mixed fleets of Sigrun, Valkey and Redis through many faults
	@$(call listing_skipped,$(GO_TEST) -timeout 120m -v ./test/e2e/replication)

# Needs root and iproute2, for network namespaces.
sentinels: peers ## kill, pause and cut off primaries under mixed Sentinels
	@$(call listing_skipped,$(GO_TEST) -timeout 60m -v ./test/e2e/sentinel)

clusters: peers ## run all mixed clusters, and send 10 million hostile bus packets
	@$(call listing_skipped,$(GO_TEST) -timeout 60m -v ./test/e2e/cluster)
	$(GO_TEST) -timeout 60m -v ./internal/cluster -packets 10000000

# Needs root and iproute2, for network namespaces and loop devices.
DURATION ?= 1h
quorum: ## break quorum groups of real processes at random for DURATION (1h), after ten minutes of full load
	@$(call listing_skipped,$(GO_TEST) -timeout 0 -v -skip TestShards ./test/robustness/quorum -duration $(DURATION))

shards: ## the same for a cluster of groups that grows and shrinks; also fail each leader at each step of a move
	@$(call listing_skipped,$(GO_TEST) -timeout 0 -v -parallel 1 -run TestShards ./test/robustness/quorum -duration $(DURATION))

# Needs root, Debian 12 and nftables. The upgrade starts from the image and the chart of the commit PREVIOUS.
PREVIOUS ?= HEAD~
kubernetes: ## run the Helm chart on a real Kubernetes node; TESTFLAGS='-run TestUpgrade' selects scenarios
	@packaging/kubernetes/install-tools
	@packaging/kubernetes/build-releases $(PREVIOUS)
	$(GO) test -C packaging -count=1 -timeout 90m -v -parallel 3 -tags kubernetes \
		-exec '"$(CURDIR)/packaging/kubernetes/node"' ./kubernetes $(TESTFLAGS)

sim: ## simulate fleets with SEEDS (10000) seeds; SEED=n prints the trace of one
	$(GO_TEST) -timeout 120m -v -run '^Test(Fleets|Groups|Shards|Locks|Migrations)$$' ./test/sim/*/ \
		-seeds $(SEEDS) $(if $(SEED),-seed $(SEED))

# By default Go spends up to a minute minimizing each interesting input, hence -fuzzminimizetime.
fuzz: ## run every fuzz target in turn, for FUZZTIME (20s) each
	@set -e; for pkg in $$($(GO) list ./internal/... ./test/...); do \
		for target in $$($(GO) test -list '^Fuzz' $$pkg | grep '^Fuzz' || true); do \
			echo "$$pkg $$target"; \
			$(GO) test -run '^$$' -fuzz "^$$target\$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 10x $$pkg; \
		done; \
	done

# The model tests try a quarter of their usual 100 cases in each round.
repeat: export RAPID_CHECKS ?= 25
repeat: ## run the tests in ROUNDS (20) new processes; PKGS and TESTFLAGS select some
	@$(with_server) $(GO_TEST) -p $(JOBS) -timeout 0 -exec '"$(CURDIR)/test/repeat" $(ROUNDS)' \
		$(or $(PKGS),./...) $(TESTFLAGS)

# Downloads the libraries into .cache/. Needs python3 with pip, node with npm, and a JDK with mvn.
CLIENT_TESTS := 'TestClients|TestApplications|TestTimeSeries|TestSearch|TestValkeyModules|TestSentinel|TestCluster|TestExporter'
clients: peers ## test client libraries, applications and redis_exporter; CLIENTS='-run TestClients/sigrun/Jedis' selects some
	$(CLIENTS_TEST) -timeout 60m -v -tags clients -run $(CLIENT_TESTS) . $(CLIENTS)

# Needs python3 with pip, and node with npm. The programs mostly wait, so several run at once.
outages: peers ## take real programs through the faults of a quorum group, beside a Valkey that restarts
	$(CLIENTS_TEST) -timeout 30m -v -tags clients -parallel 4 -run TestOutages . $(CLIENTS)

# Needs the languages of `make clients`, and the ports that the README uses.
readme: ## run the README's commands as they are printed
	@$(call listing_skipped,$(GO_TEST) -timeout 30m -v -tags clients -run TestReadme ./test/e2e/readme)

# Needs python3 with pip and venv, node with npm, curl, and the ports that the guides use. Downloads an embedding model.
examples: ## run the guides' commands as they are printed, and test the applications in examples/
	@$(with_server) \
	$(GO_TEST) -timeout 30m -v -tags clients -run TestGuideCommands ./test/e2e/readme; \
	$(CLIENTS_TEST) -timeout 30m -v -tags clients -run TestExamples . $(CLIENTS)

# BENCH='-scale 0.05 -rounds 2' gives a quick first look. BENCH=-check fails if a bar is missed.
bench: peers ## benchmark against Valkey; BENCH=-list describes the measurements
	$(GO) run ./bench $(BENCH)

# Needs node with npm, Python with pip, and apt. A cell whose input is missing says NOT RUN.
bench-inputs: ## download BullMQ, tantivy, FAISS and the data of the real workloads into .cache/
	@bench/inputs/install

# The profile guides the compiler's optimizations. Record it again on an idle machine whenever the hot path changes.
profile: peers bench-inputs ## record a new cmd/sigrun/default.pgo
	$(GO) run ./bench -cells speed,types,scripts,full-set,sidekiq,celery,stream,word-tantivy -profile cmd/sigrun/default.pgo
