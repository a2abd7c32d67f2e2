name: One step of .ci/run

on:
  workflow_call:
    inputs:
      step:
        type: string
        required: true
      minutes:
        type: number
        required: true
      seed: # derived from the commit if empty
        type: string
        default: ""
      full: # with every part of .ci/conditional-parts
        type: boolean
        default: false

permissions:
  contents: read

jobs:
  run:
    name: ${{ inputs.step }}
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.minutes }}
    # .ci/run needs Debian 12 and root. Its tests create network namespaces and mounts.
    container:
      image: golang:1.26-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # for the base of the change, and to build the last release
          persist-credentials: false
      - name: Trust the checkout, which belongs to another user
        run: git config --system --add safe.directory '*'
      - name: Install bzip2, which unpacks micromamba
        if: contains(fromJSON('["build", "check", "latest-otp"]'), inputs.step)
        run: apt-get update -qq && apt-get install -y -qq bzip2
      - uses: mamba-org/setup-micromamba@v2 # for .ci/tools and the newest OTP
        if: contains(fromJSON('["build", "check", "latest-otp"]'), inputs.step)
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: .ci/run ${FIRST:+"$FIRST"} "$STEP"
        env:
          FIRST: ${{ inputs.step == 'check' && 'build' || '' }} # jobs share no build cache
          STEP: ${{ inputs.step }}
          SEED: ${{ inputs.seed }}
          CI_FULL: ${{ inputs.full }}
          CI_BASE: ${{ github.event.pull_request.base.sha || github.event.before }}
      - name: Keep the inputs that fuzzing found
        if: failure() && inputs.step == 'fuzz'
        uses: actions/upload-artifact@v4
        with:
          name: fuzz-inputs
          path: "**/testdata/fuzz"
