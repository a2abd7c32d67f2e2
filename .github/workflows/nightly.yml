name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  ci:
    uses: ./.github/workflows/ci.yml
    with:
      full: true

  search:
    strategy:
      fail-fast: false
      matrix:
        # .ci/run --list-nightly
        step: [mutants, explore, sim, chaos, chaosfaults, planned, plannedfaults, fuzz, latest-otp]
    uses: ./.github/workflows/step.yml
    with:
      step: ${{ matrix.step }}
      minutes: 300
      seed: ${{ github.run_id }}
