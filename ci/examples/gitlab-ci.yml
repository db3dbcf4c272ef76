# Simulator sweeps on GitLab. Copy this file to .gitlab-ci.yml, or include it from there.
# One job builds the programs, and four jobs share the seeds. See docs/testing/ci.md.
variables:
  LOCKSTEP_DIR: .  # The Lockstep source tree in your repository, such as a submodule.
  SEEDS: "2000"  # Seeds per pipeline, over all shards. Only a scheduled one takes fresh ones.
  SIM_FLAGS: ""  # Try "--bug vote_not_persisted" to see a failure.
  APP_TEST: ""  # Your application's test command, such as "python3 -m pytest tests/db".

lockstep-build:
  stage: build
  image: buildpack-deps:bookworm-scm
  timeout: 1h
  variables:
    GIT_SUBMODULE_STRATEGY: normal
    XDG_CACHE_HOME: $CI_PROJECT_DIR/.cache  # GitLab caches only paths inside the project.
  cache:
    key: lockstep-sim
    paths:
      - .cache/ccache
      - .cache/lockstep
  script:
    - '"$LOCKSTEP_DIR/ci/build" lockstep-sim lockstep lockstep-library'
    - '"$LOCKSTEP_DIR/ci/examples/bundle" lockstep-sim.tar'
  artifacts:
    expire_in: 30 days
    paths:
      - lockstep-sim.tar

lockstep-sweep:
  stage: test
  needs: [lockstep-build]
  image: buildpack-deps:bookworm-scm
  timeout: 1h
  parallel: 4
  variables:
    GIT_STRATEGY: none
  script:
    - rm -rf failures  # Without a checkout, a runner keeps the files of its previous job.
    - tar -xf lockstep-sim.tar
    # A push repeats the same seeds, so that only its own changes can fail it.
    - first=1 stop=--fail-fast
    - if [ "$CI_PIPELINE_SOURCE" = schedule ]; then first=$((CI_PIPELINE_IID * SEEDS + 1)) stop=""; fi
    # GitLab counts parallel jobs from 1, and --shard counts from 0.
    - >-
      lockstep-sim/run --seeds "$first..$((first + SEEDS - 1))"
      --shard "$((CI_NODE_INDEX - 1))/$CI_NODE_TOTAL"
      --junit junit.xml --failures failures $stop $SIM_FLAGS
  artifacts:
    when: always
    expire_in: 30 days
    paths:
      - junit.xml
      - failures
    reports:
      junit: junit.xml

lockstep-application:
  stage: test
  needs: [lockstep-build]
  image: buildpack-deps:bookworm-scm  # Use an image that can run APP_TEST.
  timeout: 1h
  rules:
    - if: $APP_TEST && $CI_PIPELINE_SOURCE != "merge_request_event"
  variables:
    GIT_SUBMODULE_STRATEGY: normal
  script:
    - tar -xf lockstep-sim.tar
    - >-
      lockstep-sim/run test --seeds 1..100 --test-retries --fail-fast --junit junit.xml
      -- sh -c "$APP_TEST"
  artifacts:
    when: always
    expire_in: 30 days
    paths:
      - junit.xml
    reports:
      junit: junit.xml
