# podman build --build-arg HCP_COMMIT=$(git rev-parse HEAD) --tag REGISTRY/hcpctl:TAG .
# For scheduled drills, add --target drills. Choose the minor version of etcd that your clusters run.
ARG ETCD_IMAGE=gcr.io/etcd-development/etcd:v3.5.33

FROM docker.io/library/rust:1-bookworm AS source
RUN apt-get update && apt-get install --yes --no-install-recommends protobuf-compiler libprotobuf-dev
WORKDIR /source
COPY . .

# The released program needs no C library on its host. The images keep glibc, whose allocator is faster.
FROM source AS static
RUN apt-get install --yes --no-install-recommends musl-tools && rustup target add "$(uname -m)-unknown-linux-musl"
ARG HCP_COMMIT
RUN TARGET_CC=musl-gcc cargo install --locked --path hcpctl --root /out --target "$(uname -m)-unknown-linux-musl"

FROM source AS build
# The copy has no .git. Without this argument, `hcpctl --version` says "unknown commit".
ARG HCP_COMMIT
RUN cargo install --locked --path hcpctl --root /out

# This image has the C library and the public CAs, but no shell.
FROM gcr.io/distroless/cc-debian12:nonroot AS hcpctl
COPY --from=build /out/bin/hcpctl /usr/local/bin/hcpctl
USER 65532:65532
EXPOSE 8080 8081
ENTRYPOINT ["hcpctl"]

FROM ${ETCD_IMAGE} AS etcd

FROM hcpctl AS drills
COPY --from=etcd /usr/local/bin/etcd /usr/local/bin/etcdutl /usr/local/bin/

# The default image has no etcd.
FROM hcpctl
