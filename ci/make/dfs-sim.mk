# For a Makefile: `include dfs-sim.mk`, then `make dfs-sim` runs the scenarios that changed since they last passed.
SEEDS ?= 1..100
SCENARIOS := $(filter-out %.schema.json,$(wildcard scenarios/*.json))

.PHONY: dfs-sim
dfs-sim: $(SCENARIOS:.json=.passed)

%.passed: %.json
	dfs-sim sweep $< --seeds $(SEEDS)
	@touch $@
