# Publishes a tag such as v0.5.0: see docs/contributing/releasing.md.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/test.yml

  arm64:
    needs: test
    runs-on: ubuntu-24.04-arm
    timeout-minutes: 180
    container: swift:6.3.1-bookworm
    steps:
      - run: apt-get -q update && apt-get -q -y --no-install-recommends install ca-certificates git make python3
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - run: git config --global --add safe.directory "$PWD"
      - run: make ship-packages
        env:
          # The repository's variable has the NAME <EMAIL> of the key, so this job needs no secret.
          OWNER: ${{ vars.RELEASE_OWNER }}
      - uses: actions/upload-artifact@v6
        with:
          name: arm64
          path: .build/packages
          include-hidden-files: true
          if-no-files-found: error

  ship:
    needs: arm64
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    # It has the secret RELEASE_KEY, the content of the key's file.
    environment: release
    container: swift:6.3.1-bookworm
    steps:
      - run: apt-get -q update && apt-get -q -y --no-install-recommends install ca-certificates git make python3
      - uses: actions/checkout@v5
        with:
          # The commits of passed.txt must be there.
          fetch-depth: 0
          persist-credentials: false
      - run: git config --global --add safe.directory "$PWD"
      - name: The tag names the programs' version
        run: grep -F "version = \"${GITHUB_REF_NAME#v}\"" Sources/Utilities/Release/Release.swift
      - uses: actions/download-artifact@v7
        with:
          name: arm64
          path: .build/packages-arm64
      - name: make ship
        env:
          KEY_TEXT: ${{ secrets.RELEASE_KEY }}
        run: |
          key=$(mktemp)
          trap 'rm "$key"' EXIT
          printenv KEY_TEXT >"$key"
          unset KEY_TEXT
          make ship KEY="$key" MORE_PACKAGES=.build/packages-arm64 \
            DIST_URL="$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/releases/download/$GITHUB_REF_NAME"
      - uses: actions/upload-artifact@v6
        with:
          name: dist
          path: .build/dist
          include-hidden-files: true
          if-no-files-found: error

  publish:
    needs: ship
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          name: dist
          path: dist
      - name: Publish the folder as the tag's release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          fingerprint=$(openssl pkey -pubin -in dist/release-key.pem -outform DER | sha256sum | cut -c -32)
          gh release create "$GITHUB_REF_NAME" dist/* --repo "$GITHUB_REPOSITORY" --verify-tag \
            --title "gulp ${GITHUB_REF_NAME#v}" --notes "The release key's fingerprint is $fingerprint."
