# Build from the repository's root: docker build -f deploy/Dockerfile -t highwater .
# ci/tools/image builds the last stage from an existing binary, without a container engine, so that stage must have no RUN.
# See docs/deployment.md#the-image.

FROM rust:1.95-bookworm AS build
RUN apt-get update && apt-get install -y --no-install-recommends busybox netcat-openbsd
WORKDIR /src
COPY . .
RUN cargo build --locked --release --bin highwater && deploy/image-files target/release/highwater /image

FROM scratch
COPY --from=build /image/root /
COPY --from=build --chown=10001:10001 /image/state /var/lib
# A file and not ENV, because a KAFKA_* default would conflict with the user's KAFKA_CFG_* variable for the same key.
COPY deploy/image.properties /etc/highwater/server.properties
# Numeric, so that Kubernetes can verify runAsNonRoot.
USER 10001:10001

VOLUME /var/lib/highwater
EXPOSE 9092 9644
HEALTHCHECK --interval=10s --timeout=10s --start-period=60s CMD ["wget", "-q", "-Y", "off", "-O", "-", "http://127.0.0.1:9644/ready"]
ENTRYPOINT ["highwater"]
CMD ["start", "/etc/highwater/server.properties", "--environment"]
