# Every goal sets up what it needs: a virtual environment in .venv with the pinned dependencies.

BIN := .venv/bin
CHECK_PYTHON := docs/start/check_python.py
PYTHON_VERSION := $(shell cat .python-version)
# Keep the Python of an existing .venv. Otherwise prefer the distribution's: pyenv builds Python without optimizations, so
# requests take a third longer. If none is supported, the last one reports why.
ifndef PYTHON
PYTHON := $(shell for each in "$(realpath $(BIN)/python)" /usr/bin/python3 python$(PYTHON_VERSION) python3; do \
	"$$each" $(CHECK_PYTHON) 2> /dev/null && break; done; echo "'$$each'")
endif
PYTHON_OBSTACLE = $(shell reason=$$($(PYTHON) $(CHECK_PYTHON) 2>&1) || echo "$$reason")
REQUIRE_PYTHON = $(if $(PYTHON_OBSTACLE),$(error $(PYTHON_OBSTACLE)))
# Without a fresh environment, Sphinx would report a broken link only once.
SPHINX := $(BIN)/sphinx-build --conf-dir docs --quiet --fail-on-warning --fresh-env
# Runs the tests that match a marker expression, and records their durations in build/tests.
tests = pytest -m "$(1)" --junit-xml=build/tests/$(2).xml
# We use private parts of Ray, Dash and plotly.js. These tests add a job and a page to the Ray sweep of `make test`.
VERSION_TESTS := \
	tests/experiments/jobs/test_submit_on_ray.py::test_a_suite_runs_on_the_cluster_and_its_results_are_fetched \
	tests/gallery/test_first_screen_is_short.py::test_the_first_screen_is_two_figures_a_table_and_at_most_40_words[protocols-across-regions]
# Runs and tests start many processes. Without bytecode, each would compile the code again.
export PYTHONDONTWRITEBYTECODE =
test-system test-long test-published: export PATH := $(PATH):$(abspath $(BIN))

.PHONY: demo test test-system test-long test-mutants test-published test-versions test-oldest test-newest coverage
.PHONY: check lint links packages chromium bubblewrap etcd ssh latex bytecode docs reference measurement scorecard pictures site bench clean clear-venv

demo: .venv/runs ## Compare JPaxos and S-Paxos as Ray actors; print a table, write the report
	$(BIN)/paxoscope run intro

test: .venv/ready ## The linters, the fast tests of every package, and one sweep on Ray
	@$(MAKE) --no-print-directory --jobs=2 lint bytecode
	$(BIN)/$(call tests,not system,fast) --numprocesses=2

# Three processes for two cores: tests with Ray or a browser wait for a part of their time.
test-system: .venv/ready ## Ray faults, test beds, etcd, browsers, the manual's commands and slow simulations
	@$(MAKE) --no-print-directory --jobs=2 packages links
	$(BIN)/$(call tests,system,system) --numprocesses=3

# Some long tests take minutes of CPU time, and share the cores. They get three times the usual timeout.
test-long: packages ## What the two goals above leave out: fresh seeds, all variants and long commands
	@$(MAKE) --no-print-directory ssh
	@$(MAKE) --no-print-directory latex
	$(BIN)/$(call tests,long and not alone,long) --long --timeout=1800 --durations=20 --numprocesses=3; others=$$?; \
		$(BIN)/$(call tests,alone,long-alone) --long && exit $$others

test-mutants: .venv/ready ## For releases: the checker must find every deliberate bug, and pass every built-in protocol
	$(BIN)/$(call tests,release,mutants) --long --numprocesses=auto --dist=worksteal tests/actors/checker

# One process: these tests use all cores, or measure them.
test-published: ssh ## For releases: recompute the scorecard, the findings and both quick reproductions
	$(BIN)/$(call tests,release,published) --long --ignore=tests/actors/checker

test-versions: test-oldest test-newest ## The fast tests, a job and a page at both ends of the versions that pyproject.toml allows

# These environments ignore constraints.txt. They are built anew each time, because the newest versions change.
define test_with
$(BIN)/uv venv --quiet --clear --seed --python $(BIN)/python .venv/$(1)
$(BIN)/uv pip install --quiet --python .venv/$(1) --resolution $(2) --editable '.[dev]'
.venv/$(1)/bin/$(call tests,not system,$(1)) --numprocesses=2
.venv/$(1)/bin/pytest $(VERSION_TESTS)
endef

test-oldest: chromium .venv/ready ## The oldest direct dependencies
	$(call test_with,oldest,lowest-direct)

test-newest: chromium .venv/ready ## The newest dependencies
	$(call test_with,newest,highest)

# `flaky` marks the Ray, test bed and browser tests, which coverage would slow too much.
coverage: .venv/ready ## Which lines and branches the tests without Ray and browser reach
	rm -rf build/coverage
	$(BIN)/coverage run -m $(call tests,not flaky,coverage) --numprocesses=2 --ignore=tests/test_end_to_end.py
	$(BIN)/coverage combine --quiet
	$(BIN)/coverage report
	$(BIN)/coverage html

check: lint links ## All static checks

lint: .venv/ready ## Style of Python and JavaScript, types and import contracts
	$(BIN)/ruff check .
	$(BIN)/ruff format --check .
	DENO_NO_UPDATE_CHECK=1 $(BIN)/deno lint --quiet
	$(BIN)/mypy
	$(BIN)/lint-imports

links: .venv/ready ## The links of the manual
	$(SPHINX) --builder dummy . build/links

packages: chromium .venv/ready ## One after the other, because apt has one lock
	@$(MAKE) --no-print-directory bubblewrap
	@$(MAKE) --no-print-directory etcd

chromium: ## For the tests in a browser: installed where it is missing and may be
	@command -v chromium-headless-shell > /dev/null || command -v chromium > /dev/null || \
		{ [ "$$(id -u)" = 0 ] && apt-get update -q && apt-get install -yq chromium-headless-shell; } > /dev/null 2>&1 || \
		echo "There is no chromium, and it cannot be installed here: the tests in a browser are skipped."

bubblewrap: ## For the tests of the grader's sandbox: installed where it is missing and may be
	@command -v bwrap > /dev/null || \
		{ [ "$$(id -u)" = 0 ] && apt-get update -q && apt-get install -yq bubblewrap; } > /dev/null 2>&1 || \
		echo "There is no bubblewrap, and it cannot be installed here: the tests of the sandbox are skipped."

latex: ## For the long test of the exported LaTeX: pdflatex, booktabs and siunitx
	@kpsewhich siunitx.sty > /dev/null 2>&1 || \
		{ [ "$$(id -u)" = 0 ] && apt-get update -q && \
		apt-get install -yq --no-install-recommends texlive-latex-recommended texlive-science; } > /dev/null 2>&1 || \
		echo "There is no pdflatex with siunitx, and it cannot be installed here: the tests of LaTeX are skipped."

# Debian would start etcd as a service. So the package is only unpacked, and its program goes into .venv.
etcd: .venv/ready ## For the tests of external systems: etcd, nft to cut links, and strace to slow its disk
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

measurement: .venv/ready ## Measure real hosts anew, as root, and store that with the package
	rm -rf build/measurement
	$(BIN)/paxoscope reproduce measured --quick --out build/measurement
	$(BIN)/paxoscope reproduce measured --quick --out build/measurement \
		--figure real_links --figure real_unloaded --figure real_crashes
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
	$(BIN)/paxoscope run gain_and_price --out build/pictures/results/gain_and_price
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
	$(REQUIRE_PYTHON)
	$(PYTHON) -m venv .venv
	$(BIN)/python docs/start/install.py '.$(if $(filter .venv/ready,$@),[dev])'
	@# Compile what a run imports. All packages would take a minute.
	@$(BIN)/python -c 'import experiments.cli.run, experiments.runner.on_ray.ray_backend, dashboards.report.suite_report'
	@touch .venv/runs $@

installation_of = $(shell $(1) -c 'import os, sys; print(os.path.realpath(sys.base_prefix), sys.version_info[:2])' 2> /dev/null)
ifneq ($(call installation_of,$(PYTHON)),$(call installation_of,$(BIN)/python))
# The interpreter has changed, and venv would keep its links to the old one.
.venv/runs .venv/ready: clear-venv
endif

clear-venv:
	$(REQUIRE_PYTHON)
	@[ ! -d .venv ] || echo "Rebuilding .venv, because it has another Python than "$(PYTHON)
	@rm -rf .venv
