# Luna. `make` lists the targets with the descriptions after ##.
SHELL   := /bin/bash
.SHELLFLAGS := -o pipefail -c
GO      ?= go
# The version is read once, because a commit can be added during a long target.
ifndef VERSION
VERSION := $(shell packaging/describe.sh version)
endif
LDFLAGS := -s -w -X main.version=$(VERSION)
# Static binaries, because luna-install runs in an initrd without libc.
export CGO_ENABLED ?= 0
# All go commands use -trimpath, also in tests. Otherwise each package would be compiled twice.
export GOFLAGS := $(sort $(shell $(GO) env GOFLAGS 2>/dev/null) -trimpath)
# Fewer garbage collections speed up the compiler, the linters and the unit tests. See also test/cost.sh.
LESS_GC := GOGC=400

.DEFAULT_GOAL := help
.PHONY: help deps build build-native install install-client install-head packages release generate check test test-steps test-changed race lint pictures bench bench-limits bench-scale bench-import bench-imagetest bench-rebuild bench-sync bench-redfish bench-boot bench-kernel bench-cluster bench-root bench-swarm demo vagrant-test rocky-test distributions soak soak-jobs clean

# The targets that install Debian packages say (root). On other systems, they run in a container.
# CONTAINER=podman or CONTAINER=docker asks for the container on any system, and for any target.
NEED_DEBIAN := check lint $(shell sed -n 's/^\([a-z-]*\):.*(root)$$/\1/p' Makefile)
CONTAINER ?= $(if $(filter $(NEED_DEBIAN),$(MAKECMDGOALS)),$(shell test/lab/deps.sh --supported || echo auto))

ifneq ($(and $(CONTAINER),$(MAKECMDGOALS)),)
.PHONY: in-container $(MAKECMDGOALS)
$(MAKECMDGOALS): in-container
	@:
in-container:
	@GO='$(GO)' test/container.sh '$(CONTAINER)' $(MAKECMDGOALS)
else # until the end of the file

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-15s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

deps: ## install the missing packages for all suites with apt (root)
	@test/lab/deps.sh

# A head also has the installer for the other architecture.
OTHER = $(if $(filter arm64,$(shell $(GO) env GOARCH)),amd64,arm64)

build: build-native ## build bin/luna, bin/luna-install, and the installer for the other architecture
	GOARCH=$(OTHER) $(LESS_GC) $(GO) build -ldflags '$(LDFLAGS)' -o bin/luna-install-$(OTHER) ./cmd/luna-install

build-native:
	$(LESS_GC) $(GO) build -ldflags '$(LDFLAGS)' -o bin/luna ./cmd/luna
	$(LESS_GC) $(GO) build -ldflags '$(LDFLAGS)' -o bin/luna-install ./cmd/luna-install

PREFIX ?= /usr
BIN    ?= bin
LUNA   ?= bin/luna
SHARE  := $(DESTDIR)$(PREFIX)/share
LIB    := $(DESTDIR)$(PREFIX)/lib

install: build install-client install-head ## install everything to $(DESTDIR)$(PREFIX), and the configuration to $(DESTDIR)/etc
ifeq ($(DESTDIR),)
	@# A machine without systemd can run `luna agent` directly.
	-! command -v systemd-sysusers >/dev/null || systemd-sysusers $(LIB)/sysusers.d/luna.conf
	-! command -v systemd-tmpfiles >/dev/null || systemd-tmpfiles --create $(LIB)/tmpfiles.d/luna.conf
	$(LIB)/luna/raise-limits
	[ ! -d /run/systemd/system ] || systemctl daemon-reload
	@echo "luna: a head also needs iPXE, rsync, ssh, xz and lz4. Start the agent: systemctl enable --now luna (without systemd: luna agent)"
	@echo "luna: a running agent keeps its version until: systemctl restart luna"
endif

# install-client and install-head install the files of the packages luna-client and luna.
install-client:
	install -D -t $(DESTDIR)$(PREFIX)/bin $(BIN)/luna
	ln -sf luna $(DESTDIR)$(PREFIX)/bin/lpower
	ln -sf luna $(DESTDIR)$(PREFIX)/bin/lchroot
	install -D -t $(LIB)/luna packaging/slurm/slurm-reboot
	install packaging/slurm/slurm-power $(LIB)/luna/slurm-suspend
	install packaging/slurm/slurm-power $(LIB)/luna/slurm-resume
	install -t $(LIB)/luna packaging/clustershell/clustershell-groups
	install -D -m 644 -t $(DESTDIR)/etc/clustershell/groups.conf.d packaging/clustershell/luna-client.conf
	sed -i 's,/usr/lib/,$(PREFIX)/lib/,' $(DESTDIR)/etc/clustershell/groups.conf.d/luna-client.conf
	install -D -m 644 -t $(LIB)/systemd/system packaging/slurm/luna-slurm-reboot.*
	sed -i 's,=/usr/bin/luna ,=$(PREFIX)/bin/luna ,' $(LIB)/systemd/system/luna-slurm-reboot.service
	install -D -m 644 -t $(SHARE)/man/man1 docs/man/*.1
	cd $(SHARE)/man/man1 && gzip -9nf $(notdir $(wildcard docs/man/*.1))
	install -d $(SHARE)/bash-completion/completions $(SHARE)/zsh/site-functions $(SHARE)/fish/vendor_completions.d
	for p in luna lpower lchroot; do \
		$(LUNA) completion bash $$p >$(SHARE)/bash-completion/completions/$$p && \
		$(LUNA) completion zsh $$p >$(SHARE)/zsh/site-functions/_$$p && \
		$(LUNA) completion fish $$p >$(SHARE)/fish/vendor_completions.d/$$p.fish || exit 1; \
	done
	install -D -m 644 LICENSE $(SHARE)/doc/luna-client/copyright

install-head:
	install -D -t $(LIB)/luna $(BIN)/luna-install $(BIN)/luna-install-a*64 packaging/raise-limits
	install -D packaging/selinux/module.sh $(LIB)/luna/luna-selinux
	install -D -m 644 -t $(LIB)/systemd/system packaging/systemd/luna.service
	sed -i 's,=/usr/bin/luna ,=$(PREFIX)/bin/luna ,; s, /usr/lib/luna/, $(PREFIX)/lib/luna/,' $(LIB)/systemd/system/luna.service
	@# The services of Luna 1.2, for playbooks that start or reload them. Links in the package need no `systemctl enable`.
	ln -sf luna.service $(LIB)/systemd/system/lweb.service
	ln -sf luna.service $(LIB)/systemd/system/ltorrent.service
	install -D -m 644 packaging/systemd/tmpfiles.conf $(LIB)/tmpfiles.d/luna.conf
	install -D -m 644 packaging/systemd/sysusers.conf $(LIB)/sysusers.d/luna.conf
	install -D -m 644 -t $(LIB)/firewalld/services packaging/firewalld/*.xml
	install -D -m 644 -t $(SHARE)/selinux/packages/luna packaging/selinux/luna.*
	install -D -m 644 -t $(SHARE)/luna/prometheus packaging/prometheus/*
	cd examples && find cluster -type f -exec install -D -m 644 {} $(abspath $(SHARE))/luna/examples/{} \;
	chmod 755 $(SHARE)/luna/examples/cluster/configure-head
	ansible/install.sh $(SHARE)
	install -D -m 644 LICENSE $(SHARE)/doc/luna/copyright
	@# An existing configuration file is kept.
	[ -e $(DESTDIR)/etc/luna/agent.yaml ] || { \
		install -D -m 644 -t $(DESTDIR)/etc/luna packaging/agent.yaml && \
		if [ $(PREFIX) != /usr ]; then sed -i 's,^#installer: /usr,installer: $(PREFIX),' $(DESTDIR)/etc/luna/agent.yaml; fi; }

DIST ?= dist

packages: ## build the packages in dist; ARCH=amd64 FORMAT=deb selects packages
	@ARCHES='$(ARCH)' FORMATS='$(FORMAT)' GO='$(GO)' packaging/build.sh '$(VERSION)' '$(DIST)'

release: ## build packages, source archive, Ansible collection and checksums in dist/TAG; needs TAG=luna-NUMBER
	@GO='$(GO)' packaging/release.sh "$$TAG" '$(DIST)'

generate: ## write the generated files: manual, API description, list of metrics, version and options of the Ansible modules
	sed -i "s/^version: .*/version: $$(packaging/describe.sh number)/" ansible/galaxy.yml
	$(GO) test ./cmd/luna ./api ./agent/server ./agent/metrics ./diagnosis ./inventory ./fsm -run 'TestManual|TestTheFile|TestStoredFields|TestReleasedLogs' -update

SITE ?= site

.PHONY: docs
docs: ## build the manual as a searchable site that needs no server; installs MkDocs if it is missing (root)
	@test/lab/deps.sh --docs
	/usr/bin/python3 -B -m mkdocs build --site-dir '$(SITE)'
	@echo 'Open $(SITE)/index.html in a browser.'

# The packages without the lab. Only the first use lists them.
UNIT = $(eval UNIT := $(shell $(GO) list ./... | grep -v /luna/test; $(GO) list ./test/source ./test/internal/{release,results}))$(UNIT)
# The tests of the lab that `make test` runs. The suites have all others.
MAIN_JOB = '^Test(BootWhileAHeadFails|SecureBootOnRAID|UpgradeToThisSource|RollingUpgrade)$$'
# golangci-lint includes go vet.
TEST = $(LESS_GC) $(GO) test -vet=off -timeout 35m -exec '"$(CURDIR)/test/cost.sh" --package'
# The race detector needs cgo. The tags leave out C libraries that Luna does not use.
# By default, each program that a test starts would sleep for a second at its end.
RACETEST = GORACE=atexit_sleep_ms=0 CGO_ENABLED=1 $(TEST) -race -tags nosqlite,disable_libutp
# Prints the results of -json, and fails after an unexpected skip.
RESULTS = $(GO) run ./test/internal/results
# Go links each test program again at each run, unless it has a place for the programs. The names there must differ.
KEEP_LINKED = -o .cache/tests/ -ldflags '-s -w'
REPEATED_NAMES = $(shell printf '%s\n' $(UNIT) | awk -F / 'seen[$$NF]++')
# $(call measured,COMMAND) runs a command, and prints its CPU time and its most expensive packages.
measured = test/cost.sh 'make $@' $(SHELL) $(.SHELLFLAGS) '$(subst ','\'',$(1))'

check: lint ## lint, the unit tests and three agents in one process, without root
	$(TEST) -p 6 $(filter-out %/luna/agent,$(UNIT)) # most tests wait more than they compute
	$(TEST) ./agent -run 'TestAnyHeadMayDie$$'

test: ## install the missing packages, run the unit tests, and boot and upgrade clusters in the lab (root)
	@test/lab/deps.sh --test
	@$(call measured,$(MAKE) -s test-steps)

test-steps: build-native
	@# The packages that take longest start first, so that both cores have work until the end.
	@echo 'unit tests' && { \
		$(TEST) -json $(KEEP_LINKED) -p 6 ./agent ./consensus ./swarm ./installer ./bmc ./image/initrd $(filter-out $(REPEATED_NAMES),$(UNIT)) && \
		$(TEST) -json $(REPEATED_NAMES); } | $(RESULTS)
	@# One package at a time: two need as long on two cores, and more CPU time.
	@echo 'boots and an upgrade in QEMU' && $(TEST) -json $(KEEP_LINKED) -p 1 -run $(MAIN_JOB) ./test ./test/upgrade | $(RESULTS)

SINCE ?= HEAD

test-changed: ## run the unit tests that your uncommitted changes affect, or with SINCE=main those of a branch (root)
	@test/lab/deps.sh --test
	@$(call measured,$(test_changed))

# The lab runs bin/luna, so nearly every change would affect all of it.
test_changed = changed=$$(GO='$(GO)' test/changed.sh '$(SINCE)') || exit; \
	unit=$$(grep -xF $(addprefix -e ,$(UNIT)) <<<"$$changed") || { echo 'nothing has changed since $(SINCE)'; exit 0; }; \
	lab=$$(grep -vxF "$$unit" <<<"$$changed" | sed 's,.*/luna/,,'); \
	[ -z "$$lab" ] || echo 'left to make test and make suites:' $$lab; \
	echo 'unit tests' && $(TEST) -json -p 5 $$unit | $(RESULTS)

# The suites that can share the cores, the longest first.
SHARING = test-lab test-ansible test-packages test-race lint test-releases test-browser
.PHONY: suites suite-jobs $(SHARING) test-timing

PREPARED = -s --assume-old deps --assume-old build

suites: ## run the checks that make test leaves out: lint and all targets test-NAME (root)
	@$(MAKE) -s deps build
	@$(call measured,$(MAKE) $(PREPARED) --jobs 2 --output-sync=target $(SHARING); status=$$?; $(MAKE) $(PREPARED) test-timing && exit $$status)

# The jobs of the workflow for each change, as JSON.
suite-jobs:
	@jq -nc '$$ARGS.positional' --args test $(SHARING) test-timing

# The packages of the suites. test-lab has the rest, so a new package is never left out.
ANSIBLE_TESTS  = ./test/ansible ./test/vagrant
BROWSER_TESTS  = ./test/browser
PACKAGE_TESTS  = ./test/packages
RELEASE_TESTS  = ./test/upgrade ./test/migrate
TIMING_TESTS   = ./test/failover ./test/chaos ./test/bootkill ./test/bootstorm
OTHER_TESTS    = $(UNIT) $(shell $(GO) list $(ANSIBLE_TESTS) $(BROWSER_TESTS) $(PACKAGE_TESTS) $(RELEASE_TESTS) $(TIMING_TESTS))
LAB_TESTS      = $(filter-out $(OTHER_TESTS),$(shell $(GO) list ./test/...))

# $(call suite,ARGUMENTS) runs the tests of a suite.
suite = @echo 'make $@' && $(call measured,$(FILES) env $(TEST) -json -skip $(MAIN_JOB) $(1) | $(RESULTS))
# The suites that share the cores keep their files in memory. Like make test and the soak, test-timing waits for a real disk.
$(SHARING): FILES = test/tmpfs.sh

# These tests wait for most of their time. The longest packages start first.
test-lab: deps build ## test heads with simulated nodes, BMCs and switches, and the commands of the manual (root)
	$(call suite,-p 3 ./test ./test/sync ./test/manual $(LAB_TESTS))

test-ansible: deps build ## test the Ansible collection, and check the Vagrant site (root)
	$(call suite,$(ANSIBLE_TESTS))

test-browser: deps build ## test the web page and the site of the manual in Chromium (root)
	$(call suite,$(BROWSER_TESTS))

test-packages: deps build ## test the deb and rpm packages, make install and luna osimage test (root)
	$(call suite,$(PACKAGE_TESTS))

test-releases: deps build ## test the data of all releases, and the clients and the documented names of the last one (root)
	$(call suite,$(RELEASE_TESTS))

test-timing: deps build ## test failovers, floods, partitions and interrupted boots, one package at a time; needs an idle machine (root)
	$(call suite,-p 1 $(TIMING_TESTS))

# The simulations of swarm use one goroutine, so the race detector would only make them slower. So do all but one of the tests of fsm.
test_race = $(RACETEST) -json -skip '^Test(Simulated|LineupWithFaults)' ./consensus/... ./swarm/... | $(RESULTS) && \
	$(RACETEST) -json -run '^TestPreviewDuringCommands$$' ./fsm | $(RESULTS)

test-race: deps ## run the concurrent tests of consensus, fsm and swarm with the race detector (root)
	@echo 'make $@' && $(call measured,$(test_race))

# These tests change the addresses of heads, which provokes a harmless race in hashicorp/raft: see CONTRIBUTING.md.
RAFT_RACE = '^Test(HeadsExchangeAddresses|ConnectAfterNewAddresses)$$'

race: deps build ## run all unit tests with the race detector; PACKAGES="agent/... cli" selects (root)
	@$(call measured,$(RACETEST) -json -timeout 2h -skip $(RAFT_RACE) $(or $(addprefix ./,$(PACKAGES)),$(UNIT)) | $(RESULTS))

lint: ## run golangci-lint and actionlint (installs them), and flake8, mypy, shellcheck and tsc on new files
	@test/lab/deps.sh --lint
	test/lint-scripts.sh
	$(LESS_GC) $(GO) run github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
	$(LESS_GC) $(GO) run github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.16.0 run ./...

pictures: deps build-native ## make the pictures of the README and the manual from real heads (root)
	$(TEST) -count 1 ./test/browser -run TestPictures -update

bench-limits: deps build ## check the limits of time and memory in the lab; needs an idle machine (root)
	LUNA_LIMITS=1 $(TEST) -count 1 -p 1 -bench 'Idle$$|FirstPaint$$' -benchtime 1x ./test ./test/{ansible,bootkill,bootstorm,browser,failover,swarmbench}

bench: deps build ## run the benchmarks, with competitors in the same run (root)
	$(GO) test -run '^$$' -bench . -benchtime 3x ./...

METHODS ?= http aria2 libtorrent relay luna
FAULTS  ?= head-killed node-killed node-paused slow-node lossy-node late-nodes
NODES   ?= 36
HEADS   ?= 3
RUNS    ?= 3
RATE    ?= 10
SIZE    ?= 20
HEAD_RATE ?= 0
RACKS   ?= 0
UPLINK  ?= 0
SPREAD  ?= 0
LOCATE  ?= 1
IMAGES  ?= 1

bench-swarm: ## compare the delivery of images with other programs; METHODS="luna relay" FAULTS= NODES=12 HEADS=1 RUNS=1 RATE=1000 (Mbit/s) SIZE=1024 (MiB) RACKS=3 UPLINK=30 (Mbit/s) SPREAD=10 (s) LOCATE=0 IMAGES=2 select (root)
	@test/lab/deps.sh --bench
	$(GO) build -o bin/swarmbench ./test/swarmbench
	@# The priority reduces the influence of other programs.
	nice -n -10 bin/swarmbench -methods '$(METHODS)' -faults '$(FAULTS)' -nodes $(NODES) -heads $(HEADS) -runs $(RUNS) -rate $(RATE) -size $(SIZE) -head-rate $(HEAD_RATE) \
		-racks $(or $(RACKS),0) -uplink $(or $(UPLINK),0) -spread $(or $(SPREAD),0) -locate=$(LOCATE) -images $(IMAGES)

bench-scale: build ## compare CPU time and memory at ten times the nodes; PART=inventory, selections or booted runs one part (root)
	$(GO) run ./test/internal/scalebench -luna bin/luna -part '$(PART)' -only '$(ONLY)'

bench-import: deps build ## compare the import of a container image of 5 GB with skopeo and umoci; needs 15 GB of disk (root)
	$(TEST) -run '^$$' -bench ImportImage -benchtime 1x -v ./test

bench-imagetest: deps build ## compare luna osimage test with a boot of the same image in the lab (root)
	$(TEST) -run '^$$' -bench ImageTest -benchtime 3x -v ./test

bench-rebuild: deps build ## compare the first pack and packs after small changes with cpio and pigz (root)
	$(TEST) -run '^$$' -bench Rebuild -benchtime 3x -v ./test

bench-sync: deps build ## compare luna node sync with Ansible on 50 sshd processes, and first and further syncs with rsync (root)
	$(TEST) -run '^$$' -bench Sync -benchtime 1x ./test/sync

bench-redfish: deps build ## ask 1,000 simulated BMCs for the power state, and compare with sushy and redfishtool (root)
	$(TEST) -run '^$$' -bench PowerState -benchtime 1x -v ./test/redfish

bench-kernel: deps build-native ## compare the CPU time of a head for kernels and initrds with nginx (root)
	$(TEST) -run '^$$' -bench SendKernel -benchtime 3x -v ./test

bench-root: deps build ## compare memory and boot time of root=compressed and root=tmpfs, with a tree of 2 GB; RUNS=1 is shorter (root)
	$(TEST) -timeout 3h -run '^$$' -bench Root -benchtime 1x ./test/compressed -runs $(RUNS)

RELEASE ?= cf4eb6f9

bench-boot: deps build ## compare the stages of the boot of one node with the previous release (root)
	rm -rf .cache/release && mkdir -p .cache/release && git archive $(RELEASE) | tar -x -C .cache/release
	$(MAKE) -s -C .cache/release build VERSION=$(RELEASE)
	@for bin in .cache/release/bin bin; do \
		echo "== $$($$bin/luna --version)" && $(GO) run ./test/demo -bin "$(CURDIR)/$$bin" -timeline || exit 1; \
	done

# $(call given,FLAG,VARIABLE) is the flag if the user has set the variable. The defaults in this file are for other benchmarks.
given = $(if $(filter command environment,$(origin $(2))),-$(1)=$($(2)))

bench-cluster: deps build-native ## compare the time from DHCP to the unpacked image on simulated nodes with nginx; NODES=24 RACKS=3 HEADS=3 RATE=10 UPLINK=30 (Mbit/s) SPREAD=0 (s) SCALE=0.1 RUNS=3 NGINX=1 IPV6=0 (root)
	$(GO) build -o bin/bootbench ./test/internal/bootbench
	nice -n -10 bin/bootbench -runs $(RUNS) $(call given,nodes,NODES) $(call given,racks,RACKS) $(call given,heads,HEADS) \
		$(call given,rate,RATE) $(call given,uplink,UPLINK) $(call given,spread,SPREAD) $(call given,scale,SCALE) $(call given,nginx,NGINX) $(call given,ipv6,IPV6)

demo: ## boot a machine from three heads while one head fails (root)
	@test/lab/deps.sh --demo
	@$(MAKE) -s build-native
	$(GO) run ./test/demo

vagrant-test: ## run the demo with three heads and two nodes as virtual machines (libvirt, KVM)
	test/vagrant/run.sh

rocky-test: deps build-native ## build the Containerfile for Rocky Linux, and run luna osimage test; needs the Internet (root)
	test/containerfile.sh docs/containerfiles/Containerfile.rocky

SYSTEMS ?= all
LOGS = $(abspath $(DIST))/distributions

distributions: deps build ## build and boot the recipes of the manual, and print rows for the support matrix; SYSTEMS="rocky-9 debian-13" selects; needs the Internet (root)
	@rm -f '$(LOGS)/results.md'
	@$(GO) test -vet=off -timeout 0 -v ./test/distributions -run TestSystems -systems '$(SYSTEMS)' -logs '$(LOGS)' -trees '$(abspath $(TREES))'; \
		status=$$?; [ ! -e '$(LOGS)/results.md' ] || { echo; cat '$(LOGS)/results.md'; echo; echo 'The logs are in $(LOGS).'; }; exit $$status

SOAK_DIR ?= .soak

soak: build ## run all tests with their full length, overnight, or continue such a run; PACKAGES="test/slurm agent/..." selects (root)
	@test/lab/deps.sh --soak
	@GO='$(GO)' RESULTS='$(RESULTS)' ALONE='$(TIMING_TESTS)' test/cost.sh 'make soak' test/soak.sh '$(SOAK_DIR)' $(PACKAGES)

# The jobs of the nightly workflow as JSON: one for each package in test/, and one for all other packages.
soak-jobs:
	@git ls-files '*_test.go' | xargs dirname | sort -u | jq -Rnc \
		'[inputs | {package: ., name: (if test("^test(/|$$)") then gsub("/"; "-") else "unit" end)}] | group_by(.name) | map({name: .[0].name, packages: map(.package) | join(" ")})'

clean: ## remove the programs, the packages and the cached image of the lab
	rm -rf bin dist site .cache /var/cache/luna-lab

endif
