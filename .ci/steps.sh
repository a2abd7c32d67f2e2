# Functions that run steps and report their results. A step is a function step_NAME. The caller sets
# scratch to an empty directory, in which each step leaves these files:
#   NAME.log       its output
#   NAME.result    its exit status, and its wall, user and system time in seconds
#   NAME.failures  the failed tests, which the step appends to the file $TEST_REPORT
#   NAME.omitted   the reason, if the step has succeeded without running its check

# run STEP... runs steps one after the other, also after a failure. It must not be called as a
# condition, because bash would then ignore set -e within the steps.
run() {
	local - step status TIMEFORMAT='%0R %0U %0S'
	set +e
	for step; do
		printf '\n== %s\n' "$step"
		local -x TEST_REPORT=$scratch/$step.failures
		( # without a subshell, time would also count the background steps
			time (set -e; "step_$step") 2>&1 | tee "$scratch/$step.log"
			exit "${PIPESTATUS[0]}"
		) 2>"$scratch/$step.time"
		status=$?
		echo "$status $(tail -1 "$scratch/$step.time")" >"$scratch/$step.result"
		echo "== $(result_of "$step")"
	done
}

omits() { [[ " ${PAXOSKV_OMIT:-} " == *" $1 "* ]]; } # omits PART, of .ci/conditional-parts

# omit_step PART... succeeds if the run omits all these parts. The running step then counts as not
# run.
omit_step() {
	local part
	for part; do omits "$part" || return 1; done
	echo "this run omits $*" >"$scratch/$step.omitted"
}

# start_background STEP... runs steps in a process group of their own. Any other process preempts
# one with the policy SCHED_IDLE, so they do not delay the tests. Each prints its output at its end.
start_background() {
	set -m
	(
		set +m
		chrt --idle --pid 0 $BASHPID
		for step; do
			run "$step" >"$scratch/background"
			cat "$scratch/background"
		done
	) </dev/null &
	background=$!
	set +m
}

await_background() {
	wait "$background" || true # the summary reports the steps without a result
	background=''
}

stop_background() { [ -z "${background:-}" ] || kill -- "-$background" 2>/dev/null || true; }

has_passed() { grep -qs '^0 ' "$scratch/$1.result"; }

result_of() { # result_of STEP prints one line
	local status wall user system verdict=passed
	[ -e "$scratch/$1.result" ] || { printf '%-14s NOT RUN\n' "$1"; return; }
	[ ! -e "$scratch/$1.omitted" ] || { printf '%-14s NOT RUN: %s\n' "$1" "$(<"$scratch/$1.omitted")"; return; }
	read -r status wall user system <"$scratch/$1.result"
	[ "$status" = 0 ] || verdict=FAILED
	printf '%-14s %s %5d s, CPU %5d s\n' "$1" $verdict "$wall" $((user + system))
}

# summarize STEP... prints the results and then each failure. It fails unless all steps have passed.
summarize() {
	local step status=0
	printf '\n== summary after %d s\n' $SECONDS
	for step; do result_of "$step"; done
	[ -z "${PAXOSKV_OMIT:-}" ] || echo "omitted parts, which make ci-full runs: $PAXOSKV_OMIT" | fold -sw 100
	for step; do
		! has_passed "$step" || continue
		status=1
		[ -e "$scratch/$step.log" ] || continue
		printf '\n== FAILED: step %s; repeat it with .ci/run %s\n' "$step" "$step"
		if [ -s "$scratch/$step.failures" ]; then
			cat "$scratch/$step.failures"
		else
			tail -60 "$scratch/$step.log"
		fi
	done
	return $status
}
