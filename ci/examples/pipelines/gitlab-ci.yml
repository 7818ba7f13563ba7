stages: [test, report]

default:
  image: python:3 # any with curl, glibc and what your server needs
  before_script:
    - mkdir .schism
    - curl --fail --silent --show-error --location "$SCHISM_PACKAGE" | tar -xz -C .schism --strip-components=1
    - export PATH="$PWD/.schism:$PATH"

shard:
  stage: test
  parallel: 4
  timeout: 30m
  script:
    - schism run suite.yaml --seeds 1..20 --time-limit 20m
      --shard "$CI_NODE_INDEX/$CI_NODE_TOTAL" --results "shards/$CI_NODE_INDEX"
  artifacts:
    when: always
    paths: [shards]

merge:
  stage: report
  when: always
  script:
    - schism merge shards --results merged
  artifacts:
    when: always
    paths: [merged]
    reports:
      junit: merged/junit.xml
