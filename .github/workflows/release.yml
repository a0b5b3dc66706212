# Builds and publishes a release. CONTRIBUTING.md has the steps that come before the tag.
name: Release

on:
  push:
    tags: ['v[0-9]+.[0-9]+.[0-9]+']
  workflow_dispatch: # a tag starts only the workflows that its own commit has
    inputs:
      tag:
        description: An existing tag, such as v0.4.0
        required: true

env:
  TAG: ${{ inputs.tag || github.ref_name }}

concurrency: release-${{ inputs.tag || github.ref_name }}

jobs:
  # This job runs the code of the dependencies, so it may not write.
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: read
    outputs:
      commit: ${{ steps.package.outputs.commit }}
    steps:
      # The workflow's own commit has .go-version and test/earlier/toolchain, which an old tag lacks.
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version-file: .github/.go-version
          check-latest: true
          cache: false
      - run: |
          toolchain=$(test/earlier/toolchain "refs/tags/$TAG")
          echo "GOTOOLCHAIN=$toolchain" >>"$GITHUB_ENV"
      - uses: actions/checkout@v5
        with:
          ref: refs/tags/${{ env.TAG }}
          fetch-depth: 0 # packaging/stamp takes the latest time in the history
          persist-credentials: false
      - id: package
        run: |
          make package VERSION="${TAG#v}"
          echo "commit=$(git rev-parse HEAD)" >>"$GITHUB_OUTPUT"
      - uses: actions/upload-artifact@v6
        with:
          name: package
          path: bin/package
          if-no-files-found: error

  publish:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
      COMMIT: ${{ needs.build.outputs.commit }}
    steps:
      - uses: actions/checkout@v5
        with:
          ref: ${{ github.event.repository.default_branch }} # its changelog names the release
          persist-credentials: false
      - uses: actions/download-artifact@v7
        with:
          name: package
          path: bin/package
      - run: skopeo login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
      - run: packaging/publish "${TAG#v}" "$COMMIT" "docker://ghcr.io/${GITHUB_REPOSITORY,,}"
