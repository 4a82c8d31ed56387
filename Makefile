# make run, make test: see README.md. docs/contributing/developing.md says which tests run when.

export SWIFT ?= swift
FUZZ_SECONDS ?= 60
PYTHON = .venv/bin/python
PAGE = Sources/WebUI
RUNNER = python3 Tests/Runner/run.py
# A test's name may hold quotes and dollar signs, so it reaches the shell by the environment.
export GULP_ONLY = $(value ONLY)
unexport ONLY
CHOICE = $(PART:%=--part %) --only "$$GULP_ONLY"

# `make run` and the tests share the quick build in .build. Packages and measurements get the optimised one.
QUICK_BUILD = cluster/quick-swift build
OPTIMISED = cluster/build/swiftpm optimised build
MEASURED = .build-optimised/release

.NOTPARALLEL:
.PHONY: run check test test-system test-long test-due candidate release optimised deb dist ship ship-packages chaos chaos-planted soak fuzz bench bench-all bench-raft bench-nodes format lint clean

# Builds and runs three members with agents, and two engines, on loopback until Ctrl-C. SECURE=1 makes the cluster secure.
# ROOT=1 runs it through sudo, so that it has containers. A ROOT in the environment does not count.
run: deps-runner
	@$(RUNNER) build
	@exec env $(SECURE:%=GULP_SECURE=%) bash cluster/run/launcher.sh $(if $(filter command line,$(origin ROOT)),$(ROOT))

# Lint, the unit tests and a short simulation, for use between commits.
check: deps-runner
	@$(RUNNER) check $(CHOICE)

# The tests for everybody: they need no root, browser, container engine or service. PART=conformance runs one part.
# ONLY=test_locks.py or ONLY=FILE::TEST runs those end-to-end tests, of any tier. They may need `make deps-system` or `make deps-long`.
# With PART, ONLY names one test of that part, as the report of a failure does.
ifeq ($(if $(PART),part,$(if $(value ONLY),alone)),alone)
test: release deps-test
	$(PYTHON) -m pytest '$(wildcard Tests/EndToEnd/*/$(firstword $(subst ::, ,$(ONLY))))$(if $(findstring ::,$(ONLY)),::$(word 2,$(subst ::, ,$(ONLY))))'
else
test: deps-runner
	@$(RUNNER) basic $(CHOICE) $(WITHIN:%=--within %)
endif

# The rest of the gate: containers, a browser, the packages under systemd. It lists what it will install, and asks on a terminal.
test-system:
	@missing=$$(bash cluster/install-deps.sh --list packages) || exit; \
	[ -n "$$missing" ] || exit 0; \
	printf 'make test-system will install:\n%s\n' "$$missing"; \
	[ -t 0 ] || exit 0; \
	printf 'Go on? [y/N] '; read -r answer; case $$answer in [yY]*) ;; *) echo "Nothing was installed."; exit 1 ;; esac
	@bash cluster/install-deps.sh runner
	@$(RUNNER) system $(CHOICE) $(WITHIN:%=--within %)

# All other tests, with new seeds. SHARD=3 or SHARD=security runs one shard. A pass is noted in Tests/Runner/passed.txt: commit that.
test-long: deps-runner
	@$(RUNNER) long $(SHARD:%=--shard %) $(CHOICE)

# The shards whose subject has changed since they last passed. WITHIN=MINUTES runs those that fit, so WITHIN=0 only lists them.
test-due: deps-runner
	@$(RUNNER) due $(WITHIN:%=--within %)

# Names the present commit as the release candidate. Every shard must then pass once: see docs/contributing/releasing.md.
candidate: deps-runner
	@$(RUNNER) candidate

# The quick build of the programs, and of the tools that tests start.
release: deps-build
	@$(QUICK_BUILD) --target TestedPrograms

# The second build only links again, with the functions in the order that the script has found.
optimised: deps-deb
	$(OPTIMISED) --target ShippedPrograms
	cluster/build/order_functions.py .build-optimised
	$(OPTIMISED) --target ShippedPrograms

# Debian packages of the optimised build, in .build/packages: see docs/operate/operating.md.
# QUICK=1 packs the build of `make run`, for a trial on servers. Its engine, agent and gateway are not optimised.
ifeq ($(QUICK),1)
deb: deps-deb
	@$(QUICK_BUILD) --target ShippedPrograms
	@PROGRAMS=.build/release PACKAGE_SUFFIX='~quick' PACKAGE_PACKING='-Zgzip -z3' bash cluster/debian/build.sh
else
deb: optimised
	@PROGRAMS=$(MEASURED) bash cluster/debian/build.sh
endif

# The packages as an apt repository, an archive and an image of megam, and an install script, in .build/dist. KEY=FILE signs them.
# A KEY in the environment does not count. MORE_PACKAGES=FOLDER adds the packages of another architecture.
dist ship: export RELEASE_KEY = $(if $(filter command line,$(origin KEY)),$(KEY))
dist: deb
	@bash cluster/debian/dist.sh

# The same as a release: signed, of a candidate whose shards have passed, and with the listed versions. See docs/contributing/releasing.md.
ship: deps-deb
	@python3 -B cluster/release/ship.py "$$RELEASE_KEY" $(MORE_PACKAGES)

# This machine's packages for a `make ship MORE_PACKAGES=FOLDER` on another. OWNER='NAME <EMAIL>' is the owner of the key, which it does not need.
ship-packages: deps-deb
	@python3 -B cluster/release/ship.py --packages-of "$$OWNER"

# Real processes under faults, judged by what their clients saw: see docs/contributing/chaos.md. Needs root.
ifeq ($(WORKLOAD),postgres)
chaos: release deps-long deps-packages
	$(if $(filter 0,$(shell id -u)),,sudo) env PYTHONDONTWRITEBYTECODE=1 GULP_FAULTS=$(FAULTS) GULP_STRIKES=$(or $(STRIKES),21) \
		$(PYTHON) -m pytest Tests/Packages/test_restores.py Tests/Packages/test_failover.py -s
else ifeq ($(WORKLOAD),status)
chaos: release deps-system
	$(if $(filter 0,$(shell id -u)),,sudo) env PYTHONDONTWRITEBYTECODE=1 GULP_SEED=$(SEED) GULP_FAULTS=$(FAULTS) GULP_STRIKES=$(STRIKES) \
		GULP_PROBES=$(PROBES) GULP_INCIDENT_AFTER=$(INCIDENT_AFTER) \
		$(PYTHON) -m pytest Tests/EndToEnd/Applications/test_status_chaos.py::test_status_names_each_fault_and_nothing_else -s
else ifeq ($(WORKLOAD),restores)
chaos: release deps-long
	$(if $(filter 0,$(shell id -u)),,sudo) env PYTHONDONTWRITEBYTECODE=1 GULP_SEED=$(SEED) GULP_FAULTS=$(FAULTS) GULP_STRIKES=$(or $(STRIKES),21) \
		$(PYTHON) -m pytest Tests/EndToEnd/Applications/test_restore_chaos.py -s
else
chaos: release deps-test
	$(PYTHON) chaos/run.py $(MINUTES:%=--minutes %) $(SEED:%=--seed %) $(MEMBERS:%=--members %) $(TARGET:%=--target %) $(FAULTS:%=--faults %) \
		$(if $(filter 1,$(SECURE)),--secure)
endif

# Deliberate mistakes in a copy of gulpd, each of which chaos must find: see chaos/planted.py.
chaos-planted: release deps-test
	$(PYTHON) chaos/planted.py

# Mixed load with kills for half an hour, after which nothing may have grown: see Tests/Soak/soak.py.
soak: release deps-test
	$(PYTHON) Tests/Soak/soak.py

# libFuzzer on each parser of foreign bytes: see Tests/Fuzz/Targets/FuzzTargets.swift. An input that finds something is
# left as .build-fuzz/TARGET-….
fuzz: deps-build
	$(SWIFT) build -c release --product fuzz --scratch-path .build-fuzz \
		-Xswiftc -sanitize=fuzzer -Xswiftc -DFUZZER -Xswiftc -enable-testing -Xswiftc -use-ld=lld
	@for target in $$(.build-fuzz/release/fuzz list); do \
		echo "== $$target"; \
		mkdir -p .build-fuzz/corpus/$$target; \
		.build-fuzz/release/fuzz $$target -max_total_time=$(FUZZ_SECONDS) -timeout=10 -rss_limit_mb=2048 \
			-print_final_stats=1 -artifact_prefix=.build-fuzz/$$target- \
			.build-fuzz/corpus/$$target Tests/Fuzz/Corpus/$$target || exit 1; \
	done

# gulpd and the newest etcd in turn with the same load: the rows that matter most, in some minutes. See docs/contributing/performance.md.
bench: deps-bench optimised
	$(OPTIMISED) --product bench
	@mkdir -p bench-out
	$(MEASURED)/bench --short --rounds 1 --seconds 4 --warm-up 1 --keys 200000 --json bench-out/short.json

# All rows three times, and how they grow: some two hours.
bench-all: deps-plots optimised
	$(OPTIMISED) --product bench
	@mkdir -p bench-out
	$(MEASURED)/bench --json bench-out/rows.json --png bench-out/rows.png
	for curve in clients keys values watchers members; do \
		$(MEASURED)/bench growth $$curve --seconds 3 --warm-up 1 --json bench-out/$$curve.json --png bench-out/$$curve.png || exit 1; \
	done

# What consensus itself costs, in memory: see docs/contributing/performance.md.
bench-raft:
	$(OPTIMISED) --product raft-bench
	$(MEASURED)/raft-bench

# NODES=1000 simulated nodes on three voters of a secure cluster, through four failures: see bench/nodes.py.
bench-nodes: deps-test optimised
	$(OPTIMISED) --product simulated-nodes
	$(PYTHON) bench/nodes.py $(NODES:%=--nodes %) $(LEASE:%=--lease %)

# As root: one node beside Nomad, a changed image beside podman, the creation of a cluster, an idle one, and the rows of bench-docker.
.PHONY: bench-platform bench-docker
bench-platform: deps-oracle deps-platform deb
	$(PYTHON) bench/beside_nomad.py
	$(PYTHON) bench/creation.py
	$(PYTHON) bench/idle.py
	$(PYTHON) bench/beside_docker.py

# As root: a one-line release, and TCP between containers, beside Docker.
bench-docker: deps-oracle optimised
	$(PYTHON) bench/beside_docker.py

# `make bench-NAME` runs bench/NAME.py, whose first lines say what it measures.
SCRIPTED = $(addprefix bench-,analytics catch-up door fleet gateway h2load launches pains policies proxies pushes)
.PHONY: $(SCRIPTED)
bench-door: deps-long
$(SCRIPTED): bench-%: deps-bench optimised
	$(PYTHON) bench/$(subst -,_,$*).py

# Installs what is missing: see cluster/install-deps.sh.
deps-%:
	@bash cluster/install-deps.sh $*

format:
	$(SWIFT) format --in-place --recursive --parallel Package.swift Sources Tests

lint: deps-test
	$(SWIFT) format lint --strict --recursive --parallel Package.swift Sources Tests
	.venv/bin/ruff check --quiet
	.venv/bin/mypy
	.venv/bin/mypy cluster/catalogue Tests/Catalogue
	MYPYPATH=Tests/Packages .venv/bin/mypy $(addprefix Tests/Packages/,database_image.py entry_scene.py test_entry.py test_restores.py emulated_server.py test_real_kernel.py test_firewalled_server.py test_git_journey.py test_page_pushes.py test_shared_code.py) bench/idle.py
	MYPYPATH=Tests/Planted .venv/bin/mypy $(wildcard Tests/Planted/*_platform.py)
	MYPYPATH=Tests/Oracle:Tests/EndToEnd:Tests/Packages .venv/bin/mypy Tests/Oracle
	grep -rIlE --exclude='*.py' '^#!.*[/ ](ba)?sh( -[a-z]+)?$$|^# shellcheck shell=' .ci bench chaos cluster Sources Tests | xargs shellcheck --external-sources --severity=warning
	tsc --project $(PAGE)/Lint
	NODE_PATH=/usr/share/nodejs eslint --format unix --no-eslintrc --config $(PAGE)/Lint/eslint.json $(PAGE)/Files

# The images in .build-packages belong to root. The data of `make run` stays.
clean:
	[ ! -e .build-packages ] || $(if $(filter 0,$(shell id -u)),,sudo) rm -rf --one-file-system .build-packages
	rm -rf .build .build-* .venv bench-out
