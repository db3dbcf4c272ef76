# Container images of Lockstep. A build always compiles the source in the build context:
#   docker build --target server --build-arg LOCKSTEP_COMMIT=$(git rev-parse --short HEAD) -t localhost/lockstep/lockstep .
# With --build-arg LOCKSTEP_SQLITE=FILE, it uses that sqlite-source-VERSION.tar.xz of the context and fetches no SQLite.
# It works with BuildKit and with the legacy builder, which runs every stage that precedes its target.
# ci/images reuses the stages server, sim and chaos, to package binaries built on the host.
ARG BASE=debian:bookworm-slim

FROM ${BASE} AS toolchain
LABEL lockstep.stage=build
ARG LOCKSTEP_SQLITE=
ARG LOCKSTEP_SQLITE_DEFENCES=
ENV CCACHE_DIR=/ccache LOCKSTEP_SQLITE=${LOCKSTEP_SQLITE} LOCKSTEP_SQLITE_DEFENCES=${LOCKSTEP_SQLITE_DEFENCES}
WORKDIR /src
COPY ci/setup ci/sources ci/
COPY deps/sqlite_sources.txt deps/
RUN ci/setup build

# Each part of the source fills ccache in a stage of its own, so a change recompiles only the parts that it touches.
FROM toolchain AS parts
COPY . .
RUN ci/packaging/image_parts split /parts

FROM toolchain AS sqlite
COPY --from=parts /parts/sqlite .
# BuildKit passes this argument on to the stages that start from this one.
ARG BUILDPLATFORM
RUN ci/packaging/image_parts compile

FROM sqlite AS storage
COPY --from=parts /parts/storage .
RUN ci/packaging/image_parts compile

FROM sqlite AS node
COPY --from=parts /parts/node .
RUN ci/packaging/image_parts compile

FROM sqlite AS api
COPY --from=parts /parts/api .
RUN ci/packaging/image_parts compile

FROM sqlite AS shell
COPY --from=parts /parts/shell .
RUN ci/packaging/image_parts compile

FROM sqlite AS network
COPY --from=parts /parts/network .
RUN ci/packaging/image_parts compile

FROM sqlite AS host
COPY --from=parts /parts/host .
RUN ci/packaging/image_parts compile

FROM sqlite AS library
COPY --from=parts /parts/library .
RUN ci/packaging/image_parts compile

FROM scratch AS compiled
COPY --from=storage /ccache /ccache
COPY --from=node /ccache /ccache
COPY --from=api /ccache /ccache
COPY --from=shell /ccache /ccache
COPY --from=network /ccache /ccache
COPY --from=host /ccache /ccache
COPY --from=library /ccache /ccache

FROM toolchain AS build
COPY --from=compiled /ccache /ccache
COPY . .
# The context has no .git, so `-version` reports this commit, or "unknown".
ARG LOCKSTEP_COMMIT=
RUN cmake --preset release -Wno-dev -DLOCKSTEP_TESTS=OFF && \
    ninja -C build/release -j"$(nproc)" lockstepd lockstep lockstep-library && ci/packaging/image_root

# One node, the SQL shell and the SQLite library. It takes the environment variables and the volume of rqlite's image
# (docs/operations/deploy.md). /rqlite/file is not a VOLUME, because the node uses it only if the user mounts one.
FROM scratch AS server
COPY --from=build /src/build/image/server/ /
COPY --from=build --chown=1000:1000 /src/build/image/data/ /
USER 1000:1000
VOLUME /lockstep/file
EXPOSE 4001 4002
ENTRYPOINT ["/bin/lockstepd", "run"]

FROM build AS build-tools
ARG LOCKSTEP_COMMIT=
RUN ci/setup chaos && cmake -DLOCKSTEP_TOOLS=ON build/release && \
    ninja -C build/release -j"$(nproc)" lockstep-sim lockstep-chaos && ci/packaging/image_root

# The simulator alone, for sweeps on many machines (ci/sweep.yaml).
FROM scratch AS sim
COPY --from=build-tools /src/build/image/sim/ /
USER 1000:1000
ENTRYPOINT ["/bin/lockstep-sim"]

# The chaos test driver and its per-node agents (docs/testing/chaos.md). It declares no VOLUME, so a node's data
# goes away with its container.
FROM scratch AS chaos
COPY --from=build-tools /src/build/image/chaos/ /
COPY --from=build-tools --chown=1000:1000 /src/build/image/data/ /
EXPOSE 4001 4002
ENTRYPOINT ["/bin/lockstep-chaos"]
