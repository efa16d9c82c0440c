# Every goal sets up what it needs: a virtual environment in .venv with the pinned dependencies.

# Preferably the Python of the distribution: pyenv builds it without optimizations, so that requests take a third longer.
# There is no Ray yet for Python 3.15.
PYTHON ?= $(shell for each in /usr/bin/python3 python3; do \
	$$each -c 'import ensurepip, sys; sys.exit(not (3, 11) <= sys.version_info < (3, 15))' 2> /dev/null && break; \
	done; echo $$each)
BIN := .venv/bin
# Without a fresh environment, Sphinx would report a broken link only once.
SPHINX := $(BIN)/sphinx-build --conf-dir docs --quiet --fail-on-warning --fresh-env
FAST_TESTS := --numprocesses=2 --hypothesis-profile=quick -m "not (ray or testbed or browser or slow)"
# Tracing slows processes down, so that tests in real time would fail.
COVERED_TESTS := --numprocesses=2 --hypothesis-profile=quick -m "not (ray or testbed or browser)"
# Each is a version or the path of an interpreter. uv downloads a version that this machine lacks.
OLDEST_PYTHON ?= 3.11
NEWEST_PYTHON ?= 3.14

# Runs and tests start many processes. Without bytecode, each would compile the code again.
export PYTHONDONTWRITEBYTECODE =
test test-long: export PATH := $(PATH):$(abspath $(BIN))

.PHONY: demo test test-long before-tests test-fast test-versions test-oldest test-newest coverage
.PHONY: check packages chromium etcd ssh bytecode docs reference measurement scorecard pictures site bench clean

demo: .venv/runs ## Compare JPaxos and S-Paxos as Ray actors; print a table, write the report
	$(BIN)/paxoscope run intro

# Three processes for two cores: tests with Ray or a browser wait for a part of their time.
test: before-tests ## All checks, and the tests of every feature
	$(BIN)/pytest --numprocesses=3

# The long tests on test beds run alone. They take all cores for minutes, or measure them.
test-long: before-tests ## The same, with more seeds, more values and long commands
	@$(MAKE) --no-print-directory ssh
	$(BIN)/pytest --long -m "not testbed" --numprocesses=3; others=$$?; $(BIN)/pytest --long -m testbed && exit $$others

before-tests:
	@$(MAKE) --no-print-directory --jobs=2 check packages bytecode

test-fast: .venv/ready ## For daily work: without Ray, browser and long simulations
	$(BIN)/ruff check .
	$(BIN)/pytest $(FAST_TESTS)

test-versions: test-oldest test-newest ## The fast tests at both ends of the versions that pyproject.toml allows

# These environments ignore constraints.txt. They are built anew each time, because the newest versions change.
test-oldest: .venv/ready ## The fast tests on the oldest Python, with the oldest direct dependencies
	$(BIN)/uv venv --quiet --clear --seed --python $(OLDEST_PYTHON) .venv/oldest
	$(BIN)/uv pip install --quiet --python .venv/oldest --resolution lowest-direct --editable '.[dev]'
	.venv/oldest/bin/pytest $(FAST_TESTS)

test-newest: .venv/ready ## The fast tests on the newest Python, with the newest dependencies
	$(BIN)/uv venv --quiet --clear --seed --python $(NEWEST_PYTHON) .venv/newest
	$(BIN)/uv pip install --quiet --python .venv/newest --resolution highest --editable '.[dev]'
	.venv/newest/bin/pytest $(FAST_TESTS)

coverage: .venv/ready ## Which lines and branches the tests without Ray and browser reach
	rm -rf build/coverage
	$(BIN)/coverage run -m pytest $(COVERED_TESTS)
	$(BIN)/coverage combine --quiet
	$(BIN)/coverage report
	$(BIN)/coverage html

check: .venv/ready ## Style of Python and JavaScript, types, import directions, and the links of the manual
	$(BIN)/ruff check .
	$(BIN)/ruff format --check .
	DENO_NO_UPDATE_CHECK=1 $(BIN)/deno lint --quiet
	$(BIN)/mypy
	$(BIN)/lint-imports
	$(SPHINX) --builder dummy . build/links

packages: chromium .venv/ready ## etcd comes last, because apt has one lock
	@$(MAKE) --no-print-directory etcd

chromium: ## For the tests in a browser: installed where it is missing and may be
	@command -v chromium-headless-shell > /dev/null || command -v chromium > /dev/null || \
		{ [ "$$(id -u)" = 0 ] && apt-get update -q && apt-get install -yq chromium-headless-shell; } > /dev/null 2>&1 || \
		echo "There is no chromium, and it cannot be installed here: the tests in a browser are skipped."

# Debian would start etcd as a service. So the package is only unpacked, and its program goes into .venv.
etcd: .venv/ready ## For the tests of real systems: etcd, nft to cut links, and strace to slow its disk
	@command -v etcd > /dev/null || [ -x $(BIN)/etcd ] || \
		{ folder=$$(mktemp -d) && trap 'rm -rf "$$folder"' EXIT && { [ "$$(id -u)" != 0 ] || apt-get update -q; } && \
		(cd "$$folder" && apt-get download -q etcd-server && dpkg-deb --extract etcd-server_*.deb .) && \
		mv "$$folder/usr/bin/etcd" $(BIN)/etcd; } > /dev/null 2>&1 || \
		echo "There is no etcd, and it cannot be installed here: its tests are skipped."
	@{ command -v nft && command -v strace; } > /dev/null || \
		{ [ "$$(id -u)" = 0 ] && apt-get update -q && apt-get install -yq nftables strace; } > /dev/null 2>&1 || \
		echo "There is no nft or strace, and it cannot be installed here: the tests of etcd's links or disk are skipped."

# Debian would start sshd as a service. So only what it depends on is installed, and it is unpacked into .venv.
# The hosts of that test have no network, so pip finds there what it needs to build Paxoscope.
ssh: .venv/ready ## For the long test of Ray's cluster launcher: sshd, rsync, ip, nft and setuptools
	@command -v sshd > /dev/null || [ -x /usr/sbin/sshd ] || [ -x $(BIN)/sshd ] || \
		{ [ "$$(id -u)" = 0 ] && folder=$$(mktemp -d) && trap 'rm -rf "$$folder"' EXIT && apt-get update -q && \
		(cd "$$folder" && apt-get download -q openssh-server) && \
		apt-get satisfy -yq --no-install-recommends "$$(dpkg-deb --field "$$folder"/*.deb Depends)" && \
		dpkg-deb --extract "$$folder"/*.deb .venv/openssh && ln -sf ../openssh/usr/sbin/sshd $(BIN)/sshd; } > /dev/null 2>&1 || \
		echo "There is no sshd, and it cannot be unpacked here: the tests over ssh are skipped."
	@{ command -v ssh && command -v rsync && command -v ip && command -v nft; } > /dev/null || \
		{ [ "$$(id -u)" = 0 ] && apt-get update -q && apt-get install -yq openssh-client rsync iproute2 nftables; } > /dev/null 2>&1 || \
		echo "There is no ssh, rsync, ip or nft, and it cannot be installed here: the tests over ssh are skipped."
	@ls .venv/wheels/setuptools-*.whl > /dev/null 2>&1 || \
		$(BIN)/python -m pip download --quiet --disable-pip-version-check --dest .venv/wheels 'setuptools>=77' || \
		echo "setuptools cannot be downloaded here: the tests over ssh are skipped."

bytecode: .venv/ready ## Of all that tests import, while mypy leaves a core idle
	@$(BIN)/pytest --collect-only > /dev/null 2>&1 || true # The tests themselves report errors.

docs: .venv/ready ## The manual as a web site, with a search
	rm -rf build/manual
	$(SPHINX) --doctree-dir build/doctrees . build/manual
	@echo "Open build/manual/index.html. The search shows excerpts if you serve it:"
	@echo "python3 -m http.server --bind 127.0.0.1 --directory build/manual"

reference: .venv/ready ## Write docs/reference from the declarations in the code
	$(BIN)/python -m docs.generator

measurement: .venv/ready ## Measure real hosts anew, and store that with the package
	rm -rf build/measurement
	$(BIN)/paxoscope reproduce measured --quick --out build/measurement
	$(BIN)/python -m docs.generator.measurement build/measurement

scorecard: .venv/ready ## Validate the model anew, and store the errors that the product and the manual state
	rm -rf build/validation
	$(BIN)/paxoscope reproduce validation --out build/validation
	$(BIN)/python -m docs.generator.scorecard build/validation
	$(BIN)/python -m docs.generator

pictures: .venv/ready ## Make the modelled results of the manual anew, and draw its pictures of them and of the dashboard
	rm -rf build/pictures
	$(BIN)/paxoscope reproduce --quick --out build/pictures/reproduction-quick
	$(BIN)/paxoscope reproduce family --figure designs --out build/pictures/reproduction-family
	$(BIN)/paxoscope run raft_relief --out build/pictures/raft_relief
	$(BIN)/paxoscope run slow_hosts --out build/pictures/slow_hosts
	$(BIN)/python -m docs.generator.pictures build/pictures
	$(BIN)/paxoscope run intro --out build/pictures/results/intro
	$(BIN)/python -m docs.generator.screens build/pictures/results

site: .venv/ready ## The playground as a web site, in the folder site
	$(BIN)/paxoscope site site

bench: .venv/ready ## What the protocols reach on this machine
	$(BIN)/paxoscope bench

clean: ## Remove the virtual environment and what the tools left
	rm -rf .venv .mypy_cache .ruff_cache .pytest_cache .hypothesis .import_linter_cache build *.egg-info

# What runs need, and with `ready` also the tools of development.
.venv/runs .venv/ready: pyproject.toml constraints.txt
	@$(PYTHON) -c 'import sys; sys.exit(sys.version_info < (3, 11))' || \
		{ echo "paxoscope needs Python 3.11 or newer; $$($(PYTHON) --version 2>&1) found. Try make PYTHON=python3.12"; exit 1; }
	$(PYTHON) -m venv .venv
	$(BIN)/python docs/start/install.py '.$(if $(filter .venv/ready,$@),[dev])'
	@# Compile what a run imports. All packages would take a minute.
	@$(BIN)/python -c 'import experiments.cli.run, experiments.runner.on_ray.ray_backend, dashboards.report.suite_report'
	@touch .venv/runs $@
