# In this directory, with `redis-cli` on the path: schism crash-points store.yaml
suite: store
about: The bundled store keeps every acknowledged write.
workload: [sh, store.sh, write, 16]
check: [sh, store.sh, check]
write: [sh, store.sh, write, 1]
