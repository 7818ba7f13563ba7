# An image for nodes of the bundled store, without planted bugs. Its context is the root of the repository.

# The first image needs Rust and a C compiler. The second needs Bash and a glibc that is at least as new.
ARG BUILD_IMAGE=rust:1.100-bookworm
ARG RUNTIME_IMAGE=debian:bookworm-slim

FROM ${BUILD_IMAGE} AS build
ARG PROFILE=release
WORKDIR /source
COPY . .
RUN cargo install --locked --no-default-features --path harness --profile "$PROFILE" --root /installed && rm -rf target

FROM ${RUNTIME_IMAGE}
COPY --from=build /installed/bin/schism /usr/local/bin/schism
RUN install -d -o 65534 -g 65534 /data
USER 65534:65534
WORKDIR /etc/schism
ENTRYPOINT ["schism"]
CMD ["node", "--config", "node.yaml"]
