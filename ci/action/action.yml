# The manual of this action is docs/guides/ci.md. Inputs reach scripts only through the environment, so that no value can
# become shell code.
name: schism
description: Install schism, run suites under faults, and keep the reports. Or merge the results of shards.

inputs:
  suites:
    description: Suite files, patterns or names of embedded suites, separated by spaces or lines
    default: ""
  seeds:
    description: A range such as 101..120, or a count such as 20. If empty, one random seed
    default: ""
  shard:
    description: The shard that this job runs, such as 2/4
    default: ""
  time-limit:
    description: When to stop, such as 20m. Leave two minutes before the job's timeout
    default: ""
  jobs:
    description: Concurrent runs. If empty, chosen automatically from the CPU load
    default: ""
  fail-fast:
    description: Whether to stop at the first run that is invalid, or in which the harness fails
    default: "false"
  keep:
    description: Which runs to keep and upload (failed, all or none). If empty, the failed ones
    default: ""
  arguments:
    description: Further options of `schism run`, separated by spaces, such as --time-budget 10s
    default: ""
  command:
    description: What to do (run, or merge to join the shards of this workflow that have the same name)
    default: run
  name:
    description: Prefix of the artifact and directory names. Each batch of a workflow needs its own
    default: schism
  working-directory:
    description: Where schism runs. Relative paths of suites, and in suites, start there
    default: .
  package:
    description: Path or URL of an archive that `cargo ci package` has made. If empty, a release or a build
    default: ""
  sha256:
    description: The checksum that the package or release must have
    default: ""
  repository:
    description: The git URL from which to install schism. If empty, that of this action
    default: ""
  revision:
    description: The commit, tag or branch to install. If empty, that of this action
    default: ""

outputs:
  results:
    description: The directory with batch.json, junit.xml and report.md
    value: ${{ steps.names.outputs.results }}

runs:
  using: composite
  steps:
    - name: Install schism
      id: install
      shell: bash
      env:
        PACKAGE: ${{ inputs.package }}
        SHA256: ${{ inputs.sha256 }}
        REPOSITORY: ${{ inputs.repository }}
        REVISION: ${{ inputs.revision }}
        ACTION_REPOSITORY: ${{ github.action_repository }}
        ACTION_REVISION: ${{ github.action_ref }}
      run: bash "$GITHUB_ACTION_PATH/install.sh"

    - name: Restore an earlier build
      if: steps.install.outputs.build == 'true'
      uses: actions/cache/restore@v5
      with:
        key: ${{ steps.install.outputs.cache-key }}
        path: ${{ steps.install.outputs.root }}

    - name: Build schism
      id: build
      if: steps.install.outputs.build == 'true'
      shell: bash
      env:
        INSTALL_ROOT: ${{ steps.install.outputs.root }}
      run: bash "$GITHUB_ACTION_PATH/build.sh"

    # Saved now, because `actions/cache` would save nothing in a job that finds a violation.
    - name: Cache the build
      if: steps.build.outputs.compiled == 'true'
      uses: actions/cache/save@v5
      with:
        key: ${{ steps.install.outputs.cache-key }}
        path: ${{ steps.install.outputs.root }}

    # Ubuntu refuses namespaces to ordinary users. Only machines that are discarded after the job are changed.
    - name: Allow network namespaces
      if: runner.environment == 'github-hosted' && inputs.command == 'run'
      shell: bash
      run: sudo -n sysctl -qw kernel.apparmor_restrict_unprivileged_userns=0 || schism doctor || true

    - name: Name the results
      id: names
      shell: bash
      working-directory: ${{ inputs.working-directory }}
      env:
        COMMAND: ${{ inputs.command }}
        NAME: ${{ inputs.name }}
        SHARD: ${{ inputs.shard }}
      run: bash "$GITHUB_ACTION_PATH/names.sh"

    # With `exec`, the signal that cancels a job reaches schism, which then writes its reports.
    - name: Run the suites
      if: inputs.command == 'run'
      shell: bash
      working-directory: ${{ inputs.working-directory }}
      env:
        SCHISM_INPUT_SUITES: ${{ inputs.suites }}
        SCHISM_INPUT_SEEDS: ${{ inputs.seeds }}
        SCHISM_INPUT_SHARD: ${{ inputs.shard }}
        SCHISM_INPUT_TIME_LIMIT: ${{ inputs.time-limit }}
        SCHISM_INPUT_JOBS: ${{ inputs.jobs }}
        SCHISM_INPUT_FAIL_FAST: ${{ inputs.fail-fast }}
        SCHISM_INPUT_KEEP: ${{ inputs.keep }}
        SCHISM_INPUT_ARGUMENTS: ${{ inputs.arguments }}
        SCHISM_INPUT_NAME: ${{ inputs.name }}
      run: exec bash "$GITHUB_ACTION_PATH/run.sh"

    - name: Download the shards
      if: inputs.command == 'merge'
      uses: actions/download-artifact@v7
      with:
        pattern: ${{ inputs.name }}.shard-*
        path: ${{ steps.names.outputs.shards }}

    - name: Merge the shards
      if: inputs.command == 'merge'
      shell: bash
      working-directory: ${{ inputs.working-directory }}
      env:
        NAME: ${{ inputs.name }}
      run: exec schism merge --results="$NAME-results" "$NAME-shards"

    # Also after success, because a merge needs the record of every shard. Data directories of nodes are left out: they
    # are large, and may hold files that no artifact can.
    - name: Upload the reports
      if: always() && steps.names.outcome == 'success'
      uses: actions/upload-artifact@v6
      with:
        name: ${{ steps.names.outputs.artifact }}
        path: |
          ${{ steps.names.outputs.results }}/*.*
          ${{ steps.names.outputs.results }}/*/seed-*/*.*
          ${{ steps.names.outputs.results }}/*/seed-*/nodes/*/*.log
        if-no-files-found: ignore
