# People and CI use the same targets. `make` builds; `make help` lists the rest.

GO      ?= go
FUZZTIME ?= 20s
PORT    ?= 6379
ARGS    ?=
SEEDS   ?= 10000

export CGO_ENABLED = 0

# Packages whose tests run again under the race detector: the concurrent ones, and
# the root package, which joins them all. The list may name packages that do not
# exist yet. The client tests also run against a server built with the detector.
RACE := loadgen benchmark clock thread vfs offheap bigbuf netio keyspace feed rdb aof stats pubsub tracking config acl audit metrics \
	family/searches snapshot persist exec exec/state exec/blocking exec/messages exec/reply exec/scripting ds/knn sentinel/scripts server testkit
RACE_PKGS = $(patsubst %,./%,$(wildcard $(addprefix internal/,$(RACE))))
# Clusters of Sigrun alone, which cover the bus, failover, migration and searches.
RACE_CLUSTERS := '^Test(TLS|FailedMigrations|Handover|KeysLeftBehind|DirtySlots|SearchAnswersLikeOneServer)$$'

# Packages whose tests run again with the net.Conn driver, the only driver outside
# Linux.
PORTABLE_PKGS = $(patsubst %,./%,$(wildcard internal/net/netio internal/tools/loadgen internal/exec internal/server test/compat test/e2e/replication))

# Long tests that do not depend on the driver: they either start no Sigrun or send
# it one command at a time.
OF_NO_DRIVER := '^(TestPeerEqualsItself|TestFindsSeededDifference|TestEdges|TestReplay|TestStreamDumps)$$'

# Long tests of file contents and of recall, in which the race detector has nothing to find.
OF_FILES := '(GoBothWays|Flips|TestRecall)$$'

CROSS := linux/arm64 darwin/arm64 windows/amd64

.PHONY: build help run packages test-packages readme check fmt vet staticcheck lint cross \
	peers test cover test-all test-unit test-invariants test-portable race compat faults fleets clusters sentinels sim clients bench profile fuzz clean

# -w leaves out what only a debugger needs, a fifth of the file. Stack traces and profiles still work.
build: ## build bin/sigrun
	$(GO) build -trimpath -ldflags=-w -o bin/sigrun ./cmd/sigrun

help: ## show this list
	@sed -nE 's/^([a-z-]+):.* ## (.*)/  \1\t\2/p' $(MAKEFILE_LIST) | expand -t 20

# The loop copies the log, and adds a hint once the server is ready. It outlasts Ctrl-C, to show
# how the server saves and stops.
run: SHELL := bash
run: build ## build, then serve on PORT (6379) with ARGS
	@exec bin/sigrun server --port $(PORT) $(ARGS) > >(trap '' INT; while IFS= read -r line; do \
		printf '%s\n' "$$line"; \
		[[ $$line != *'Ready to accept connections tcp'* ]] || printf '\n%s\n\n    %s\n\n' \
			'Sigrun is serving at localhost:$(PORT) until you press Ctrl-C. Talk to it from another terminal:' \
			'bin/sigrun cli$(if $(filter 6379,$(PORT)),, -p $(PORT))'; \
	done)

packages: ## build packages, images and archives into dist/; TARGETS=linux/amd64 selects some
	$(GO) run -C packaging . $(TARGETS)

# --- static checks ------------------------------------------------------------

check: fmt vet staticcheck lint cross ## run all static checks

# With the compiler's profile, these checks would compile every package twice.
vet staticcheck cross: export GOFLAGS += -pgo=off

fmt: ## check formatting with gofmt
	@out=$$(gofmt -l $(wildcard *.go bench cmd internal packaging test)); \
	if [ -n "$$out" ]; then echo "not gofmt-ed:"; echo "$$out"; exit 1; fi

vet: ## run go vet, also on code behind build tags
	$(GO) vet ./...
	$(GO) vet -tags 'invariants portable clients' ./...

staticcheck: ## find bugs and dead code that vet misses
	$(GO) tool staticcheck ./...

lint: ## check the project's style rules: layers, doors, sizes, comments
	$(GO) test -count=1 ./internal/testkit/lint

# go vet type-checks the tests too, so that they stay portable.
cross: ## type-check for the other supported systems
	@set -e; for target in $(CROSS); do \
		echo "cross $$target"; \
		GOOS=$${target%/*} GOARCH=$${target#*/} $(GO) vet ./...; \
	done

# --- tests --------------------------------------------------------------------

# Go's test cache cannot tell that the code of a server started by a test has
# changed, so every target passes -count=1.
test: export GOFLAGS += -pgo=off
test: ## run the quick tests, which need only Go
	$(GO) test -count=1 -short -vet=off ./...
	@echo 'The tests that need real servers, a C compiler or many minutes were left to `make test-all`.'

# Counts the statements of the packages that the server or the library contains, in the tests and in the servers that
# they start. To measure a part: make cover COVER=internal/module/json PKGS=./internal/module/json/...
COVER_DIR := $(abspath .cache/cover)
SHIPPED    = $(shell $(GO) list -deps -f '{{if and .Module .Module.Main}}{{.ImportPath}}{{end}}' . ./cmd/sigrun)
COUNTED    = $(if $(COVER),$(filter $(foreach f,$(COVER),sigrun/$(f) sigrun/$(f)/%),$(SHIPPED)),$(SHIPPED))
cover: export GOFLAGS += -pgo=off
cover: ## report what `make test` covers; PKGS selects tests, and COVER the folders that count
	@rm -rf $(COVER_DIR)/counters && mkdir -p $(COVER_DIR)/counters
	@set -e; counted=$$(echo $(COUNTED) | tr ' ' ,); \
	$(GO) build -cover -coverpkg=$$counted,./cmd/sigrun -tags coverage -ldflags=-w -o $(COVER_DIR)/sigrun ./cmd/sigrun; \
	SIGRUN_BIN=$(COVER_DIR)/sigrun SIGRUN_COVER=$(COVER_DIR)/counters \
		$(GO) test -count=1 -vet=off -cover -coverpkg=$$counted $(or $(PKGS),./...) $(TESTFLAGS) \
		-args -test.gocoverdir=$(COVER_DIR)/counters >$(COVER_DIR)/tests.txt 2>&1 || \
		{ grep -v 'coverage: ' $(COVER_DIR)/tests.txt; exit 1; }; \
	$(GO) tool covdata textfmt -pkg=$$counted -i $(COVER_DIR)/counters -o $(COVER_DIR)/profile.txt
	@$(GO) run ./test/coverage -packages <$(COVER_DIR)/profile.txt >$(COVER_DIR)/packages.txt
	@$(GO) run ./test/coverage -uncovered <$(COVER_DIR)/profile.txt >$(COVER_DIR)/uncovered.txt
	@$(GO) tool cover -func $(COVER_DIR)/profile.txt >$(COVER_DIR)/functions.txt
	@echo 'Details are in .cache/cover: packages.txt, functions.txt and uncovered.txt.'
	@$(GO) run ./test/coverage <$(COVER_DIR)/profile.txt

test-all: test-unit test-invariants test-portable race ## run every test that a change has to pass

# Some machines cannot inject every fault or install every peer, and `go test` is
# silent about skipped tests. This macro runs a command and then lists them.
NOT_RUN := $(abspath .cache/faults-not-run)
define with_faults
@rm -f $(NOT_RUN); echo "$(1)"; status=0; \
	env SIGRUN_NOT_RUN=$(NOT_RUN) $(1) || status=$$?; \
	if [ -s $(NOT_RUN) ]; then echo "TESTS NOT RUN on this machine:"; cat $(NOT_RUN); fi; \
	exit $$status
endef

test-unit: peers ## run all tests once
	$(call with_faults,$(GO) test -count=1 -timeout 30m ./...)

test-invariants: peers ## run tests with all invariants checked
	$(GO) test -count=1 -timeout 30m -tags invariants ./internal/... ./test/e2e/replication

test-portable: peers ## run tests with the net.Conn driver
	$(GO) test -count=1 -timeout 30m -tags portable -skip $(OF_NO_DRIVER) $(PORTABLE_PKGS)

race: peers ## run tests under the race detector
	CGO_ENABLED=1 $(GO) test -count=1 -timeout 30m -race -skip $(OF_FILES) . $(RACE_PKGS) ./test/e2e/clients ./test/e2e/replication ./test/e2e/sentinel
	CGO_ENABLED=1 $(GO) test -count=1 -timeout 30m -race -run $(RACE_CLUSTERS) ./test/e2e/cluster

# Downloads go into .cache/.
peers: ## download the Valkey and Redis servers that tests need
	@test/peers/install

# Compares replies with a real Valkey byte for byte, using new commands in every run.
# RAPID='-rapid.checks=5000' runs longer.
compat: peers ## compare against Valkey; RAPID='-rapid.checks=5000' runs longer
	SIGRUN_EXPLORE=1 $(GO) test -count=1 -timeout 60m -v ./test/compat $(RAPID)

# The whole fault matrix; `make test-all` runs a sample of it.
faults: peers ## run the whole fault matrix
	$(call with_faults,SIGRUN_FAULTS=all $(GO) test -count=1 -timeout 120m -v ./test/robustness/faults ./test/robustness/linearizability)
	SIGRUN_FAULTS=all $(GO) test -count=1 -timeout 60m -v -run 'Flips$$|^TestLongestStrings$$' ./internal/server

fleets: peers ## run mixed fleets of Sigrun, Valkey and Redis through many faults
	$(call with_faults,SIGRUN_FAULTS=all $(GO) test -count=1 -timeout 120m -v ./test/e2e/fleets)

# Needs root and iproute2, for network namespaces.
sentinels: peers ## kill, pause and cut off primaries under mixed Sentinels
	$(call with_faults,SIGRUN_FAULTS=all $(GO) test -count=1 -timeout 60m -v ./test/e2e/sentinel)

clusters: peers ## run all mixed clusters, and send 10 million hostile bus packets
	$(call with_faults,SIGRUN_FAULTS=all $(GO) test -count=1 -v ./test/e2e/cluster)
	$(GO) test -count=1 -v ./internal/cluster -packets 10000000

# `make test-all` plays the first 200 seeds.
sim: ## simulate fleets with SEEDS (10000) seeds; SEED=n prints the trace of one
	$(GO) test -count=1 -timeout 120m -v -run '^Test(Fleets|Migrations)$$' ./test/sim/*/ -seeds $(SEEDS) $(if $(SEED),-seed $(SEED))

# Runs real client libraries against a real process, after downloading the non-Go
# ones into .cache/. Needs python3 with pip, node with npm, and a JDK with mvn.
clients: peers ## test client libraries, applications and redis_exporter; CLIENTS='-run TestClients/sigrun/Jedis' selects some
	$(GO) test -count=1 -timeout 60m -v -tags clients -run 'TestClients|TestApplications|TestTimeSeries|TestSearch|TestSentinel|TestCluster|TestExporter' ./test/e2e/clients $(CLIENTS)

# Needs root, mmdebstrap and bubblewrap. It changes nothing outside temporary folders and .cache/.
# Building without the compiler's profile saves minutes, and gives packages of the same form.
test-packages: ## install and run the packages, the image and the Helm chart
	@packaging/test/install-tools
	$(call with_faults,GOFLAGS='-trimpath -pgo=off' $(GO) test -C packaging -count=1 -timeout 30m ./...)

# Needs the languages of `make clients`, and the ports that the README uses.
readme: ## run the README's commands as they are printed
	$(call with_faults,$(GO) test -count=1 -timeout 30m -v -tags clients ./test/e2e/readme)

# BENCH='-scale 0.05 -rounds 2' gives a quick first look. BENCH=-check fails if a
# bar is missed.
bench: peers ## benchmark against Valkey; BENCH=-list describes the measurements
	$(GO) run ./bench $(BENCH)

# The profile guides the compiler's optimizations. Record it again on an idle
# machine whenever the hot path changes.
profile: peers ## record a new cmd/sigrun/default.pgo
	$(GO) run ./bench -cells speed,types -profile cmd/sigrun/default.pgo

# By default Go spends up to a minute minimizing each interesting input, hence
# -fuzzminimizetime.
fuzz: ## run every fuzz target in turn, for FUZZTIME (20s) each
	@set -e; for pkg in $$($(GO) list ./internal/... ./test/...); do \
		for target in $$($(GO) test -list '^Fuzz' $$pkg | grep '^Fuzz' || true); do \
			echo "$$pkg $$target"; \
			$(GO) test -run '^$$' -fuzz "^$$target\$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 10x $$pkg; \
		done; \
	done

clean: ## remove builds and downloads
	rm -rf bin dist .cache
