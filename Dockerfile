# Images of Lockstep: `docker build --target server -t lockstep/lockstep .` compiles inside, from nothing but
# Debian. ci/images uses the same text for programs that are built already (build/image is there then).
ARG BASE=debian:bookworm-slim

FROM ${BASE} AS build
LABEL lockstep.stage=build
COPY . /src
WORKDIR /src
RUN [ -d build/image ] || { ci/setup chaos && ci/build && ci/deploy/image_root; }

# One node. Environment variables as rqlite's image has them (docs/containers.md).
FROM scratch AS server
COPY --from=build /src/build/image/server/ /
COPY --from=build --chown=1000:1000 /src/build/image/data/ /lockstep/
USER 1000:1000
VOLUME /lockstep/file
EXPOSE 4001 4002
ENTRYPOINT ["/bin/lockstepd", "run"]

# The simulator alone, for sweeps on many machines (ci/sweep.yaml).
FROM scratch AS sim
COPY --from=build /src/build/image/sim/ /
USER 1000:1000
ENTRYPOINT ["/bin/lockstep-sim"]

# Breaks clusters: the program that judges, and the agents that stand beside the nodes (docs/chaos.md).
FROM server AS chaos
USER 0:0
COPY --from=build /src/build/image/chaos/ /
ENTRYPOINT ["/bin/lockstep-chaos"]
