seed: 1
suite:
  suite: compose
  cluster:
    nodes: 1
    target:
      compose:
        resolved:
          await-setup: true
          containers:
          - address: 10.66.0.2
            built: false
            command: []
            depends-on: []
            entrypoint: null
            environment:
              MODE: safe
            extra-hosts: []
            healthcheck:
            - CMD-SHELL
            - ping-db
            hostname: db
            image: db
            kind: server
            may-exit: false
            mounts:
            - from-image: false
              read-only: true
              subpath: ''
              target: /conf
              volume: conf
            - from-image: true
              read-only: false
              subpath: ''
              target: /data
              volume: db-data
            name: db
            names:
              default: db db.fx_default fx-db-1 fx-db-1.fx_default
            port: 7000
            post-start: []
            prefix-bits: 24
            restart:
              always: false
              attempts: 3
            service: db
            start-seconds: 90
            stdin-open: false
            stop-seconds: null
            stop-signal: SIGINT
            tmpfs: []
            user: ''
            working-dir: ''
          - address: 10.66.0.3
            built: false
            command: []
            depends-on:
            - - db
              - healthy
            entrypoint: null
            environment: {}
            extra-hosts: []
            healthcheck: []
            hostname: workload
            image: tests
            kind: workload
            may-exit: false
            mounts: []
            name: workload
            names:
              default: workload workload.fx_default fx-workload-1 fx-workload-1.fx_default
            port: null
            post-start: []
            prefix-bits: 24
            restart:
              always: false
              attempts: 0
            service: workload
            start-seconds: 90
            stdin-open: false
            stop-seconds: null
            stop-signal: null
            tmpfs: []
            user: ''
            working-dir: ''
          ignored: []
          name: compose.yaml
          version: 1
          volumes:
          - copy-of: ./conf
            name: conf
            secret: false
            text: null
            variable: null
          - copy-of: null
            name: db-data
            secret: false
            text: null
            variable: null
    sync: always
    timeout: 500ms
    settle: true
    keyspaces: {}
  workloads:
  - workload:
      test-template:
        directory: ''
        seconds: 60
    clients: 3
    placement: any
    rate: 5.0
    arrivals: closed-loop
    timeout: 1s
  phases:
    warm-up: 2s
    faults: 30s
    recovery: 10s
    quiesce: 1m
  faults:
  - kill:
      every: 8s
      lasting: 2s
  - pause:
      every: 10s
      lasting: 2s
clients:
- client: 0
  workload: 0
  nodes:
  - db
- client: 1
  workload: 0
  nodes:
  - db
- client: 2
  workload: 0
  nodes:
  - db
faults:
- fault: 1
  spec: 0
  at: 10s 521ms 843µs
  lasting: 2s 86ms 241µs
  act:
    kill:
    - db
- fault: 2
  spec: 1
  at: 14s 306ms 71µs
  lasting: 1s 890ms 930µs
  act:
    pause:
    - db
- fault: 3
  spec: 0
  at: 18s 685ms 975µs
  lasting: 1s 459ms 51µs
  act:
    kill:
    - db
- fault: 4
  spec: 0
  at: 24s 216ms 669µs
  lasting: 2s 49ms 382µs
  act:
    kill:
    - db
