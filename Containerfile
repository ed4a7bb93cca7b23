# podman build --build-arg HCP_COMMIT=$(git rev-parse HEAD) --tag REGISTRY/hcpctl:TAG .
FROM docker.io/library/rust:1-bookworm AS build
RUN apt-get update && apt-get install --yes --no-install-recommends protobuf-compiler libprotobuf-dev
WORKDIR /source
COPY . .
# The copy has no .git. Without this argument, `hcpctl --version` says "unknown commit".
ARG HCP_COMMIT
RUN cargo install --locked --path hcpctl --root /out

# This image has the C library and the public CAs, but no shell.
FROM gcr.io/distroless/cc-debian12:nonroot
COPY --from=build /out/bin/hcpctl /usr/local/bin/hcpctl
USER 65532:65532
EXPOSE 8080
ENTRYPOINT ["hcpctl"]
