# For those without rebar3: `rebar3 compile`, `rebar3 eunit` and `rebar3 dialyzer` do the
# same.
ERLC ?= erlc
ERL ?= erl
ESCRIPT ?= escript
DIALYZER ?= dialyzer
FLAGS = +debug_info +warn_missing_spec
# Some of the tests start nodes beside this one, so it has a name.
NAME ?= -sname paxos_kv_test
# A release in embedded mode loads those that the application names.
MODULES := $(shell ls src | sed -n 's/[.]erl$$//p' | paste -sd,)
PLT ?= $(or $(TMPDIR),/tmp)/paxos_kv.plt

.PHONY: all test dialyzer docs clean

all: docs ## ebin
	mkdir -p ebin
	$(ERLC) $(FLAGS) -o ebin src/*.erl
	sed 's/{modules, \[\]}/{modules, [$(MODULES)]}/' src/paxos_kv.app.src >ebin/paxos_kv.app

test: all ## eunit
	mkdir -p ebin/test
	$(ERLC) +debug_info -o ebin/test test/*.erl
	$(ERL) -noshell $(NAME) -kernel logger_level none -pa ebin ebin/test -eval \
		'halt(case eunit:test({dir, "ebin/test"}) of ok -> 0; _ -> 1 end).'

dialyzer: all
	[ -e $(PLT) ] || $(DIALYZER) --build_plt --output_plt $(PLT) --apps erts kernel stdlib
	$(DIALYZER) --plt $(PLT) -Wunmatched_returns -Wunknown ebin/*.beam

docs: ## what h(paxos_kv) shows in a shell
	$(ESCRIPT) src/docs.escript doc

clean:
	rm -rf ebin doc _build
