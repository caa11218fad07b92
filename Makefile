PYTHON ?= python3
# .venv gets the Python of .python-version. With `make test PYTHON=python3.15`, another one gets an environment beside it.
IS_CHOSEN := $(filter command,$(origin PYTHON))
VENV := $(if $(IS_CHOSEN),.venv-$(notdir $(PYTHON)),.venv)
BIN := $(VENV)/bin
# tests/conftest.py sets the number of workers. The tests of a file stay together, and the files of a folder follow each
# other, since they share a host.
EVERY_CORE := --numprocesses logical --dist loadfile --no-loadscope-reorder
SLOW_TIER := -m "(slow or hypothesis) and not long"
# Without npm, the checks that need Node's packages say that they did not run.
NODE_PACKAGES := $(if $(shell command -v npm),node_modules/.package-lock.json)
# Tests start hundreds of Python processes. Without cached bytecode, each of them would compile its source again.
unexport PYTHONDONTWRITEBYTECODE

KUBERNETES_TESTS := tests/plugins/raft/clients/kubernetes

# The supported versions.
PYTHONS := 3.14 3.15
# Each step of `make release-check` is one call of make. Shared steps mostly wait, or use one core, so several run at
# once, the longest first. They come before test-all, which uses the clients' etcd.
SHARED_STEPS := test-clients-gateway test-clients-raft soak-short test-upgrades test-clients-sign-in test-clients-frontrow \
  test-recordings test-engines autobahn-short lint soak-storm audit
# test-all runs in parts, so that an interrupted check loses less. The tests of clients and engines have their own steps.
TESTS_OF_browser := tests/browser
ENGINE_TESTS := tests/browser/engines
TESTS_OF_plugins := tests/plugins
TESTS_OF_rest := tests --ignore=$(TESTS_OF_browser) --ignore=$(TESTS_OF_plugins)
# Kubernetes' steps run alone, because its tests and leases have short time limits.
# The longest steps come last, so that the short ones show their failures early.
RELEASE_STEPS := test-lowest "test-pythons PYTHONS=3.15 TIER=test QUARTET_TEST_ENGINE=hypercorn" \
  "test-newest ON=3.15" test-cluster soak-cluster \
  test-kubernetes-storage test-kubernetes-cluster \
  "test-all PART=plugins" "test-all PART=rest" "test-all PART=browser" --shared $(SHARED_STEPS)

.PHONY: run help test test-slow test-long test-nearest test-all test-quick test-clients coverage release-check list-release-only format lint lock setup bench bench-all bench-quick bench-peers clean audit soak-life soak-month soak-board soak-short test-recordings
.PHONY: sweep manual-index test-kubernetes-storage test-kubernetes-cluster test-engines
.PHONY: test-clients-raft test-clients-gateway test-clients-frontrow test-clients-sign-in test-pythons test-hypercorn test-cluster test-upgrades test-lowest test-newest soak soak-cluster soak-storm autobahn autobahn-short

## run: set everything up and serve the site on an embedded Postgres and Redis
run: $(VENV)/.run manual-index
	@echo "In another terminal, \`source $(VENV)/bin/activate\` provides the command quartet."
	@$(BIN)/quartet run

## help: list these commands
help:
	@sed -n 's/^## /make /p' Makefile

## test: set everything up and go once through every feature, on real servers and in a browser
test: setup
	@QUARTET_TEST_EXAMPLES=few $(BIN)/python -m pytest $(EVERY_CORE) -m "not slow"

## test-slow: the other cases of each feature, most browser tests, installations, short soaks and all generated examples
test-slow: setup
	@$(BIN)/python -m pytest $(EVERY_CORE) $(SLOW_TIER)

## test-long: all other tests, which take minutes each
test-long: setup
	@$(BIN)/python -m pytest $(EVERY_CORE) -m long

## test-nearest: the part of test-slow that is nearest to what changed; BASE=COMMIT says since when
test-nearest: setup
	@files=$$($(BIN)/python -m tests.nearest $(BASE)) && $(BIN)/python -m pytest $(EVERY_CORE) $(SLOW_TIER) $${files:?}

## test-all: every test once, which renews tests/durations.json
test-all: setup
	@$(BIN)/python -m pytest $(EVERY_CORE) --write-durations $(if $(PART),$(or $(TESTS_OF_$(PART)),$(error PART is browser or plugins or rest)) --ignore-glob='*/clients' --ignore=$(ENGINE_TESTS))

## test-quick: the tests of `make test` that need no browser and are not marked `chaos`
test-quick: setup
	@QUARTET_TEST_EXAMPLES=few $(BIN)/python -m pytest $(EVERY_CORE) -m "not slow and not browser and not chaos"

## coverage: the lines and branches that `make test` reaches, report in .cache/coverage/html; TESTS=tests/host measures other tests
TESTS ?= -m "not slow"
coverage: setup
	@$(BIN)/coverage erase
	@QUARTET_TEST_EXAMPLES=few $(BIN)/coverage run -m pytest $(EVERY_CORE) $(TESTS); status=$$?; \
	  $(BIN)/coverage combine --quiet && $(BIN)/coverage report && $(BIN)/coverage html && exit $$status

## release-check: all tests once, the first tier in each other setting, short soaks, real clients, WebKit, Firefox and Kubernetes; a second call runs the steps that have not passed, and OPTIONS=--help lists the options
release-check: setup
	@CI=true .ci/list-not-run $(BIN)/python -m tests.release_check $(RELEASE_STEPS) $(OPTIONS)

list-release-only:
	@echo "NOT RUN: other Pythons, hypercorn, poolers, dependency ranges, soaks, real clients, WebKit, Firefox, and Kubernetes' storage tests and control plane: make release-check"

## test-pythons: all tests on every supported Python, from conda-forge; PYTHONS=3.15 chooses one, TIER=test the first tier
TIER ?= test test-slow test-long
test-pythons: setup
	@for version in $(PYTHONS); do \
	  programs=$$($(BIN)/python -m tests.dependencies.toolchains python $$version) && \
	  $(MAKE) --no-print-directory $(TIER) PYTHON="$$programs/python$$version" || failed="$$failed $$version"; \
	done; test -z "$$failed" || { echo "Failed on Python$$failed"; exit 1; }

## test-hypercorn: all tests, with every host on hypercorn
test-hypercorn: setup
	@QUARTET_TEST_ENGINE=hypercorn $(BIN)/python -m pytest $(EVERY_CORE)

## test-cluster: the plugins' tests that use Redis or Postgres, on a Redis Cluster and behind PgBouncer
test-cluster: setup
	@QUARTET_TEST_SERVERS=cluster,pgbouncer $(BIN)/python -m pytest $(EVERY_CORE) tests/plugins

## test-upgrades: upgrades of Liveboard from the last release, behind further proxies and paths
test-upgrades: setup
	@QUARTET_TEST_PROXIES=others $(BIN)/python -m pytest $(EVERY_CORE) tests/browser/test_liveboard_deployed.py

## test-clients: all of the following
test-clients: test-clients-raft test-kubernetes-storage test-kubernetes-cluster test-clients-gateway test-clients-frontrow test-clients-sign-in

## test-clients-raft: install etcd, promtool, kube-apiserver, Patroni, etcd3gw and npm's etcd3 under .cache/clients, and judge Raft's store with them
test-clients-raft: setup
	@$(BIN)/python -m tests.plugins.raft.clients.installed
	@$(BIN)/python -m pytest tests/plugins/raft/clients --ignore=$(KUBERNETES_TESTS)

## test-kubernetes-storage: build Kubernetes' own storage tests under .cache/clients, and run them on Raft's store
test-kubernetes-storage: setup
	@$(BIN)/python -m tests.plugins.raft.clients.installed --kubernetes-storage
	@$(BIN)/python -m pytest $(KUBERNETES_TESTS)/test_storage.py $(KUBERNETES_TESTS)/test_storage_results.py

## test-kubernetes-cluster: install kubeadm and a control plane under .cache/clients, run it on Raft's store through restarts and kills, and follow the manual's move from etcd
test-kubernetes-cluster: setup
	@$(BIN)/python -m tests.plugins.raft.clients.installed --kubernetes-cluster
	@$(BIN)/python -m pytest $(KUBERNETES_TESTS)/test_cluster.py $(KUBERNETES_TESTS)/test_manual.py

## test-clients-gateway: install Codex, Claude Code, Cline, Continue, crewAI, aider, llm, the AI SDK and a real model under .cache/clients, run them with the gateway, judge the import with LiteLLM, and the rules for models with Pydantic AI
test-clients-gateway: setup
	@$(BIN)/python -m tests.plugins.gateway.clients.installed
	@$(BIN)/python -m tests.plugins.gateway.clients.real_litellm
	@$(BIN)/python -m pytest tests/plugins/gateway/clients

## test-clients-frontrow: install Kafka and stripe-mock under .cache/clients, send FrontRow's events through SASL, TLS, ACLs and a kill, and let Stripe's mock judge its requests
test-clients-frontrow: setup
	@$(BIN)/python -m tests.plugins.frontrow.clients.broker
	@$(BIN)/python -m tests.plugins.frontrow.clients.stripes_mock
	@$(BIN)/python -m pytest tests/plugins/frontrow/clients

## test-clients-sign-in: install Keycloak, Dex, Gitea and oauth2-proxy under .cache/clients, and sign in there in a browser
test-clients-sign-in: setup
	@$(BIN)/python -m tests.browser.clients.sign_in_stack
	@$(BIN)/python -m pytest tests/browser/clients

## test-engines: use a board, the proofs and the shop in WebKit and Firefox; fails without Debian's firefox-esr, webkit2gtk-driver and xvfb
test-engines: setup
	@$(BIN)/python -m tests.browser.engines.programs
	@CI=true $(BIN)/python -m pytest $(ENGINE_TESTS)

## test-recordings: judge the gateway and the simulated providers by recordings of real providers; the first run fetches them from GitHub
test-recordings: setup
	@$(BIN)/python -m tests.plugins.gateway.real_answers

## format: format Python and JavaScript, and sort the imports
format: setup
	@$(BIN)/ruff check --quiet --select I --fix .
	@$(BIN)/ruff format .
	@if command -v npm >/dev/null; then npm run --silent format; \
	else echo "COULD NOT RUN: the scripts are not formatted, because there is no npm here"; fi

## lint: format, lint, types, import rules, and what the oldest supported browsers lack
lint: setup
	@$(BIN)/ruff format --check .
	@$(BIN)/ruff check .
	@$(BIN)/mypy --platform darwin --cache-dir .mypy_cache/darwin & $(BIN)/mypy; status=$$?; wait $$! && exit $$status
	@$(BIN)/mypy make_venv.py
	@$(BIN)/lint-imports
	@if command -v npm >/dev/null; then \
	  node_modules/.bin/tsc -p tsconfig.json && npm run --silent lint && npm run --silent browsers; \
	else echo "COULD NOT RUN: the types, lint and format of the scripts and their fit to the oldest browsers are not checked, for there is no npm here"; fi

## audit: whether pins fit, licences are allowed and nothing installed has a known vulnerability
audit: setup
	@$(BIN)/python -m tests.audit

MINUTES ?= 10
SEED ?= 0

## soak: the judges of FrontRow, the gateway and Liveboard, then load on all plugins while things are broken at random, which writes docs/reports/soak.md
soak: soak-life soak-month soak-board
	@$(BIN)/python -m tests.soak --minutes $(MINUTES) --seed $(SEED) --workers 2 --report docs/reports/soak.md

## soak-short: the same for about two minutes each, without a report
soak-short: setup
	@$(BIN)/python -m tests.plugins.frontrow.life --minutes 2 --seed $(SEED) --workers 2 --kills
	@$(BIN)/python -m tests.plugins.gateway.month --short --workers 2
	@$(BIN)/python -m tests.plugins.liveboard.twice --seeds 300
	@$(BIN)/python -m tests.plugins.liveboard.twice --seeds 100 --about identity
	@$(BIN)/python -m tests.soak --minutes 2 --seed $(SEED) --workers 2

## soak-life: the judge alone: random lives of performances on two workers, with kill -9 (needs libfaketime)
soak-life: setup
	@$(BIN)/python -m tests.plugins.frontrow.life --minutes $(MINUTES) --seed $(SEED) --workers 2 --kills

## soak-month: the gateway's judge: a team's month on two workers, with new prices, an upgrade and kill -9 (needs libfaketime)
soak-month: setup
	@$(BIN)/python -m tests.plugins.gateway.month --workers 2

## soak-board: Liveboard's judge: 10,000 stories of people, each with and without compaction; also runs soak-storm
soak-board: soak-storm
	@$(BIN)/python -m tests.plugins.liveboard.twice --seeds 10000
	@$(BIN)/python -m tests.plugins.liveboard.twice --seeds 2000 --about identity

## soak-storm: a minute of kill -9 under Liveboard, which writes docs/reports/liveboard-storm.md
soak-storm: setup
	@$(BIN)/python -m tests.plugins.liveboard.storm --seconds 60 --seed $(SEED) --report docs/reports/liveboard-storm.md

## soak-cluster: five minutes of load on the deployment of deploy/cluster while each part fails once, which writes docs/reports/soak-cluster.md (needs nginx and PgBouncer)
soak-cluster: MINUTES = 5
soak-cluster: setup
	@$(BIN)/python -m tests.soak.cluster --minutes $(MINUTES) --seed $(SEED) --report docs/reports/soak-cluster.md

## autobahn: Autobahn's WebSocket test suite against the native engine, summary in docs/reports/autobahn.md (needs CPython 2.7)
## autobahn-short: the same with fewer sizes of compressed messages, without a report
autobahn autobahn-short: setup
	@$(BIN)/python -m tests.autobahn.run $(if $(filter autobahn-short,$@),--short)

## bench: measure the speed targets and the correctness counts (under 20 minutes), report in docs/reports/benchmarks.md and on /benchmarks
## bench-all: the same, and the figures without a target (over an hour)
## bench-quick: measure the targets in few rounds and print them (about five minutes); the report stays as it is
bench bench-all bench-quick: setup $(VENV)/.benchmarks
	@$(BIN)/python -m benchmarks.gateway_rivals smg
	@$(BIN)/python -m benchmarks.liveboard_yjs
	-@$(BIN)/python -m tests.plugins.raft.clients.installed --only-etcd
	@$(BIN)/python -m benchmarks $(if $(filter bench-all,$@),--all) $(if $(filter bench-quick,$@),--headlines)

## sweep: time every route and command at two sizes, and write docs/reports/sweep.md
sweep: setup
	@$(BIN)/python -m benchmarks.sweep

## bench-peers: install LiteLLM, Portkey and pretix under .cache/peers, and measure beside them
bench-peers: setup $(VENV)/.benchmarks
	@$(BIN)/python -m benchmarks.gateway_rivals
	@$(BIN)/python -m benchmarks.pretix --install
	@$(BIN)/python -m benchmarks --peers

## lock: move the tested versions forward to releases that are at least DAYS=7 days old, then run the tests on them
DAYS ?= 7
lock: $(VENV)/.ready
	@$(BIN)/python -m tests.dependencies.lock $(DAYS)
	@$(MAKE) --no-print-directory setup
	@$(BIN)/python -m tests.example_models
	@$(MAKE) --no-print-directory test-all

## test-newest: the first tier on the newest dependencies that pyproject.toml allows; ON=3.15 chooses another Python
## test-lowest: the same on the oldest dependencies that pyproject.toml allows
test-newest test-lowest: setup
	@$(BIN)/python -m tests.dependencies.ranges $(subst test-,,$@) $(if $(ON),--python $(ON))

## setup: build .venv and node_modules with everything that the other targets need
setup: $(VENV)/.ready $(NODE_PACKAGES) manual-index

manual-index: $(VENV)/.run
	@$(BIN)/python -m host.site.manual.indexing .

node_modules/.package-lock.json: package-lock.json
	@echo "Installing Node's packages for tests and checks (once) ..."
	@npm ci --silent --no-audit --no-fund

# No step installs anything but the versions of the lock files, whatever was published since; pip is the one of the Python.
PIP := $(BIN)/python -m pip --disable-pip-version-check --quiet

$(VENV)/.run: run.lock pyproject.toml
	@echo "Setting up $(VENV) (once) ..."
ifdef IS_CHOSEN
	@$(PYTHON) make_venv.py $(VENV) --this-python
else
	@# In this folder, a version manager such as pyenv runs no Python at all if it lacks the one of .python-version.
	@python=$$(cd / && $(PYTHON) -c 'import sys; print(sys.executable)') && "$$python" make_venv.py $(VENV)
endif
	@$(PIP) install --require-hashes --requirement run.lock
	@$(PIP) install --no-deps --no-build-isolation --editable .
	@touch $@

$(VENV)/.ready: $(VENV)/.run requirements.lock
	@echo "Adding what tests and checks need to $(VENV) (once) ..."
	@# The tests import a small part of these packages, and compiling all of them takes a minute.
	@# The lock file is complete. Without --no-deps, an older pip takes Selenium's `urllib3[socks]` for an unpinned package.
	@$(PIP) install --no-compile --no-deps --require-hashes --requirement requirements.lock
	@touch $@

# The peer that has no wheel is built with the setuptools that is there, not with the newest.
$(VENV)/.benchmarks: $(VENV)/.ready benchmarks.lock
	@$(PIP) install --require-hashes --no-build-isolation --requirement benchmarks.lock
	@touch $@

clean:
	@rm -rf .venv .venv-* .cache dist
