# Runs and times the stages of .ci/run and .ci/release, which read this file.
# shellcheck shell=bash

scratch=$(mktemp -d)
touch "$scratch/stages" "$scratch/tests"

# .ci/install puts the programs that Debian lacks here.
export PATH=$PWD/bin/tools:$PATH

# test/stages.mk reads these. A skipped test fails its stage unless .ci/skips lists it.
export ALLOWED_SKIPS=.ci/skips TIMES=$scratch/tests

minutes() { printf '%d:%02d' $(($1 / 60)) $(($1 % 60)); }

# stage NAME COMMAND... runs a command, and records its time and result. A failure does not end
# the script: summary reports it.
stage() {
  local name=$1 began=$SECONDS result=ok
  shift

  printf '\n== %s  %s\n' "$(minutes "$began")" "$name"
  "$@" || result=FAILED
  printf '%7s  %-6s  %s\n' "$(minutes $((SECONDS - began)))" "$result" "$name" >>"$scratch/stages"
}

# summary prints the slowest tests and all stages. It fails if a stage has failed.
summary() {
  printf '\n== The 30 slowest tests, in seconds\n'
  LC_ALL=C sort -rn "$TIMES" | awk 'NR <= 30 {printf "%7s  %s %s\n", $1, $2, $3}'

  printf '\n== The stages, in minutes\n'
  cat "$scratch/stages"
  printf '%7s  in all, on %d cores with %s\n' "$(minutes "$SECONDS")" "$(nproc)" "$(go env GOVERSION)"

  ! grep -q FAILED "$scratch/stages"
}
