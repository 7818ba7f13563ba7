# A node of the bundled store that joins a running cluster, for `schism scale`. It reads its configuration from the file
# node.yaml, which the policy describes.
start: ["{{program}}", node, --config, "{{home}}/node.yaml"]
