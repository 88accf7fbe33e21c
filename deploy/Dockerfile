# Build from the repository's root: docker build -f deploy/Dockerfile -t highwater .
# See docs/deployment.md#docker.

FROM rust:1.95-bookworm AS build
WORKDIR /src
COPY . .
RUN cargo build --locked --release --bin highwater

FROM debian:bookworm-slim
# curl runs the health check.
RUN apt-get update \
    && apt-get install -y --no-install-recommends curl \
    && rm -rf /var/lib/apt/lists/* \
    && useradd --uid 10001 --user-group --no-create-home highwater \
    && install -d -o highwater -g highwater /var/lib/highwater
COPY --from=build /src/target/release/highwater /usr/local/bin/highwater
# A file and not ENV, because a KAFKA_* default would conflict with the user's KAFKA_CFG_* variable for the same key.
COPY deploy/image.properties /etc/highwater/server.properties
# Numeric, so that Kubernetes can verify runAsNonRoot.
USER 10001:10001

VOLUME /var/lib/highwater
EXPOSE 9092 9644
HEALTHCHECK --interval=10s --timeout=10s --start-period=60s CMD ["curl", "-fsS", "http://127.0.0.1:9644/ready"]
ENTRYPOINT ["highwater"]
CMD ["start", "/etc/highwater/server.properties", "--environment"]
