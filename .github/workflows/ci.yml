name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
    inputs:
      full: # with every part of .ci/conditional-parts
        type: boolean
        default: false

permissions:
  contents: read

jobs:
  ci:
    strategy:
      fail-fast: false
      matrix:
        # .ci/run --list
        step: [vet, build, test, check, nested, ergosuite, chaos-short, planned-short, race, benchmarks, mutants-timed, lint, api, dialyzer, searches, mutants-short, release, vuln, adapters]
    uses: ./.github/workflows/step.yml
    with:
      step: ${{ matrix.step }}
      minutes: 60
      full: ${{ inputs.full || false }}
