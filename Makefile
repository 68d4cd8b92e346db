# `make` builds, and `make help` lists the other targets. docs/internals/testing.md explains the tests.

PORT     ?= 6379
PGO      ?= off
FUZZTIME ?= 20s
# CI passes TAGS=invariants. A build with tags gets a folder of its own, so that nobody takes it for the product.
TAGS      = $(if $(filter test-ci,$(MAKECMDGOALS)),invariants)
BIN       = bin/$(if $(TAGS),$(TAGS)/)sigrun
# Many tests wait for servers, so twice as many packages run at once as there are cores.
JOBS     ?= $(shell echo $$((2 * $$(getconf _NPROCESSORS_ONLN))))

# The build, the checks and the tests use the same flags, so that Go compiles a package once for all of them.
export CGO_ENABLED = 0
override GOFLAGS += -trimpath -pgo=$(PGO) -gcflags=all=-dwarf=false $(if $(TAGS),-tags=$(TAGS))
export GOFLAGS

.PHONY: build run help clean packages check peers test test-ci race test-all test-exhaustive outages kubernetes \
	cover fuzz bench report
.NOTPARALLEL:

build: ## build bin/sigrun; PGO=auto adds the compiler's profile, as in the packages
	@scripts/build $(BIN)

run: build ## build, then serve on PORT (6379) with ARGS
	@exec scripts/run $(BIN) $(PORT) $(ARGS)

help: ## show this list
	@sed -nE 's/^([a-z-]+):.* ## (.*)/\1:\2/p' Makefile | awk -F: '{ printf "  %-16s %s\n", $$1, $$2 }'

clean: ## remove builds and downloads
	rm -rf bin dist .cache

packages kubernetes bench report: PGO = auto
packages: ## build packages, images and archives into dist/; TARGETS=linux/amd64 selects some
	go run -C packaging . $(if $(WITH_SHELL),-shell) $(TARGETS)

bench: peers ## benchmark against Valkey; BENCH=-list describes the measurements
	go run ./bench $(BENCH)

report: peers ## measure how this machine's cores pay off, and write sigrun-report.txt to send us; up to half an hour
	go run ./bench -cells cores,clients,stages -rounds 3 -report sigrun-report.txt $(BENCH)

check: ## run gofmt, vet, staticcheck and the style rules, and type-check for other systems
	@scripts/check $(TAGS)

peers: ## download the Valkey and Redis servers that tests compare with, and an S3 service, into .cache/
	@test/peers/install
	@test/peers/install-s3

# --- tests: PKGS selects packages, TAGS a build, TESTFLAGS goes to `go test`, and ROUNDS repeats with new seeds ---

# Whether a change passes must not depend on luck, so the model tests try the same cases in every run.
export RAPID_SEED ?= $(if $(ROUNDS),0,20261)
REPEAT = $(if $(ROUNDS),-timeout 0 -exec '"$(CURDIR)/test/repeat" $(ROUNDS)')

# $(call go_test,ENVIRONMENT,ARGUMENTS) runs tests, and then says what ran and what did not.
# Go's test cache cannot tell that the code of a server started by a test has changed, hence -count=1.
go_test = go run ./test/report env $(1) go test -json -count=1 -vet=off -timeout 30m $(REPEAT) $(2) $(TESTFLAGS)

# Without BUILT, tests build a server with their own build tags.
BUILT := SIGRUN_BIN="$(CURDIR)/$(BIN)"
ALL   := SIGRUN_TESTS=all
COLD  := SIGRUN_DEBUG_TIER_ALWAYS=yes
COMPRESSED := SIGRUN_DEBUG_COMPRESSION_ALWAYS=yes
# The suites that need client libraries or a browser are a Go module of their own. Its workspace includes this module.
WORKSPACE := GOWORK="$(CURDIR)/test/e2e/clients/go.work"
CLIENTS   := ./test/e2e/clients/...

# QUICK has the folders that cover the most code for their time. Go takes packages in order, so the slowest come first.
QUICK := ./internal/server ./test/smoke ./test/compat ./internal/module/...cmd $(addprefix ./internal/,tools/reference \
	exec storage/keyspace cluster cluster/clustercmd sentinel script/lua/stdlib script/lua/ldb)
EVERY := ./test/... ./cmd/... ./internal/server/... ./internal/tools/... ./...
CORE  := ./internal/server/... ./internal/exec/... ./internal/storage/...
tested = $(shell go list -e -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' -buildvcs=false $(1))
REST   = $(filter-out $(call tested,$(QUICK) ./bench/...),$(call tested,$(EVERY)))

test: build ## find out whether Sigrun works on this machine; needs only Go
	@$(call go_test,$(BUILT),-short -p $(JOBS) $(or $(PKGS),$(QUICK)))
ifeq ($(PKGS)$(TESTFLAGS),)
	@echo 'Ran: the recorded replies of all commands and modules, the core, a kill, and each set-up and tool once.'
	@echo 'Not run: $(words $(REST)) more packages, with the simulations and faults (make test PKGS=./...);'
	@echo '         real Valkey and Redis servers, client libraries and the race detector (make test-all).'
endif

# Real servers check the scripts of the data types and modules here, and join the tests named TestInterop*.
test-ci: build ## run what CI adds to `make test`: the other packages and a sample with real servers, with invariants
	@test/peers/install
	@$(call go_test,$(BUILT) $(WORKSPACE),-short -p $(JOBS) $(filter-out %/e2e/quorum %/swarm,$(or $(REST),$(error go list has failed))))
	@$(call go_test,$(BUILT) $(WORKSPACE),-p $(JOBS) $(CLIENTS))
	@$(call go_test,$(BUILT),-p 1 ./test/e2e/quorum ./test/robustness/swarm)
	@$(call go_test,$(BUILT) $(ALL),-short -p $(JOBS) -run '^TestScripts$$|^TestInterop' \
		./test/e2e/... ./test/compat ./internal/server ./internal/datatype/...cmd ./internal/module/...cmd)
	@$(call go_test,$(BUILT) $(ALL) $(COLD),-short -run '^TestInterop' ./test/compat)
	@$(call go_test,$(BUILT) $(ALL) $(COMPRESSED),-short -run '^TestInterop' ./test/compat)

race: ## test the core under the race detector; needs a C compiler
	@$(call go_test,CGO_ENABLED=1,-race -short $(or $(PKGS),$(CORE)))

# The parts of test-all. The special builds repeat the tests that need only Go, or with SIGRUN_TESTS=all the others too.
PARTS ?= plain invariants portable cold compressed race arm cgroup2 removal packages
part.plain      = $(call go_test,$(ALL) $(WORKSPACE),$(if $(ROUNDS),,-timeout 1h) $(EVERY) $(CLIENTS))
part.invariants = $(call go_test,,-tags invariants ./test/e2e/replication ./internal/...)
part.portable   = $(call go_test,,-tags portable ./test/smoke ./test/compat ./test/e2e/replication \
	$(addprefix ./internal/,server exec net/netio tools/loadgen))
part.cold       = $(call go_test,$(ALL) $(COLD),-tags invariants ./test/compat ./test/robustness/faults \
	./test/robustness/linearizability)
part.compressed = $(call go_test,$(ALL) $(COMPRESSED),-tags invariants ./test/compat ./test/robustness/faults \
	./test/robustness/linearizability ./test/robustness/swarm)
part.race       = $(call go_test,CGO_ENABLED=1 $(WORKSPACE),-race $(CONCURRENT))
part.arm        = $(call go_test,$(BUILT),-tags qemu ./test/arm) && \
	$(call go_test,test/arm/emulate,-short -run 'Scripts$$' ./test/compat ./test/smoke ./internal/module/...cmd) && \
	$(call go_test,GOARCH=arm64,-short -exec qemu-aarch64-static $(ASSEMBLY) ./internal/base/num ./internal/datatype/geo)
part.cgroup2    = $(call go_test,$(BUILT),-exec '"$(CURDIR)/test/robustness/container/vm"' \
	-run '^Test(Sockets|Limits|Tmpfs|KillIsNoticed)$$' ./test/robustness/container)
part.removal    = test/remove-modules $(THEN)
part.packages   = packaging/test/install-tools && go vet -C packaging -tags kubernetes ./... && \
	go run ./test/report go test -C packaging -json -count=1 -timeout 30m ./... $(TESTFLAGS)

ASSEMBLY   = $(sort $(dir $(shell find ./internal -name '*.s')))
CONCURRENT = $(addprefix ./test/e2e/,quorum cluster replication sentinel clients clients/embedded) \
	./test/robustness/tier . $(CORE) $(patsubst %,./internal/%/...,base/clock sys net config acl notify telemetry \
	admin persist sentinel quorum module/search tools/loadgen tools/benchmark) ./internal/testkit

test-all: ## run every test that a change has to pass, in each special build; PARTS=arm selects some
	@test/needs peers $(or $(PARTS),$(error PARTS is empty)) && $(MAKE) --no-print-directory build peers
	@$(foreach part,$(PARTS),echo '=== $(part)'; $(or $(part.$(part)),false) || failed="$$failed $(part)";) \
	[ -z "$$failed" ] || { echo "FAILED:$$failed"; exit 1; }

test-exhaustive: RAPID_SEED = 0
test-exhaustive: peers ## run the long form of the suites in PKGS, such as ./test/sim/...; it can take hours
	$(if $(PKGS),,$(error set PKGS to a folder; docs/internals/testing.md lists the suites))
	@$(call go_test,SIGRUN_TESTS=exhaustive $(WORKSPACE),-v -timeout 4h -tags clients $(PKGS))

outages: build peers ## take real clients through outages of a group and of shards, beside Valkey; needs Node.js
	@$(call go_test,$(BUILT) $(ALL) $(WORKSPACE),-v -parallel 4 -tags clients -run '^TestOutages' ./test/e2e/clients)

kubernetes: ## run the Helm chart on a real Kubernetes node, and upgrade it from the commit PREVIOUS; needs root
	@packaging/kubernetes/install-tools
	@packaging/kubernetes/build-releases $(or $(PREVIOUS),HEAD~)
	go test -C packaging -count=1 -timeout 90m -v -parallel 3 -tags kubernetes \
		-exec '"$(CURDIR)/packaging/kubernetes/node"' ./kubernetes $(TESTFLAGS)

cover: ## report what `make test` covers, or the tests in PKGS; PKGS=work means all of them
	@$(WORKSPACE) test/coverage/run $(or $(PKGS),$(QUICK)) $(TESTFLAGS)

fuzz: ## run the fuzz targets in turn, for FUZZTIME (20s) each
	@test/fuzz $(FUZZTIME) $(or $(PKGS),./...)
