# Container images of Lockstep. A build always compiles the source in the build context:
#   docker build --target server --build-arg LOCKSTEP_COMMIT=$(git rev-parse --short HEAD) -t localhost/lockstep/lockstep .
# ci/images reuses the stages that have no RUN instruction to package binaries built on the host.
ARG BASE=debian:bookworm-slim

FROM ${BASE} AS build
LABEL lockstep.stage=build
# The context has no .git, so `-version` reports this commit, or "unknown".
ARG LOCKSTEP_COMMIT=
ENV LOCKSTEP_COMMIT=${LOCKSTEP_COMMIT}
COPY . /src
WORKDIR /src
RUN ci/setup build && cmake --preset release -Wno-dev && \
    ninja -C build/release -j"$(nproc)" lockstepd && ci/deploy/image_root

# One node. It reads the same environment variables as rqlite's image (docs/operations/deploy.md).
FROM scratch AS server
COPY --from=build /src/build/image/server/ /
COPY --from=build --chown=1000:1000 /src/build/image/data/ /lockstep/
USER 1000:1000
VOLUME /lockstep/file
EXPOSE 4001 4002
ENTRYPOINT ["/bin/lockstepd", "run"]

# This stage follows `server` because the legacy builder runs every stage that precedes its target.
FROM build AS build-tools
RUN ci/setup chaos && ninja -C build/release -j"$(nproc)" lockstep-sim lockstep-chaos && ci/deploy/image_root

# The simulator alone, for sweeps on many machines (ci/sweep.yaml).
FROM scratch AS sim
COPY --from=build-tools /src/build/image/sim/ /
USER 1000:1000
ENTRYPOINT ["/bin/lockstep-sim"]

# The chaos test driver and its per-node agents (docs/testing/chaos.md).
FROM server AS chaos
USER 0:0
COPY --from=build-tools /src/build/image/chaos/ /
ENTRYPOINT ["/bin/lockstep-chaos"]
